package decode

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/ops/decode/schemalookup"
)

// Limits restricts the decoding of one key or value. The zero value selects the highest limits.
type Limits = jsonout.Limits

// PageIDsMax limits how many schema ids one page may look up in the registry. Keys may use at most half of them,
// because a numeric key can look like a schema id.
const PageIDsMax = 100

// Reader decodes records for one page, one search or one consumer. It is not safe for concurrent use.
type Reader struct {
	decoder     *Decoder
	out         *jsonout.Writer
	budget      lookupBudget
	registryErr error // registryErr is set once the registry was unavailable. The Reader then does not contact it again.
}

// lookupBudget counts the remaining schema lookups, in total and for keys.
type lookupBudget struct{ all, ofKeys int }

type part uint8

const (
	key part = iota
	value
)

func (a *lookupBudget) take(p part) bool {
	if a.all == 0 || p == key && a.ofKeys == 0 {
		return false
	}
	a.all--
	if p == key {
		a.ofKeys--
	}
	return true
}

// Page returns a Reader that looks up at most PageIDsMax schema ids.
func (d *Decoder) Page(l Limits) *Reader {
	return &Reader{decoder: d, out: jsonout.New(d.options.Clock, l), budget: lookupBudget{PageIDsMax, PageIDsMax / 2}}
}

// Stream returns a Reader with no limit on schema lookups, for a consumer, which sees each record only once.
func (d *Decoder) Stream(l Limits) *Reader {
	return &Reader{decoder: d, out: jsonout.New(d.options.Clock, l), budget: lookupBudget{math.MaxInt, math.MaxInt}}
}

// SetLongsAsStrings chooses whether longs, and JSON numbers that a double cannot hold, are written as strings.
func (r *Reader) SetLongsAsStrings(on bool) { r.out.LongsAsStrings = on }

// All decodes the values of all records first and then their keys, so that values have priority for schema lookups.
func (r *Reader) All(ctx context.Context, records []Record) []Results {
	all := make([]Results, len(records))
	for i, record := range records {
		all[i].Value = r.Value(ctx, record)
	}
	for i, record := range records {
		all[i].Key = r.Key(ctx, record)
	}
	return all
}

// Key decodes the key of a record.
func (r *Reader) Key(ctx context.Context, record Record) Result {
	return r.read(ctx, key, r.decoder.options.Key, record.Key, record.KeyID)
}

// Value decodes the value of a record.
func (r *Reader) Value(ctx context.Context, record Record) Result {
	return r.read(ctx, value, r.decoder.options.Value, record.Value, record.ValueID)
}

func (r *Reader) read(ctx context.Context, p part, given FixedType, data, header []byte) Result {
	if data == nil {
		return Result{}
	}
	if given.schema != nil {
		return r.write(given.schema, frame{payload: data})
	}
	f, found, err := frameOf(data, header)
	switch {
	case err != nil:
		return Result{}.undecoded(Malformed, err)
	case !found:
		return Result{}
	case r.decoder.options.Registry == nil, r.decoder.usesClusterRegistry && f.id == schemalookup.ID{}:
		return r.withoutRegistry(f)
	}
	v, err := r.find(ctx, p, f.id)
	if v.schema == nil && r.decoder.usesClusterRegistry {
		if plain := r.withoutRegistry(f); plain.Cause != NoRegistry {
			return plain
		}
	}
	switch {
	case err != nil:
		return Result{Outcome: Unavailable, ID: f.id, Err: err}
	case v.schema == nil:
		return Result{ID: f.id}.undecoded(v.cause, v.err)
	}
	return r.write(v.schema, f)
}

func (r *Reader) find(ctx context.Context, p part, id schemalookup.ID) (v lookupResult, _ error) {
	v, ok := r.decoder.cache.get(cacheKey{r.decoder.viewer, id})
	switch {
	case ok:
		return v, nil
	case r.registryErr != nil:
		return v, r.registryErr
	case !r.budget.take(p):
		return lookupResult{cause: TooManyIDs, err: fmt.Errorf("schema %s was not asked for: these records have too many schema ids",
			id)}, nil
	}
	v, r.registryErr = r.decoder.lookUp(ctx, id)
	return v, r.registryErr
}

// withoutRegistry decodes a payload as JSON without fetching its schema. It accepts only objects and arrays,
// because the last bytes of a binary number could happen to be ASCII digits.
func (r *Reader) withoutRegistry(f frame) Result {
	if text := bytes.TrimLeft(f.payload, " \t\r\n"); len(text) > 0 && (text[0] == '{' || text[0] == '[') {
		if result := r.write(jsonSchema{}, f); result.Cause != Malformed {
			result.LacksSchema = true
			return result
		}
	}
	return Result{ID: f.id}.undecoded(NoRegistry, errNoRegistry(f.id))
}

func errNoRegistry(id schemalookup.ID) error {
	return fmt.Errorf("schema %s is needed, and no schema registry is set", id)
}

func (r *Reader) write(s schema, f frame) Result {
	r.out.Reset()
	result := Result{ID: f.id, Format: s.format(), Message: s.write(r.out, f), LongsAsStrings: r.out.LongsAsStrings}
	text, err := r.out.Finish()
	switch {
	case errors.Is(err, jsonout.ErrLimit):
		return result.undecoded(OverLimit, err)
	case err != nil && f.id == schemalookup.ID{}:
		return result.undecoded(Malformed, fmt.Errorf("not a valid %s: %w", cmp.Or(result.Message, string(result.Format)), err))
	case err != nil:
		return result.undecoded(Malformed, fmt.Errorf("not %s of schema %s: %w", result.Format, f.id, err))
	}
	result.Outcome, result.JSON = Decoded, bytes.Clone(text)
	return result
}
