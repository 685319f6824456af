package failback_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

const producer = 7

// memory is an in-memory log whose fetches return one batch at a time.
type memory struct {
	t       *testing.T
	batches [][]byte
	end     kafka.Offset
}

func (m *memory) header(batch []byte) record.Header {
	h, err := record.ParseHeader(batch)
	if err != nil {
		m.t.Fatal(err)
	}
	return h
}

func (m *memory) append(batch []byte) {
	batch = slices.Clone(batch)
	record.SetBase(batch, m.end, 0)
	m.batches, m.end = append(m.batches, batch), m.header(batch).End()
}

// write appends a batch with one record for each character of `letters`.
func (m *memory) write(by *record.Producer, letters string) *memory {
	b := record.NewBuilder(record.Options{Producer: by})
	for _, letter := range letters {
		b.Append(1000, nil, []byte{byte(letter)})
	}
	batch, err := b.Build(nil)
	if err != nil {
		m.t.Fatal(err)
	}
	m.append(batch)
	return m
}

func (m *memory) skip(offsets int64) *memory {
	m.end = m.end.Add(offsets)
	return m
}

func (m *memory) side() failback.Side {
	return failback.Side{End: m.end, Fetch: func(from kafka.Offset) (mirrorsource.Fetched, error) {
		for _, batch := range m.batches {
			if m.header(batch).End() > from {
				return mirrorsource.Fetched{Batches: batch}, nil
			}
		}
		return mirrorsource.Fetched{}, nil
	}}
}

func (m *memory) letters() (all string) {
	for _, batch := range m.batches {
		if err := record.Iterate(batch, 0, func(r record.Record) error { all += string(r.Value); return nil }); err != nil {
			m.t.Fatal(err)
		}
	}
	return all
}

// take appends a batch after checking its sequence number, as a Kafka broker does for an idempotent producer.
func (m *memory) take(b failback.Batch) error {
	h, next := m.header(b.Bytes), kafka.Sequence(0)
	for _, batch := range m.batches {
		if old := m.header(batch); old.ProducerID == h.ProducerID && old.ProducerEpoch == h.ProducerEpoch {
			next = old.BaseSequence + kafka.Sequence(old.Count)
		}
	}
	if h.HasProducer() && h.BaseSequence != next {
		return errors.New("out of order")
	}
	m.append(b.Bytes)
	return nil
}

func copied(t *testing.T) *memory { return (&memory{t: t}).write(nil, "AB") }

func partitionOf(here, there *memory) failback.Partition {
	return failback.Partition{Base: 2, First: 2, Here: here.side(), There: there.side(), Producer: producer}
}

// Batches from a killed failback run may arrive at any time, repeatedly, and are sized differently from the next
// run's. The source must still get each record once.
func TestSend_LateWritesChangeNothing(t *testing.T) {
	here := copied(t).write(nil, "abc").write(nil, "defg")
	var late []failback.Batch
	if _, err := partitionOf(here, copied(t)).Send(failback.Cursor{Here: 2, There: 2}, failback.Limits{BatchBytes: 230},
		func(b failback.Batch) error { late = append(late, b); return nil }); err != nil || len(late) < 3 {
		t.Fatal(len(late), err)
	}
	const moments = 5
	for order := range int(math.Pow(float64(len(late)+1), moments)) {
		there, left := copied(t), order
		arrive := func() {
			if which := left % (len(late) + 1); which > 0 {
				_ = there.take(late[which-1]) // the killed run never sees the response
			}
			left /= len(late) + 1
		}
		place, err := failback.Cursor{Here: 2, There: 2}, errors.New("not begun")
		for try := 0; err != nil && try <= moments; try++ {
			arrive()
			place, err = partitionOf(here, there).Send(place, failback.Limits{BatchBytes: 212}, func(b failback.Batch) error {
				arrive()
				return there.take(b)
			})
		}
		for left > 0 {
			arrive()
		}
		if got := there.letters(); got != "ABabcdefg" || err != nil {
			t.Fatalf("order %d: the source has %s, %v", order, got, err)
		}
	}
}

func TestSurvey_TakesOnlyItsOwnBatches(t *testing.T) {
	ours := func(sequence kafka.Sequence) *record.Producer {
		return &record.Producer{ID: producer, BaseSequence: sequence}
	}
	abcd := func() *memory { return copied(t).write(nil, "abcd") }
	for name, c := range map[string]struct {
		here, there *memory
		want        mirrorsource.Cause
		present     int64
	}{
		"a part":                           {abcd(), copied(t).write(ours(0), "ab"), "", 2},
		"compacted at the source":          {abcd(), copied(t).skip(2).write(ours(2), "c"), "", 3},
		"a stranger's equal record":        {abcd(), copied(t).write(&record.Producer{ID: 8}, "a"), failback.Written, 0},
		"a stranger's record, compacted":   {copied(t).write(nil, "aaa"), copied(t).skip(1).write(ours(0), "a"), failback.Written, 0},
		"another record":                   {abcd(), copied(t).write(ours(0), "ax"), failback.Written, 1},
		"more than there is":               {abcd(), copied(t).write(ours(0), "abcde"), failback.Written, 4},
		"silence at the source":            {abcd(), copied(t).write(ours(0), "a").skip(1), mirrorsource.Failed, 1},
		"a shorter source":                 {abcd(), (&memory{t: t}).write(nil, "A"), failback.Diverged, 0},
		"a source with other records":      {abcd(), (&memory{t: t}).write(nil, "AX"), failback.Diverged, 0},
		"a hole here":                      {copied(t).write(nil, "a").skip(1).write(nil, "c"), copied(t), failback.Removed, 0},
		"silence here is not the last one": {abcd().skip(1), copied(t), mirrorsource.Failed, 0},
	} {
		p := partitionOf(c.here, c.there)
		s, err := p.Survey(failback.Limits{BatchBytes: 1000}, nil)
		if err == nil {
			err = p.CheckAnchor()
		}
		if why := mirrorsource.ErrorOf(err); why == nil && c.want != "" || why != nil && why.Cause != c.want || s.Present != c.present {
			t.Errorf("%s: %d are present, %v; want %d, %q", name, s.Present, err, c.present, c.want)
		}
	}
}

func TestSurvey_MatchesOffsets(t *testing.T) {
	here := copied(t).skip(100).write(nil, "a")
	here.append(record.AppendEndTxn(nil, 9, 0, 1000, record.EndTxn{Commit: true}))
	p := partitionOf(here.write(nil, "bc"), copied(t))
	p.First = 102
	want := map[kafka.Offset]kafka.Offset{1: 1, 2: 2, 50: 2, 102: 2, 103: 3, 104: 3, 105: 4, 106: 5, 900: 5}
	s, err := p.Survey(failback.Limits{BatchBytes: 1000}, []kafka.Offset{900, 1, 2, 50, 102, 103, 103, 104, 105, 106})
	if err != nil || fmt.Sprint(s.Matches) != fmt.Sprint(want) {
		t.Errorf("got %v, %v; want %v", s.Matches, err, want)
	}
}

func TestEnd_Judge(t *testing.T) {
	ours := &record.Producer{ID: producer}
	here := copied(t).write(nil, "ab")
	end, err := partitionOf(here, copied(t).write(ours, "ab")).Present()
	if err != nil {
		t.Fatal(err)
	}
	marked := copied(t).write(ours, "a")
	marked.append(record.AppendEndTxn(nil, 9, 0, 1000, record.EndTxn{Commit: true}))
	for name, c := range map[string]struct {
		there *memory
		want  failback.Verdict
	}{
		"it has gone on":                  {copied(t).write(ours, "ab").write(nil, "c"), failback.Kept},
		"it is shorter":                   {copied(t).write(ours, "a"), failback.Lost},
		"other records of the same id":    {copied(t).write(ours, "xyz"), failback.Lost},
		"a marker in its place":           {marked, failback.Lost},
		"compaction has removed the last": {copied(t).skip(2).write(nil, "c"), failback.Unknown},
	} {
		there := partitionOf(here, c.there).There
		if got, err := end.Check(there.End, there.Fetch); got != c.want || err != nil {
			t.Errorf("%s: got %d, %v; want %d", name, got, err, c.want)
		}
	}
}

// Send continues with the producer epoch that an earlier version used, because the source rejects a new epoch that
// does not start at sequence number 0.
func TestSend_KeepsTheEpochOfAnEarlierVersion(t *testing.T) {
	p := partitionOf(copied(t).write(nil, "abcd"), copied(t).write(&record.Producer{ID: producer}, "ab"))
	place, err := p.Send(p.Beginning(), failback.Limits{BatchBytes: 1000}, func(b failback.Batch) error {
		if h := copied(t).header(b.Bytes); h.ProducerEpoch != 0 || h.BaseSequence != 2 {
			t.Errorf("the batch has epoch %d and sequence number %d", h.ProducerEpoch, h.BaseSequence)
		}
		return nil
	})
	if err != nil || place.There != 6 {
		t.Errorf("%+v, %v", place, err)
	}
}

// Record and group digests are stored in the metadata and must not change. Otherwise an upgrade would report false
// losses and reset groups to older offsets.
func TestStoredDigests_KeepTheirForm(t *testing.T) {
	sum := mirror.SumOf(record.Record{Timestamp: 5, Key: []byte("k"), Headers: []record.KeyValue{{Key: "h", Value: []byte("v")}}})
	g := failback.Groups{Here: []mirrorsource.Group{{Name: "g", Commits: []mirrorsource.Commit{{Topic: "in", Partition: 1, Offset: 3}}}},
		Shared: mirrorsource.Offsets{"in": {9, 9}}}
	if got := fmt.Sprintf("%x %x", sum, g.Choose().GroupDigests["in"]); got != "ccff4abfd639e2a4 [bceb099d2f5e4055]" {
		t.Errorf("got %s", got)
	}
}

func TestLimitsOf_AssumesNothingThatDeletes(t *testing.T) {
	for _, settings := range []map[string]string{nil, {"cleanup.policy": "delete", "max.message.bytes": "100"},
		{"cleanup.policy": "delete", "max.message.bytes": "100", "retention.ms": "soon"}} {
		if _, err := failback.LimitsOf(settings); err == nil {
			t.Errorf("%v are taken", settings)
		}
	}
}

func TestGroups_Choose(t *testing.T) {
	at := func(topic string, offset kafka.Offset) mirrorsource.Commit {
		return mirrorsource.Commit{Topic: topic, Offset: offset}
	}
	has := func(commits ...mirrorsource.Commit) mirrorsource.Group { return mirrorsource.Group{Commits: commits} }
	running := func(g mirrorsource.Group) mirrorsource.Group { g.Members = 1; return g }
	pending := mirrorsource.Group{Pending: []string{"mirror"}, Error: mirrorsource.Errorf(mirrorsource.Failed, "pending")}
	for name, c := range map[string]struct {
		here, there mirrorsource.Group
		isNamed     bool
		want        string
	}{
		"a reader is set back":         {has(at("back", 3)), has(at("back", 9)), false, "back=3"},
		"a writer at rest":             {has(at("mirror", 8), at("stays", 30)), has(at("mirror", 2)), false, "mirror=8"},
		"it has gone on at the source": {has(at("back", 3), at("mirror", 2)), has(at("mirror", 8)), false, "back=3"},
		"what stays, up to its end":    {has(at("back", 3), at("stays", 30)), has(at("stays", 5)), false, "back=3 stays=20"},
		"what went back before":        {has(at("went", 3)), has(at("went", 1)), false, ""},
		"another application":          {running(has(at("mirror", 8))), has(), false, "stays"},
		"a busy job elsewhere":         {running(pending), has(), false, "stays"},
		"a writer that was killed":     {pending, has(), false, "undecided"},
		"a named one that runs":        {running(has(at("mirror", 8))), has(), true, "has-members"},
		"a reader at the source":       {has(), running(has(at("back", 1))), false, "has-members"},
		"one that hides its offsets": {mirrorsource.Group{Error: mirrorsource.Errorf(mirrorsource.Forbidden, "no")},
			has(), false, "forbidden"},
		"two kinds": {has(mirrorsource.Commit{Topic: "back", Share: true}), has(at("other", 1)), false, "group-unfit"},
	} {
		c.here.Name, c.there.Name = "g", "g"
		g := failback.Groups{Here: []mirrorsource.Group{c.here}, There: []mirrorsource.Group{c.there},
			Shared: mirrorsource.Offsets{"stays": {20}},
			Topics: map[string]failback.TopicState{"back": failback.FailsBack, "mirror": failback.Mirrored, "went": failback.FailedBack}}
		if c.isNamed {
			g.Named = []string{"g"}
		}
		chosen := g.Choose()
		got := slices.Repeat([]any{"stays"}, len(chosen.Staying))
		for _, x := range chosen.Obstacles {
			got = append(got, x.Cause)
		}
		for _, m := range chosen.Resets {
			for _, x := range m.Offsets {
				got = append(got, fmt.Sprintf("%s=%d", x.Topic, x.There))
			}
		}
		if fmt.Sprint(got) != "["+c.want+"]" {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

// The logs are known to be equal only below 5, but the group has read the source's own records up to 15.
func TestGroups_AGroupIsSetBackNoFurtherThanItIsHere(t *testing.T) {
	has := func(offset kafka.Offset) []mirrorsource.Group {
		return []mirrorsource.Group{{Name: "g", Commits: []mirrorsource.Commit{{Topic: "stays", Offset: offset}}}}
	}
	g := failback.Groups{Here: has(12), There: has(15), Named: []string{"g"}, Shared: mirrorsource.Offsets{"stays": {20}},
		Safe: map[kafka.TopicPartition]kafka.Offset{{Topic: "stays"}: 5}}
	want := []failback.Offset{{Topic: "stays", Here: 12, There: 12, Was: 15}}
	if got := g.Choose().Resets; len(got) != 1 || !slices.Equal(got[0].Offsets, want) || len(got[0].Unverified) > 0 {
		t.Errorf("resets = %+v, want only the offsets %+v", got, want)
	}
}
