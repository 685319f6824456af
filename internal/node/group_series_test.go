package node

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// groupsBroker is a broker in memory whose consumer groups read the topic "orders", and whose share groups read "jobs".
type groupsBroker struct {
	*Node
	t    testing.TB
	host *env.Test
}

const ordersPartitions = 30

// startGroupsBroker starts a broker whose wall clock is two hours behind until the first restart.
func startGroupsBroker(t testing.TB) *groupsBroker {
	b := &groupsBroker{t: t, host: env.NewTest(1).Host("broker", 1)}
	b.start(-2 * time.Hour)
	t.Cleanup(func() { b.must(b.Stop(context.Background())) })
	create := controller.CreateOffsetsTopic(b.broker.Settings())
	create.Topics = append(create.Topics, controller.NewTopic{Name: "orders", Partitions: ordersPartitions, ReplicationFactor: 1},
		controller.NewTopic{Name: "jobs", Partitions: 1, ReplicationFactor: 1,
			Configs: []controller.Setting{{Key: config.GroupsKey, Value: new("z-named")}}})
	_, err := b.quorum.Submit(t.Context(), create)
	b.must(err)
	b.awaitLoaded()
	return b
}

func (b *groupsBroker) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *groupsBroker) start(skew time.Duration) {
	settings, _, err := config.Load(config.Sources{Hostname: "broker", Flags: []config.Setting{
		{Key: "listeners", Value: "PLAINTEXT://broker:9092"}, {Key: "admin.listen", Value: "broker:9644"},
		{Key: "group.initial.rebalance.delay.ms", Value: "0"}}})
	b.must(err)
	wall := &clock.Wall{}
	wall.Set(skew)
	b.host.Clock = wall
	b.Node, err = Start(b.t.Context(), Options{Env: b.host.Env, DataDir: "/data", Config: settings, Log: slog.New(slog.DiscardHandler)})
	b.must(err)
}

func (b *groupsBroker) restart() {
	b.must(b.Stop(b.t.Context()))
	b.start(0)
	b.awaitLoaded()
}

func (b *groupsBroker) await(what string, holds func() bool) {
	for deadline := time.Now().Add(time.Minute); !holds(); <-time.After(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			b.t.Fatalf("after a minute, want that %s", what)
		}
	}
}

func (b *groupsBroker) awaitLoaded() {
	b.await("the groups are loaded", func() bool {
		return b.quorum.Image().TopicByName(kafka.OffsetsTopic) != nil && len(b.coord.Quiet()) == b.broker.Settings().OffsetsPartitions
	})
}

func (b *groupsBroker) call(do func(*purgatory.Waiter) *groupsvc.Ticket) any {
	outcome := groupsvc.Await(b.t.Context(), do)
	if outcome.Code != kafka.ErrNone {
		b.t.Errorf("the coordinator answers %s, want no error", outcome.Code)
	}
	return outcome.Value
}

// commit commits offset 1 in every partition of "orders".
func (b *groupsBroker) commit(group string) {
	topic := wire.OffsetCommitRequestTopic{Topic: "orders", TopicID: b.quorum.Image().TopicByName("orders").ID}
	for p := range int32(ordersPartitions) {
		topic.Partitions = append(topic.Partitions, wire.OffsetCommitRequestTopicPartition{Partition: p, Offset: 1, LeaderEpoch: -1})
	}
	q := &wire.OffsetCommitRequest{Group: group, Generation: -1, RetentionTimeMillis: -1, Topics: []wire.OffsetCommitRequestTopic{topic}}
	b.call(func(w *purgatory.Waiter) *groupsvc.Ticket { return b.coord.Commit(w, 8, q) })
}

// join adds a member to a classic group, and returns a function that removes it.
func (b *groupsBroker) join(group string) (leave func()) {
	q := &wire.JoinGroupRequest{Group: group, ProtocolType: "consumer", Protocols: []wire.JoinGroupRequestProtocol{{Name: "range"}},
		SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 600_000}
	answer := b.call(func(w *purgatory.Waiter) *groupsvc.Ticket { return b.coord.Join(w, groupconsumer.Caller{}, 2, q) })
	return func() {
		q := &wire.LeaveGroupRequest{Group: group, MemberID: answer.(*wire.JoinGroupResponse).MemberID}
		b.call(func(w *purgatory.Waiter) *groupsvc.Ticket { return b.coord.Leave(w, 2, q) })
	}
}

// These member epochs make shareHeartbeat join and leave.
const joins, leaves = 0, -1

func (b *groupsBroker) shareHeartbeat(group string, epoch int32) {
	q := &wire.ShareGroupHeartbeatRequest{GroupID: group, MemberID: "m", MemberEpoch: epoch, SubscribedTopicNames: []string{"jobs"}}
	b.call(func(w *purgatory.Waiter) *groupsvc.Ticket {
		return b.coord.ShareHeartbeat(w, groupconsumer.Caller{}, q)
	})
}

// abandon creates consumer groups and share groups without members.
func (b *groupsBroker) abandon(consumers, shares int) {
	const workers = 100
	var all sync.WaitGroup
	for first := range workers {
		all.Go(func() {
			for i := first; i < consumers; i += workers {
				b.commit(fmt.Sprint("console-", i))
			}
			for i := first; i < shares; i += workers {
				b.shareHeartbeat(fmt.Sprint("queue-", i), joins)
				b.shareHeartbeat(fmt.Sprint("queue-", i), leaves)
			}
		})
	}
	all.Wait()
}

func (b *groupsBroker) get(path string) string {
	dial := func(_ context.Context, _, address string) (net.Conn, error) { return b.host.Net.Dial(address, 0) }
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true, DisableCompression: true}}
	request, err := http.NewRequestWithContext(b.t.Context(), http.MethodGet, "http://broker:9644"+path, nil)
	b.must(err)
	response, err := client.Do(request)
	b.must(err)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	b.must(err)
	return string(body)
}

// wantSeries checks that a scrape has the series of the consumer group `name` and of the share group `name`-queue.
func (b *groupsBroker) wantSeries(scrape, name string) {
	b.t.Helper()
	for _, want := range []string{
		fmt.Sprintf("kafka_consumergroup_current_offset_sum{consumergroup=%q,topic=\"orders\"} %d\n", name, ordersPartitions),
		fmt.Sprintf("kafka_consumergroup_lag_sum{consumergroup=%q,", name),
		fmt.Sprintf("kafka_consumergroup_lag{consumergroup=%q,", name),
		fmt.Sprintf("kafka_consumergroup_members{consumergroup=%q}", name+"-queue"),
		fmt.Sprintf("holdfast_queue_stuck_partitions{consumergroup=%q,", name+"-queue"),
	} {
		if !strings.Contains(scrape, want) {
			b.t.Errorf("the scrape lacks %s", want)
		}
	}
}

func TestGroupSeries_AbandonedGroupsHideNoneInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startGroupsBroker(t)
		for _, name := range []string{"z-running", "z-crashed", "z-named"} {
			b.commit(name)
		}
		b.shareHeartbeat("z-crashed-queue", joins)
		<-time.After(time.Second)
		b.abandon(1100, 250)
		b.missRecords()
		b.restart()
		b.join("z-crashed")()
		b.shareHeartbeat("z-crashed-queue", leaves)
		b.restart()
		b.join("z-running")
		b.shareHeartbeat("z-running-queue", joins)

		scrape := b.get("/metrics")
		b.wantSeries(scrape, "z-running")
		b.wantSeries(scrape, "z-crashed")
		for series, want := range map[string]int{
			`kafka_consumergroup_lag_sum{consumergroup="z-named"`:        1,
			`kafka_consumergroup_members{consumergroup="console-`:        1000,
			`kafka_consumergroup_members{consumergroup="queue-`:          200,
			`holdfast_group_missed_unaccepted{consumergroup="z-running"`: 1,
			"holdfast_group_missed_unlisted 103\n":                       1,
			"holdfast_queues_hidden 50\n":                                1,
			"holdfast_group_positions_hidden 31020\n":                    1, // 66 of the 1,100 groups fit into 2,000 offsets
		} {
			if got := strings.Count(scrape, series); got != want {
				t.Errorf("the scrape has %q %d times, want %d", series, got, want)
			}
		}
	})
}

func TestGroupSeries_ACrashedConsumerOutlastsABurstAndANewCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startGroupsBroker(t)
		b.restart()
		for _, name := range []string{"z-member", "z-job"} {
			b.commit(name)
			b.shareHeartbeat(name+"-queue", joins)
			b.shareHeartbeat(name+"-queue", leaves)
		}
		b.join("z-member")()
		<-time.After(2 * time.Minute)
		b.commit("z-job")
		for _, name := range []string{"z-member-queue", "z-job-queue"} {
			b.shareHeartbeat(name, joins)
			b.shareHeartbeat(name, leaves)
		}
		<-time.After(3 * time.Minute)
		b.abandon(10_010, 2010)
		b.restart()
		scrape := b.get("/metrics")
		b.wantSeries(scrape, "z-member")
		b.wantSeries(scrape, "z-job")
	})
}

func TestGroupSeries_HealthNamesAGroupInUseThatIsLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startGroupsBroker(t)
		b.shareHeartbeat("oldest", joins)
		b.shareHeartbeat("oldest", leaves)
		<-time.After(time.Minute)
		b.shareHeartbeat("oldest", joins)
		b.shareHeartbeat("oldest", leaves)
		if got := b.get("/healthz"); strings.Contains(got, "group metrics") {
			t.Errorf("below the limit, /healthz has a line about it:\n%s", got)
		}
		<-time.After(16 * time.Minute)
		b.abandon(0, 2000)
		<-time.After(time.Minute)
		if got := b.get("/healthz"); strings.Contains(got, "group metrics") {
			t.Errorf("after a burst of new groups, /healthz has a line about them:\n%s", got)
		}
		b.abandon(0, 2000)
		<-time.After(seriesCheckMaxAge)
		const want = `leaves out 1 group in use, so no lag alert can fire for "oldest"`
		if got := b.get("/healthz"); !strings.Contains(got, want) {
			t.Errorf("/healthz lacks %q:\n%s", want, got)
		}
		if got := b.get("/readyz"); strings.Contains(got, "oldest") || !strings.HasSuffix(got, "ok\n") {
			t.Errorf("/readyz says %q, want ok without the group's name", got)
		}
	})
}

// missRecords has the coordinators record a gap for every consumer group, as after a deletion by retention.
func (b *groupsBroker) missRecords() {
	orders := b.quorum.Image().TopicByName("orders")
	removal := wire.TellRemovalsRequestRemoval{TopicID: orders.ID, To: 2, Cause: int8(wire.MissedByRetention)}
	for p := range int32(b.broker.Settings().OffsetsPartitions) {
		q := &wire.TellRemovalsRequest{Coordinators: []wire.TellRemovalsRequestCoordinator{{Partition: p}},
			Removals: []wire.TellRemovalsRequestRemoval{removal}}
		b.call(func(w *purgatory.Waiter) *groupsvc.Ticket { return b.coord.NoteRemovals(w, q)[0] })
	}
}

// BenchmarkScrape_AbandonedGroups measures GET /metrics on a broker with 12 running groups of each type, and with
// many groups that were abandoned two hours ago or just now. A large case must take at most twice the CPU time of the
// small one.
func BenchmarkScrape_AbandonedGroups(b *testing.B) {
	for _, c := range []struct{ isRecent, haveMissed bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		for _, size := range []struct{ consumers, shares int }{{3000, 700}, {30_000, 7000}} {
			name := fmt.Sprintf("recent=%t/missed=%t/groups=%d/share_groups=%d", c.isRecent, c.haveMissed, size.consumers, size.shares)
			b.Run(name, func(b *testing.B) {
				broker := startGroupsBroker(b)
				if c.isRecent {
					broker.restart()
				}
				broker.abandon(size.consumers, size.shares)
				if c.haveMissed {
					broker.missRecords()
				}
				broker.restart()
				broker.measureScrapes(b)
			})
		}
	}
}

// cpuTime returns the CPU time that the process has used.
func (b *groupsBroker) cpuTime() time.Duration {
	var usage syscall.Rusage
	b.must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func (b *groupsBroker) measureScrapes(bench *testing.B) {
	const running = 12
	for i := range running {
		b.commit(fmt.Sprint("running-", i))
		b.join(fmt.Sprint("running-", i))
		b.shareHeartbeat(fmt.Sprint("running-", i, "-queue"), joins)
	}
	b.await("every share-partition has a state", func() bool { return len(b.coord.UninitializedShares()) == 0 })
	scrape := b.get("/metrics")
	runtime.GC() // The garbage of the setup is no cost of a scrape.
	before := b.cpuTime()
	for bench.Loop() {
		scrape = b.get("/metrics")
	}
	bench.ReportMetric(float64(b.cpuTime()-before)/float64(bench.N), "cpu-ns/op")
	for i := range running {
		b.wantSeries(scrape, fmt.Sprint("running-", i))
	}
	bench.ReportMetric(float64(strings.Count(scrape, "\n")), "lines")
}
