//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// surviveCaveats describes the setting that a client's program changes, because the defaults get no write acknowledged.
var surviveCaveats = map[string]string{
	"kafka-go": "the test sets `RequiredAcks` to 1, because with the default of 0 no write is acknowledged",
	"sarama of 2018": "set `Config.Version` to 0.11 or newer, as all checks do; with the default, every write fails, because " +
		"Holdfast refuses the message format of Kafka 0.8",
}

// TestSurvive lets every client write with its defaults, except for surviveCaveats, while the
// broker is killed (kill -9) every few seconds. What a client reported as
// written must be there; what it reported as failed, or not at all, is unknown.
func TestSurvive(t *testing.T) {
	for _, c := range clients {
		if c.chosen() {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				survive(t, c, install(t, c))
			})
		}
	}
}

// TestSurviveCatchesAPlantedFault proves the rig: a broker that answers before
// it writes loses what a client with acks=1 was told is there.
func TestSurviveCatchesAPlantedFault(t *testing.T) {
	c := clients[1] // sarama
	p := install(t, c)
	stand := cluster.Run(t, cluster.Options{Brokers: 1, Dir: rig.TempDir(t), Fault: rig.FaultAckBeforeWrite})
	topic := topicName("survive")
	f, err := killed(t, p.open(t), stand, topic, 4)
	if err != nil {
		t.Fatal(err)
	}
	lost := f.missing(t, stand.Addr(), topic)
	if lost == 0 {
		t.Errorf("none of %d records is missed on a broker that answers before it writes", len(f.acked))
	}
	rig.Record(t, rig.Result{What: "planted fault ack-before-write: caught by the same rig", Rounds: 4, Acknowledged: int64(len(f.acked)), Lost: int64(lost)})
}

// fates is what a client said about the records it wrote.
type fates struct {
	acked, failed map[int]bool
	reasons       map[string]int // reasons counts the failed writes by the client's error.
}

func (f fates) take(e event) {
	switch e.Event {
	case "acked":
		f.acked[e.Index] = true
	case "failed":
		f.failed[e.Index] = true
		f.reasons[e.Error]++
	}
}

func survive(t *testing.T, c client, p program) {
	began, rounds := time.Now(), rig.Rounds(t, 2, 10)
	stand, topic := cluster.Run(t, cluster.Options{Target: rig.DefaultTarget(t), Brokers: brokers(), Dir: rig.TempDir(t)}), topicName("survive")
	s := p.open(t)
	info, err := s.ask(request{Verb: "info"}, time.Minute)
	if err != nil || len(info) == 0 {
		t.Fatalf("%s says nothing of itself: %v", c.name, err)
	}
	b := bench{client: c, version: info[0].Value, caveat: surviveCaveats[c.name]}
	f, err := killed(t, s, stand, topic, rounds)
	lost := 0
	b.feature(t, "survive kill -9", func(t *testing.T) error {
		if err != nil {
			return err
		}
		if len(f.acked)+len(f.failed) == 0 {
			return fmt.Errorf("the client reported nothing")
		}
		if lost = f.missing(t, stand.Addr(), topic); lost > 0 {
			return fmt.Errorf("%d of %d records that the client reported as written are lost", lost, len(f.acked))
		}
		if len(f.acked) == 0 {
			return fmt.Errorf("all %d writes failed: %s", len(f.failed), tail(fmt.Sprint(f.reasons)))
		}
		return nil
	})
	rig.Record(t, rig.Result{
		What:   c.name + " " + b.version + ", broker killed (kill -9) under it: all it reported as written is there" + onBrokers(),
		Rounds: rounds, Acknowledged: int64(len(f.acked)), Lost: int64(lost), Figures: fmt.Sprintf("%d reported as failed or unknown", len(f.failed)),
		Seconds: time.Since(began).Seconds(),
	})
}

// killed lets the client write while one broker after the other dies and comes back,
// and leaves them running.
func killed(t *testing.T, s *session, stand *cluster.Cluster, topic string, rounds int) (fates, error) {
	t.Helper()
	f := fates{acked: map[int]bool{}, failed: map[int]bool{}, reasons: map[string]int{}}
	if err := stand.CreateTopics(rig.Topic{Name: topic, Partitions: 1, Replicas: rig.DefaultReplicas}); err != nil {
		return f, err
	}
	if err := s.send(request{Verb: "survive", Addr: stand.Nodes[0].Place.Addr, Topic: topic}); err != nil {
		return f, err
	}
	for i := range rounds {
		f.listen(s, 3*time.Second)
		n := stand.Nodes[i%len(stand.Nodes)]
		n.Kill()
		time.Sleep(300 * time.Millisecond)
		if err := n.Start(); err != nil {
			return f, err
		}
	}
	f.listen(s, 3*time.Second)
	s.in.Close()
	events, err := s.until("survive", 2*time.Minute)
	for _, e := range events {
		f.take(e)
	}
	return f, err
}

// listen takes what the client says for a while.
func (f fates) listen(s *session, d time.Duration) {
	over := time.After(d)
	for {
		select {
		case e, ok := <-s.events:
			if !ok {
				return
			}
			f.take(e)
		case <-over:
			return
		}
	}
}

// missing reads the whole topic and counts what was reported as written and is
// not there.
func (f fates) missing(t *testing.T, addr, topic string) int {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ends, err := kadm.NewClient(rig.NewClient(t, addr)).ListEndOffsets(ctx, topic)
	must(t, errors.Join(err, ends.Error()))
	end, _ := ends.Lookup(topic, 0)
	there := map[int]bool{}
	for _, r := range consume(t, addr, topic, kgo.NewOffset().AtStart(), int(end.Offset)) {
		n, err := strconv.Atoi(string(r.Value))
		if err != nil {
			t.Errorf("offset %d holds %q, which nobody wrote", r.Offset, r.Value)
		}
		there[n] = true
	}
	lost := 0
	for n := range f.acked {
		if !there[n] {
			lost++
		}
	}
	t.Logf("%d records there, %d reported as written, %d reported as failed or unknown", end.Offset, len(f.acked), len(f.failed))
	return lost
}
