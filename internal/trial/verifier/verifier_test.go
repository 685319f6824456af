package verifier_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/clock"
	"holdfast/internal/trial/ackfile"
	"holdfast/internal/trial/history"
	"holdfast/internal/trial/verifier"
	"holdfast/tests/harness/polling"
)

// forever is the timeout for all waits. No passing test comes near it.
const forever = 5 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type memoryFile struct {
	bytes.Buffer
	full atomic.Bool
}

func (f *memoryFile) Sync() error {
	if f.full.Load() {
		return errors.New("no space left")
	}
	return nil
}

// fixture is a fake two-broker cluster with the single-partition topic t, and an in-memory acknowledgement file.
type fixture struct {
	*kfake.Cluster
	t    *testing.T
	o    verifier.Options
	file memoryFile
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(1, "t"))
	must(t, err)
	t.Cleanup(c.Close)
	return &fixture{Cluster: c, t: t,
		o: verifier.Options{Client: []kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...)}, Clock: clock.Real{}, Timeout: forever}}
}

func (s *fixture) start(idempotent bool) *verifier.Verifier {
	w, err := verifier.Start(s.t.Context(), s.o, verifier.Load{Run: "r", Topic: "t", Idempotent: idempotent, Rate: 100, Size: 20}, &s.file)
	must(s.t, err)
	s.t.Cleanup(w.Close)
	return w
}

// awaitMore waits until the tail reader has seen five more records.
func (s *fixture) awaitMore(w *verifier.Verifier) {
	goal := w.Progress().Present + 5
	polling.Within(forever).Every(10*time.Millisecond).Until(s.t, "records are read", func() bool { return w.Progress().Present >= goal })
}

// Special counters for store: `foreign` is a record of another run, and `corrupt` is record 1 with a flipped bit.
const foreign, corrupt = -1, -2

// store produces one record for each counter.
func (s *fixture) store(counters ...int) {
	cl, err := kgo.NewClient(s.o.Client...)
	must(s.t, err)
	defer cl.Close()
	var records []*kgo.Record
	for _, n := range counters {
		r := &kgo.Record{Topic: "t", Key: fmt.Appendf(nil, "holdfast-verify-r-%d", n), Value: make([]byte, 20)}
		history.Value{Counter: uint32(max(n, 0))}.Encode(r.Value)
		switch n {
		case foreign:
			r.Key = []byte("holdfast-verify-other-0")
		case corrupt:
			r.Value[7] ^= 1
		}
		records = append(records, r)
	}
	must(s.t, cl.ProduceSync(s.t.Context(), records...).FirstErr())
}

// note writes an acknowledgement file in which record i is acknowledged at offsets[i].
func (s *fixture) note(idempotent bool, offsets ...int64) {
	w, err := ackfile.NewWriter(&s.file, ackfile.Header{Run: "r", Topic: "t", Idempotent: idempotent, Starts: []int64{0}})
	must(s.t, err)
	for i, offset := range offsets {
		w.Ack(0, uint32(i), offset, time.Time{})
	}
	must(s.t, w.End(time.Time{}))
}

func (s *fixture) recall() *verifier.Verifier {
	file, err := ackfile.NewReader(bytes.NewReader(s.file.Bytes()))
	must(s.t, err)
	w, err := verifier.FromFile(s.t.Context(), s.o, file)
	must(s.t, err)
	s.t.Cleanup(w.Close)
	return w
}

func (s *fixture) checkAgain() verifier.Verdict { return s.recall().Check(s.t.Context()) }

// brief summarises a verdict in one line.
func brief(v verifier.Verdict) string {
	text := fmt.Sprintf("%s %d=%d+%d+%d", v.Result, v.Acknowledged, v.Present, v.Lost, v.Undecided)
	for _, r := range v.Offsets {
		text += fmt.Sprintf(", %s %d-%d", r.What, r.First, r.Last)
	}
	return text
}

func (s *fixture) want(v verifier.Verdict, want, unverified string) {
	s.t.Helper()
	allUnverified := strings.Join(v.Unverified, "\n")
	if brief(v) != want || !strings.Contains(allUnverified, unverified) || unverified == "" && allUnverified != "" {
		s.t.Errorf("%s with doubts %q, want %s with %q", brief(v), allUnverified, want, unverified)
	}
}

func TestVerdictsOnLogs(t *testing.T) {
	for name, c := range map[string]struct {
		acks    []int64
		log     []int
		deleted int64
		want    string
		doubt   string
	}{
		"sound":                  {acks: []int64{0, 1, 2}, log: []int{0, 1, 2}, want: "ok 3=3+0+0"},
		"more than acknowledged": {acks: []int64{0}, log: []int{0, 1, 4}, want: "ok 1=1+0+0"},
		"beside others":          {acks: []int64{1, 3}, log: []int{foreign, 0, foreign, 1, foreign}, want: "ok 2=2+0+0"},
		"without offsets":        {acks: []int64{0, -1}, log: []int{0, 1}, want: "ok 2=2+0+0"},
		"offsets used again":     {acks: []int64{0, 1, 2, 3, 1}, log: []int{0, 4}, want: "broken 5=2+3+0, lost 1-3"},
		"the end is missing":     {acks: []int64{0, 1, 2}, log: []int{0}, want: "broken 3=1+2+0, lost 1-2"},
		"all is missing":         {acks: []int64{0, 1}, want: "broken 2=0+2+0, lost 0-1"},
		"replaced by others":     {acks: []int64{0, 1}, log: []int{0, foreign}, want: "broken 2=1+1+0, lost 1-1"},
		"doubled":                {acks: []int64{0, 1}, log: []int{0, 1, 0, 1}, want: "broken 2=2+0+0, doubled 2-3"},
		"reordered":              {acks: []int64{1, 0}, log: []int{1, 0}, want: "broken 2=2+0+0, reordered 1-1"},
		"corrupt":                {acks: []int64{0, 1}, log: []int{0, corrupt}, want: "broken 2=1+1+0, lost 1-1, corrupt 1-1"},
		"retention": {acks: []int64{0, 1, 2}, log: []int{0, 1, 2}, deleted: 2,
			want: "undecided 3=1+0+2, undecided 0-1", doubt: "now starts at offset 2"},
		"retention of all": {acks: []int64{0, 1}, log: []int{0, 1}, deleted: 2,
			want: "undecided 2=0+0+2, undecided 0-1", doubt: "retention"},
		"retention and a loss": {acks: []int64{0, 1, 2}, log: []int{0, 1}, deleted: 1,
			want: "broken 3=1+1+1, lost 2-2, undecided 0-0", doubt: "retention"},
		"nothing acknowledged": {want: "undecided 0=0+0+0", doubt: "nothing was tested"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t)
			s.note(true, c.acks...)
			s.store(c.log...)
			must(t, s.DeleteRecords("t", 0, c.deleted))
			s.want(s.checkAgain(), c.want, c.doubt)
		})
	}
}

func TestARetryWithoutIdempotenceMayDouble(t *testing.T) {
	s := newFixture(t)
	s.note(false, 1)
	s.store(0, 0)
	s.want(s.checkAgain(), "ok 1=1+0+0, doubled 1-1", "")
}

// refuse makes the given brokers fail one kind of request with err until the test ends.
func (s *fixture) refuse(key kmsg.Key, err *kerr.Error, nodes ...int32) *kfake.FaultHandle {
	return s.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Nodes: nodes, Err: err, Count: -1})
}

func TestAPartitionThatCannotBeReadIsUndecided(t *testing.T) {
	s := newFixture(t)
	s.note(true, 0, 1)
	s.store(0, 1)
	s.o.Timeout = 0
	s.refuse(kmsg.Fetch, kerr.NotLeaderForPartition)
	s.want(s.checkAgain(), "undecided 2=0+0+2, undecided 0-1", "partition 0 was not read from offset 0 on: NOT_LEADER")
}

func TestAShortLogIsUndecidedWhileAReplicaIsSilent(t *testing.T) {
	s := newFixture(t)
	s.note(true, 0, 1)
	s.store(0)
	s.refuse(kmsg.Metadata, kerr.BrokerNotAvailable, 1-s.LeaderFor("t", 0))
	w := s.recall()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	verdict := make(chan verifier.Verdict, 1)
	go func() { verdict <- w.Check(ctx) }()
	polling.Within(forever).Every(10*time.Millisecond).Until(t, "the replica is missed", func() bool {
		return len(verdict) > 0 || strings.Contains(w.Progress().Problem, "may have more")
	})
	cancel()
	s.want(<-verdict, "undecided 2=1+0+1, undecided 1-1", "interrupted")
}

// The metadata shows all replicas in sync, but the high watermark stays below the leader's log end. Records above
// it are undecided, not lost.
func TestRecordsAboveTheHighWatermarkAreNotLost(t *testing.T) {
	s := newFixture(t)
	s.note(true, 0, 1)
	s.store(0, 1)
	s.o.Timeout = 0
	s.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		s.KeepControl()
		answer := r.ResponseKind().(*kmsg.ListOffsetsResponse)
		answer.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: 0}}}}
		return answer, nil, true
	})
	s.want(s.checkAgain(), "undecided 2=0+0+2, undecided 0-1", "not readable yet")
}

func TestAShortLogMayCatchUp(t *testing.T) {
	s := newFixture(t)
	s.note(true, 0, 1)
	s.store(0)
	s.o.Settle = forever
	w := s.recall()
	verdict := make(chan verifier.Verdict, 1)
	go func() { verdict <- w.Check(t.Context()) }()
	polling.Within(forever).Every(10*time.Millisecond).Until(t, "the end is seen", func() bool {
		return len(verdict) > 0 || strings.Contains(w.Progress().Problem, "too early")
	})
	s.store(1)
	s.want(<-verdict, "ok 2=2+0+0", "")
}

func TestADamagedFileIsUndecidedAndATornOneIsNot(t *testing.T) {
	s := newFixture(t)
	s.note(true, 0, 2)
	s.store(0, foreign, 1)
	whole := bytes.Clone(s.file.Bytes())
	s.file.Truncate(len(whole) - 3)
	v := s.checkAgain()
	if s.want(v, "ok 2=2+0+0", ""); len(v.Notes) != 2 {
		t.Errorf("notes %q", v.Notes)
	}
	s.file.Reset()
	s.file.Write(bytes.Replace(whole, []byte("ack 0 1"), []byte("ack 0 7"), 1))
	s.want(s.checkAgain(), "undecided 1=1+0+0", "damaged")
}

func TestAnotherTopicOfTheSameNameIsUndecided(t *testing.T) {
	s := newFixture(t)
	w := s.start(true)
	s.awaitMore(w)
	must(t, w.Stop(t.Context()))
	n := w.Progress().Acknowledged
	want := fmt.Sprintf("undecided %d=0+0+%d, undecided 0-%d", n, n, n-1)
	must(t, s.DeleteTopic("t"))
	s.o.Timeout = 0
	s.want(s.checkAgain(), want, "does not know the topic")
	must(t, s.CreateTopic("t", 1, nil))
	s.want(s.checkAgain(), want, "not the one that was written to")
}

func TestAPauseLosesNothingAndIsNamed(t *testing.T) {
	s := newFixture(t)
	s.store(foreign, foreign)
	w := s.start(true)
	s.awaitMore(w)
	refusal := s.refuse(kmsg.Produce, kerr.NotEnoughReplicas)
	polling.Within(forever).Every(10*time.Millisecond).Until(t, "writes pause", func() bool {
		return refusal.Hits() > 1 && w.Progress().LongestPause >= time.Millisecond
	})
	paused := w.Progress().LongestPause.Milliseconds()
	refusal.Remove()
	must(t, s.MoveTopicPartition("t", 0, 1-s.LeaderFor("t", 0)))
	s.awaitMore(w)
	must(t, w.Stop(t.Context()))
	v := w.Check(t.Context())
	s.want(v, fmt.Sprintf("ok %[1]d=%[1]d+0+0", s.PartitionInfo("t", 0).HighWatermark-2), "")
	again := s.checkAgain()
	v.LongestPause.Ended = v.LongestPause.Ended.Truncate(time.Millisecond)
	if paused == 0 || v.LongestPause.Millis < paused || !reflect.DeepEqual(again, v) {
		t.Errorf("after a pause of %d ms: %+v, and from the file %+v", paused, v, again)
	}
}

func TestALossShowsWhileTheRunGoesOn(t *testing.T) {
	s := newFixture(t)
	w := s.start(false)
	s.awaitMore(w)
	refusal := s.refuse(kmsg.Produce, kerr.NotEnoughReplicas)
	polling.Within(forever).Every(10*time.Millisecond).Until(t, "writes pause", func() bool { return refusal.Hits() > 0 })
	end := s.PartitionInfo("t", 0).HighWatermark
	var dropped atomic.Int64
	// Acknowledge one batch without storing it.
	s.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		topic, answer := r.(*kmsg.ProduceRequest).Topics[0], r.ResponseKind().(*kmsg.ProduceResponse)
		var batch kmsg.RecordBatch
		err := batch.ReadFrom(topic.Partitions[0].Records)
		dropped.Store(int64(batch.NumRecords))
		answer.Topics = []kmsg.ProduceResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID,
			Partitions: []kmsg.ProduceResponseTopicPartition{{BaseOffset: end}}}}
		return answer, err, true
	})
	refusal.Remove()
	polling.Within(forever).Every(10*time.Millisecond).Until(t, "the loss shows", func() bool {
		return dropped.Load() > 0 && w.Progress().Displaced == dropped.Load()
	})
	must(t, w.Stop(t.Context()))
	n, lost := w.Progress().Acknowledged, dropped.Load()
	want := fmt.Sprintf("broken %d=%d+%d+0, lost %d-%d", n, n-lost, lost, end, end+lost-1)
	s.want(w.Check(t.Context()), want, "")
	s.want(s.checkAgain(), want, "")
}

func TestTheTailReaderPassesDeletedRecords(t *testing.T) {
	s := newFixture(t)
	refusal := s.refuse(kmsg.Fetch, kerr.NotLeaderForPartition)
	w := s.start(true)
	polling.Within(forever).Every(10*time.Millisecond).Until(t, "records are acknowledged", func() bool {
		return w.Progress().Acknowledged > 3
	})
	must(t, s.DeleteRecords("t", 0, 3))
	refusal.Remove()
	s.awaitMore(w)
	must(t, w.Stop(t.Context()))
	n := w.Progress().Acknowledged
	s.want(w.Check(t.Context()), fmt.Sprintf("undecided %d=%d+0+3, undecided 0-2", n, n-3), "retention")
}

func TestAFileThatFailsHaltsTheRun(t *testing.T) {
	s := newFixture(t)
	w := s.start(true)
	s.awaitMore(w)
	s.file.full.Store(true)
	<-w.Halted()
	err := w.Stop(t.Context())
	if err == nil || strings.Count(err.Error(), "no space left") != 1 {
		t.Errorf("Stop: %v", err)
	}
	s.want(w.Check(t.Context()), fmt.Sprintf("undecided %[1]d=%[1]d+0+0", w.Progress().Acknowledged), "no space left")
}

func TestRecordsWithoutAnAnswerAreNotLost(t *testing.T) {
	s := newFixture(t)
	w := s.start(true)
	s.awaitMore(w)
	refusal := s.refuse(kmsg.Produce, kerr.NotEnoughReplicas)
	polling.Within(forever).Every(10*time.Millisecond).Until(t, "writes pause", func() bool { return refusal.Hits() > 0 })
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	must(t, w.Stop(impatient))
	v := w.Check(t.Context())
	s.want(v, fmt.Sprintf("ok %[1]d=%[1]d+0+0", v.Acknowledged), "")
	if !slices.ContainsFunc(v.Notes, func(note string) bool { return strings.Contains(note, "got no answer") }) {
		t.Errorf("notes %q", v.Notes)
	}
}
