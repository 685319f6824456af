//go:build rig

package accident_test

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// The three conditions under which a replicated log may not go on as if nothing
// were: too few replicas, no majority, a replica that does not keep up. Each is
// shown with its bound.

// refusedMax bounds how long after a follower's death a write is refused instead
// of waiting: the death is proven, the controller takes it out of the in-sync set.
const refusedMax = 5 * time.Second

// TestTooFewReplicas: two replicas, the follower killed. Writes are refused with
// NOT_ENOUGH_REPLICAS, reads go on, and idempotent producers that are left trying
// succeed when it returns, each record once.
func TestTooFewReplicas(t *testing.T) {
	t.Parallel()
	if rig.Full() {
		rig.Kafka(t)
	}
	began := time.Now()
	s := &stage{t: t, c: cluster.Run(t, cluster.Options{Dir: rig.TempDir(t)}), page: testPage{t}, tp: kafka.TopicPartition{Topic: "pair"}}
	if err := s.c.CreateTopics(rig.Topic{Name: s.tp.Topic, Partitions: 1, Replicas: 2}); err != nil {
		t.Fatal(err)
	}
	s.choose()
	s.writeLeaderOnly("before")
	s.c.Node(s.other).Kill()
	killed := time.Now()
	refused := s.awaitCode(t, kerr.NotEnoughReplicas, refusedMax)
	if got := s.read(); len(got) == 0 || got[0] != "before" { // tries that were not answered may stand behind it
		t.Errorf("reads while writes are refused: %q", got)
	}
	patient := startPatient(t, s)
	left := 10 * time.Second
	if rig.Full() {
		left = 60 * time.Second
	}
	time.Sleep(left)
	if n := patient.done.Load(); n > 0 {
		t.Errorf("%d producers have an acknowledgement with one replica in sync", n)
	}
	if err := s.c.Node(s.other).Start(); err != nil {
		t.Fatal(err)
	}
	took := patient.wait(t, 40*time.Second)
	counts := map[string]int{}
	for _, v := range s.read() {
		counts[v]++
	}
	for _, want := range append([]string{"before"}, patient.texts...) {
		if counts[want] != 1 {
			t.Errorf("%q is there %d times", want, counts[want])
		}
	}
	rig.Record(t, rig.Result{What: fmt.Sprintf("two replicas, the follower killed: NOT_ENOUGH_REPLICAS, reads go on, %d idempotent producers left trying for %v succeed on its return, each record once", len(patient.texts), left),
		Figures: fmt.Sprintf("refused %v after the kill; all acknowledged %v after the start of the follower", refused.Sub(killed).Round(10*time.Millisecond), took.Round(10*time.Millisecond)),
		Rounds:  1, Seconds: time.Since(began).Seconds()})
}

// awaitCode writes without trying again until a write is answered with the code.
func (s *stage) awaitCode(t *testing.T, code *kerr.Error, limit time.Duration) time.Time {
	t.Helper()
	last := errors.New("no answer")
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); {
		if last = s.writeOnce(time.Second); errors.Is(last, code) {
			return time.Now()
		}
	}
	t.Fatalf("no write was answered with %s within %v; the last answer: %v\n%s", code.Message, limit, last, s.c.Tails(2000))
	return time.Time{}
}

// writeOnce sends one record without idempotence and returns what the leader
// answers the first time. The record is thrown away by the caller's count: its text
// is "once".
func (s *stage) writeOnce(limit time.Duration) error {
	cl, err := kgo.NewClient(append(rig.Login(s.c.Addr()), kgo.SeedBrokers(strings.Split(s.c.Addr(), ",")...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(),
		kgo.RecordRetries(0), kgo.ProduceRequestTimeout(limit), kgo.RecordDeliveryTimeout(2*limit), kgo.DisableClientMetrics())...)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 3*limit)
	defer cancel()
	return cl.ProduceSync(ctx, s.record("once")).FirstErr()
}

// testPage is a page in the log of the test.
type testPage struct{ t *testing.T }

// Write implements io.Writer.
func (p testPage) Write(b []byte) (int, error) {
	if text := strings.TrimRight(string(b), "\n"); text != "" {
		p.t.Log(text)
	}
	return len(b), nil
}

// patient is idempotent producers of several makes that try until they succeed.
type patient struct {
	texts []string
	done  atomic.Int32
	ends  chan error
}

func startPatient(t *testing.T, s *stage) *patient {
	p := &patient{ends: make(chan error, 3), texts: []string{"patience of franz-go"}}
	cl := rig.NewClient(t, s.c.Addr(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	cl.Produce(context.Background(), s.record(p.texts[0]), func(_ *kgo.Record, err error) { p.end(err) })
	if kcat, err := exec.LookPath("kcat"); err != nil {
		t.Run("librdkafka", func(t *testing.T) { rig.Missing(t, "kcat", err.Error()) })
	} else {
		args := append(rig.LoginArgs(s.c.Addr()), "-P", "-b", s.c.Addr(), "-t", s.tp.Topic, "-p", "0",
			"-X", "enable.idempotence=true", "-X", "message.timeout.ms=300000")
		p.program(t, "patience of librdkafka", exec.CommandContext(t.Context(), kcat, args...))
	}
	if rig.Full() && !rig.Secured() {
		p.program(t, "patience of Java", rig.KafkaTool(t.Context(), t, "org.apache.kafka.tools.ConsoleProducer", "--bootstrap-server", s.c.Addr(), "--topic", s.tp.Topic,
			"--message-send-max-retries", "2147483647", "--producer-property", "enable.idempotence=true", "--producer-property", "delivery.timeout.ms=300000"))
	}
	return p
}

// program starts a producer that writes the line that it is given.
func (p *patient) program(t *testing.T, text string, cmd *exec.Cmd) {
	p.texts = append(p.texts, text)
	cmd.Stdin = strings.NewReader(text + "\n")
	cmd.WaitDelay = time.Second
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { p.end(cmd.Wait()) }()
}

func (p *patient) end(err error) {
	p.done.Add(1)
	p.ends <- err
}

// wait waits until every producer has its acknowledgement.
func (p *patient) wait(t *testing.T, limit time.Duration) time.Duration {
	t.Helper()
	began := time.Now()
	timer := time.After(limit)
	for range p.texts {
		select {
		case err := <-p.ends:
			if err != nil {
				t.Errorf("a producer gave up: %v", err)
			}
		case <-timer:
			t.Fatalf("%d of %d producers are acknowledged after %v", p.done.Load(), len(p.texts), limit)
		}
	}
	return time.Since(began)
}

// TestTwoOfThreeKilled takes the quorum away too: a retriable error for writes, and
// a health line that names the cause; never silence.
func TestTwoOfThreeKilled(t *testing.T) {
	t.Parallel()
	began := time.Now()
	s := &stage{t: t, c: cluster.Run(t, cluster.Options{Dir: rig.TempDir(t)}), page: testPage{t}, tp: kafka.TopicPartition{Topic: "three"}}
	if err := s.c.CreateTopics(rig.Topic{Name: s.tp.Topic, Partitions: 1, Replicas: 3}); err != nil {
		t.Fatal(err)
	}
	p, err := s.c.WaitPartition(30*time.Second, s.tp, "a leader", func(p cluster.Partition) bool { return p.Leader > 0 && len(p.ISR) == 3 })
	if err != nil {
		t.Fatal(err)
	}
	s.leader, s.other = p.Leader, p.Follower()
	for _, n := range s.c.Others(s.leader) {
		n.Kill()
	}
	time.Sleep(refusedMax)
	answer := s.answerOf(s.leader, 2*time.Second)
	switch {
	case answer == nil:
		t.Error("a write was acknowledged with one of three brokers left")
	case !kerr.IsRetriable(answer):
		t.Errorf("a write is answered with %v, which no client tries again", answer)
	}
	s.say("one of three brokers is left: a write is answered with %v", answer)
	text, status := s.health()
	if status != 10 || !strings.Contains(text, "controller") || !strings.Contains(text, "down") {
		t.Errorf("cluster health: status %d, want 10 with the cause:\n%s", status, text)
	}
	s.say("holdfast cluster health:\n%s", text)
	for _, n := range s.c.Nodes {
		if !n.Alive() {
			if err := n.Launch(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := s.c.WaitISR(60*time.Second, s.tp.Topic); err != nil {
		t.Fatal(err)
	}
	s.writeSafely("after")
	rig.Record(t, rig.Result{What: "two of three brokers killed: writes get a retriable error, cluster health names the cause; with the two back everything goes on",
		Figures: fmt.Sprintf("the write was answered with %v", answer), Rounds: 1, Seconds: time.Since(began).Seconds()})
}

// answerOf sends one record to one broker, which may take until the limit, and returns
// the code of its answer. Silence ends the test: a client's own timeout is no answer.
func (s *stage) answerOf(id kafka.BrokerID, limit time.Duration) error {
	s.t.Helper()
	b := record.NewBuilder(record.Options{})
	b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte("once"))
	records, err := b.Build(nil)
	if err != nil {
		s.t.Fatal(err)
	}
	r := kmsg.NewPtrProduceRequest()
	r.Acks, r.TimeoutMillis = -1, int32(limit.Milliseconds())
	topic, p := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	p.Partition, p.Records = int32(s.tp.Partition), records
	topic.Topic, topic.Partitions = s.tp.Topic, append(topic.Partitions, p)
	r.Topics = append(r.Topics, topic)
	cl := rig.NewClient(s.t, s.c.Node(id).Place.Addr, kgo.RequestRetries(0), kgo.MaxVersions(kversion.V3_0_0())) // later ones name topics by their ids
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit+time.Second)
	defer cancel()
	answer, err := cl.SeedBrokers()[0].Request(ctx, r)
	if err != nil {
		s.t.Fatalf("broker %d does not answer a write within %v: %v\n%s", id, limit+time.Second, err, s.c.Tails(2000))
	}
	topics := answer.(*kmsg.ProduceResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		s.t.Fatalf("broker %d answers a write to one partition with %+v", id, topics)
	}
	return kerr.ErrorForCode(topics[0].Partitions[0].ErrorCode)
}

// health runs the product's own command against the broker that is left.
func (s *stage) health() (text string, status int) {
	ctx, cancel := context.WithTimeout(context.Background(), 40*time.Second)
	defer cancel()
	addr := s.c.Node(s.leader).Place.Addr
	cmd := exec.CommandContext(ctx, rig.Binary(s.t), append([]string{"cluster", "health", "-b", addr}, rig.LoginArgs(addr)...)...)
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		s.t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// writeSafely writes one record and demands its acknowledgement.
func (s *stage) writeSafely(text string) {
	s.t.Helper()
	cl := rig.NewClient(s.t, s.c.Addr(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := cl.ProduceSync(ctx, s.record(text)).FirstErr(); err != nil {
		s.t.Fatalf("write %q: %v\n%s", text, err, s.c.Tails(2000))
	}
}

// TestFollowerPausedAndSlowed: a follower that is stopped, and one that lives and
// does not keep up, leave the in-sync set by themselves; writes resume within the
// bound; both come back by themselves.
func TestFollowerPausedAndSlowed(t *testing.T) {
	t.Parallel()
	const lag = 3 * time.Second
	// The session outlasts the pauses: what takes the follower out is its lag.
	s := newScene(t, cluster.Options{Set: []string{fmt.Sprintf("replica.lag.time.max.ms=%d", lag.Milliseconds()), "broker.session.timeout.ms=12000"}})
	s.load.AllowOldEnds()
	leader := s.leader()
	follower := s.c.Others(leader)[0]
	out := func(p cluster.Partition) bool { return p.Leader > 0 && !p.Has(follower.ID) }

	// halt stops the follower and returns when it is out and writes flow without it.
	halt := func(how string) (stopped time.Time) {
		s.must(follower.Pause())
		stopped = time.Now()
		_, err := s.c.WaitPartition(writesResumeMax, watched, fmt.Sprintf("broker %d out of the in-sync set", follower.ID), out, s.c.Others(follower.ID)...)
		s.must(err)
		gone := time.Since(stopped)
		s.mustCommit(leader, "with a follower "+how)
		s.figure("%s: out of the in-sync set after %v, writes flow after %v", how, gone.Round(10*time.Millisecond), time.Since(stopped).Round(10*time.Millisecond))
		return stopped
	}
	halt("paused")
	follower.Resume()
	s.leaderOf3("after the pause")

	for range 3 { // alive: it says so now and then, and is behind for most of the time
		stopped := halt("slowed")
		time.Sleep(time.Until(stopped.Add(2 * lag)))
		follower.Resume()
		time.Sleep(20 * time.Millisecond)
	}
	s.leaderOf3("after it was slowed")
	s.judge(fmt.Sprintf("a follower paused, then one slowed but alive (replica.lag.time.max.ms=%d): it leaves the in-sync set, writes resume, it returns by itself", lag.Milliseconds()))
}

// mustCommit demands that writes to the watched partition itself go on: a hundred more
// records are committed soon.
func (s *scene) mustCommit(leader kafka.BrokerID, when string) {
	s.t.Helper()
	var from int64 = -1
	_, err := s.c.WaitPartition(writesResumeMax, watched, "a hundred more records committed "+when, func(p cluster.Partition) bool {
		r, ok := p.On(leader)
		if ok && from < 0 {
			from = r.HighWatermark
		}
		return ok && r.HighWatermark >= from+100
	}, s.c.Node(leader))
	s.must(err)
}

// leaderOf3 waits until all three are in sync again.
func (s *scene) leaderOf3(when string) {
	s.t.Helper()
	began := time.Now()
	_, err := s.c.WaitPartition(60*time.Second, watched, "all three in sync", func(p cluster.Partition) bool { return p.Leader > 0 && len(p.ISR) == 3 })
	s.must(err)
	s.figure("%s: in sync again after %v", when, time.Since(began).Round(10*time.Millisecond))
}
