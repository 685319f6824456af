package schemastore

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

// These are the record kinds in __schemas. A record key has the form KIND/NUMBER/SUBJECT.
// docs/internals/format/schemas.md describes the values.
const (
	schemaKind   = "schema"
	versionKind  = "version"
	useKind      = "use"
	settingsKind = "settings"
)

// entryBytes is the approximate memory of one map entry of State, not counting strings.
const entryBytes = 160

func keyOf[N ~int32](kind string, number N, subject string) []byte {
	return fmt.Appendf(nil, "%s/%d/%s", kind, number, subject)
}

func encode(v any) []byte {
	text, err := json.Marshal(v)
	invariant.Check(err == nil, "encode %T: %v", v, err)
	return text
}

// schemaRecord returns the record for a schema. The value is one line of JSON followed by the raw schema text, so
// that loading does not have to unescape the text.
func schemaRecord(x schema.Schema) effect.Record {
	text := x.Text
	x.Text = ""
	return effect.Record{Key: keyOf(schemaKind, x.ID, ""), Value: append(append(encode(x), '\n'), text...)}
}

// apply modifies the state according to one record. Every modification goes through apply, both in a replay and in
// a Change. The state s must not be visible to readers yet.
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
		at := subjectVersion{subject, int32(number)}
		before, _ := ordered.Get(s.versions, at)
		grown, err = applyTo(&s.versions, at, r.Value)
		after, _ := ordered.Get(s.versions, at)
		s.bytes += int64(len(after.Inherited) - len(before.Inherited))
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

// applyTo stores the JSON-encoded value under `key` in the map m, or deletes the key if the value is nil. It
// returns the change in the number of entries: -1, 0 or 1.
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
			s.pins = ordered.Delete(s.pins, pin{subjectVersion{r.Subject, r.Version}, id})
			s.importers = ordered.Delete(s.importers, importer{r.ID, id, r.Subject})
		}
		s.count--
		s.bytes -= weightOf(old)
	}
	s.schemas = ordered.Set(s.schemas, id, x)
	s.guids = ordered.Set(s.guids, guidEntry{x.GUID, id}, struct{}{})
	if own := x.Sum.GUID(); own != x.GUID {
		s.guids = ordered.Set(s.guids, guidEntry{own, id}, struct{}{})
	}
	for _, r := range x.References {
		s.pins = ordered.Set(s.pins, pin{subjectVersion{r.Subject, r.Version}, id}, schema.Version{Number: r.Version, ID: r.ID, Sum: r.Sum})
		s.importers = ordered.Set(s.importers, importer{r.ID, id, r.Subject}, struct{}{})
	}
	s.count++
	s.bytes += weightOf(x)
	return nil
}

func weightOf(x *schema.Schema) int64 { return int64(x.Size() + entryBytes*(3+2*len(x.References))) }
