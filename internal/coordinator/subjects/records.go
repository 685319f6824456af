package subjects

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/schema"
)

// A key is KIND/NUMBER/SUBJECT; docs/internals/format/schemas.md has the values.
const (
	schemaKind   = "schema"
	versionKind  = "version"
	useKind      = "use"
	settingsKind = "settings"
)

// entryBytes is about the memory of an entry in one map, without its texts.
const entryBytes = 160

func keyOf[N ~int32](kind string, number N, subject string) []byte {
	return fmt.Appendf(nil, "%s/%d/%s", kind, number, subject)
}

func encode(v any) []byte {
	text, err := json.Marshal(v)
	invariant.Check(err == nil, "encode %T: %v", v, err)
	return text
}

// schemaRecord has the text behind a line of JSON, so that a start need not unescape it.
func schemaRecord(x schema.Schema) effect.Record {
	text := x.Text
	x.Text = ""
	return effect.Record{Key: keyOf(schemaKind, x.ID, ""), Value: append(append(encode(x), '\n'), text...)}
}

// apply is the only way in which a state changes, at a replay and at a change alike. Nobody else may have s yet.
func (s *State) apply(r effect.Record) error {
	kind, rest, _ := strings.Cut(string(r.Key), "/")
	digits, subject, _ := strings.Cut(rest, "/")
	number, err := strconv.ParseInt(digits, 10, 32)
	if err != nil {
		return fmt.Errorf("the key has no number: %w", err)
	}
	grown := 0
	switch kind {
	case schemaKind:
		return s.applySchema(schema.ID(number), r.Value)
	case versionKind:
		grown, err = applyTo(&s.versions, place{subject, int32(number)}, r.Value)
	case useKind:
		grown, err = applyTo(&s.uses, use{schema.ID(number), subject}, r.Value)
	case settingsKind:
		grown, err = applyTo(&s.settings, subject, r.Value)
	default:
		return errors.New("this version does not know its kind")
	}
	s.bytes += int64(grown * (entryBytes + len(r.Key)))
	return err
}

// applyTo returns by how many entries the map has grown.
func applyTo[K, V any](m *ordered.Map[K, V], key K, value []byte) (grown int, _ error) {
	if _, had := ordered.Get(*m, key); had {
		grown--
	}
	if value == nil {
		*m = ordered.Delete(*m, key)
		return grown, nil
	}
	var v V
	if err := json.Unmarshal(value, &v); err != nil {
		return 0, err
	}
	*m = ordered.Set(*m, key, v)
	return grown + 1, nil
}

func (s *State) applySchema(id schema.ID, value []byte) error {
	head, text, _ := bytes.Cut(value, []byte("\n"))
	x := &schema.Schema{}
	if err := json.Unmarshal(head, x); err != nil {
		return err
	}
	x.ID, x.Text = id, string(text)
	if old := s.entry(id); old != nil {
		if old.Sum != x.Sum {
			return fmt.Errorf("it gives id %d a second meaning", id)
		}
		for _, r := range old.References {
			s.pins = ordered.Delete(s.pins, pin{place{r.Subject, r.Version}, id})
		}
		s.count--
		s.bytes -= weightOf(old)
	}
	s.schemas = ordered.Set(s.schemas, id, x)
	s.guids = ordered.Set(s.guids, named{x.GUID, id}, struct{}{})
	if own := x.Sum.GUID(); own != x.GUID {
		s.guids = ordered.Set(s.guids, named{own, id}, struct{}{})
	}
	for _, r := range x.References {
		s.pins = ordered.Set(s.pins, pin{place{r.Subject, r.Version}, id}, schema.Version{Number: r.Version, ID: r.ID, Sum: r.Sum})
	}
	s.count++
	s.bytes += weightOf(x)
	return nil
}

func weightOf(x *schema.Schema) int64 { return int64(x.Size() + entryBytes*(3+2*len(x.References))) }
