package decode

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/ops/decode/registry"
)

// Limits bound the decoding of one key or value. The zero value is the highest of each.
type Limits = jsonout.Limits

// PageIDsMax is how many ids a page may ask the registry for. Keys get at most half of them, because a key that is a
// number looks as if it had one.
const PageIDsMax = 100

// Reader decodes for one page, one search or one consumer. It is for one goroutine.
type Reader struct {
	decoder *Decoder
	out     *jsonout.Writer
	left    allowance
	down    error // once the registry was unavailable, nobody waits for it again
}

// allowance is how many more ids may be asked for.
type allowance struct{ all, ofKeys int }

type part uint8

const (
	key part = iota
	value
)

func (a *allowance) take(p part) bool {
	if a.all == 0 || p == key && a.ofKeys == 0 {
		return false
	}
	a.all--
	if p == key {
		a.ofKeys--
	}
	return true
}

// Page returns a Reader that asks for at most PageIDsMax ids.
func (d *Decoder) Page(l Limits) *Reader {
	return &Reader{decoder: d, out: jsonout.New(d.options.Clock, l), left: allowance{PageIDsMax, PageIDsMax / 2}}
}

// Stream returns a Reader that asks for every id that it meets: a consumer does not come back to a record.
func (d *Decoder) Stream(l Limits) *Reader {
	return &Reader{decoder: d, out: jsonout.New(d.options.Clock, l), left: allowance{math.MaxInt, math.MaxInt}}
}

// All decodes the values of records, and then their keys.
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

func (r *Reader) read(ctx context.Context, p part, given Given, data, header []byte) Result {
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
	case r.decoder.options.Registry == nil, r.decoder.isOfCluster && f.id == registry.ID{}:
		return r.withoutRegistry(f)
	}
	v, err := r.find(ctx, p, f.id)
	if v.schema == nil && r.decoder.isOfCluster {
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

func (r *Reader) find(ctx context.Context, p part, id registry.ID) (v verdict, _ error) {
	v, ok := r.decoder.cache.get(cacheKey{r.decoder.viewer, id})
	switch {
	case ok:
		return v, nil
	case r.down != nil:
		return v, r.down
	case !r.left.take(p):
		return verdict{cause: TooManyIDs, err: fmt.Errorf("schema %s was not asked for: these records have too many schema ids", id)}, nil
	}
	v, r.down = r.decoder.lookUp(ctx, id)
	return v, r.down
}

// withoutRegistry takes only an object or an array for JSON: the end of a number may well be digits.
func (r *Reader) withoutRegistry(f frame) Result {
	if text := bytes.TrimLeft(f.payload, " \t\r\n"); len(text) > 0 && (text[0] == '{' || text[0] == '[') {
		if result := r.write(jsonSchema{}, f); result.Cause != Malformed {
			return result
		}
	}
	return Result{ID: f.id}.undecoded(NoRegistry, errNoRegistry(f.id))
}

func errNoRegistry(id registry.ID) error {
	return fmt.Errorf("schema %s is needed, and no schema registry is set", id)
}

func (r *Reader) write(s schema, f frame) Result {
	r.out.Reset()
	result := Result{ID: f.id, Format: s.format(), Message: s.write(r.out, f)}
	text, err := r.out.Finish()
	switch {
	case errors.Is(err, jsonout.ErrLimit):
		return result.undecoded(OverLimit, err)
	case err != nil && f.id == registry.ID{}:
		return result.undecoded(Malformed, fmt.Errorf("not a valid %s: %w", cmp.Or(result.Message, string(result.Format)), err))
	case err != nil:
		return result.undecoded(Malformed, fmt.Errorf("not %s of schema %s: %w", result.Format, f.id, err))
	}
	result.Outcome, result.JSON = Decoded, bytes.Clone(text)
	return result
}
