//go:build unix

package cli_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/ops/lag"
	"holdfast/internal/platform/clock"
)

// queue is a topic with one partition, together with a share group of the same name.
type queue struct {
	t          *testing.T
	addr, name string
}

func (q queue) args(args ...string) []string { return append(args, "-b", q.addr) }

// run runs a command. A share consumer waits for records without a limit, so after two minutes the test fails with the
// state of the group and the topic, and interrupts the command.
func (q queue) run(args ...string) result {
	q.t.Helper()
	c, ended := newCall(""), make(chan int, 1)
	go func() { ended <- c.run(q.t, q.args(args...)...) }()
	select {
	case code := <-ended:
		return result{code, c.out.String(), c.err.String()}
	case <-time.After(2 * time.Minute):
	}
	group, topic := hf(q.t, "", q.args("group", "describe", q.name)...), hf(q.t, "", q.args("topic", "describe", q.name)...)
	c.interrupts <- os.Interrupt
	q.t.Fatalf("%q has not ended: %s%s\n%+v\n%+v", args, c.out, c.err, group, topic)
	return result{}
}

func (q queue) fill(records int) {
	q.t.Helper()
	in, _ := numbers(records)
	q.run("topic", "create", q.name, "-p", "1").mustSucceed(q.t)
	hf(q.t, in, q.args("produce", q.name)...).mustSucceed(q.t)
}

// mustSucceed ends the test if a step of its set-up has failed, because a consumer would wait for ever.
func (r result) mustSucceed(t *testing.T) {
	t.Helper()
	if r.code != 0 {
		t.Fatalf("status %d, want 0\nstdout: %s\nstderr: %s", r.code, r.out, r.err)
	}
}

func (q queue) worker(more ...string) []string {
	return append([]string{"consume", q.name, "--share-group", q.name}, more...)
}

// take consumes n records as a share consumer, and returns the offset and delivery count of each.
func (q queue) take(n string) (list [][2]int) {
	q.t.Helper()
	for line := range strings.Lines(q.run(q.worker("-n", n, "-f", "jsonl")...).want(q.t, 0).out) {
		var r struct {
			Offset int `json:"offset"`
			Count  int `json:"delivery_count"`
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			q.t.Fatal(err)
		}
		list = append(list, [2]int{r.Offset, r.Count})
	}
	return list
}

func (q queue) described() lag.Group {
	q.t.Helper()
	var list []lag.Group
	if r := q.run("group", "describe", q.name, "-O", "json"); json.Unmarshal([]byte(r.out), &list) != nil || len(list) != 1 {
		q.t.Fatalf("%+v", r)
	}
	return list[0]
}

func TestQueue_AnUpperBoundIsCalledThat(t *testing.T) {
	t.Parallel()
	q := queue{t, broker(t), "bounded"}
	q.fill(2)
	q.run("group", "config", "set", q.name, "share.isolation.level=read_committed").want(t, 0)
	q.take("1")
	cl, err := kgo.NewClient(kgo.SeedBrokers(q.addr), kgo.TransactionalID(q.name))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := errors.Join(cl.BeginTransaction(), cl.ProduceSync(t.Context(), &kgo.Record{Topic: q.name}).FirstErr()); err != nil {
		t.Fatal(err)
	}
	q.run("group", "describe", q.name).want(t, 0, "Lag:             at most 2 record", "Waiting:         at most 2", "<=2")
	if err := cl.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	await(t, "the figure is exact", func() bool { return *q.described().Queue == lag.ShareStats{Waiting: 1, Accepted: 1} })
	if _, err := kadm.NewClient(cl).DeleteRecords(t.Context(), kadm.Offsets{q.name: {0: {Topic: q.name, At: 4}}}); err != nil {
		t.Fatal(err)
	}
	q.run("group", "describe", q.name).want(t, 0, "Waiting:         0\n", "Expired:         at most 1", "<=1")
}

func (q queue) wantFigures(want lag.ShareStats) {
	q.t.Helper()
	if got := q.described(); *got.Queue != want || got.Lag != want.Waiting+want.InFlight+want.Archiving {
		q.t.Errorf("lag %d with %+v, want %+v", got.Lag, *got.Queue, want)
	}
}

// answer joins the share group, fetches the first records, and acknowledges each with the given status. The member
// stays until the returned client is closed.
func (q queue) answer(answers ...kgo.AckStatus) *kgo.Client {
	q.t.Helper()
	q.run("group", "seek", q.name, "--share", "--topic", q.name, "--to", "start", "--execute").want(q.t, 0, "offsets reset")
	cl, err := kgo.NewClient(kgo.SeedBrokers(q.addr), kgo.ShareGroup(q.name), kgo.ConsumeTopics(q.name),
		kgo.ShareMaxRecords(int32(len(answers))), kgo.ShareMaxRecordsStrict())
	if err != nil {
		q.t.Fatal(err)
	}
	q.t.Cleanup(cl.Close)
	ctx, cancel := context.WithTimeout(q.t.Context(), forever)
	defer cancel()
	records := cl.PollFetches(ctx).Records()
	if len(records) != len(answers) {
		q.t.Fatalf("%d records", len(records))
	}
	for i, r := range records {
		r.Ack(answers[i])
	}
	return cl
}

func TestQueue_OfOneBroker(t *testing.T) {
	t.Parallel()
	addr := broker(t)
	for name, test := range map[string]func(queue){"worker": takesWhatItPrints, "pipe": closedPipe, "blocked": blockedPipe,
		"refusals": workerRefusals, "seek": seekAndDelete, "unread": unfinishedIsUnread, "letters": stuckLetters, "lost": givenUp} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(queue{t, addr, name})
		})
	}
}

// A new share group gets records produced before it existed, and -n does not raise the delivery count of records
// that it does not print.
func takesWhatItPrints(q queue) {
	q.fill(6)
	if got := slices.Concat(q.take("1"), q.take("3")); !slices.Equal(got, [][2]int{{0, 1}, {1, 1}, {2, 1}, {3, 1}}) {
		q.t.Errorf("offsets and deliveries: %v", got)
	}
	q.wantFigures(lag.ShareStats{Waiting: 2, Accepted: 4})
	q.run("group", "list").want(q.t, 0, "WAITING", "GIVEN-UP")
	q.run("group", "describe", q.name).want(q.t, 0, "share (KIP-932)", "Waiting:         2", "no dead letter topic")

	c, done := newCall(""), make(chan int)
	go func() { done <- c.run(q.t, q.args(q.worker("-n", "3", "-f", `<%o>`)...)...) }()
	c.out.wait(q.t, "<5>")
	hf(q.t, "a\nb\nc\n", q.args("produce", q.name)...).want(q.t, 0)
	if code := <-done; code != 0 || c.out.String() != "<4><5><6>" {
		q.t.Errorf("status %d: %s%s", code, c.out, c.err)
	}
	if got := q.take("2"); !slices.Equal(got, [][2]int{{7, 1}, {8, 1}}) {
		q.t.Errorf("offsets and deliveries behind the end of -n: %v", got)
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func closedPipe(q queue) {
	q.fill(3)
	c := newCall("")
	takesOne := writerFunc(func(p []byte) (int, error) {
		if c.out.String() != "" {
			return 0, io.ErrClosedPipe
		}
		return c.out.Write(p)
	})
	if code := c.runTo(q.t, takesOne, q.args(q.worker()...)...); code != 0 {
		q.t.Errorf("status %d: %s", code, c.err)
	}
	q.wantFigures(lag.ShareStats{Waiting: 2, Accepted: 1})
}

// Ctrl-C stops a share consumer that is blocked on stdout, and no record is accepted.
func blockedPipe(q queue) {
	q.fill(3)
	c, done, blocked := newCall(""), make(chan int), make(chan struct{})
	block := sync.OnceFunc(func() { close(blocked) })
	never := writerFunc(func([]byte) (int, error) {
		block()
		<-q.t.Context().Done()
		return 0, io.ErrClosedPipe
	})
	go func() { done <- c.runTo(q.t, never, q.args(q.worker()...)...) }()
	<-blocked
	q.wantFigures(lag.ShareStats{InFlight: 3})
	q.run("group", "seek", q.name, "--to", "end", "--execute").want(q.t, 1, "1 member")
	c.interrupts <- os.Interrupt
	if code := <-done; code != 0 || !strings.Contains(c.err.String(), "3 records go back") {
		q.t.Errorf("status %d: %s", code, c.err)
	}
	q.wantFigures(lag.ShareStats{Waiting: 3})
}

func workerRefusals(q queue) {
	q.fill(1)
	q.run(q.worker("-p", "0")...).want(q.t, 2, "all partitions")
	q.run(q.worker("-o", ":end")...).want(q.t, 2, "start or end")
	q.run(q.worker("-g", "g")...).want(q.t, 2, "share-group")
	q.run("consume", q.name, "--share-group", "").want(q.t, 2, "name of a group")
	q.run(q.worker("--read-committed")...).want(q.t, 1, "share.isolation.level=read_committed")
	q.run("group", "seek", q.name, "--topic", q.name, "--to", "start").want(q.t, 0, "add --share")
	q.run("group", "seek", q.name, "--topic", q.name, "--to", "start", "--execute").want(q.t, 0)
	q.run(q.worker()...).want(q.t, 1, "not a share group", "Choose another name")
}

// leaveFirst produces five records, releases the first, and accepts the next two.
func leaveFirst(q queue) {
	q.fill(5)
	q.answer(kgo.AckRelease, kgo.AckAccept, kgo.AckAccept).Close()
	q.wantFigures(lag.ShareStats{Waiting: 3, Accepted: 2})
}

func seekAndDelete(q queue) {
	leaveFirst(q)
	q.run("group", "seek", q.name, "--to", "start", "-O", "jsonl").want(q.t, 0, `"again":2,"skipped":0,"result":"would-seek"`)
	q.run("group", "seek", q.name, "--to", "end", "-O", "jsonl").want(q.t, 0, `"again":0,"skipped":3`)
	q.run("group", "seek", "copy", "--to-group", q.name, "--export").want(q.t, 0, "seek,0,0")
	q.run("group", "seek", q.name, "--to", "4", "--execute").want(q.t, 0, "offsets reset")
	q.wantFigures(lag.ShareStats{Waiting: 1, Accepted: 2})
	q.run("group", "delete", q.name, "--dry-run").want(q.t, 0, "share group", "unfinished: 1 record")
	q.run("group", "offset-delete", q.name, "--topic", q.name, "--yes").want(q.t, 0, "seek/0: deleted")
	if g := q.described(); len(g.Offsets) > 0 {
		q.t.Errorf("%+v", g.Offsets)
	}
	q.run("group", "delete", q.name, "--yes").want(q.t, 0, "deleted")
	q.run("group", "describe", q.name).want(q.t, 1, "GROUP_ID_NOT_FOUND")
}

func unfinishedIsUnread(q queue) {
	leaveFirst(q)
	q.run("topic", "alter", q.name, "--set", "retention.groups="+q.name).want(q.t, 0)
	q.run("topic", "trim", q.name, "-o", "end", "--yes").want(q.t, 1, "about 3 of these records")
	q.run("topic", "trim", q.name, "-o", "end", "--yes", "--force").want(q.t, 0)
	q.wantFigures(lag.ShareStats{Accepted: 2, Expired: 3})
}

func stuckLetters(q queue) {
	q.fill(1)
	q.run("group", "config", "set", q.name, "errors.deadletterqueue.topic.name=dlq.letters").want(q.t, 0)
	q.answer(kgo.AckReject)
	await(q.t, "the queue is stuck", func() bool { return q.described().Offsets[0].Stuck != nil })
	q.run("group", "describe", q.name).want(q.t, 0, "Archiving:       1", "letters-0", "does not exist", "Create or repair")
	q.run("doctor", "-t", q.name).want(q.t, 10, `share group "letters" is stuck`, "does not exist", "Create or repair")
	q.run("topic", "create", "dlq.letters", "--set", "errors.deadletterqueue.group.enable=true").want(q.t, 0)
	await(q.t, "the letter is written", func() bool { return *q.described().Queue == lag.ShareStats{DeadLetters: 1} })
}

func givenUp(q queue) {
	q.fill(2)
	q.answer(kgo.AckReject, kgo.AckAccept).Close()
	q.wantFigures(lag.ShareStats{Accepted: 1, GivenUp: 1})
	const finding = `share group "lost" gives up`
	if r := q.run("doctor", "-t", q.name); !strings.Contains(r.out, finding) || !strings.Contains(r.out, "topic.name=dlq.lost") {
		q.t.Errorf("%+v", r)
	}
	q.run("group", "config", "set", q.name, "errors.deadletterqueue.topic.name=dlq.lost").want(q.t, 0)
	if r := q.run("doctor", "-t", q.name); strings.Contains(r.out, finding) {
		q.t.Errorf("%+v", r)
	}
}

func TestQueue_ExpiredLocksAndALackOfPausesAreNamedWithTheirCure(t *testing.T) {
	t.Parallel()
	cmd, addr := brokerProcess(t, filepath.Join(t.TempDir(), "data"), "127.0.0.1:0",
		"--set", "group.share.min.record.lock.duration.ms=1000")
	t.Cleanup(func() { end(t, cmd) })
	q := queue{t, addr, "long"}
	q.fill(1)
	q.run("group", "config", "set", q.name, "share.record.lock.duration.ms=1000").want(t, 0)
	q.run("group", "seek", q.name, "--share", "--topic", q.name, "--to", "start", "--execute").want(t, 0)
	cl, err := kgo.NewClient(kgo.SeedBrokers(q.addr), kgo.ShareGroup(q.name), kgo.ConsumeTopics(q.name))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	cl.PollFetches(t.Context())
	await(t, "a lock expires", func() bool { return q.described().Queue.ExpiredLocks > 0 })
	q.run("group", "describe", q.name).want(t, 0, "Redeliveries:", "Expired locks:", "share.record.lock.duration.ms")
	const pause = "config set long share.retry.backoff.ms=10s"
	if r := q.run("doctor", "-t", q.name); strings.Count(r.out, "ADVICE: topic long") != 2 || !strings.Contains(r.out, pause) ||
		!strings.Contains(r.out, "config set long share.record.lock.duration.ms=4s") {
		t.Errorf("%+v", r)
	}
	q.run("group", "config", "set", q.name, "share.retry.backoff.ms=0").want(t, 0)
	if r := q.run("doctor", "-t", q.name); strings.Contains(r.out, pause) {
		t.Errorf("%+v", r)
	}
}

func TestQueue_ASlowReaderKeepsItsLocks(t *testing.T) {
	t.Parallel()
	cluster, addr := fake(t, "slow")
	q := queue{t, addr, "slow"}
	hf(t, "a\n", q.args("produce", q.name)...).want(t, 0)
	renewed := make(chan struct{})
	renew := sync.OnceFunc(func() { close(renewed) })
	cluster.ControlKey(int16(kmsg.ShareAcknowledge), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if r.(*kmsg.ShareAcknowledgeRequest).IsRenewAck {
			renew()
		}
		return nil, nil, false
	})
	c := newCall("")
	c.clock = hurried{}
	slow := writerFunc(func(p []byte) (int, error) {
		<-renewed
		return c.out.Write(p)
	})
	if code := c.runTo(t, slow, q.args(q.worker("-n", "1", "-f", "%v")...)...); code != 0 || c.out.String() != "a" || c.err.String() != "" {
		t.Errorf("status %d: %s%s", code, c.out, c.err)
	}
}

func TestQueue_WithoutAnAnswerIsUnknown(t *testing.T) {
	t.Parallel()
	cluster, addr := fake(t, "silent")
	q := queue{t, addr, "silent"}
	hf(t, "a\n", q.args("produce", q.name)...).want(t, 0)
	q.take("1")
	cluster.ControlKey(int16(kmsg.DescribeShareGroupOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		answer := r.ResponseKind().(*kmsg.DescribeShareGroupOffsetsResponse)
		answer.Groups = []kmsg.DescribeShareGroupOffsetsResponseGroup{{GroupID: q.name,
			Topics: []kmsg.DescribeShareGroupOffsetsResponseGroupTopic{{Topic: q.name,
				Partitions: []kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{{Lag: -1}}}}}}
		return answer, nil, true
	})
	q.run("group", "describe", q.name).want(t, 11, "Lag:             unknown", "Given up:        unknown", "Expired locks:   unknown",
		"has not answered")
	q.run("group", "list", "-O", "jsonl").want(t, 0, `"lag":-1`, `"given_up":-1`)
	q.run("group", "delete", q.name, "--dry-run").want(t, 0, "unfinished: unknown")
}

func TestQueue_OfAClusterWithoutShareGroups(t *testing.T) {
	t.Parallel()
	old, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "old"), kfake.MaxVersions(kversion.V3_8_0()))
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	waiting, addr := fake(t, "old")
	waiting.ControlKey(int16(kmsg.ShareGroupDescribe), func(r kmsg.Request) (kmsg.Response, error, bool) {
		waiting.KeepControl()
		answer := r.ResponseKind().(*kmsg.ShareGroupDescribeResponse)
		answer.Groups = []kmsg.ShareGroupDescribeResponseGroup{{GroupID: "old", ErrorCode: kerr.UnsupportedVersion.Code}}
		return answer, nil, true
	})
	for _, addr := range []string{old.ListenAddrs()[0], addr} {
		q := queue{t, addr, "old"}
		q.run(q.worker()...).want(t, 1, "no share groups yet", "They need Holdfast")
		q.run("group", "describe", q.name).want(t, 1, "GROUP_ID_NOT_FOUND")
		q.run("group", "seek", q.name, "--topic", q.name, "--to", "start", "--execute").want(t, 0, "offsets reset")
	}
}

// hurried is a clock that shortens each new timer to a hundredth of its duration.
type hurried struct{ unhurried }

func (h hurried) NewTimer(d time.Duration) clock.Timer { return h.Real.NewTimer(d / 100) }

func TestQueue_AGroupThatForbidsRenewalsIsNamed(t *testing.T) {
	t.Parallel()
	cmd, addr := brokerProcess(t, filepath.Join(t.TempDir(), "data"), "127.0.0.1:0",
		"--set", "group.share.min.record.lock.duration.ms=1000")
	t.Cleanup(func() { end(t, cmd) })
	q := queue{t, addr, "strict"}
	q.fill(1)
	q.run("group", "config", "set", q.name, "share.record.lock.duration.ms=1000", "share.renew.acknowledge.enable=false").want(t, 0)
	if r := q.run(q.worker("-n", "1", "--exec", "sleep 2")...); !strings.Contains(r.err, "share.renew.acknowledge.enable=false") {
		t.Errorf("%+v", r)
	}
	await(t, "a lock expires", func() bool { return q.described().Queue.ExpiredLocks > 0 })
	for _, r := range []result{q.run("group", "describe", q.name), q.run("doctor", "-t", q.name)} {
		if !strings.Contains(r.out, "fewer records") || strings.Contains(r.out, "renew their") {
			t.Errorf("%+v", r)
		}
	}
}

func TestQueue_JobsBehindTheLimitOfLocksAreNamed(t *testing.T) {
	t.Parallel()
	q := queue{t, broker(t), "crowded"}
	q.fill(100)
	const limit = "share.partition.max.record.locks"
	q.run("group", "config", "set", q.name, limit+"=100", "share.retry.backoff.ms=600000").want(t, 0)
	q.answer(slices.Repeat([]kgo.AckStatus{kgo.AckRelease}, 100)...).Close()
	await(t, "all are paused", func() bool { return q.described().Queue.Paused == 100 })
	if r := q.run("group", "describe", q.name); strings.Contains(r.out, limit) {
		t.Errorf("no job waits behind them: %s", r.out)
	}
	hf(t, "new\n", q.args("produce", q.name)...).want(t, 0)
	q.run("group", "describe", q.name).want(t, 0, "At the limit:", limit)
}
