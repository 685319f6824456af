package decode

import "holdfast/internal/ops/decode/schemalookup"

// Outcome says whether a key or value was decoded.
type Outcome uint8

const (
	NoID      Outcome = iota // NoID means that the data is null or has no schema id. Show it unchanged.
	Decoded                  // Decoded means success. Show Result.JSON.
	Undecoded                // Undecoded means that decoding failed. Show the raw bytes with Result.Reason.
	// Unavailable means that the registry did not respond, failed or rejected the credentials. A retry may succeed.
	Unavailable
)

// Cause is the reason for the outcome Undecoded.
type Cause uint8

const (
	// NoRegistry means that the data has a schema id and is not JSON, and that either no registry is configured or
	// the id may belong to a registry other than the cluster's own.
	NoRegistry Cause = iota + 1
	UnknownID        // UnknownID means that the registry has no schema with this id.
	BadSchema        // BadSchema means that the schema cannot be parsed, is too large, or has a missing reference.
	Malformed        // Malformed means that the data does not match the schema.
	OverLimit        // OverLimit means that the data is too deeply nested, too large or too slow to decode.
	TooManyIDs       // TooManyIDs means that the page has used up its schema lookups.
)

// Format is the display name of a key's or value's encoding.
type Format string

const (
	Avro     Format = "Avro"
	Protobuf Format = "Protobuf"
	JSON     Format = "JSON"
	Number   Format = "number"
)

// Result is the result of decoding one key or value.
type Result struct {
	Outcome Outcome
	ID      schemalookup.ID // ID is the schema id, or the zero value if the data has none.
	Format  Format          // Format is empty if the schema is unknown.
	Message string          // Message is the full name of the Protobuf message or Avro record, or the JSON Schema's title, if any.
	JSON    []byte          // JSON is the decoded data on one line. The caller owns the slice.
	Cause   Cause           // Cause is set if Outcome is Undecoded.
	// Err is the reason for the outcome Undecoded or Unavailable. For Unavailable, it is a
	// *schemalookup.UnavailableError.
	Err error
	// LongsAsStrings is true if the Reader was set to write longs as strings.
	LongsAsStrings bool
	// LacksSchema is true if the data was read as JSON, although its schema was not found.
	LacksSchema bool
}

// Reason returns the message of Err, truncated for display, or "" if Err is nil. The text may quote a schema, so
// treat it as untrusted.
func (r Result) Reason() string {
	const most = 500
	if r.Err == nil {
		return ""
	}
	text := r.Err.Error()
	if len(text) > most {
		return string([]rune(text[:most])) + "..."
	}
	return text
}

// Results holds the decoded key and value of one record.
type Results struct{ Key, Value Result }

func (r Result) undecoded(c Cause, err error) Result {
	r.Outcome, r.Cause, r.Err = Undecoded, c, err
	return r
}
