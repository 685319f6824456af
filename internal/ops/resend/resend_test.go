package resend_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/internal/ops"
	"holdfast/internal/ops/resend"
	"holdfast/internal/platform/clock"
	"holdfast/tests/harness/brokertest"
)

// dlqFixture has a source topic with two partitions, and a dead letter topic to which the test writes directly.
type dlqFixture struct {
	*brokertest.Loopback
	t          *testing.T
	topic, dlq string
	writer     *kgo.Client
}

const group = "workers"

func newDLQFixture(t *testing.T, c *brokertest.Loopback, name string) dlqFixture {
	writer, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(16<<20), kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	o := dlqFixture{c, t, name, "dlq." + name, writer}
	o.must(err)
	t.Cleanup(writer.Close)
	o.beginAt("earliest", group, "others")
	o.create(o.topic, 2)
	o.create(o.dlq, 2, "max.message.bytes", "16000000")
	return o
}

func (o dlqFixture) beginAt(reset string, groups ...string) {
	o.t.Helper()
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, name := range groups {
		set := []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: &reset}}
		q.Resources = append(q.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig,
			ResourceName: name, Configs: set})
	}
	answer, err := q.RequestWith(o.t.Context(), o.Client)
	o.must(err)
	o.must(kerr.ErrorForCode(answer.Resources[0].ErrorCode))
}

func (o dlqFixture) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o dlqFixture) create(topic string, partitions int32, settings ...string) {
	o.t.Helper()
	set := map[string]*string{}
	for pair := range slices.Chunk(settings, 2) {
		set[pair[0]] = &pair[1]
	}
	_, err := o.Admin.CreateTopic(o.t.Context(), partitions, -1, set, topic)
	o.must(err)
}

func (o dlqFixture) remove(topic string) {
	o.t.Helper()
	_, err := o.Admin.DeleteTopic(o.t.Context(), topic)
	o.must(err)
	o.writer.PurgeTopicsFromClient(topic)
}

// deadLetter returns a dead letter for a record of partition 0 that was rejected two days ago. `told` overrides
// headers, as name and value pairs.
func (o dlqFixture) deadLetter(offset int, value string, told ...string) *kgo.Record {
	r := &kgo.Record{Topic: o.dlq, Timestamp: time.Now().Add(-48 * time.Hour)}
	if value != "" {
		r.Value = []byte(value)
	}
	all := []string{"topic", o.topic, "partition", "0", "offset", strconv.Itoa(offset), "group", group, "delivery.count", "1",
		"message", "Offset rejected by client."}
	for pair := range slices.Chunk(told, 2) {
		all[slices.Index(all, pair[0])+1] = pair[1]
	}
	for pair := range slices.Chunk(all, 2) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + pair[0], Value: []byte(pair[1])})
	}
	return r
}

const exhausted = "Offset delivery count exceeded the threshold."

func (o dlqFixture) post(letters ...*kgo.Record) {
	o.t.Helper()
	o.must(o.writer.ProduceSync(o.t.Context(), letters...).FirstErr())
}

// postMany writes n dead letters, alternating between the two source partitions, and returns their values.
func (o dlqFixture) postMany(n int) (values []string) {
	var letters []*kgo.Record
	for i := range n {
		values = append(values, fmt.Sprintf("%05d", i))
		letters = append(letters, o.deadLetter(i, values[i], "partition", strconv.Itoa(i%2)))
		if i%3 == 0 {
			letters[i] = o.deadLetter(i, values[i], "partition", strconv.Itoa(i%2), "message", exhausted)
		}
	}
	o.post(letters...)
	return values
}

func (o dlqFixture) connect(dial ops.Dialer) *ops.Conn {
	conn, err := ops.ConsoleConn(dial, o.Addresses[0], "test", clock.Real{})
	o.must(err)
	o.t.Cleanup(conn.Client.Close)
	return conn
}

func dialPlainly(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

func (o dlqFixture) prepare(dial ops.Dialer, f resend.Filter) *resend.Plan {
	o.t.Helper()
	p, err := resend.Prepare(o.t.Context(), o.connect(dial), resend.Request{Group: group, From: o.dlq, Filter: f})
	o.must(err)
	return p
}

func summary(r resend.Report) string {
	text := fmt.Sprintf("%d sent, %d before, %d twice, %d unpicked", r.Jobs, r.SentBefore, r.Duplicates, r.NotPicked)
	for _, l := range r.LeftLetters {
		text += fmt.Sprintf(", %d %s", l.Offset, l.Reason)
	}
	return text
}

// send plans and runs a resend, and requires that both the plan and the result have the summary `want`.
func (o dlqFixture) send(f resend.Filter, want string) {
	o.t.Helper()
	p := o.prepare(dialPlainly, f)
	done, err := p.Send(o.t.Context())
	if o.must(err); summary(p.Report) != want || summary(done) != want {
		o.t.Fatalf("planned: %s\ndone:    %s\nwant:    %s", summary(p.Report), summary(done), want)
	}
}

// read returns all records of a topic, including those of uncommitted transactions, as a share group would see
// them.
func (o dlqFixture) read(topic string) (all []*kgo.Record) {
	o.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(o.Addresses...), kgo.ConsumeTopics(topic))
	o.must(err)
	defer cl.Close()
	ends, err := o.Admin.ListEndOffsets(o.t.Context(), topic)
	o.must(errors.Join(err, ends.Error()))
	n := 0
	for _, end := range ends[topic] {
		n += int(end.Offset)
	}
	for len(all) < n {
		fetches := cl.PollFetches(o.t.Context())
		o.must(fetches.Err())
		all = append(all, fetches.Records()...)
	}
	return all
}

func (o dlqFixture) wantRecords(topic string, want ...string) {
	o.t.Helper()
	var got []string
	for _, r := range o.read(topic) {
		got = append(got, string(r.Value))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		o.t.Fatalf("%d jobs in %s, want %d: %.200s", len(got), topic, len(want), fmt.Sprint(got))
	}
}

func TestSend(t *testing.T) {
	c := brokertest.StartLoopback(t, brokertest.LoopbackOptions{Set: []string{"offsets.topic.num.partitions=1"}})
	for name, test := range map[string]func(dlqFixture){"new": isANewJob, "shared": sharedTopic, "twins": duplicatesAreSentOnce,
		"anew":    madeAnew,
		"filters": laterRunsSendTheRest, "obstacles": obstaclesStopNoOther, "refusals": refusalsStopNoOther, "killed": killedAtEveryWrite,
		"race": operatorsAtOnce, "frozen": frozenRunWakesUp, "expired": parcelOfExpiredLetters, "bound": memoryHasABound,
		"foreign": foreignLedger, "later": laterLettersWait, "silent": silentLeader, "forged": forgedClaim,
		"skipped": skippedJobsAreLeft, "compacted": compactedTopicNeedsForce, "retry": retryTopic, "aborted": abortedJobNeedsForce,
		"copied": copiedDeadLetters, "renamed": copyUnderAnotherName, "uncounted": failedCountIsReported} {
		t.Run(name, func(t *testing.T) { test(newDLQFixture(t, c, name)) })
	}
}

var all = resend.Filter{}

func isANewJob(o dlqFixture) {
	l := o.deadLetter(7, "v", "partition", "1")
	l.Key, l.Headers = []byte("k"), append(l.Headers, kgo.RecordHeader{Key: "trace", Value: []byte("t")})
	o.post(l)
	began := time.Now().Truncate(time.Millisecond)
	o.send(all, "1 sent, 0 before, 0 twice, 0 unpicked")
	o.send(all, "0 sent, 1 before, 0 twice, 0 unpicked")
	got := o.read(o.topic)
	if r := got[0]; len(got) != 1 || r.Partition != 1 || fmt.Sprintf("%s %s %s", r.Key, r.Value, r.Headers) != "k v [{trace t}]" ||
		r.Timestamp.Before(began) {
		o.t.Errorf("%+v", r)
	}
}

func sharedTopic(o dlqFixture) {
	o.create("shared-too", 1)
	o.post(o.deadLetter(0, "a"), o.deadLetter(0, "a", "topic", "shared-too", "partition", "5"), o.deadLetter(1, "b", "group", "others"),
		&kgo.Record{Topic: o.dlq, Value: []byte("no letter")}, o.deadLetter(0, "a", "group", "others"))
	o.send(all, "2 sent, 0 before, 0 twice, 0 unpicked")
	o.wantRecords("shared-too", "a")
	p, err := resend.Prepare(o.t.Context(), o.connect(dialPlainly), resend.Request{Group: "others", From: o.dlq})
	o.must(err)
	_, err = p.Send(o.t.Context())
	o.must(err)
	o.wantRecords(o.topic, "a", "a", "b")
}

func duplicatesAreSentOnce(o dlqFixture) {
	elsewhere := o.deadLetter(0, "a")
	elsewhere.Partition = 1
	o.post(o.deadLetter(0, "a"), o.deadLetter(0, "a", "delivery.count", "5", "message", exhausted), o.deadLetter(0, "a"), elsewhere)
	o.send(resend.Filter{Cause: resend.Rejected}, "1 sent, 0 before, 2 twice, 1 unpicked")
	o.send(resend.Filter{Cause: resend.Exhausted}, "0 sent, 1 before, 0 twice, 3 unpicked")
	o.post(o.deadLetter(0, "a")) // the group was reset, and the record failed again
	o.send(all, "1 sent, 4 before, 0 twice, 0 unpicked")
	o.wantRecords(o.topic, "a", "a")
}

func madeAnew(o dlqFixture) {
	o.post(o.deadLetter(0, "of the first topic"), o.deadLetter(0, "of the second topic"))
	o.send(all, "2 sent, 0 before, 0 twice, 0 unpicked")
	o.remove(o.dlq)
	o.create(o.dlq, 2)
	o.post(o.deadLetter(0, "of the first topic"))
	o.send(all, "1 sent, 0 before, 0 twice, 0 unpicked")
}

func laterRunsSendTheRest(o dlqFixture) {
	o.create("filters-too", 1)
	recent := o.deadLetter(2, "c")
	recent.Timestamp = time.Now()
	o.post(o.deadLetter(0, "a"), o.deadLetter(1, "b", "message", exhausted), recent, o.deadLetter(0, "d", "topic", "filters-too"))
	o.send(resend.Filter{Since: time.Now().Add(-time.Hour)}, "1 sent, 0 before, 0 twice, 3 unpicked")
	o.wantRecords(o.topic, "c")
	o.send(resend.Filter{Cause: resend.Exhausted}, "1 sent, 0 before, 0 twice, 3 unpicked")
	o.send(resend.Filter{Until: time.Now().Add(-time.Hour), Topics: []string{o.topic}}, "1 sent, 1 before, 0 twice, 2 unpicked")
	o.send(all, "1 sent, 3 before, 0 twice, 0 unpicked")
	o.wantRecords(o.topic, "a", "b", "c")
}

func noise(n int) string {
	var text strings.Builder
	for text.Len() < n {
		text.WriteString(rand.Text())
	}
	return text.String()
}

func obstaclesStopNoOther(o dlqFixture) {
	o.create("roomy", 1, "max.message.bytes", "4000000")
	packs, large := strings.Repeat("z", 8<<20), noise(3<<20)
	o.post(o.deadLetter(0, ""), o.deadLetter(1, large), o.deadLetter(2, "a", "topic", "late"), o.deadLetter(3, packs), o.deadLetter(4, "b"),
		o.deadLetter(5, large, "topic", "roomy"), o.deadLetter(6, "c", "topic", o.dlq))
	o.send(all, "3 sent, 0 before, 0 twice, 0 unpicked, 0 no-body, 1 too-large, 2 topic-gone, 6 refused")
	o.wantRecords(o.topic, "b", packs)
	o.wantRecords("roomy", large)
	o.create("late", 1)
	o.send(all, "1 sent, 3 before, 0 twice, 0 unpicked, 0 no-body, 1 too-large, 6 refused")
}

// A compacted topic rejects a record without a key, which only the leader can detect. The other records must still
// be resent.
func refusalsStopNoOther(o dlqFixture) {
	o.create("keyed", 1, "cleanup.policy", "compact")
	for i, value := range []string{"a", "b", "c", "d", "e"} {
		l := o.deadLetter(i, value, "topic", "keyed")
		if value != "c" {
			l.Key = l.Value
		}
		o.post(l)
	}
	for _, want := range []string{"4 sent, 0 before", "0 sent, 4 before"} {
		done := o.sendAs(resend.Request{Force: true})
		if summary(done) != want+", 0 twice, 0 unpicked, 2 refused" {
			o.t.Errorf("%s, want %s", summary(done), want)
		}
	}
	o.wantRecords("keyed", "a", "b", "d", "e")
}

// tap is the fake network of a resend run. It calls onProduce before each Produce request, and drops the response
// if onProduce returns false.
type tap struct {
	onProduce     func() (isAnswered bool)
	isDead        atomic.Bool
	losesResponse atomic.Bool // the next response is lost and kills the run
}

// errDead wraps a non-retriable error, so that the client gives up at once.
var errDead = fmt.Errorf("the process is dead: %w", kerr.InvalidRequest)

func (t *tap) dial(ctx context.Context, address string) (net.Conn, error) {
	if t.isDead.Load() {
		return nil, errDead
	}
	conn, err := dialPlainly(ctx, address)
	return tapped{conn, t}, err
}

type tapped struct {
	net.Conn
	*tap
}

func (c tapped) Write(p []byte) (int, error) {
	if kmsg.Key(binary.BigEndian.Uint16(p[4:])) == kmsg.Produce && !c.onProduce() {
		c.losesResponse.Store(true)
	}
	if c.isDead.Load() {
		return 0, errDead
	}
	return c.Conn.Write(p)
}

func (c tapped) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.losesResponse.Load() {
		c.isDead.Store(true)
		return 0, errDead
	}
	return n, err
}

// dyingAt returns a network that kills the run at the nth Produce request: after the broker has stored it if
// isStored is true, and otherwise before it is sent.
func dyingAt(n int32, isStored bool) *tap {
	var writes atomic.Int32
	t := &tap{}
	t.onProduce = func() bool {
		if writes.Add(1) != n {
			return true
		}
		t.isDead.Store(!isStored)
		return !isStored
	}
	return t
}

// Kills a run before and after each write; later runs must resend every record exactly once. Each batch of dead
// letters takes four writes here: the claim, one write per source partition, and the outcome.
func killedAtEveryWrite(first dlqFixture) {
	for step := range int32(12) {
		o := newDLQFixture(first.t, first.Loopback, fmt.Sprint("killed", step))
		values := o.postMany(600)
		if _, err := o.prepare(dyingAt(step/2+1, step%2 == 1).dial, all).Send(o.t.Context()); err == nil {
			o.t.Fatalf("step %d: it has not died", step)
		}
		for _, f := range []resend.Filter{{Cause: resend.Exhausted}, all} {
			p := o.prepare(dialPlainly, f)
			done, err := p.Send(o.t.Context())
			if o.must(err); summary(done) != summary(p.Report) {
				o.t.Errorf("step %d: %s, and the plan was %s", step, summary(done), summary(p.Report))
			}
		}
		o.wantRecords(o.topic, values...)
	}
}

func operatorsAtOnce(o dlqFixture) {
	values := o.postMany(3000)
	var plans []*resend.Plan
	for _, f := range []resend.Filter{all, all, {Cause: resend.Rejected}, {Cause: resend.Exhausted}} {
		plans = append(plans, o.prepare(dialPlainly, f))
	}
	var runs sync.WaitGroup
	for _, p := range plans {
		runs.Go(func() {
			if done, err := p.Send(o.t.Context()); err != nil || done.Jobs+done.SentBefore != p.Jobs {
				o.t.Errorf("%s of %d: %v", summary(done), p.Jobs, err)
			}
		})
	}
	runs.Wait()
	o.wantRecords(o.topic, values...)
}

// One run is paused before each of its writes in turn while a second run does all the work. No record may be resent
// twice.
func frozenRunWakesUp(first dlqFixture) {
	for step := range int32(3) {
		o := newDLQFixture(first.t, first.Loopback, fmt.Sprint("frozen", step))
		o.post(o.deadLetter(0, "a"), o.deadLetter(1, "b"))
		other := o.prepare(dialPlainly, all)
		var writes atomic.Int32
		frozen := &tap{onProduce: func() bool {
			if writes.Add(1) == step+1 {
				if _, err := other.Send(o.t.Context()); err != nil {
					o.t.Error(err)
				}
			}
			return true
		}}
		_, err := o.prepare(frozen.dial, all).Send(o.t.Context())
		o.must(err)
		o.wantRecords(o.topic, "a", "b")
	}
}

func (o dlqFixture) trim(offset int64) {
	o.t.Helper()
	to := kadm.Offsets{}
	to.AddOffset(o.dlq, 0, offset, -1)
	trimmed, err := o.Admin.DeleteRecords(o.t.Context(), to)
	o.must(errors.Join(err, trimmed.Error()))
}

func parcelOfExpiredLetters(o dlqFixture) {
	o.post(o.deadLetter(0, "a"))
	o.post(o.deadLetter(1, "b"))
	if _, err := o.prepare(dyingAt(2, false).dial, all).Send(o.t.Context()); err == nil {
		o.t.Fatal("it has not died")
	}
	o.trim(1)
	o.send(all, "1 sent, 0 before, 0 twice, 0 unpicked")
	o.wantRecords(o.topic, "b")
}

func memoryHasABound(o dlqFixture) {
	order := resend.Request{Group: group, From: o.dlq, Limits: resend.Limits{DeadLetters: 5, Unpacked: 1 << 20}}
	o.postMany(6)
	for range 2 { // first with unsent dead letters, then with resent ones
		if _, err := resend.Prepare(o.t.Context(), o.connect(dialPlainly), order); !errors.Is(err, resend.ErrTooMany) {
			o.t.Fatal(err)
		}
		_, err := o.prepare(dialPlainly, all).Send(o.t.Context())
		o.must(err)
	}
	o.trim(6)
	o.post(o.deadLetter(6, strings.Repeat("z", 2<<20)))
	o.post(o.deadLetter(7, "a"))
	p, err := resend.Prepare(o.t.Context(), o.connect(dialPlainly), order)
	if o.must(err); p.Jobs != 1 || p.IsWhole() || !strings.Contains(p.Unread[0].Why, "offsets 6 to 6") {
		o.t.Errorf("%+v", p.Report)
	}
}

func foreignLedger(o dlqFixture) {
	o.create(resend.LedgerOf(o.dlq), 1)
	o.post(o.deadLetter(0, "a"), &kgo.Record{Topic: resend.LedgerOf(o.dlq), Key: []byte(group), Value: []byte(`{"version":2}`)})
	_, err := resend.Prepare(o.t.Context(), o.connect(dialPlainly), resend.Request{Group: group, From: o.dlq})
	if !strings.Contains(fmt.Sprint(err), "version 2") {
		o.t.Error(err)
	}
}

// A claim in the ledger that names a different topic than its dead letters must not be carried out.
func forgedClaim(o dlqFixture) {
	o.create("elsewhere", 1)
	o.post(o.deadLetter(0, "a"))
	if _, err := o.prepare(dyingAt(2, false).dial, all).Send(o.t.Context()); err == nil {
		o.t.Fatal("it has not died")
	}
	claim := o.read(resend.LedgerOf(o.dlq))[0]
	claim.Value = []byte(strings.NewReplacer(`"`+o.topic+`"`, `"elsewhere"`, `"seen":0`, `"seen":9`).Replace(string(claim.Value)))
	o.post(&kgo.Record{Topic: claim.Topic, Key: claim.Key, Value: claim.Value})
	o.send(all, "1 sent, 0 before, 0 twice, 0 unpicked")
	o.wantRecords("elsewhere")
	o.wantRecords(o.topic, "a")
}

// writeDroppingConn fails every write that contains `text`.
type writeDroppingConn struct {
	net.Conn
	text string
}

func (d writeDroppingConn) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(d.text)) {
		return 0, net.ErrClosed
	}
	return d.Conn.Write(p)
}

func silentLeader(o dlqFixture) {
	other := o.deadLetter(0, "b", "partition", "1")
	other.Partition = 1
	o.post(o.deadLetter(0, "unanswered"), other)
	conn := o.connect(func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dialPlainly(ctx, address)
		return writeDroppingConn{conn, "unanswered"}, err
	})
	p, err := resend.Prepare(o.t.Context(), conn,
		resend.Request{Group: group, From: o.dlq, Limits: resend.Limits{Timeout: 3 * time.Second}})
	o.must(err)
	done, err := p.Send(o.t.Context())
	if o.must(err); summary(done) != "1 sent, 0 before, 0 twice, 0 unpicked, 0 unconfirmed" {
		o.t.Error(summary(done))
	}
	o.send(all, "1 sent, 1 before, 0 twice, 0 unpicked")
	o.wantRecords(o.topic, "b", "unanswered")
}

func skippedJobsAreLeft(o dlqFixture) {
	o.beginAt("by_duration:PT1H", group)
	o.create("skipped-too", 1)
	begin := func(topic string) {
		to := kadm.Offsets{}
		to.AddOffset(topic, 0, 0, -1)
		o.Await("the group is moved", func() bool {
			_, err := o.Admin.AlterShareGroupOffsets(o.t.Context(), group, to)
			return err == nil
		})
	}
	o.post(o.deadLetter(0, "a"), o.deadLetter(0, "b", "topic", "skipped-too"))
	o.send(all, "0 sent, 0 before, 0 twice, 0 unpicked, 0 would-skip, 1 would-skip")
	begin("skipped-too")
	o.send(all, "1 sent, 0 before, 0 twice, 0 unpicked, 0 would-skip")
	begin(o.topic)
	o.send(all, "1 sent, 1 before, 0 twice, 0 unpicked")
}

func laterLettersWait(o dlqFixture) {
	o.post(o.deadLetter(0, "a"))
	p := o.prepare(dialPlainly, all)
	o.post(o.deadLetter(1, "b"))
	_, err := p.Send(o.t.Context())
	o.must(err)
	o.wantRecords(o.topic, "a")
	o.send(all, "1 sent, 1 before, 0 twice, 0 unpicked")
}

func TestSend_OutlastsABrokerThatStops(t *testing.T) {
	o := newDLQFixture(t, brokertest.StartLoopback(t,
		brokertest.LoopbackOptions{Brokers: 3, Set: []string{"offsets.topic.num.partitions=1"}}), "jobs")
	values := o.postMany(2000)
	topics, err := o.Admin.ListTopics(t.Context(), o.topic)
	o.must(err)
	leader := slices.IndexFunc([]int32{topics[o.topic].Partitions[0].Leader, topics[o.topic].Partitions[1].Leader},
		func(id int32) bool { return id != 1 }) // broker 1 is the run's bootstrap broker
	var writes atomic.Int32
	network := &tap{onProduce: func() bool {
		if writes.Add(1) == 5 {
			o.Stop(int(topics[o.topic].Partitions[int32(leader)].Leader) - 1)
		}
		return true
	}}
	done, err := o.prepare(network.dial, all).Send(t.Context())
	if o.must(err); done.Jobs != 2000 {
		t.Error(summary(done))
	}
	o.wantRecords(o.topic, values...)
}

func TestSend_NeedsTheRightsOfTheReference(t *testing.T) {
	c := brokertest.StartLoopback(t, brokertest.LoopbackOptions{Secure: true, Set: []string{"offsets.topic.num.partitions=1"}})
	c.AddUser("olga")
	o := dlqFixture{c, t, "jobs", "dlq.jobs", c.Client}
	for _, topic := range []string{o.topic, o.dlq, "secret"} {
		o.create(topic, 1)
	}
	o.post(o.deadLetter(0, "a", "topic", "secret"), o.deadLetter(0, "b"))
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses...), kgo.SASL(plain.Auth{User: "olga", Pass: brokertest.Password}.AsMechanism()))
	o.must(err)
	defer cl.Close()
	send := func() (resend.Report, error) {
		p, err := resend.Prepare(t.Context(), &ops.Conn{Client: cl, Clock: clock.Real{}}, resend.Request{Group: group, From: o.dlq})
		if err != nil {
			return resend.Report{}, err
		}
		return p.Send(t.Context())
	}
	allow := func(topic string, rights ...kadm.ACLOperation) {
		_, err := o.Admin.CreateACLs(t.Context(),
			kadm.NewACLs().Allow("User:olga").AllowHosts().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(rights...))
		o.must(err)
	}
	allow(o.topic, kadm.OpWrite)
	allow("secret", kadm.OpRead)
	allow(o.dlq, kadm.OpRead)
	for _, right := range []kadm.ACLOperation{kadm.OpRead, kadm.OpCreate, kadm.OpWrite} {
		if done, err := send(); !errors.Is(err, kerr.TopicAuthorizationFailed) || done.Jobs > 0 {
			t.Fatalf("without %v: %s, %v", right, summary(done), err)
		}
		allow(resend.LedgerOf(o.dlq), right)
	}
	if done, err := send(); err != nil || summary(done) != "1 sent, 0 before, 0 twice, 0 unpicked, 0 refused" {
		t.Errorf("%s, %v", summary(done), err)
	} else if done.StartUnknown == "" {
		t.Error("it does not say that the group was not looked at")
	}
}
