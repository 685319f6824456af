package scan

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/platform/clock"
)

const (
	// A decodePass waits for the schema registry only during its first registryWait, and stops decoding after
	// decodeTimeout.
	registryWait, decodeTimeout = 2 * time.Second, 4 * time.Second
	// registryBackoff is how long scans stop waiting for the registry after it has timed out. A step that waits
	// blocks all other searches.
	registryBackoff = 5 * time.Second
)

// DecodeLimits are the limits for decoding one key or value. Every running search may hold a buffer of
// DecodeLimits.Bytes.
var DecodeLimits = decode.Limits{Bytes: 2 << 20, Time: time.Second}

var (
	errRegistryTimeout = fmt.Errorf("no answer came within %s", registryWait)
	errTooSlow         = errors.New("the records around it took too long to decode")
)

// Decoders holds the key and value decoders for all rounds of one page. Both may be the same Reader. The zero value
// decodes nothing.
type Decoders struct{ Keys, Values *decode.Reader }

// Decoded is the result of decoding a key or value with a schema id or a fixed type.
type Decoded struct {
	decode.Result       // Result.JSON is nil; use Text instead.
	Text          Field // Text is the decoded JSON, clipped to the same length limit as the raw bytes.
}

func decodedOf(r decode.Result, most int) *Decoded {
	if r.Outcome == decode.NoID {
		return nil
	}
	text := clipped(r.JSON, most)
	r.JSON = nil
	return &Decoded{r, text}
}

// Position identifies a record by partition and offset.
type Position struct {
	Partition int32
	Offset    int64
}

// registryOutage records when a wait for the schema registry last timed out.
type registryOutage struct{ at atomic.Pointer[time.Time] }

func (s *registryOutage) isRecent(c clock.Clock) bool {
	at := s.at.Load()
	return at != nil && c.Since(*at) < registryBackoff
}

// decodePass is a period of decoding with one shared time limit. It covers either one step, or the page's entries
// at the end of a round.
type decodePass struct {
	Decoders
	scanner                *Scanner
	decodeCtx, registryCtx context.Context
	end                    func()
	// registryOK is true if the registry has not failed during this pass, and had not timed out within
	// registryBackoff before the pass began.
	registryOK bool
}

// beginDecodePass starts a decodePass and its timers. The caller must call the pass's end function.
func (r *round) beginDecodePass(ctx context.Context) *decodePass {
	c := r.scanner.clock
	decodeCtx, stop := clock.Within(ctx, c, decodeTimeout)
	registryCtx, giveUp := context.WithCancelCause(decodeCtx)
	timer := c.AfterFunc(registryWait, func() { giveUp(errRegistryTimeout) })
	s := &decodePass{Decoders: r.Decoders, scanner: r.scanner, decodeCtx: decodeCtx, registryCtx: registryCtx,
		registryOK: !r.scanner.outage.isRecent(c)}
	if !s.registryOK {
		giveUp(errRegistryTimeout)
	}
	s.end = func() {
		timer.Stop()
		giveUp(nil)
		stop()
	}
	return s
}

func (s *decodePass) key(r decode.Record) decode.Result {
	return s.read(s.Keys, (*decode.Reader).Key, r, r.Key, r.KeyID)
}
func (s *decodePass) value(r decode.Record) decode.Result {
	return s.read(s.Values, (*decode.Reader).Value, r, r.Value, r.ValueID)
}

type readPart func(*decode.Reader, context.Context, decode.Record) decode.Result

func (s *decodePass) read(with *decode.Reader, part readPart, r decode.Record, data, header []byte) decode.Result {
	switch {
	case with == nil, data == nil:
		return decode.Result{}
	// After the timeout, skip only data that may have a schema id. Other data is cheap to handle.
	case s.decodeCtx.Err() != nil && (header != nil || len(data) > 0 && data[0] == 0):
		return decode.Result{Outcome: decode.Undecoded, Cause: decode.OverLimit, Err: errTooSlow}
	}
	got := part(with, s.registryCtx, r)
	if down, is := errors.AsType[*schemalookup.UnavailableError](got.Err); is && errors.Is(down.Err, context.Canceled) {
		// Restore the cause of the cancellation, which the registry's HTTP client discards.
		got.Err = &schemalookup.UnavailableError{Registry: down.Registry, Kind: down.Kind, Err: errRegistryTimeout}
	}
	if got.Outcome == decode.Unavailable && s.registryOK {
		s.registryOK = false
		if errors.Is(context.Cause(s.registryCtx), errRegistryTimeout) {
			s.scanner.outage.at.Store(new(s.scanner.clock.Now()))
		}
	}
	return got
}

// toDecode returns the record in the form that package decode takes. The result aliases the batch's memory.
func (s *rawRecord) toDecode() decode.Record {
	r := decode.Record{Key: s.Key, Value: s.Value}
	for name, value := range s.headers() {
		r.AddHeader(string(name), value)
	}
	return r
}

// idMax is the largest schema id header that is copied for later decoding. It fits a GUID and Protobuf message
// indexes.
const idMax = 256

// decodeClipped immediately decodes a key or value that the entry stores only in part, while the whole record is
// still available. Other fields are decoded at the end of the round, because most matches are not returned.
func (s *decodePass) decodeClipped(e *Entry, whole decode.Record, c Clip) {
	if e.Value.IsClipped() || len(whole.ValueID) > idMax {
		e.Value.Decoded = decodedOf(s.value(whole), c.Value)
	} else {
		e.undecoded.Value, e.undecoded.ValueID = e.Value.Bytes, clipped(whole.ValueID, idMax).Bytes
	}
	if e.Key.IsClipped() || len(whole.KeyID) > idMax {
		e.Key.Decoded = decodedOf(s.key(whole), c.Key)
	} else {
		e.undecoded.Key, e.undecoded.KeyID = e.Key.Bytes, clipped(whole.KeyID, idMax).Bytes
	}
}

// decodeRest decodes the fields that decodeClipped deferred. It decodes values first, because numeric keys look
// like an endless series of new schema ids and can use up the time.
func (s *decodePass) decodeRest(entries []Entry, c Clip) {
	for i := range entries {
		if e := &entries[i]; e.undecoded.Value != nil {
			e.Value.Decoded = decodedOf(s.value(e.undecoded), c.Value)
		}
	}
	// Numeric keys can cause many schema lookups, so a timeout while decoding keys must not count as a registry
	// outage.
	s.registryOK = false
	for i := range entries {
		if e := &entries[i]; e.undecoded.Key != nil {
			e.Key.Decoded = decodedOf(s.key(e.undecoded), c.Key)
		}
	}
}
