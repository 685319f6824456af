package recordpages

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/clock"
)

// keyType is the Kafka number type, such as int or long, as which record keys are decoded. The query parameter
// "keys" selects it. With the zero value, keys are decoded by their schema ids.
type keyType struct {
	name  string
	given decode.FixedType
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

// urlWith builds a URL from `path`, the key type, and `pairs` of query parameter names and values. Empty values are
// omitted.
func (k keyType) urlWith(path string, pairs ...string) string {
	query := url.Values{}
	for pairs = append(pairs, "keys", k.name); len(pairs) >= 2; pairs = pairs[2:] {
		if pairs[1] != "" {
			query.Set(pairs[0], pairs[1])
		}
	}
	return strings.TrimSuffix(path+"?"+query.Encode(), "?")
}

// decoders returns the key and value decoders for one request or one poll of a live tail. They look up at most
// decode.PageIDsMax schema ids in the registry.
func (p *pages) decoders(r *console.Request, keys keyType) scan.Decoders {
	// The cache key includes the current minute, so that a revoked permission or a deleted schema takes effect
	// within a minute.
	viewer := fmt.Sprintln(r.Viewer(), clock.Real{}.Now().Truncate(time.Minute).Unix())
	values := p.decoder.OrCluster(schemainfo.ForDecoding(r.SlowConn.Client), viewer).Page(scan.DecodeLimits)
	if keys.name == "" {
		return scan.Decoders{Keys: values, Values: values}
	}
	numbers := decode.New(decode.Options{Clock: clock.Real{}, Key: keys.given})
	return scan.Decoders{Keys: numbers.Page(scan.DecodeLimits), Values: values}
}

func isDecoded(f scan.Field) bool { return f.Decoded != nil && f.Decoded.Outcome == decode.Decoded }

// whyUndecoded returns the reason why a field could not be decoded. It returns "" if the field has no schema id or
// was decoded.
func whyUndecoded(f scan.Field) string {
	if f.Decoded == nil || isSmallNumber(f) {
		return ""
	}
	return f.Decoded.Reason()
}

// readable returns the decoded JSON of a field if there is any, and otherwise the field unchanged.
func readable(f scan.Field) scan.Field {
	if isDecoded(f) {
		return f.Decoded.Text
	}
	return f
}

// origin describes how a field was decoded, for example "Avro · schema 7 · shop.Order". It returns "" for a field
// that was not decoded.
func origin(f scan.Field) string {
	if !isDecoded(f) {
		return ""
	}
	d := f.Decoded
	parts := []string{string(d.Format)}
	if d.ID != (schemalookup.ID{}) {
		parts = append(parts, "schema "+d.ID.String())
	}
	if d.Message != "" {
		parts = append(parts, fmt.Sprintf("%.200s", d.Message))
	}
	return strings.Join(parts, " · ")
}

// lacksRegistry reports whether a field could not be decoded because the broker has no schema registry.
func lacksRegistry(f scan.Field) bool {
	return f.Decoded != nil && f.Decoded.Cause == decode.NoRegistry
}

// undecodedNotice returns the first record value that could not be decoded because the schema registry is missing
// or unavailable. It returns nil if there is no such value.
func undecodedNotice(rows []row) *scan.Field {
	for _, r := range rows {
		d := r.Value.Decoded
		if d == nil || d.ID == (schemalookup.ID{}) { // No schema has the id 0, so this value merely begins with zero bytes.
			continue
		}
		if d.Outcome == decode.Unavailable || d.Cause == decode.NoRegistry {
			return &r.Value
		}
	}
	return nil
}

// unsearched holds the position of the first record whose content a search could not examine. It is carried along
// in the URLs that continue the search.
type unsearched struct{ place *scan.Position }

func parseUnsearched(text string) unsearched {
	var at scan.Position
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

func (u *unsearched) update(page scan.Page) {
	if u.place == nil {
		u.place = page.Unsearched
	}
}

// Unsearched returns the position of the first record that the search could not examine, or nil if it examined
// every record.
func (u unsearched) Unsearched() *scan.Position { return u.place }
