//go:build rig

package mirror_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/manual/pages"
)

// application copies each record to the same partition of another topic. Without a committed offset it would start
// at the end and skip records.
type application struct {
	name, from, to  string
	isTransactional bool

	crew            *crew
	copied, aborted atomic.Int64
}

func (a *application) start(t *testing.T, addr string) {
	a.crew = newCrew(t)
	options := []kgo.Opt{kgo.ConsumerGroup(a.name), kgo.ConsumeTopics(a.from), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.FetchMaxWait(200 * time.Millisecond), kgo.DisableAutoCommit()}
	if !a.isTransactional {
		a.crew.repeat(t, addr, 20*time.Millisecond, a.copy, options...)
		return
	}
	options = rig.Options(addr,
		append(options, longTimeout, kgo.TransactionalID(a.name), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	a.crew.restart(t, func() error {
		session, err := kgo.NewGroupTransactSession(options...)
		if err != nil {
			return err
		}
		defer a.crew.closes(session.Client())()
		for n := 0; err == nil && !a.crew.ending.Load() && a.crew.rest(20*time.Millisecond); n++ {
			err = a.transact(session, n%4 != 3)
		}
		return err
	})
}

// poll fetches only a few records at a time, so that the application has lag when it stops.
func (a *application) poll(poll func(context.Context, int) kgo.Fetches) (results []*kgo.Record) {
	ctx, cancel := context.WithTimeout(a.crew.ctx, 300*time.Millisecond)
	defer cancel()
	for r := range poll(ctx, 100).RecordsAll() {
		results = append(results, &kgo.Record{Topic: a.to, Partition: r.Partition, Key: r.Key, Value: r.Value})
	}
	return results
}

func (a *application) copy(cl *kgo.Client) error {
	results := a.poll(cl.PollRecords)
	if err := cl.ProduceSync(a.crew.ctx, results...).FirstErr(); err != nil {
		return err
	}
	a.copied.Add(int64(len(results)))
	return cl.CommitUncommittedOffsets(a.crew.ctx)
}

func (a *application) transact(session *kgo.GroupTransactSession, commits bool) error {
	results := a.poll(session.PollRecords)
	if len(results) == 0 {
		return nil
	}
	if err := session.Begin(); err != nil {
		return err
	}
	failed := session.ProduceSync(a.crew.ctx, results...).FirstErr()
	committed, err := session.End(a.crew.ctx, kgo.TransactionEndTry(commits && failed == nil))
	if committed {
		a.copied.Add(int64(len(results)))
	} else {
		a.aborted.Add(1)
	}
	return errors.Join(failed, err)
}

// goesOn waits until the application has copied 600 more records.
func (a *application) goesOn(t *testing.T) {
	t.Helper()
	want := a.copied.Load() + 600
	sites.Await(t, a.name+" goes on", func() error {
		if got := a.copied.Load(); got < want {
			return fmt.Errorf("it has copied %d of %d records", got, want)
		}
		return nil
	})
}

// guideCommands returns the holdfast commands of a guide page, except those with --give-up.
func guideCommands(t *testing.T, page, source string) (commands [][]string) {
	text := pages.Guide(t, page)
	for _, line := range regexp.MustCompile(`(?m)^(?:\$|   ) holdfast (.*)$`).FindAllStringSubmatch(text, -1) {
		if !strings.Contains(line[1], "--give-up") {
			commands = append(commands, strings.Fields(strings.ReplaceAll(line[1], "kafka-1:9092", source)))
		}
	}
	return commands
}

// The data flows through four topics and three applications: carts -> shop -> orders -> billing -> invoices ->
// mailer -> letters. The applications migrate one at a time and fail back while a producer keeps writing to carts.
func TestChainMovesOneAtATimeAndBack(t *testing.T) {
	t.Parallel()
	began := time.Now()
	kafka := sites.NewKafka(t, sites.Kafka{Release: sites.Kafka44, Set: []string{"share.coordinator.state.topic.replication.factor=1",
		"share.coordinator.state.topic.min.isr=1", "share.coordinator.state.topic.num.partitions=1"}})
	kafka.Start()
	there := newClient(t, kafka.Addr())
	awaitBrokers(t, there, 1)
	here := sites.StartHoldfast(t, 3, sites.Link(old, kafka.Addr())...)
	shop, mailer := &application{name: "shop", from: "carts", to: "orders"}, &application{name: "mailer", from: "invoices", to: "letters"}
	billing := &application{name: "billing", from: "orders", to: "invoices", isTransactional: true}
	for _, topic := range []string{"carts", "orders", "invoices", "letters"} {
		must(t, rig.CreateTopic(within(t), admin(there), rig.Topic{Name: topic, Partitions: partitions, Replicas: rig.DefaultReplicas}))
	}
	for _, a := range []*application{shop, billing, mailer} {
		var starts kadm.Offsets
		for p := range int32(partitions) {
			starts.AddOffset(a.from, p, 0, -1)
		}
		sites.Await(t, a.name+" has offsets", func() error { return admin(there).CommitAllOffsets(within(t), a.name, starts) })
		a.start(t, kafka.Addr())
	}
	var filled atomic.Int64 // records produced to each partition
	customers := fillCarts(t, kafka.Addr(), &filled)
	mailer.goesOn(t)
	here.Do("mirror", "create", old, "--topics", ".*", "--yes")

	restartAfter := func(a *application, command []string, addr string) {
		a.crew.finish(t)
		here.Do(command...)
		a.start(t, addr)
		a.goesOn(t)
		mailer.goesOn(t)
	}
	forward := guideCommands(t, "move-from-kafka.md#move-one-application-at-a-time", "")
	back := guideCommands(t, "move-back.md", kafka.Addr())
	restartAfter(mailer, forward[0], here.Addr())
	restartAfter(billing, forward[1], here.Addr())

	mailer.crew.finish(t)
	billing.goesOn(t) // Let the mailer's committed offset fall in the middle of the records that the failback copies.
	billing.crew.finish(t)
	cl := newClient(t, here.Addr())
	invoices := read(t, cl, "invoices")
	last := invoices[place{"invoices", 0}]
	here.Do("group", "seek", "auditors", "--topic", "invoices", "-p", "0", "--share", "--yes",
		"--to", fmt.Sprint(last[len(last)-1].Offset))
	if out := here.Do(back[0]...); !strings.Contains(out, "Offsets differ") {
		t.Error("the way back has no offsets to translate")
	}
	returned := wantReturned(t, there, invoices)
	billing.start(t, kafka.Addr())
	billing.goesOn(t)
	for _, command := range back[1:5] {
		here.Do(command...)
	}
	mailer.start(t, here.Addr())
	mailer.goesOn(t)
	restartAfter(billing, back[5], here.Addr())

	restartAfter(shop, strings.Fields("mirror promote --link old --topics orders --groups shop --yes"), here.Addr())
	customers.finish(t)
	here.Do("mirror", "promote", "--link", old, "--yes")
	customers = fillCarts(t, here.Addr(), &filled)
	mailer.goesOn(t)
	customers.finish(t)

	cl = newClient(t, here.Addr())
	sites.Await(t, "the last carts have become letters", func() error { return checkNumbers(read(t, cl, "letters"), filled.Load()) })
	for _, topic := range []string{"carts", "orders", "invoices"} {
		must(t, checkNumbers(read(t, cl, topic), filled.Load()))
	}
	if status := here.Do("mirror", "status", old); strings.Contains(status, "warning") {
		t.Error("the link warns")
	}
	rig.Record(t, rig.Result{What: "three applications moved one at a time, and one back and forward again", Rounds: 5,
		Acknowledged: filled.Load() * partitions, Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("each of the migrated applications processed all %d input records exactly once and in order; %d "+
			"transactions aborted; %d invoices equal after "+
			"the way back", filled.Load()*partitions, billing.aborted.Load(), returned)})
}

// fillCarts starts a producer that writes consecutive numbers to each partition of the topic "carts".
func fillCarts(t *testing.T, addr string, filled *atomic.Int64) *crew {
	c := newCrew(t)
	c.repeat(t, addr, 100*time.Millisecond, func(cl *kgo.Client) error {
		const atOnce = 10
		var records []*kgo.Record
		for n := range int64(atOnce * partitions) {
			records = append(records, &kgo.Record{Topic: "carts", Partition: int32(n % partitions), Key: fmt.Append(nil, "customer-", n),
				Value: fmt.Append(nil, filled.Load()+n/partitions)})
		}
		err := cl.ProduceSync(c.ctx, records...).FirstErr()
		if err == nil {
			filled.Add(atOnce)
		}
		return err
	})
	return c
}

// checkNumbers checks that each partition has the numbers 0 to count-1, in order and once each.
func checkNumbers(all logs, count int64) error {
	for at, records := range all {
		for i, r := range records {
			if string(r.Value) != strconv.Itoa(i) {
				return fmt.Errorf("%v has %s at offset %d, want %d", at, r.Value, r.Offset, i)
			}
		}
		if int64(len(records)) != count {
			return fmt.Errorf("%v has %d records, want %d", at, len(records), count)
		}
	}
	return nil
}

// wantReturned checks that the source has the invoices in `want`, at any offsets, and that the share group starts
// at the last record of partition 0. It returns the number of invoices.
func wantReturned(t *testing.T, there *kgo.Client, want logs) int {
	got := read(t, there, "invoices")
	for at, records := range got {
		for i := range min(len(records), len(want[at])) {
			want[at][i].Offset = records[i].Offset
		}
	}
	wantEqual(t, "the invoices at the source", got, want)
	last := got[place{"invoices", 0}]
	q := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "auditors",
		Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "invoices", Partitions: []int32{0}}}}}}
	answer, err := q.RequestWith(within(t), there)
	must(t, err)
	if topics := answer.Groups[0].Topics; len(topics) != 1 || topics[0].Partitions[0].StartOffset != last[len(last)-1].Offset {
		t.Errorf("the share group is at %+v, want offset %d", answer.Groups, last[len(last)-1].Offset)
	}
	return got.count()
}
