package sharepartition

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// The first byte of an encoded share-partition state is one of these format versions.
const (
	formatPlain     = 0
	formatBackoff   = 1 // formatBackoff adds retry backoffs, suspect flags, and the counters of expired locks and redeliveries.
	formatInitPoint = 2 // formatInitPoint marks an InitPoint, which is stored until there is a state.
)

// In formatBackoff, these flags are stored in the bits below the delivery count of each run.
const (
	hasPause = 1 << iota
	hasSuspects
	flagBits = iota
)

// pauseMax is the longest retry backoff that the decoder accepts, in milliseconds.
const pauseMax = 1<<28 - 1

func (s *Stored) version() byte {
	isMarked := func(u Unfinished) bool { return u.Pause > 0 || u.IsSuspect }
	if s.ExpiredLocks > 0 || s.Redeliveries > 0 || slices.ContainsFunc(s.Unfinished, isMarked) {
		return formatBackoff
	}
	return formatPlain
}

func appendNumbers(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = bin.AppendUvarlong(dst, uint64(n))
	}
	return dst
}

// Encode returns the state as varints, in the oldest format version that can represent it. Each run is written as
// its distance from the end of the previous run, its length and its delivery count.
func (s *Stored) Encode() []byte {
	version := s.version()
	dst := bin.AppendVarint(append(make([]byte, 0, 64+4*len(s.Unfinished)), version), int32(s.Epoch))
	dst = appendNumbers(dst, int64(s.Next), s.Accepted, s.DeadLetters, s.Dropped, s.Expired)
	if version == formatBackoff {
		dst = appendNumbers(dst, s.ExpiredLocks, s.Redeliveries, s.Written.Clock, int64(s.Written.Now))
	}
	dst = appendNumbers(dst, int64(len(s.Unfinished)))
	var at kafka.Offset
	var pause kafka.Timestamp
	for i := range s.Unfinished {
		u := &s.Unfinished[i]
		dst = bin.AppendUvarlong(bin.AppendUvarlong(dst, uint64(u.First-at)), uint64(u.Len()))
		dst = bin.AppendUvarlong(dst, u.countWithFlags(version))
		if at = u.End; u.Pause > 0 {
			dst, pause = bin.AppendVarlong(dst, int64(u.Pause-pause)), u.Pause
		}
	}
	return dst
}

// countWithFlags returns the delivery count as it is encoded. In formatBackoff, the low bits hold the flags
// hasPause and hasSuspects.
func (u *Unfinished) countWithFlags(version byte) uint64 {
	if version == formatPlain {
		return uint64(u.Count)
	}
	marked := uint64(u.Count) << flagBits
	if u.IsSuspect {
		marked |= hasSuspects
	}
	if u.Pause > 0 {
		marked |= hasPause
	}
	return marked
}

var errImpossible = errors.New("it has a number that no state can have")

// boundedReader reads varints, and fails if a value is out of range.
type boundedReader struct{ *bin.Reader }

func (r boundedReader) upTo(most int64) int64 {
	n := r.Uvarlong()
	if n > uint64(most) {
		r.Fail(errImpossible)
		return 0
	}
	return int64(n)
}

func (r boundedReader) natural() int64 { return r.upTo(math.MaxInt64) }

// Decode parses a state that Encode has written. An unknown version is an error, because ignoring the state would
// restart the share-partition from scratch.
func Decode(b []byte) (Stored, error) {
	list := make([]Unfinished, 0, min(len(b)/runBytesMin, InFlightMax))
	s, err := decode(b, func(u Unfinished) { list = append(list, u) })
	if err == nil {
		s.Unfinished = list
	}
	return s, err
}

const runBytesMin = 3

// decode parses a state and calls `each` for every run. The returned state has no Unfinished list.
func decode(b []byte, each func(Unfinished)) (Stored, error) {
	reader := bin.NewReader(b)
	r := boundedReader{&reader}
	version := r.Int8()
	if r.OK() && version != formatPlain && version != formatBackoff {
		return Stored{}, fmt.Errorf("the state of a share-partition has version %d, which only a newer broker reads", version)
	}
	s := Stored{Epoch: kafka.LeaderEpoch(r.Varint()), Next: kafka.Offset(r.natural())}
	s.Counters = Counters{Accepted: r.natural(), DeadLetters: r.natural(), Dropped: r.natural(), Expired: r.natural()}
	if version == formatBackoff {
		s.ExpiredLocks, s.Redeliveries = r.natural(), r.natural()
		s.Written = ClockReading{Clock: r.natural(), Now: kafka.Timestamp(r.upTo(math.MaxInt64 - pauseMax))}
	}
	r.runs(version, s.Next, each)
	if err := r.Done(); err != nil {
		return Stored{}, fmt.Errorf("the state of a share-partition is damaged: %w", err)
	}
	return s, nil
}

func (r boundedReader) runs(version int8, next kafka.Offset, each func(Unfinished)) {
	const countMax = math.MaxInt16 - 2
	at, room, pause := kafka.Offset(0), int64(InFlightMax), int64(0)
	for n := r.upTo(InFlightMax); n > 0 && r.OK(); n-- {
		first := at + kafka.Offset(r.upTo(int64(next-at)))
		length := r.upTo(min(room, int64(next-first)))
		at, room = first+kafka.Offset(length), room-length
		var marked int64
		if version == formatPlain {
			marked = r.upTo(countMax) << flagBits
		} else {
			marked = r.upTo(countMax<<flagBits | hasPause | hasSuspects)
		}
		u := Unfinished{Delivery: Delivery{Range{first, at}, int16(marked >> flagBits)}, IsSuspect: marked&hasSuspects != 0}
		if marked&hasPause != 0 {
			pause += r.Varlong()
			u.Pause = kafka.Timestamp(pause)
		}
		if length == 0 || pause < 0 || pause > pauseMax {
			r.Fail(errImpossible)
		}
		each(u)
	}
}

// Encode returns the bytes that are stored in place of a state until the start offset is chosen.
func (a InitPoint) Encode() []byte {
	return appendNumbers([]byte{formatInitPoint}, int64(max(0, a.Wall)), int64(a.High), int64(a.Stable))
}

// IsInitPoint reports whether the first byte of b marks an encoded InitPoint rather than a state.
func IsInitPoint(b []byte) bool { return len(b) > 0 && b[0] == formatInitPoint }

// DecodeInitPoint parses an encoded InitPoint. IsInitPoint(b) must be true.
func DecodeInitPoint(b []byte) (InitPoint, error) {
	reader := bin.NewReader(b[1:])
	r := boundedReader{&reader}
	a := InitPoint{Wall: kafka.Timestamp(r.natural()), High: kafka.Offset(r.natural()), Stable: kafka.Offset(r.natural())}
	if err := r.Done(); err != nil {
		return InitPoint{}, fmt.Errorf("the beginning of a share-partition is damaged: %w", err)
	}
	return a, nil
}

// Check returns an error unless b is a valid encoded state or InitPoint.
func Check(b []byte) (err error) {
	if IsInitPoint(b) {
		_, err = DecodeInitPoint(b)
	} else {
		_, err = decode(b, func(Unfinished) {})
	}
	return err
}
