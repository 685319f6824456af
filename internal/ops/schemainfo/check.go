package schemainfo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/schema"
)

// IDsMax limits the distinct schema ids checked in a topic, separately for keys and values. Numeric keys look like
// an endless series of new ids.
const IDsMax = 10_000

// State says whether a schema id, or every id in a topic, can be resolved.
type State string

// These are the possible results of checking a schema id.
const (
	Resolved State = "resolved" // Resolved means that the registry has the schema and all its references.
	Missing  State = "missing"
	Unknown  State = "unknown"
)

// Part says whether a schema id belongs to a record's key or its value. An id in a header counts for the part that
// it describes.
type Part = schema.Part

// Key and Value are the two parts of a record that can have a schema id.
const Key, Value = schema.Key, schema.Value

// Use describes one schema id found in the keys or the values of a topic.
type Use struct {
	ID      string `json:"id"` // ID is a number or a GUID.
	Part    Part   `json:"in"`
	Records int64  `json:"records"`
	// Partition is the lowest partition that contains the id, and Offset is the id's first occurrence there.
	Partition int32  `json:"first_partition"`
	Offset    int64  `json:"first_offset"`
	State     State  `json:"state"`
	Reason    string `json:"reason,omitzero"`
}

// CheckResult is the result of Registry.Check.
type CheckResult struct {
	State   State `json:"state"`
	Records int64 `json:"records"`
	Uses    []Use `json:"ids"`
	// Unchecked has one message for each set of records that was not checked.
	Unchecked []string `json:"unchecked"`

	withoutID map[Part]int64 // withoutID counts the keys and values that are not null, and have no id.
}

// Check reads the partitions up to their current end offsets, and looks up every schema id found in the given parts
// of their records.
func (r Registry) Check(ctx context.Context, l scan.Leaders, partitions []int32, parts []Part) CheckResult {
	c := idCounter{CheckResult: CheckResult{Uses: []Use{}, Unchecked: []string{}, withoutID: map[Part]int64{}},
		index: map[Part]map[schemalookup.ID]int{Key: {}, Value: {}}}
	c.read(ctx, l, partitions, parts)
	var registryErr error // After one registry failure, the remaining ids are not looked up.
	for i := range c.Uses {
		u, err := &c.Uses[i], registryErr
		if err == nil {
			err = r.resolve(ctx, u.ID)
		}
		switch {
		case err == nil:
			u.State = Resolved
		case IsNotFound(err):
			u.State, u.Reason = Missing, err.Error()
		case schema.CodeOf(err) == schema.Forbidden, errors.Is(err, schema.ErrDisputed):
			u.State, u.Reason = Unknown, err.Error()
		default:
			u.State, u.Reason, registryErr = Unknown, err.Error(), err
		}
	}
	c.State = c.verdict()
	return c.CheckResult
}

func (c CheckResult) verdict() State {
	has := func(s State) bool { return slices.ContainsFunc(c.Uses, func(u Use) bool { return u.State == s }) }
	switch {
	case has(Missing):
		return Missing
	case has(Unknown) || len(c.Unchecked) > 0:
		return Unknown
	}
	return Resolved
}

// resolve fetches a schema and all its references, as a deserializer would.
func (r Registry) resolve(ctx context.Context, id string) error {
	var v Version
	if err := r.Get(ctx, IDPath(id)+"?"+schema.Uncached, &v); err != nil {
		return err
	}
	if v.IsDisputed {
		return schema.ErrDisputed
	}
	seen := map[versionKey]bool{}
	for todo := v.References; len(todo) > 0; todo = todo[1:] {
		p := versionKey{todo[0].Subject, todo[0].Version}
		if seen[p] {
			continue
		}
		if seen[p] = true; len(seen) > schema.ReferencesMax*schema.ReferencesMax {
			return fmt.Errorf("the references of id %s do not end", id)
		}
		var to Version
		if err := r.Get(ctx, VersionPath(p.subject, p.number)+WithDeleted.query(), &to); err != nil {
			return fmt.Errorf("id %s refers to version %d of subject %q: %w", id, p.number, p.subject, err)
		}
		todo = append(todo, to.References...)
	}
	return nil
}

// idCounter counts the records that use each schema id.
type idCounter struct {
	CheckResult
	index              map[Part]map[schemalookup.ID]int // index maps each id to its position in Uses.
	surplus, malformed int64
}

func (c *idCounter) read(ctx context.Context, l scan.Leaders, partitions []int32, parts []Part) {
	spans, problems := scan.Begin(ctx, l, scan.Start{Partitions: partitions})
	for _, t := range problems {
		c.addUnchecked("partition %d was not read: %v", t.Partition, t.Err)
	}
	for _, s := range spans {
		next, err := scan.Each(ctx, l, s, func(offset int64, r decode.Record, _ bool) {
			c.Records++
			for _, part := range parts {
				c.count(Use{Part: part, Partition: s.Partition, Offset: offset}, r)
			}
		})
		if err != nil {
			c.addUnchecked("partition %d was not read from offset %d on: %v", s.Partition, next, err)
		}
	}
	if c.surplus > 0 {
		c.addUnchecked("%s than the first %d",
			units.PluralAs(c.surplus, "key or value has another id", "keys or values have other ids"), IDsMax)
	}
	if c.malformed > 0 {
		c.addUnchecked("%s malformed",
			units.PluralAs(c.malformed, "header that should hold a schema id is", "headers that should hold a schema id are"))
	}
}

func (c *idCounter) addUnchecked(format string, args ...any) {
	c.Unchecked = append(c.Unchecked, fmt.Sprintf(format, args...))
}

func (c *idCounter) count(u Use, r decode.Record) {
	data, header := r.Value, r.ValueID
	if u.Part == Key {
		data, header = r.Key, r.KeyID
	}
	id, err := decode.IDOf(data, header)
	if data != nil && id == (schemalookup.ID{}) {
		c.withoutID[u.Part]++
	}
	index := c.index[u.Part]
	switch i, isKnown := index[id]; {
	case err != nil:
		c.malformed++
	case id == schemalookup.ID{}:
	case isKnown:
		c.Uses[i].Records++
	case len(index) == IDsMax:
		c.surplus++
	default:
		u.ID, u.Records = id.String(), 1
		index[id], c.Uses = len(c.Uses), append(c.Uses, u)
	}
}
