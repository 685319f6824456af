package wire

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Message is a request or a response body.
type Message interface {
	// Decode replaces the message with the one in body. It fails with a
	// *VersionError for a version that is not in the table and with a
	// *DecodeError for everything else; after a failure the content is
	// undefined, unless the cause is bin.ErrTrailing: then the message is whole,
	// and bytes are left behind it. Byte fields refer to body.
	Decode(body []byte, version int16) error
	// Append appends the encoding to dst. A version that is not in the table is
	// a bug and panics. Strings that a non-flexible version cannot carry (above
	// 32767 bytes) are cut.
	Append(dst []byte, version int16) []byte
	// Default sets every field to its default.
	Default()
	// Key returns the API that the message belongs to.
	Key() kafka.APIKey
}

// Request is a message from a client.
type Request interface {
	Message
	isRequest()
}

// Response is a message to a client.
type Response interface {
	Message
	isResponse()
}

// Throttled is a response that says for how long the client should send nothing more.
type Throttled interface{ SetThrottle(millis int32) }

// API describes one request kind. The limits are 0 for one without a codec: none of
// its frames is acceptable.
type API struct {
	Key           kafka.APIKey
	Name          string // the protocol's own name
	MaxVersion    int16  // versions 0 to MaxVersion are known
	FlexibleSince int16  // -1: never
	FrameCap      int    // largest request frame in bytes, header included
	DecodeFactor  int    // bytes allocated per byte of a request, at most
}

// maker holds the constructors of one API's messages.
type maker struct {
	request  func() Request
	response func() Response
}

func freshRequest[T any, P interface {
	*T
	Request
}]() Request {
	m := P(new(T))
	m.Default()
	return m
}

func freshResponse[T any, P interface {
	*T
	Response
}]() Response {
	m := P(new(T))
	m.Default()
	return m
}

// NewRequest returns an empty request with its defaults, or nil for a key without a
// codec.
func NewRequest(key kafka.APIKey) Request {
	if m := makerOf(key); m != nil {
		return m.request()
	}
	return nil
}

// NewResponse returns an empty response with its defaults, or nil for a key without a
// codec.
func NewResponse(key kafka.APIKey) Response {
	if m := makerOf(key); m != nil {
		return m.response()
	}
	return nil
}

func makerOf(key kafka.APIKey) *maker {
	switch i := int(key) - int(PrivateFirst); {
	case key >= 0 && int(key) < len(apiMakers) && apiMakers[key].request != nil:
		return &apiMakers[key]
	case i >= 0 && i < len(privateMakers):
		return &privateMakers[i]
	}
	return nil
}

// BudgetSlack is what decoding may allocate beyond the factor, in bytes.
const BudgetSlack = 4096

// APIs returns the protocol's APIs that have a codec, by ascending key.
func APIs() []API {
	return slices.DeleteFunc(slices.Clone(apis[:]), func(a API) bool { return makerOf(a.Key) == nil })
}

// IsPrivate reports whether only brokers may send requests of key.
func IsPrivate(key kafka.APIKey) bool { return key >= PrivateFirst }

// Lookup returns the row of key.
func Lookup(key kafka.APIKey) (API, bool) {
	if a := rowOf(key); a != nil {
		return *a, true
	}
	return API{}, false
}

func rowOf(key kafka.APIKey) *API {
	switch i := int(key) - int(PrivateFirst); {
	case key >= 0 && int(key) < len(apis):
		return &apis[key]
	case i >= 0 && i < len(private):
		return &private[i]
	}
	return nil
}

// Name returns the protocol's name of key, or "" for an unknown one.
func Name(key kafka.APIKey) string {
	a, _ := Lookup(key)
	return a.Name
}

// Label names a request in a message: by its name, or by its number if the key is unknown.
func Label(key kafka.APIKey) string {
	if name := Name(key); name != "" {
		return name
	}
	return fmt.Sprintf("API key %d", key)
}

// MaxVersion returns the highest known version, -1 for an unknown key.
func MaxVersion(key kafka.APIKey) int16 {
	if a, ok := Lookup(key); ok {
		return a.MaxVersion
	}
	return -1
}

// FlexibleSince returns the first flexible version, -1 when there is none.
func FlexibleSince(key kafka.APIKey) int16 {
	if a, ok := Lookup(key); ok {
		return a.FlexibleSince
	}
	return -1
}

// Flexible reports whether the version of key has compact lengths and tagged
// fields.
func Flexible(key kafka.APIKey, version int16) bool {
	since := FlexibleSince(key)
	return since >= 0 && version >= since
}

// Limits returns the largest frame in bytes that a request of key may have and
// the memory that decoding it takes at most per byte of the frame (besides the
// frame). A key without a codec gets zeroes: no frame is acceptable.
func Limits(key kafka.APIKey) (frameCap, decodeFactor int) {
	a, _ := Lookup(key)
	return a.FrameCap, a.DecodeFactor
}
