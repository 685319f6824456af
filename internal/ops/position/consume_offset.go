package position

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/display"
)

// pointKind is how a place in a partition was named.
type pointKind uint8

const (
	PointStart   pointKind = iota // the first record that is there
	PointEnd                      // after the last one
	PointExact                    // an offset
	pointAfter                    // so many records after the start
	pointBefore                   // so many records before the end
	pointInstant                  // the first record at or after a time
	PointNone                     // no bound
)

// Point is a place in every partition.
type Point struct {
	Kind pointKind
	N    int64
	at   time.Time
}

// OffsetRange is what -o asks for: from is inclusive, to exclusive.
type OffsetRange struct{ From, To Point }

// ParseOffsets reads start, end, N, +N, -N, @TIME, FROM:TO, :end and @TIME:TIME.
func ParseOffsets(text string, now time.Time) (OffsetRange, error) {
	if rest, ok := strings.CutPrefix(text, "@"); ok {
		return parseInstants(rest, now)
	}
	if meant, _ := meantAsTime(text, now); meant != "" {
		return OffsetRange{}, fmt.Errorf("%q is not an offset; for a time, write %s", text, meant)
	}
	none := Point{Kind: PointNone}
	from, to, ranged := strings.Cut(text, ":")
	if !ranged {
		p, err := parsePoint(text)
		return OffsetRange{p, none}, err
	}
	r := OffsetRange{Point{Kind: PointStart}, none}
	var err error
	if from != "" {
		if r.From, err = parsePoint(from); err != nil {
			return r, err
		}
	}
	if to != "" {
		r.To, err = parsePoint(to)
	}
	if err == nil && r.From.Kind == PointExact && r.To.Kind == PointExact && r.To.N < r.From.N {
		err = fmt.Errorf("the end is before the start")
	}
	return r, err
}

// meantAsTime returns the right spelling of a time or time range that lacks its "@", and "" for any other text.
func meantAsTime(text string, now time.Time) (meant string, isRange bool) {
	first, _, _ := strings.Cut(text, ":")
	if _, err := parsePoint(first); err == nil {
		return "", false
	}
	for _, candidate := range []string{text, "-" + text} {
		if r, err := parseInstants(candidate, now); err == nil {
			return "@" + candidate, r.To.Kind != PointNone
		}
	}
	return "", false
}

// parseInstants reads TIME or TIME:TIME. A time may itself contain colons, so
// every colon is tried.
func parseInstants(text string, now time.Time) (OffsetRange, error) {
	at, refusal := ParseTime(text, now)
	if refusal == nil {
		return OffsetRange{Point{Kind: pointInstant, at: at}, Point{Kind: PointNone}}, nil
	}
	for i := range text {
		if text[i] != ':' {
			continue
		}
		from, err := ParseTime(text[:i], now)
		if err != nil {
			continue
		}
		right := strings.TrimPrefix(text[i+1:], "@")
		if right == "end" {
			return OffsetRange{Point{Kind: pointInstant, at: from}, Point{Kind: PointEnd}}, nil
		}
		to, err := ParseTime(right, now)
		if right == "now" {
			to = now
		} else if err != nil {
			refusal = err
			continue
		}
		if to.Before(from) {
			return OffsetRange{}, fmt.Errorf("the end is before the start")
		}
		return OffsetRange{Point{Kind: pointInstant, at: from}, Point{Kind: pointInstant, at: to}}, nil
	}
	return OffsetRange{}, refusal
}

func parsePoint(text string) (Point, error) {
	switch text {
	case "start", "oldest", "earliest", "beginning":
		return Point{Kind: PointStart}, nil
	case "end", "newest", "latest":
		return Point{Kind: PointEnd}, nil
	case "stored":
		return Point{}, errors.New("to continue at a group's committed offsets, use consume --group")
	}
	if strings.HasPrefix(text, "s@") || strings.HasPrefix(text, "e@") {
		return Point{}, errors.New("kcat's s@T1 and e@T2 are written @T1, @T1:T2 or @0:T2 here")
	}
	kind := PointExact
	digits := text
	if rest, ok := strings.CutPrefix(text, "+"); ok {
		kind, digits = pointAfter, rest
	} else if rest, ok := strings.CutPrefix(text, "-"); ok {
		kind, digits = pointBefore, rest
	}
	n, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return Point{}, fmt.Errorf("%q is not an offset; expected start, end, N, +N, -N, FROM:TO, :end or @TIME", text)
	}
	return Point{Kind: kind, N: int64(n)}, nil
}

// Offset is the point as the client takes it, for reading without an end.
func (p Point) Offset() kgo.Offset {
	o := kgo.NewOffset()
	switch p.Kind {
	case PointEnd:
		return o.AtEnd()
	case PointExact:
		return o.At(p.N)
	case pointAfter:
		return o.AtStart().Relative(p.N)
	case pointBefore:
		return o.AtEnd().Relative(-p.N)
	case pointInstant:
		return o.AfterMilli(p.at.UnixMilli())
	}
	return o.AtStart()
}

// Between is the point in a partition with the offsets from start to below end. A time is open: only the records can tell it.
func (p Point) Between(start, end, open int64) int64 {
	switch p.Kind {
	case PointStart:
		return start
	case PointEnd:
		return end
	case PointExact:
		return min(max(p.N, start), end)
	case pointAfter:
		return start + min(p.N, end-start)
	case pointBefore:
		return end - min(p.N, end-start)
	}
	return open
}

// Marks are the first and the next offset of partitions.
type Marks struct {
	Starts, Ends kadm.ListedOffsets
	// Written are the high watermarks, where Ends are the last stable offsets; nil otherwise.
	Written kadm.ListedOffsets
}

// ListStableMarks is ListMarks for a reader of committed records: a partition ends where its oldest open
// transaction begins.
func ListStableMarks(ctx context.Context, adm *kadm.Client, topics []string) (Marks, error) {
	m, err := ListMarks(ctx, adm, topics) // first, so that a later write does not look like an open transaction
	stable, stableErr := adm.ListCommittedOffsets(ctx, topics...)
	return Marks{Starts: m.Starts, Ends: stable, Written: m.Ends}, display.CmpOr(err, stableErr)
}

// Held is how many offsets of a partition lie behind its last stable offset.
func (m Marks) Held(topic string, number int32) int64 {
	stable, ok := m.Ends.Lookup(topic, number)
	written, known := m.Written.Lookup(topic, number)
	if !ok || !known || stable.Err != nil || written.Err != nil {
		return 0
	}
	return max(0, written.Offset-stable.Offset)
}

// ListMarks asks the leaders. With an error it returns what the others have told.
func ListMarks(ctx context.Context, adm *kadm.Client, topics []string) (Marks, error) {
	starts, err := adm.ListStartOffsets(ctx, topics...)
	if err != nil && len(starts) == 0 {
		return Marks{}, err
	}
	ends, endErr := adm.ListEndOffsets(ctx, topics...)
	return Marks{Starts: starts, Ends: ends}, display.CmpOr(err, endErr)
}

// Only forgets what is not wanted, and reports whether the marks of everything that is
// are known: the others may have no leader, or be damaged. Without a list it keeps all, and vouches for none.
func (m Marks) Only(topics []string, wanted []int32) (areKnown bool) {
	if len(wanted) == 0 {
		return false
	}
	areKnown = true
	for _, list := range []kadm.ListedOffsets{m.Starts, m.Ends} {
		for _, topic := range topics {
			maps.DeleteFunc(list[topic], func(number int32, _ kadm.ListedOffset) bool { return !slices.Contains(wanted, number) })
			for _, number := range wanted {
				if o, ok := list.Lookup(topic, number); !ok || o.Err != nil {
					areKnown = false
				}
			}
		}
	}
	return areKnown
}

// InPartition says where an error was met. Of a topic that does not exist the
// client lists a partition -1.
func InPartition(topic string, number int32, err error) error {
	if number < 0 {
		return fmt.Errorf("topic %s: %w", topic, err)
	}
	return fmt.Errorf("topic %s partition %d: %w", topic, number, err)
}

// Resolve finds the point in every partition of the topics. An offset that a partition
// does not have any more, or not yet, is its start or its end.
func (m Marks) Resolve(ctx context.Context, adm *kadm.Client, p Point, topics []string) (map[string]map[int32]int64, error) {
	var instants kadm.ListedOffsets
	var unlisted error // it counts only for the partitions of m
	if p.Kind == pointInstant {
		instants, unlisted = adm.ListOffsetsAfterMilli(ctx, p.at.UnixMilli(), topics...)
	}
	found := map[string]map[int32]int64{}
	for topic, partitions := range m.Ends {
		found[topic] = map[int32]int64{}
		for number, end := range partitions {
			start, _ := m.Starts.Lookup(topic, number)
			instant, isListed := instants.Lookup(topic, number)
			if !isListed {
				instant.Err = unlisted
			}
			if err := display.CmpOr(end.Err, display.CmpOr(start.Err, instant.Err)); err != nil {
				return nil, InPartition(topic, number, err)
			}
			at := start.Offset
			switch p.Kind {
			case PointEnd:
				at = end.Offset
			case PointExact:
				at = min(max(p.N, start.Offset), end.Offset)
			case pointAfter:
				at = start.Offset + p.N
			case pointBefore:
				at = max(start.Offset, end.Offset-p.N)
			case pointInstant:
				if at = instant.Offset; at < 0 || m.Written != nil && at > end.Offset {
					at = end.Offset
				}
			}
			found[topic][number] = at
		}
	}
	return found, nil
}

// OffsetsMax is how long describe waits for leaders: one that is gone must not keep
// the rest from being shown.
const OffsetsMax = 3 * time.Second
