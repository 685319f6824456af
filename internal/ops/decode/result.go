package decode

import "holdfast/internal/ops/decode/registry"

// Outcome says what became of a key or a value.
type Outcome uint8

const (
	NoID        Outcome = iota // it has no schema id, or is null: show it as without a decoder
	Decoded                    // show Result.JSON
	Undecoded                  // show the bytes, with Result.Reason
	Unavailable                // the registry is silent, fails or refuses the login: it may decode later
)

// Cause is why something is Undecoded.
type Cause uint8

const (
	NoRegistry Cause = iota + 1 // it has an id, is not JSON, and may be of a registry that nobody has named
	UnknownID                   // the registry has no such schema
	BadSchema                   // the schema cannot be parsed, is too large, or lacks a reference
	Malformed                   // the bytes do not fit the schema
	OverLimit                   // it is too deep, too long or too slow
	TooManyIDs                  // the page has asked for as many schemas as it may
)

// Format is how a key or a value is encoded, in a word for people.
type Format string

const (
	Avro     Format = "Avro"
	Protobuf Format = "Protobuf"
	JSON     Format = "JSON"
	Number   Format = "number"
)

// Result is a key or a value after decoding.
type Result struct {
	Outcome Outcome
	ID      registry.ID // the zero value where it has none
	Format  Format      // empty where the schema is not known
	Message string      // the full name of the Protobuf message or of the Avro record, if any
	JSON    []byte      // on one line; it belongs to the caller
	Cause   Cause       // of Undecoded
	// Err is why it is Undecoded or Unavailable. For the latter it is a *registry.UnavailableError.
	Err error
}

// Reason is Err for people; empty without one. It may quote a schema, so it is somebody else's text.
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

// Results are the key and the value of one record.
type Results struct{ Key, Value Result }

func (r Result) undecoded(c Cause, err error) Result {
	r.Outcome, r.Cause, r.Err = Undecoded, c, err
	return r
}
