package failback_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// first is the offset of the first record after the promotion in the logs of these tests.
const first kafka.Offset = 2

// history is what was written to a compacted partition after the promotion, with one entry for each offset. "a1"
// sets the key a to 1, "a-" is a tombstone, and "a!" is a record of a transaction that the next entry, "|", aborts.
// Equal entries are equal records, including their timestamps.
type history []string

func (h history) isCommitted(i int) bool { return h[i] != "|" && h[i][1] != '!' }

func (h history) isSuperseded(i, below int) bool {
	for j := i + 1; j < below; j++ {
		if h.isCommitted(j) && h[j][0] == h[i][0] {
			return true
		}
	}
	return false
}

// state returns the keys' values after the entries from the index `from` on. A deleted key has the value "-".
func (h history) state(from int) map[byte]byte {
	values := map[byte]byte{}
	for i := from; i < len(h); i++ {
		if h[i] != "" && h.isCommitted(i) {
			values[h[i][0]] = h[i][1]
		}
	}
	return values
}

// compacted returns the history with "" for each entry that compaction below the index `below` removes. With
// `reaps`, compaction also removes tombstones and markers, and `reaped` is the index after the last of them.
func (h history) compacted(below int, reaps bool) (left history, reaped int) {
	left = slices.Clone(h)
	for i := range min(below, len(h)-1) { // the last record of a log is always kept
		switch {
		case h[i] != "|" && (!h.isCommitted(i) || h.isSuperseded(i, below)):
			left[i] = ""
		case reaps && (h[i] == "|" || h[i][1] == '-'):
			left[i], reaped = "", i+1
		}
	}
	return left, reaped
}

// replica returns the partition as a local replica shows it that has compacted the history below the index `below`.
func (h history) replica(t *testing.T, below int, reaps bool) failback.Partition {
	left, reaped := h.compacted(below, reaps)
	log := copied(t)
	var aborted []mirrorsource.Aborted
	for i, entry := range left {
		switch {
		case entry == "":
			log.skip(1)
		case entry == "|":
			log.append(record.AppendEndTxn(nil, kafka.ProducerID(100+i-1), 0, 1000, record.EndTxn{}))
		default:
			options, value := record.Options{}, []byte(entry[1:])
			if entry[1] == '!' {
				options = record.Options{Producer: &record.Producer{ID: kafka.ProducerID(100 + i)}, Transactional: true}
				aborted = append(aborted, mirrorsource.Aborted{Producer: options.Producer.ID, First: log.end})
			}
			if entry[1] == '-' {
				value = nil
			}
			b := record.NewBuilder(options)
			b.Append(1000, []byte(entry[:1]), value)
			batch, err := b.Build(nil)
			if err != nil {
				t.Fatal(err)
			}
			log.append(batch)
		}
	}
	p := partitionOf(log, copied(t))
	p.Compaction = failback.CompactionSince(first, first.Add(int64(below)), first.Add(int64(reaped)))
	p.Here.Fetch = func(from kafka.Offset) (mirrorsource.Fetched, error) {
		f, err := log.side().Fetch(from)
		f.Aborted = slices.Clone(aborted)
		return f, err
	}
	return p
}

// source is the source's partition, with every record that a failback has written to it, also after compaction.
type source struct {
	*memory
	written history
}

var (
	errInterrupted = errors.New("interrupted")
	oneRecordEach  = failback.Limits{BatchBytes: 100}
)

// receive runs a failback from the replica p that is interrupted after it has written `most` records.
func (s *source) receive(p failback.Partition, most int) error {
	p.There = s.side()
	_, err := p.Send(p.Beginning(), oneRecordEach, func(b failback.Batch) error {
		if most--; most < 0 {
			return errInterrupted
		}
		return errors.Join(s.take(b), record.Iterate(b.Bytes, 0, func(r record.Record) error {
			s.written = append(s.written, (string(r.Key) + string(r.Value) + "-")[:2])
			return nil
		}))
	})
	return err
}

func (s *source) compact(reaps bool) {
	left, _ := s.written.compacted(len(s.written), reaps)
	s.batches = slices.DeleteFunc(s.batches, func(batch []byte) bool {
		at := s.header(batch).BaseOffset
		return at >= first && left[at-first] == ""
	})
}

// surviving returns the records that the source still has, with "" for those that it has compacted away.
func (s *source) surviving() history {
	left := make(history, len(s.written))
	for _, batch := range s.batches {
		if at := s.header(batch).BaseOffset; at >= first {
			left[at-first] = s.written[at-first]
		}
	}
	return left
}

// finish writes the remaining records from the replica p, and runs the comparison that precedes the groups' commits.
func (s *source) finish(p failback.Partition, compacts bool) (failback.Survey, error) {
	if err := s.receive(p, 1000); err != nil {
		return failback.Survey{}, err
	}
	if compacts {
		s.compact(false)
	}
	var offsets []kafka.Offset
	for offset := first; offset <= p.Here.End; offset++ {
		offsets = append(offsets, offset)
	}
	p.There = s.side()
	return p.Survey(oneRecordEach, offsets)
}

func randomHistory(random *rand.Rand) (h history) {
	for range 1 + random.IntN(9) {
		entry := string("aaabbc"[random.IntN(6)]) + string("11112-!"[random.IntN(7)])
		if h = append(h, entry); entry[1] == '!' {
			h = append(h, "|")
		}
	}
	return h
}

// A first run is interrupted, the source may compact, and a second run reads a replica that is compacted more or
// less than the first. If the second run succeeds, every key has its newest value at the source, and a group at any
// offset is refused or still reads the newest value of every key that it had yet to read. If both runs read the same replica and
// no tombstone is removed, the second run must succeed.
func TestFailback_OfACompactedLogIsRightOrRefused(t *testing.T) {
	random, outcomes := rand.New(rand.NewPCG(87, 6)), map[mirrorsource.Cause]int{}
	for range 8000 {
		h := randomHistory(random)
		before, after, most := random.IntN(len(h)+1), random.IntN(len(h)+1), random.IntN(len(h)+1)
		reapsHere, compactsThere, reapsThere := random.IntN(5) == 0, random.IntN(3) > 0, random.IntN(5) == 0
		name := fmt.Sprintf("%q compacted below %d, %d written, compacted below %d (reaps here %t, compacts there %t, reaps there %t)",
			h, before, most, after, reapsHere, compactsThere, reapsThere)
		there := &source{memory: copied(t)}
		if err := there.receive(h.replica(t, before, false), most); err != nil && !errors.Is(err, errInterrupted) {
			t.Fatalf("%s: the first run: %v", name, err)
		}
		if compactsThere {
			there.compact(reapsThere)
		}
		s, err := there.finish(h.replica(t, after, reapsHere), compactsThere)
		if why := mirrorsource.ErrorOf(err); why != nil {
			outcomes[why.Cause]++
			if (before == after || most == 0) && !reapsHere && !reapsThere || why.Cause == mirrorsource.Failed {
				t.Fatalf("%s: refused: %v", name, err)
			}
			continue
		}
		if outcomes[""]++; s.Present != s.Records || !maps.Equal(there.written.state(0), h.state(0)) {
			t.Fatalf("%s: the source got %q, and %d of %d records count as present", name, there.written, s.Present, s.Records)
		}
		for i := range len(h) + 1 {
			if first.Add(int64(i)) <= s.LastExpired {
				continue // the failback refuses such a group
			}
			reads := there.surviving().state(int(s.Matches[first.Add(int64(i))] - first))
			for key, value := range h.state(i) {
				if reads[key] != value {
					t.Fatalf("%s: the source got %q, and a group at index %d skips the key %c", name, there.written, i, key)
				}
			}
		}
	}
	if outcomes[""] == 0 || outcomes[failback.Recompacted] == 0 || outcomes[failback.Removed] == 0 {
		t.Errorf("an outcome never occurs: %v", outcomes)
	}
}

// The source has compacted away the offsets into which local compaction has shifted b and c, and its last record
// equals the third local record by chance.
func TestFailback_DoesNotTakeUnsentRecordsForCompactedOnes(t *testing.T) {
	h, there := history{"a2", "a3", "a1", "b1", "c1", "a1"}, &source{memory: copied(t)}
	if err := there.receive(h.replica(t, 0, false), 3); !errors.Is(err, errInterrupted) {
		t.Fatal(err)
	}
	there.compact(false)
	if _, err := there.finish(h.replica(t, len(h), false), false); err == nil || mirrorsource.ErrorOf(err).Cause != failback.Recompacted {
		t.Errorf("the source has %q, and the failback ends with %v", there.written, err)
	}
}

func TestSurvey_SkipsAHoleOnlyIfTombstonesAreKnownToBeKept(t *testing.T) {
	p := history{"a1", "a2", "b1"}.replica(t, 3, false)
	for state, want := range map[failback.Compaction]mirrorsource.Cause{failback.Superseded: "", failback.Reaped: failback.Removed,
		failback.NotCompacted: failback.Removed, failback.Unreported: mirrorsource.NoLeader} {
		p.Compaction = state
		_, err := p.Survey(oneRecordEach, nil)
		if why := mirrorsource.ErrorOf(err); (why == nil) != (want == "") || why != nil && why.Cause != want {
			t.Errorf("state %d: got %v, want the cause %q", state, err, want)
		}
	}
	p.Compaction, p.Here.Start = failback.Superseded, first+1
	if _, err := p.Survey(oneRecordEach, nil); err == nil || mirrorsource.ErrorOf(err).Cause != failback.Removed {
		t.Errorf("after a trim: %v", err)
	}
}

func TestDeadlines_NameTheSettingsThatEndAFailback(t *testing.T) {
	for policy, want := range map[string][]string{"delete": {"retention.ms (7d) removes"}, "": nil,
		"compact":        {"delete.retention.ms (1d) removes a tombstone"},
		"compact,delete": {"retention.ms (7d) removes", "delete.retention.ms (1d) removes a tombstone"}} {
		got := failback.Deadlines(map[string]string{"cleanup.policy": policy, "retention.ms": "604800000", "retention.bytes": "-1",
			"delete.retention.ms": "86400000"})
		if !slices.EqualFunc(got, want, strings.HasPrefix) {
			t.Errorf("%q: got %q, want %q", policy, got, want)
		}
	}
}

func TestGroups_ConsumersStartAtZeroInAddedPartitions(t *testing.T) {
	at := func(topic string, partition kafka.PartitionIndex) mirrorsource.Commit {
		return mirrorsource.Commit{Topic: topic, Partition: partition, Offset: 5}
	}
	g := failback.Groups{Topics: map[string]failback.TopicState{"orders": failback.FailsBack, "other": failback.FailsBack},
		Shared: mirrorsource.Offsets{"orders": {5}, "other": {5, 5}}, Partitions: map[string]int{"orders": 2, "other": 2},
		Here: []mirrorsource.Group{{Name: "lacks", Commits: []mirrorsource.Commit{at("orders", 0)}},
			{Name: "has", Commits: []mirrorsource.Commit{at("orders", 0), at("orders", 1)}},
			{Name: "unrelated", Commits: []mirrorsource.Commit{at("other", 0)}}},
		There: []mirrorsource.Group{{Name: "never-moved", Commits: []mirrorsource.Commit{at("orders", 0)}}}}
	var got []string
	for _, m := range g.Choose().Resets {
		for _, x := range m.Starts {
			got = append(got, fmt.Sprintf("%s %s-%d=%d", m.Group, x.Topic, x.Partition, x.There))
		}
	}
	if want := []string{"lacks orders-1=0", "never-moved orders-1=0"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
