package recordpages

import (
	"encoding/binary"
	"fmt"
	"net/url"
	"strings"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/clock"
)

// keyType is what the parameter keys names: one of Kafka's types of numbers. The zero value: keys go by their schema ids.
type keyType struct {
	name  string
	given decode.Given
}

func parseKeyType(name string) (keyType, error) {
	if name == "" {
		return keyType{}, nil
	}
	given, err := decode.AsNumber(name)
	if err != nil {
		return keyType{}, failure.Usagef("keys cannot be read as %.40q: %v", name, err)
	}
	return keyType{name, given}, nil
}

// in adds it to an address, with pairs of parameters and values.
func (k keyType) in(path string, pairs ...string) string {
	query := url.Values{}
	for pairs = append(pairs, "keys", k.name); len(pairs) >= 2; pairs = pairs[2:] {
		if pairs[1] != "" {
			query.Set(pairs[0], pairs[1])
		}
	}
	return strings.TrimSuffix(path+"?"+query.Encode(), "?")
}

// decoders are those of one request, or of one look of a tail. They ask the registry for decode.PageIDsMax ids at most.
func (p *pages) decoders(r *console.Request, keys keyType) scan.Decoders {
	// With the minute in it, neither a right that was taken away nor an erased schema lasts in the cache.
	viewer := fmt.Sprintln(r.Viewer(), clock.Real{}.Now().Truncate(time.Minute).Unix())
	values := p.decoder.OrCluster(schemainfo.ForDecoding(r.Surveyor.Client), viewer).Page(scan.DecodeLimits)
	if keys.name == "" {
		return scan.Decoders{Keys: values, Values: values}
	}
	numbers := decode.New(decode.Options{Clock: clock.Real{}, Key: keys.given})
	return scan.Decoders{Keys: numbers.Page(scan.DecodeLimits), Values: values}
}

func isDecoded(f scan.Field) bool { return f.Decoded != nil && f.Decoded.Outcome == decode.Decoded }

// whyUndecoded is why a field is shown as bytes; empty: it has no schema id, or was decoded.
func whyUndecoded(f scan.Field) string {
	if f.Decoded == nil {
		return ""
	}
	return f.Decoded.Reason()
}

// readable is the JSON of a field that was decoded, and otherwise the field.
func readable(f scan.Field) scan.Field {
	if isDecoded(f) {
		return f.Decoded.Text
	}
	return f
}

// origin says how a field was decoded, such as "Avro · schema 7 · shop.Order".
func origin(f scan.Field) string {
	if !isDecoded(f) {
		return ""
	}
	d := f.Decoded
	parts := []string{string(d.Format)}
	if d.ID != (registry.ID{}) {
		parts = append(parts, "schema "+d.ID.String())
	}
	if d.Message != "" {
		parts = append(parts, fmt.Sprintf("%.200s", d.Message))
	}
	return strings.Join(parts, " · ")
}

// lacksRegistry reports whether a field would need one, and the broker has none.
func lacksRegistry(f scan.Field) bool {
	return f.Decoded != nil && f.Decoded.Cause == decode.NoRegistry
}

// guess is what a key would be if it were a number. Nothing in a record says so.
type guess struct {
	Type   string
	Number int64
	URL    string // of the topic's records with such keys
}

// KeyGuess is nil unless its key is binary, has the size of an int or a long, and was not decoded.
func (r row) KeyGuess() *guess {
	if _, isText := textOf(r.Key); isText || isDecoded(r.Key) {
		return nil
	}
	var g guess
	switch r.Key.Size {
	case 4:
		g.Type, g.Number = "int", int64(int32(binary.BigEndian.Uint32(r.Key.Bytes)))
	case 8:
		g.Type, g.Number = "long", int64(binary.BigEndian.Uint64(r.Key.Bytes))
	default:
		return nil
	}
	g.URL = recordsURL(r.Topic) + "?keys=" + g.Type
	return &g
}

// HasSmallKey reports whether its key only looks as if it had a schema id: no schema has the id 0.
func (r row) HasSmallKey() bool {
	d := r.Key.Decoded
	return r.KeyGuess() != nil && d != nil && d.ID == (registry.ID{}) && (d.Cause == decode.UnknownID || d.Cause == decode.NoRegistry)
}

// HasDecoded reports whether its key or its value is shown as something else than its bytes.
func (r row) HasDecoded() bool { return isDecoded(r.Key) || isDecoded(r.Value) }

// undecodedNotice is why the first of some rows could not be decoded, where that is not the fault of the record.
func undecodedNotice(rows []row) *scan.Field {
	for _, r := range rows {
		d := r.Value.Decoded
		if d == nil || d.ID == (registry.ID{}) { // no schema has the id 0: such a value merely begins with zeros
			continue
		}
		if d.Outcome == decode.Unavailable || d.Cause == decode.NoRegistry {
			return &r.Value
		}
	}
	return nil
}

// unsearched is a record that a search could not look into. It travels in the addresses with which the search goes on.
type unsearched struct{ place *scan.Place }

func parseUnsearched(text string) unsearched {
	var at scan.Place
	if _, err := fmt.Sscanf(text, "%d-%d", &at.Partition, &at.Offset); err != nil {
		return unsearched{}
	}
	return unsearched{&at}
}

func (u unsearched) String() string {
	if u.place == nil {
		return ""
	}
	return fmt.Sprintf("%d-%d", u.place.Partition, u.place.Offset)
}

func (u *unsearched) note(page scan.Page) {
	if u.place == nil {
		u.place = page.Unsearched
	}
}

// Unsearched is nil while the search has looked into every record.
func (u unsearched) Unsearched() *scan.Place { return u.place }
