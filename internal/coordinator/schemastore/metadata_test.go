package schemastore

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/protocol/schema"
)

func (s *site) mustRegister(t *testing.T, text, metadata string) schema.Version {
	t.Helper()
	x := schemaOf(text + metadata)
	if metadata != "" {
		x.Metadata = []byte(metadata)
	}
	v, err := s.register(Registration{Subject: "b", Schema: x})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestRegister_InheritsMetadataWithoutTheVersionNumber(t *testing.T) {
	for given, want := range map[string]string{
		`{"tags":{"a":["PII"]}}`:                                  `{"tags":{"a":["PII"]}}`,
		`{"properties":{"confluent:version":"1","owner":"shop"}}`: `{"properties":{"owner":"shop"}}`,
		`{"properties":{"confluent:version":"1"}}`:                "",
	} {
		s := newSite()
		s.mustRegister(t, "first", given)
		s.mustRegister(t, "second", "")
		if v := s.mustRegister(t, "third", ""); v.Inherited != want || v.ID != newSite().mustRegister(t, "third", "").ID {
			t.Errorf("after %s, the version is %+v", given, v)
		}
	}
}

func TestRegister_InheritedMetadataIsBounded(t *testing.T) {
	s := newSite()
	s.mustRegister(t, "first", fmt.Sprintf(`{"properties":{"a":%q}}`, strings.Repeat("x", schema.InheritedBytesMax/3)))
	c := &Change{State: *s.head.State}
	_, before := c.Size()
	for i, want := range []schema.Code{0, 0, schema.TooLarge} {
		_, err := c.Register(Registration{Subject: "b", Schema: schemaOf(fmt.Sprint(i)), Compared: c.Basis("b")})
		if schema.CodeOf(err) != want {
			t.Error(i, err)
		}
	}
	if _, after := c.Size(); after-before < schema.InheritedBytesMax/2 {
		t.Errorf("the registry has grown by only %d bytes", after-before)
	}
}

func TestMerge_KeepsInheritedMetadata(t *testing.T) {
	const tagged = `{"tags":{"a":["PII"]}}`
	from, to := newSite(), newSite()
	from.mustRegister(t, "first", tagged)
	from.mustRegister(t, "second", "")
	// The source has the metadata, then lacks it as an older registry does, and then has an invalid value.
	for inherited, obstacles := range []int{0, 0, 1} {
		m := schema.Merge{Bundle: from.bundle(), Mode: schema.MergeImport}
		m.Subjects[0].Versions[1].Inherited = []string{tagged, "", "{"}[inherited]
		var merged schema.MergeResult
		err := to.do(func(c *Change) error {
			merged = c.Merge(&m)
			return nil
		})
		if v, _ := to.head.Version("b", 2, Live); err != nil || v.Inherited != tagged || len(merged.Obstacles) != obstacles {
			t.Errorf("merge %d: %+v, %+v, %v", inherited, v, merged, err)
		}
	}
}
