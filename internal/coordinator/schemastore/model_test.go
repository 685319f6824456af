package schemastore

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/schema"
)

// site is a schema registry with its compacted log, and the checksum of the schema that each ID has ever referred
// to.
type site struct {
	*Machine
	log   map[string][]byte
	meant map[schema.ID]schema.Sum
}

func newSite() *site {
	return &site{Machine: New(), log: map[string][]byte{}, meant: map[schema.ID]schema.Sum{}}
}

func (s *site) do(decide func(*Change) error) error {
	e := s.Do(1, Limits{Bytes: 1 << 20, BatchBytes: 1 << 20}, func(c *Change) error {
		c.IsFollowed = func(_, subject string) bool { return subject == "a" }
		return decide(c)
	})
	for _, r := range e.Records {
		s.log[string(r.Key)] = r.Value
	}
	outcome, _ := e.Replies[0].Response.(Outcome)
	return outcome.Err
}

func schemaOf(text string, references ...schema.Reference) schema.Schema {
	meaning := text
	for _, r := range references {
		meaning += r.Subject + string(r.Sum[:])
	}
	return schema.Schema{Type: schema.Avro, Text: text, References: references, Sum: sha256.Sum256([]byte(meaning))}
}

func (s *site) register(r Registration) (v schema.Version, err error) {
	r.Compared = s.head.Basis(r.Subject)
	err = s.do(func(c *Change) (err error) {
		v, err = c.Register(r)
		return err
	})
	return v, err
}

func (s *site) bundle() (b schema.Bundle) {
	var add func(*schema.Schema)
	add = func(x *schema.Schema) {
		for _, r := range x.References {
			add(s.head.Schema(r.ID))
		}
		b.Schemas = append(b.Schemas, *x)
	}
	for _, x := range s.head.SchemasFrom(0) {
		add(x)
	}
	for name := range s.head.NamesFrom("") {
		b.Subjects = append(b.Subjects, schema.Subject{Name: name, Versions: s.head.Versions(name, WithDeleted)})
	}
	return b
}

// step attempts a random change. It returns the kind of change, and an error if the change was rejected.
func (s *site) step(r *rand.Rand, other *site) (kind int, err error) {
	name := func() string { return string(rune('a' + r.IntN(3))) }
	subject, x := name(), schemaOf(fmt.Sprint(r.IntN(3)))
	if to := name(); r.IntN(2) == 0 {
		if v, err := s.head.Version(to, schema.Latest, Live); err == nil {
			x = schemaOf(x.Text, schema.Reference{Subject: to, Version: v.Number, ID: v.ID, Sum: v.Sum})
		}
	}
	switch kind = r.IntN(9); kind {
	case 0, 1:
		_, err = s.register(Registration{Subject: subject, Schema: x})
	case 2:
		x.ID = schema.ID(1 + r.IntN(3))
		err = s.do(func(c *Change) error {
			before := c.SetMode(subject, schema.Importing, true)
			_, err := c.Register(Registration{Subject: subject, Schema: x, Number: r.Int32N(4)})
			return errors.Join(before, err, c.SetMode(subject, "", true))
		})
	case 3, 4:
		err = s.do(func(c *Change) error {
			_, err := c.DeleteSubject(subject, Deletion(kind-3))
			return err
		})
	case 5, 6:
		err = s.do(func(c *Change) error {
			_, err := c.DeleteVersion(subject, schema.Latest, Deletion(kind-5))
			return err
		})
	case 7:
		ids := append(slices.Sorted(maps.Keys(s.meant)), 1)
		err = s.do(func(c *Change) error { return c.Erase(ids[r.IntN(len(ids))]) })
	default:
		m := []schema.Merge{{Mode: schema.MergeRestore}, {Mode: schema.MergeImport}, {Mode: schema.MergeFollow, Link: "l"}}[r.IntN(3)]
		m.Bundle = other.bundle()
		err = s.do(func(c *Change) error {
			c.Merge(&m)
			return nil
		})
	}
	return kind, err
}

// check verifies that no schema ID has changed its meaning, and that all references and versions resolve.
func (s *site) check() error {
	for id, sum := range s.meant {
		if x := s.head.entry(id); x == nil || x.Sum != sum {
			return fmt.Errorf("id %d has lost its meaning", id)
		}
	}
	for id, x := range s.head.SchemasFrom(0) {
		s.meant[id] = x.Sum
		for _, r := range x.References {
			if v, _ := s.head.resolveVersion(subjectVersion{r.Subject, r.Version}); s.head.Schema(v.ID) == nil ||
				s.head.Schema(v.ID).Sum != r.Sum {
				return fmt.Errorf("the reference of id %d to %s %d leads to id %d", id, r.Subject, r.Version, v.ID)
			}
		}
	}
	for at, v := range ordered.All(s.head.versions) {
		if x := s.head.Schema(v.ID); x == nil || x.Sum != v.Sum || !slices.Contains(slices.Collect(s.head.SubjectsOf(v.ID)), at.subject) {
			return fmt.Errorf("%v lacks its schema", at)
		}
	}
	return s.checkStoredIDs()
}

// checkStoredIDs verifies that the ids that StoredIDs does not keep can be erased in its order.
func (s *site) checkStoredIDs() error {
	for _, size := range s.head.SubjectSizes() {
		trial := &Change{State: *s.head.State, IsFollowed: func(_, _ string) bool { return false }}
		for _, x := range s.head.StoredIDs(size.Subject) {
			size.Bytes -= x.Bytes
			if x.Kept != "" || trial.CheckWritable(schema.Global) != nil {
				continue
			}
			if err := trial.Erase(x.ID); err != nil {
				return fmt.Errorf("id %d of %s is listed as erasable: %w", x.ID, size.Subject, err)
			}
		}
		if size.Bytes != 0 {
			return fmt.Errorf("the size of %s differs from that of its ids by %d", size.Subject, size.Bytes)
		}
	}
	return nil
}

func dump(s *State) string {
	text := fmt.Sprint(maps.Collect(ordered.All(s.versions)), maps.Collect(ordered.All(s.uses)), maps.Collect(ordered.All(s.settings)),
		maps.Collect(ordered.All(s.guids)), maps.Collect(ordered.All(s.pins)), maps.Collect(ordered.All(s.importers)), s.count, s.bytes)
	return text + string(encode(maps.Collect(s.SchemasFrom(0))))
}

func TestModel_TwoRegistriesThatChangeAndMerge(t *testing.T) {
	taken := map[int]int{}
	for seed := range uint64(400) {
		r, sites := rand.New(rand.NewPCG(seed, 0)), []*site{newSite(), newSite()}
		for n := range 120 {
			kind, err := sites[n%2].step(r, sites[1-n%2])
			if err == nil {
				taken[kind]++
			}
			if err := sites[n%2].check(); err != nil {
				t.Fatalf("seed %d, step %d of kind %d: %v", seed, n, kind, err)
			}
		}
		loaded := New()
		for key, value := range sites[0].log {
			if err := loaded.Replay(effect.Stored{Record: effect.Record{Key: []byte(key), Value: value}}); err != nil {
				t.Fatal(err)
			}
		}
		if dump(loaded.head.State) != dump(sites[0].head.State) {
			t.Fatalf("seed %d: the compacted log loads to another state", seed)
		}
	}
	if len(taken) != 9 || slices.Min(slices.Collect(maps.Values(taken))) < 100 {
		t.Errorf("some kind of change is hardly ever taken: %v", taken)
	}
}

func TestRegister_ATakenIDLeadsToTheNextHash(t *testing.T) {
	s, first, second := newSite(), schemaOf("first"), schemaOf("second")
	copy(second.Sum[:8], first.Sum[:])
	a, errA := s.register(Registration{Subject: "b", Schema: first})
	b, errB := s.register(Registration{Subject: "b", Schema: second})
	// The expected IDs and GUID follow from the formula in the format documentation.
	if errA != nil || errB != nil || a.ID != 499819919 || b.ID != 768325776 || first.Sum.GUID() != "cb235feb-e0e7-8b1b-84cd-99541461a08e" {
		t.Error(a.ID, b.ID, first.Sum.GUID(), errA, errB)
	}
}

func TestRegister_AVerdictHoldsOnlyForWhatWasCompared(t *testing.T) {
	s := newSite()
	late := Registration{Subject: "b", Schema: schemaOf("late"), Compared: s.head.Basis("b")}
	if _, err := s.register(Registration{Subject: "b", Schema: schemaOf("early")}); err != nil {
		t.Fatal(err)
	}
	if _, err := (&Change{State: *s.head.State}).Register(late); !errors.Is(err, ErrStale) {
		t.Error(err)
	}
}

func TestDo_AFullRegistryTakesNothingNew(t *testing.T) {
	s, large := newSite(), string(make([]byte, 600<<10))
	for i, want := range []schema.Code{0, schema.NotPermitted, 0} {
		if _, err := s.register(Registration{Subject: "b", Schema: schemaOf(fmt.Sprint(large, i%2))}); schema.CodeOf(err) != want {
			t.Error(i, err)
		}
	}
}

func FuzzReplay(f *testing.F) {
	r := schemaRecord(schemaOf("x", schema.Reference{Subject: "a", Version: 1}))
	f.Add(r.Key, r.Value)
	f.Add([]byte("version/1/a"), []byte(`{"version":1,"id":7}`))
	f.Add([]byte("settings/0/"), []byte(`{"mode":"IMPORT"}`))
	f.Fuzz(func(t *testing.T, key, value []byte) {
		m, r := New(), effect.Stored{Record: effect.Record{Key: key, Value: value}}
		if m.Replay(r) != nil {
			return
		}
		once := dump(m.head.State)
		if err := m.Replay(r); err != nil || dump(m.head.State) != once {
			t.Errorf("a record that comes twice changes the state: %v", err)
		}
	})
}
