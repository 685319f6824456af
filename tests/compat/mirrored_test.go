//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
	"holdfast/tests/harness/rig"
)

// mirrorSite is a broker with a mirror link to a source broker.
type mirrorSite struct {
	broker
	admin       string
	source      broker
	here, there *kgo.Client
}

func startMirrorSite(t *testing.T) mirrorSite {
	source, p := start(t, cleanSoon), rig.NewPlace(t, rig.TempDir(t))
	p.Set = []string{"mirror.link.old.bootstrap.servers=" + source.addr, "super.users=User:ANONYMOUS"}
	rig.RunBroker(t, rig.DefaultTarget(t), p)
	return mirrorSite{broker{addr: p.Addr}, p.Admin, source, rig.NewClient(t, p.Addr), rig.NewClient(t, source.addr)}
}

// mirror creates the mirror of a topic, and waits until it has caught up.
func (m mirrorSite) mirror(t *testing.T, topic string) {
	t.Helper()
	a, err := ops.CallLink(t.Context(), &ops.Conn{Client: m.here},
		mirrorcall.Call{Kind: mirrorcall.Create, Link: "old", Topics: []string{topic}})
	if err != nil || a.Results[0].Error != nil {
		t.Fatalf("mirror %s: %v, %+v", topic, err, a.Results)
	}
	m.await(t, topic)
}

// await waits until the source has no open transaction and the mirror has the same start and end offsets as the
// source.
func (m mirrorSite) await(t *testing.T, topic string) {
	t.Helper()
	// An error shows up as an offset that differs.
	at := func(list kadm.ListedOffsets, _ error) int64 { return list[topic][0].Offset }
	ctx, here, there := t.Context(), kadm.NewClient(m.here), kadm.NewClient(m.there)
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		end := at(there.ListEndOffsets(ctx, topic))
		if at(there.ListCommittedOffsets(ctx, topic)) == end && at(here.ListEndOffsets(ctx, topic)) == end &&
			at(here.ListStartOffsets(ctx, topic)) == at(there.ListStartOffsets(ctx, topic)) {
			return
		}
	}
	t.Fatalf("the mirror of %s does not catch up", topic)
}

// growing is a transactional topic that is mirrored while it is written, so that each transaction leaves its own
// filler batch in the mirror.
type growing struct {
	cleaned
	site     mirrorSite
	draft    draft
	producer *kgo.Client
}

func (m mirrorSite) grow(t *testing.T, s shape) *growing {
	topic, base := topicName("mirrored"), time.Now().Add(-time.Hour).UnixMilli()
	rig.CreateTopics(t, m.there, rig.Topic{Name: topic, Partitions: 1, Replicas: rig.DefaultReplicas})
	m.mirror(t, topic)
	g := &growing{cleaned{shape: s, topic: topic, base: base}, m, draft{base: base},
		rig.NewClient(t, m.source.addr, kgo.DefaultProduceTopic(topic), kgo.TransactionalID(topic))}
	g.transact(t, s.transactions...)
	return g
}

// transact writes one transaction per pattern. It aborts a transaction whose pattern begins with the letter `goes`.
func (g *growing) transact(t *testing.T, patterns ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, pattern := range patterns {
		var records []*kgo.Record
		for _, letter := range pattern {
			records = append(records, g.draft.next(letter))
		}
		commit := pattern[0] != goes
		if commit {
			g.left = append(g.left, g.draft.all[len(g.draft.all)-len(pattern):]...)
		}
		if err := errors.Join(g.producer.BeginTransaction(), g.producer.ProduceSync(ctx, records...).FirstErr(),
			g.producer.EndTransaction(ctx, kgo.TransactionEndTry(commit))); err != nil {
			t.Fatal(err)
		}
		g.draft.next(goes) // The transaction marker takes an offset.
		g.site.await(t, g.topic)
	}
}

// trimmed creates and mirrors a topic whose log start offset at the source is in the middle of a batch.
func (m mirrorSite) trimmed(t *testing.T) cleaned {
	const first = 13
	d := draft{t: t, addr: m.source.addr, topic: topicName("mirrored"), base: time.Now().Add(-time.Hour).UnixMilli()}
	rig.CreateTopics(t, m.there, rig.Topic{Name: d.topic, Partitions: 1, Replicas: rig.DefaultReplicas})
	d.batches("gzip", "oooooooooo", "oooooooooo", "ooo")
	var before kadm.Offsets
	before.Add(kadm.Offset{Topic: d.topic, At: first})
	answers, err := kadm.NewClient(m.there).DeleteRecords(t.Context(), before)
	if err = errors.Join(err, answers.Error()); err != nil {
		t.Fatal(err)
	}
	m.mirror(t, d.topic)
	return cleaned{shape: shape{name: "a trimmed source"}, topic: d.topic, base: d.base, left: d.all[first:]}
}

// Every client must read the mirrors of compacted, transactional and trimmed topics, and wait at their ends. The
// clients run one at a time, because the test uses the broker's fetch count to detect a busy loop.
func TestMirroredTopics(t *testing.T) {
	if _, ours := rig.DefaultTarget(t).(rig.Holdfast); !ours {
		t.Skip("only Holdfast has mirrors")
	}
	site := startMirrorSite(t)
	topics := makeShapes(t, site.source)
	for _, c := range topics {
		site.mirror(t, c.topic)
	}
	for _, s := range transactionalShapes {
		topics = append(topics, site.grow(t, s).cleaned)
	}
	topics = append(topics, site.trimmed(t))
	for _, c := range clients {
		if c.chosen() {
			t.Run(c.name, func(t *testing.T) { site.isReadBy(t, c, topics) })
		}
	}
	t.Run("kcat", func(t *testing.T) { kcatReadsCleaned(t, site.broker, "mirrored ", topics) })
}

func (m mirrorSite) isReadBy(t *testing.T, c client, topics []cleaned) {
	began, outer := time.Now(), t
	bench := bench{client: c, program: install(t, c), broker: m.broker}
	s := bench.program.open(t)
	info, err := s.ask(request{Verb: "info"}, time.Minute)
	if err != nil || len(info) == 0 {
		t.Fatal(err)
	}
	bench.version = info[0].Value
	for _, topic := range topics {
		bench.feature(t, "mirrored "+topic.name, func(t *testing.T) error {
			err := bench.readFromHoles(s, topic)
			if err != nil {
				s = bench.program.open(outer) // Start a new client process, because the old one may have crashed or hung.
			}
			return err
		})
	}
	var reads int64
	bench.feature(t, "mirrored waits behind fillers", func(t *testing.T) (err error) {
		reads, err = m.grow(t, shape{transactions: []string{"o", ".", "."}}).isAwaitedBy(t, s)
		return err
	})
	rig.Record(t, rig.Result{
		What:    c.name + " " + bench.version + " reads mirrors of compacted, transactional and trimmed topics, and waits at their ends",
		Figures: fmt.Sprintf("%d reads a second while it waits", reads), Seconds: time.Since(began).Seconds(),
	})
}

// isAwaitedBy makes a client wait for a record after the filler batches, and returns the broker's reads per second
// during the wait.
func (g *growing) isAwaitedBy(t *testing.T, s *session) (int64, error) {
	// A long-polling fetch costs two reads, and no client waits less than 100 ms per fetch. A client in a busy loop
	// causes thousands of reads per second.
	const watched, readsMax = 2 * time.Second, 100
	reads := func() int64 {
		n, err := rig.Metric(g.site.admin, "kafka_server_brokertopicmetrics_totalfetchrequests_total")
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	before := reads()
	if err := s.send(request{Verb: "consume", Addr: g.site.addr, Topic: g.topic, Count: len(g.left) + 1}); err != nil {
		return 0, err
	}
	for deadline := time.Now().Add(time.Minute); reads() == before && time.Now().Before(deadline); {
		time.Sleep(20 * time.Millisecond)
	}
	began := time.Now()
	time.Sleep(watched)
	rate := int64(float64(reads()-before) / time.Since(began).Seconds())
	g.transact(t, ".", "o")
	got, err := s.until("consume", time.Minute)
	if rate > readsMax {
		err = errors.Join(err, fmt.Errorf("it spins: the broker reads %d times a second", rate))
	}
	return rate, errors.Join(err, sameEvents(got, g.left))
}
