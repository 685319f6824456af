package cutover

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
)

// log is a fake partition on one side of the comparison. It returns at most atOnce records per request.
type log struct {
	start   kafka.Offset
	records []mirror.Digest
	atOnce  int
}

func (l log) side(from, to kafka.Offset) mirror.DigestRange {
	from = max(from, l.start)
	s := mirror.DigestRange{From: from, To: from}
	for _, d := range l.records {
		if d.Offset < from {
			continue
		}
		if d.Offset >= to {
			s.To = max(from, to)
		}
		if d.Offset >= to || len(s.Records) == l.atOnce {
			break
		}
		s.Records, s.To = append(s.Records, d), d.Offset+1
	}
	return s
}

func (l log) without(offsets ...kafka.Offset) log {
	l.records = slices.DeleteFunc(slices.Clone(l.records), func(d mirror.Digest) bool { return slices.Contains(offsets, d.Offset) })
	return l
}

// logOf returns a log with one record per character, which is the record's key. An upper-case character is a
// tombstone.
func logOf(keys string) log {
	l := log{atOnce: 2}
	for i, letter := range keys {
		l.records = append(l.records, mirror.Digest{Offset: kafka.Offset(i), Key: uint64(letter|0x20) * 0x9e3779b97f4a7c15,
			Sum: uint64(i), Tombstone: letter < 'a'})
	}
	return l
}

type logs struct {
	here, there log
	failsFrom   kafka.Offset // requests from this offset on fail; 0 means never
	passes      int
}

func (l *logs) digests(_ context.Context, from, to kafka.Offset) (here, there mirror.DigestRange, _ error) {
	if from == 0 {
		l.passes++
	}
	if l.failsFrom > 0 && from >= l.failsFrom {
		return here, there, errors.New("the leader is gone")
	}
	if there = l.there.side(from, to); there.To > there.From {
		to = there.To
	}
	return l.here.side(from, to), there, nil
}

func (l *logs) end(context.Context) (end kafka.Offset, _ error) {
	for _, d := range slices.Concat(l.here.records, l.there.records) {
		end = max(end, d.Offset+1)
	}
	return end, nil
}

func jobOf(policy string, end kafka.Offset) comparisonJob {
	return comparisonJob{end: end, topic: mirrorcall.Topic{Settings: map[string]string{"cleanup.policy": policy},
		Partitions: make([]mirrorcall.Progress, 1)}}
}

func TestCompare(t *testing.T) {
	six, rewritten, trimmed := logOf("abcdef"), logOf("abcdef"), logOf("abcdef")
	rewritten.records[3].Sum++
	trimmed.start = 4
	for name, c := range map[string]struct {
		policy      string
		here, there log
		end         kafka.Offset
		want        []Difference
		removed     []Removal
	}{
		"equal":                       {"delete", six, six, 6, nil, nil},
		"another record":              {"delete", six, rewritten, 6, []Difference{{3, OtherRecord}}, nil},
		"a record is missing here":    {"delete", six.without(2), six, 6, []Difference{{2, OnlyThere}}, nil},
		"the last is missing here":    {"delete", six.without(5), six, 6, []Difference{{5, OnlyThere}}, nil},
		"the last is missing there":   {"delete", six, six.without(5), 6, []Difference{{5, OnlyHere}}, nil},
		"the source has trimmed":      {"delete", six, trimmed, 6, nil, []Removal{{0, 4, true}}},
		"the copy has trimmed":        {"delete", trimmed, six, 6, nil, []Removal{{0, 4, false}}},
		"both have trimmed":           {"delete", trimmed, trimmed, 6, nil, nil},
		"compacted at their own pace": {"compact", logOf("abab").without(0), logOf("abab").without(1), 4, nil, nil},
		"a tombstone only here":       {"compact", logOf("aAb").without(0), logOf("aAb").without(0, 1), 3, nil, nil},
		"a tombstone was never copied": {"compact", logOf("aAb").without(1), logOf("aAb").without(0, 1), 3,
			[]Difference{{0, DeletedKey}}, nil},
		"and the source ends early": {"compact", logOf("baA").without(2), logOf("baA").without(1, 2), 3,
			[]Difference{{1, DeletedKey}}, nil},
		"a key is missing": {"compact", six.without(1), six, 6, []Difference{{1, MissingKey}}, nil},
		"a key below our start": {"compact", log{2, logOf("abb").records, 2}, logOf("abb"), 3,
			[]Difference{{0, MissingKey}}, nil},
		"an older value":                  {"compact", logOf("aba").without(2), logOf("aba"), 3, []Difference{{0, OtherValue}}, nil},
		"written again at the source":     {"compact", logOf("ab"), logOf("abccca").without(0), 2, nil, nil},
		"written again after a promotion": {"compact", logOf("abccca").without(0), logOf("ab"), 2, nil, nil},
		"another key is written again":    {"compact", logOf("ab"), logOf("abc").without(0), 2, []Difference{{0, DeletedKey}}, nil},
	} {
		got := compare(t.Context(), jobOf(c.policy, c.end), &logs{here: c.here, there: c.there}, 100)
		if !slices.Equal(got.First, c.want) || got.Differences != int64(len(c.want)) || !slices.Equal(got.Removed, c.removed) ||
			got.Unfinished != nil {
			t.Errorf("%s: %+v, want %v and %v", name, got, c.want, c.removed)
		}
	}
}

func TestCompare_SaysThatItHasNotFinished(t *testing.T) {
	got := compare(t.Context(), jobOf("delete", 6), &logs{here: logOf("abcdef"), there: logOf("abcdef"), failsFrom: 4}, 100)
	if got.Unfinished == nil || got.Records != 4 {
		t.Errorf("%+v", got)
	}
}

// With memory for only a few keys, the comparison takes several passes. It must find the same number of differing
// keys as a comparison of two complete maps.
func TestCompare_InPasses(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 54))
		letters := make([]byte, 80)
		for i := range letters {
			letters[i] = "aaaA"[r.IntN(4)] + byte(r.IntN(26))
		}
		var both [2]log
		values := [2]map[uint64]kafka.Offset{{}, {}}
		for i := range both {
			both[i] = logOf(string(letters)).without(kafka.Offset(r.IntN(80)), kafka.Offset(r.IntN(80)), kafka.Offset(r.IntN(80)))
			both[i].atOnce = 1 + r.IntN(9)
			for _, d := range both[i].records {
				if values[i][d.Key] = d.Offset + 1; d.Tombstone {
					values[i][d.Key] = 0
				}
			}
		}
		var equal, different int64
		for _, d := range logOf("abcdefghijklmnopqrstuvwxyz").records {
			if values[0][d.Key] != values[1][d.Key] {
				different++
			} else if values[0][d.Key] > 0 {
				equal++
			}
		}
		s := &logs{here: both[0], there: both[1]}
		if got := compare(t.Context(), jobOf("compact", 80), s, 4); got.Differences != different || got.Keys != equal || s.passes < 5 {
			t.Fatalf("seed %d: %+v in %d passes, want %d equal and %d different keys", seed, got, s.passes, equal, different)
		}
	}
}

// newLeader is a newly elected leader whose high watermark (`knows`) is below the mirror's log end.
type newLeader struct {
	logs
	knows kafka.Offset
}

func (l *newLeader) digests(ctx context.Context, from, to kafka.Offset) (here, there mirror.DigestRange, err error) {
	_, there, err = l.logs.digests(ctx, from, to)
	if there.To > there.From {
		to = there.To
	}
	here = l.here.side(from, max(from, min(to, l.knows)))
	here.Short = l.knows < to
	return here, there, err
}

func TestCompare_ALeaderThatKnowsLessProvesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		policy      string
		here, there log
	}{
		"equal logs":                         {"delete", logOf("abcdef"), logOf("abcdef")},
		"equal tables":                       {"compact", logOf("abcabc"), logOf("abcabc")},
		"a key that only the copy has still": {"compact", logOf("abcdef"), logOf("abcdef").without(3, 4, 5)},
	} {
		got := compare(t.Context(), jobOf(c.policy, 6), &newLeader{logs{here: c.here, there: c.there}, 3}, 100)
		if got.Differences > 0 || got.Unfinished == nil {
			t.Errorf("%s: %+v, want no verdict", name, got)
		}
	}
}

// busySource is a source that overwrites a key and compacts its log right after it has reported its end offset.
type busySource struct {
	logs
	then log
}

func (l *busySource) end(ctx context.Context) (kafka.Offset, error) {
	defer func() { l.there = l.then }()
	return l.logs.end(ctx)
}

func TestCompare_FollowsAKeyThatCompactionMovesOn(t *testing.T) {
	source := &busySource{logs{here: logOf("ab"), there: logOf("abac").without(0)}, logOf("abaca").without(0, 2)}
	if got := compare(t.Context(), jobOf("compact", 2), source, 100); got.Differences > 0 || got.Unfinished != nil {
		t.Errorf("%+v, want no difference", got)
	}
}
