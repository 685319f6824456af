package scan

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/platform/clock"
)

const (
	// A spell waits for the registry during its first registryWait, and decodes nothing after spellMax.
	registryWait, spellMax = 2 * time.Second, 4 * time.Second
	// silenceKept is how long nobody waits for a registry that was silent: a step holds up all other searches.
	silenceKept = 5 * time.Second
)

// DecodeLimits are those of one key or value. Every search that is under way may hold a buffer of that size.
var DecodeLimits = decode.Limits{Bytes: 2 << 20, Time: time.Second}

var (
	errSilent  = fmt.Errorf("no answer came within %s", registryWait)
	errTooSlow = errors.New("the records around it took too long to decode")
)

// Decoders read the keys and the values of one page, through all its rounds. They may be the same. The zero value
// decodes nothing.
type Decoders struct{ Keys, Values *decode.Reader }

// Decoded is what has become of a key or a value with a schema id.
type Decoded struct {
	decode.Result       // without its JSON
	Text          Field // the JSON, clipped like the bytes
}

func decodedOf(r decode.Result, most int) *Decoded {
	if r.Outcome == decode.NoID {
		return nil
	}
	text := clipped(r.JSON, most)
	r.JSON = nil
	return &Decoded{r, text}
}

// Place is that of a record.
type Place struct {
	Partition int32
	Offset    int64
}

// silence is when the registry was last waited for in vain.
type silence struct{ at atomic.Pointer[time.Time] }

func (s *silence) lasts(c clock.Clock) bool {
	at := s.at.Load()
	return at != nil && c.Since(*at) < silenceKept
}

// spell is decoding within one bound of time: that of a step, or of the entries at the end of a round.
type spell struct {
	Decoders
	scanner          *Scanner
	working, waiting context.Context
	end              func()
	// isTrusting says that the registry has not failed in this spell, nor lately.
	isTrusting bool
}

// beginSpell returns one whose end has to be called.
func (r *round) beginSpell(ctx context.Context) *spell {
	c := r.scanner.clock
	working, stop := clock.Within(ctx, c, spellMax)
	waiting, giveUp := context.WithCancelCause(working)
	timer := c.AfterFunc(registryWait, func() { giveUp(errSilent) })
	s := &spell{Decoders: r.Decoders, scanner: r.scanner, working: working, waiting: waiting, isTrusting: !r.scanner.silence.lasts(c)}
	if !s.isTrusting {
		giveUp(errSilent)
	}
	s.end = func() {
		timer.Stop()
		giveUp(nil)
		stop()
	}
	return s
}

func (s *spell) key(r decode.Record) decode.Result {
	return s.read(s.Keys, (*decode.Reader).Key, r, r.Key, r.KeyID)
}
func (s *spell) value(r decode.Record) decode.Result {
	return s.read(s.Values, (*decode.Reader).Value, r, r.Value, r.ValueID)
}

type readPart func(*decode.Reader, context.Context, decode.Record) decode.Result

func (s *spell) read(with *decode.Reader, part readPart, r decode.Record, data, header []byte) decode.Result {
	switch {
	case with == nil, data == nil:
		return decode.Result{}
	case s.working.Err() != nil && (header != nil || len(data) > 0 && data[0] == 0): // anything else costs no time
		return decode.Result{Outcome: decode.Undecoded, Cause: decode.OverLimit, Err: errTooSlow}
	}
	got := part(with, s.waiting, r)
	if down, is := errors.AsType[*registry.UnavailableError](got.Err); is && errors.Is(down.Err, context.Canceled) {
		got.Err = &registry.UnavailableError{Registry: down.Registry, Trouble: down.Trouble, Err: errSilent} // its client drops the cause
	}
	if got.Outcome == decode.Unavailable && s.isTrusting {
		s.isTrusting = false
		if errors.Is(context.Cause(s.waiting), errSilent) {
			s.scanner.silence.at.Store(new(s.scanner.clock.Now()))
		}
	}
	return got
}

// toDecode is valid as long as its batch is.
func (s *stored) toDecode() decode.Record {
	r := decode.Record{Key: s.Key, Value: s.Value}
	for name, value := range s.headers() {
		r.AddHeader(string(name), value)
	}
	return r
}

// idMax is room for the header with a schema id: a GUID and the indexes of a Protobuf message.
const idMax = 256

// decodeClipped decodes what an entry has only the beginning of. The rest waits for the end of the round: most entries
// that are found are not returned.
func (s *spell) decodeClipped(e *Entry, whole decode.Record, c Clip) {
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

// decodeRest takes the values first: keys that are numbers look like ever new schema ids.
func (s *spell) decodeRest(entries []Entry, c Clip) {
	for i := range entries {
		if e := &entries[i]; e.undecoded.Value != nil {
			e.Value.Decoded = decodedOf(s.value(e.undecoded), c.Value)
		}
	}
	s.isTrusting = false // if such keys use the time up, that is no silence
	for i := range entries {
		if e := &entries[i]; e.undecoded.Key != nil {
			e.Key.Decoded = decodedOf(s.key(e.undecoded), c.Key)
		}
	}
}
