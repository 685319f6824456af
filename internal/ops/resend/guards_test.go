package resend_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/resend"
	"holdfast/internal/protocol/kafka"
)

func (o dlqFixture) plan(r resend.Request) *resend.Plan {
	o.t.Helper()
	r.Group, r.From = group, o.dlq
	p, err := resend.Prepare(o.t.Context(), o.connect(dialPlainly), r)
	o.must(err)
	return p
}

func (o dlqFixture) sendAs(r resend.Request) resend.Report {
	o.t.Helper()
	done, err := o.plan(r).Send(o.t.Context())
	o.must(err)
	return done
}

func (o dlqFixture) wantSummary(r resend.Report, want string) {
	o.t.Helper()
	if summary(r) != want {
		o.t.Fatalf("got %s, want %s", summary(r), want)
	}
}

// withHeaders adds dead letter headers, as name and value pairs.
func withHeaders(r *kgo.Record, pairs ...string) *kgo.Record {
	for pair := range slices.Chunk(pairs, 2) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + pair[0], Value: []byte(pair[1])})
	}
	return r
}

func (o dlqFixture) topicID() string {
	topics, err := o.Admin.ListTopics(o.t.Context(), o.topic)
	o.must(err)
	return kafka.TopicID(topics[o.topic].ID).String()
}

func compactedTopicNeedsForce(o dlqFixture) {
	o.create("table", 1, "cleanup.policy", "compact,delete")
	old := o.deadLetter(0, "old", "topic", "table")
	old.Key = []byte("k")
	o.post(old, o.deadLetter(0, "a"))
	o.send(all, "1 sent, 0 before, 0 twice, 0 unpicked, 0 compacted")
	o.wantRecords("table")
	o.wantSummary(o.sendAs(resend.Request{Force: true}), "1 sent, 1 before, 0 twice, 0 unpicked")
	o.wantRecords("table", "old")
}

func retryTopic(o dlqFixture) {
	o.create("retry-table", 1, "cleanup.policy", "compact")
	o.post(o.deadLetter(0, "a", "topic", "retry-table"), o.deadLetter(0, "b", "partition", "1"))
	o.wantSummary(o.sendAs(resend.Request{To: "again"}), "0 sent, 0 before, 0 twice, 0 unpicked, 0 topic-gone, 1 topic-gone")
	o.wantSummary(o.sendAs(resend.Request{To: "retry-table"}), "0 sent, 0 before, 0 twice, 0 unpicked, 0 compacted, 1 compacted")
	o.create("again", 1)
	// A run dies after its batch is stored. The next run must finish that batch, and not send it a second time.
	dying, err := resend.Prepare(o.t.Context(), o.connect(dyingAt(2, true).dial), resend.Request{Group: group, From: o.dlq, To: "again"})
	o.must(err)
	if _, err := dying.Send(o.t.Context()); err == nil || !strings.Contains(dying.StartUnknown, "subscribe") {
		o.t.Fatalf("%v, %q", err, dying.StartUnknown)
	}
	o.wantSummary(o.sendAs(resend.Request{To: "again"}), "2 sent, 0 before, 0 twice, 0 unpicked")
	o.send(all, "0 sent, 2 before, 0 twice, 0 unpicked")
	o.wantRecords("again", "a", "b")
	o.wantRecords(o.topic)
}

func abortedJobNeedsForce(o dlqFixture) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(o.Addresses...), kgo.TransactionalID("aborting"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	o.must(err)
	defer cl.Close()
	write := func(value string) *kgo.Record {
		job := &kgo.Record{Topic: o.topic, Value: []byte(value)}
		o.must(cl.BeginTransaction())
		o.must(cl.ProduceSync(o.t.Context(), job).FirstErr())
		return withHeaders(o.deadLetter(int(job.Offset), value), "topic.id", o.topicID(),
			"timestamp", fmt.Sprint(job.Timestamp.UnixMilli()), "transactional", "true")
	}
	aborted := write("aborted")
	o.must(cl.EndTransaction(o.t.Context(), kgo.TryAbort))
	committed := write("committed")
	o.must(cl.EndTransaction(o.t.Context(), kgo.TryCommit))
	open := write("open")
	unreadable := withHeaders(o.deadLetter(99, "gone"), "timestamp", "1", "transactional", "true")
	o.post(aborted, committed, open, unreadable, o.deadLetter(0, "aborted, without the headers"), o.deadLetter(99, "gone, without them"))
	o.send(all, "2 sent, 0 before, 0 twice, 0 unpicked, 0 uncommitted, 2 uncommitted, 3 uncommitted, 4 uncommitted")
	o.post(o.deadLetter(98, "gone too"))
	if p := o.plan(resend.Request{}); p.Unchecked != 1 || !strings.Contains(fmt.Sprint(p.Warnings()), "aborted transactions") {
		o.t.Errorf("%+v", p.Report)
	}
	o.wantSummary(o.sendAs(resend.Request{Force: true}), "5 sent, 2 before, 0 twice, 0 unpicked")
}

// Gives the topics new ids with the same dead letters, as a failover does.
func copiedDeadLetters(o dlqFixture) {
	id := o.topicID()
	letter := func(offset int, value string) *kgo.Record {
		return withHeaders(o.deadLetter(offset, value), "topic.id", id, "timestamp", "1")
	}
	want := func(r resend.Request, jobs, before, maybe int64) *resend.Plan {
		o.t.Helper()
		p := o.plan(r)
		if p.Jobs != jobs || p.SentBefore != before || p.MaybeSent != maybe || (len(p.Warnings()) > 0) != (maybe > 0) {
			o.t.Fatalf("%+v", p.Report)
		}
		return p
	}
	o.post(letter(0, "a"))
	want(resend.Request{}, 1, 0, 0)
	o.sendAs(resend.Request{})
	o.remove(o.dlq)
	o.create(o.dlq, 2)
	o.post(letter(0, "a"), letter(1, "b"))
	want(resend.Request{}, 2, 0, 1) // The job may have failed again in this cluster.
	o.remove(o.topic)
	o.create(o.topic, 2)
	p := want(resend.Request{}, 1, 1, 1)
	want(resend.Request{Filter: resend.Filter{Since: time.UnixMilli(int64(p.MaybeSentUntil) + 1)}}, 0, 0, 0)
	o.send(all, "1 sent, 1 before, 0 twice, 0 unpicked")
	o.wantRecords(o.topic, "b")
	o.remove(resend.LedgerOf(o.dlq))
	want(resend.Request{}, 2, 0, 2)
}

// Copies the dead letters into a second topic of the same cluster, as `archive restore --as` does.
func copyUnderAnotherName(o dlqFixture) {
	restored := o
	restored.dlq += "-restored"
	o.create(restored.dlq, 2)
	letter := func(in dlqFixture, offset int) *kgo.Record {
		return withHeaders(in.deadLetter(offset, "job"), "topic.id", o.topicID(), "timestamp", "1")
	}
	want := func(from dlqFixture, jobs, maybe int64) {
		o.t.Helper()
		p := from.plan(resend.Request{})
		if p.Jobs != jobs || p.MaybeSent != maybe || strings.Contains(fmt.Sprint(p.Warnings()), "sent before is not known") != (maybe > 0) {
			o.t.Fatalf("%+v", p.Report)
		}
	}
	o.post(letter(o, 0), letter(restored, 0), letter(restored, 1))
	want(restored, 2, 0)
	o.sendAs(resend.Request{})
	want(restored, 2, 1)
	restored.sendAs(resend.Request{})
	o.post(letter(o, 1))
	want(o, 1, 1)
}
