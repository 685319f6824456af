package brokers_test

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/rescue"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/logtest"
	"holdfast/tests/harness/polling"
)

// The older tests of this package keep their brokers in the types flock, box and rig. This file forwards their calls
// to package brokertest. New tests use that package directly.

const (
	address      = brokertest.StandaloneAddress
	adminAddress = brokertest.StandaloneAdminAddress
	dataDir      = brokertest.DataDir
	checkpointed = brokertest.Checkpointed
)

var (
	askOffset   = brokertest.OffsetsRequest
	beatAs      = brokertest.HeartbeatRequest
	checkOf     = brokertest.CheckOf
	commit      = brokertest.CommitOrders
	commitAt    = brokertest.CommitRequest
	goOn        = brokertest.RecoverOrders
	httpGet     = brokertest.HTTPGet
	joinAs      = brokertest.JoinRequest
	logBounds   = brokertest.LogBounds
	metadata    = brokertest.Metadata
	numbers     = brokertest.Numbers
	produceOne  = brokertest.ProduceOne
	quietLog    = brokertest.Logger
	set         = brokertest.SetConfigs
	setting     = brokertest.Setting
	syncAs      = brokertest.SyncRequest
	unpackKept  = brokertest.Unpack
	valueOf     = brokertest.ValueOf
	values      = brokertest.Values
	wantRefusal = brokertest.WantCode
	wantValues  = brokertest.WantValues
)

type journal = logtest.Buffer

func bubble(t *testing.T, test func(*testing.T)) { brokertest.Bubble(t, test) }

func busyBubble(t *testing.T, test func(*testing.T)) { brokertest.BusyBubble(t, test) }

// cluster returns a view of f without brokers. Each view copies only what its callers need, because a test may
// restart a broker while another goroutine produces.
func (f *flock) cluster() *brokertest.Cluster { return &brokertest.Cluster{T: f.t, World: f.world} }

func (f *flock) withBrokers() *brokertest.Cluster {
	c := f.cluster()
	for _, b := range f.boxes {
		c.Brokers = append(c.Brokers, b.broker())
	}
	return c
}

func (f *flock) withNodes() *brokertest.Cluster {
	c := f.withBrokers()
	for i, b := range f.boxes {
		c.Brokers[i].Node = b.node
	}
	return c
}

func (b *box) broker() *brokertest.Broker {
	return &brokertest.Broker{Cluster: b.f.cluster(), ID: b.id, Host: b.host}
}

func (b *box) withEnv() *brokertest.Broker {
	view := b.broker()
	view.Env = b.ground
	return view
}

func (r *rig) standalone() *brokertest.Standalone {
	return &brokertest.Standalone{T: r.t, World: r.world}
}

func (b *box) start(ctx context.Context) error {
	f, c := b.f, b.f.withBrokers()
	c.Secret, c.SecretFile, c.Settings, c.Mounts, c.AdminListeners, c.Faults = f.secret, f.shared, f.extra, f.mounts, f.doors, f.faults
	view := brokertest.Broker{Cluster: c, ID: b.id, Host: b.host, Env: b.ground, DNS: b.dns, Alone: b.alone, Roles: b.role, Log: b.said,
		Settings: b.extra, Advertised: b.gate}
	err := view.Start(ctx)
	b.node = view.Node
	return err
}

func (r *rig) start() error {
	view := brokertest.Standalone{Env: r.ground, Settings: r.flags, Faults: r.faults}
	err := view.Start()
	r.node = view.Node
	return err
}

func altered(t *testing.T, seed uint64, on func(leader *box, held []int32) []int32) (*flock, *kgo.Client, *box) {
	t.Helper()
	c, client, leader := fixture.StartCorrupted(t, seed, func(b *brokertest.Broker, held []int32) []int32 {
		return on(&box{id: b.ID}, held)
	})
	f := &flock{t: t, world: c.World, secret: c.Secret, doors: c.AdminListeners}
	for _, b := range c.Brokers {
		f.boxes = append(f.boxes, &box{f: f, id: b.ID, host: b.Host, ground: b.Env, node: b.Node, said: b.Log})
	}
	return f, client, f.boxes[leader.ID-1]
}

func scrubbedRig(t *testing.T, settings ...string) *rig {
	s := fixture.StartWithSegments(t, settings...)
	return &rig{t: t, world: s.World, ground: s.Env, node: s.Node, flags: s.Settings}
}

func (f *flock) leader(c *kgo.Client, topic string, partition int32) *box {
	f.t.Helper()
	view := f.withBrokers()
	return f.boxes[slices.Index(view.Brokers, view.Leader(c, topic, partition))]
}

func (r *rig) until(what string, look func() error) {
	r.t.Helper()
	polling.Within(time.Minute).Every(100*time.Millisecond).UntilNil(r.t, what, look)
}

type gapRig struct {
	f     *flock
	c     *kgo.Client
	admin *kadm.Client
}

func (s gapRig) wantMissed(group, want string) {
	s.f.t.Helper()
	fixture.GapCluster{Cluster: s.f.cluster(), Admin: s.c, Kadm: s.admin}.WantMissed(group, want)
}

type line struct {
	*brokertest.Conn
	conn net.Conn
}

func lineOf(c *brokertest.Conn) *line { return &line{c, c.Socket} }

func (r *rig) line() *line { return lineOf(r.standalone().Dial()) }

func (f *flock) stranger(b *box) *line { return lineOf(f.cluster().Dial(b.broker())) }

func request[T kmsg.Response](t *testing.T, c *kgo.Client, q kmsg.Request) T {
	t.Helper()
	return brokertest.Request[T](t, c, q)
}

func hear[T kmsg.Response](l *line, q kmsg.Request, within time.Duration) T {
	l.T.Helper()
	return brokertest.MustReceive[T](l.Conn, q, within)
}

func ask[T kmsg.Response](l *line, q kmsg.Request) T {
	l.T.Helper()
	return brokertest.RoundTrip[T](l.Conn, q)
}

func (b *box) foundAnew(others ...kafka.BrokerID) (founding kafka.Founding, err error) {
	return b.withEnv().RecoverCluster(others...)
}

func (b *box) get(path string) (code int, body string) {
	b.f.t.Helper()
	return b.broker().Get(path)
}

func (b *box) open() (*rescue.Directory, error) { return b.withEnv().OpenDirectory() }

func (b *box) status() (s report.BrokerStatus) {
	b.f.t.Helper()
	return b.broker().Status()
}

func (f *flock) awaitISR(c *kgo.Client, topic string, partition int32, size int) {
	f.t.Helper()
	f.cluster().AwaitISR(c, topic, partition, size)
}

func (f *flock) awaitVoters(c *kgo.Client, size int, with kafka.DirectoryID) {
	f.t.Helper()
	f.cluster().AwaitVoters(c, size, with)
}

func (f *flock) awaitVoting(c *kgo.Client, want ...int32) {
	f.t.Helper()
	f.cluster().AwaitVoterIDs(c, want...)
}

func (f *flock) client(opts ...kgo.Opt) *kgo.Client {
	f.t.Helper()
	return f.withBrokers().Client(opts...)
}

func (f *flock) commitOffset(c *kgo.Client, group, topic string, at int64) {
	f.t.Helper()
	f.cluster().CommitOffset(c, group, topic, at)
}

func (f *flock) committed(group, topic string) int64 {
	f.t.Helper()
	return f.withBrokers().Committed(group, topic)
}

func (f *flock) createOn(c *kgo.Client, name string, partitions int, minISR string, ids ...int32) {
	f.t.Helper()
	f.cluster().CreateOn(c, name, partitions, minISR, ids...)
}

func (f *flock) createTopic(c *kgo.Client, name string, partitions int32, replicas int16) {
	f.t.Helper()
	f.cluster().CreateTopic(c, name, partitions, replicas)
}

func (f *flock) giveUpReplicas(c *kgo.Client, leader *box, staying ...int32) {
	f.t.Helper()
	f.cluster().ForceRemoveReplicas(c, leader.broker(), staying...)
}

func (f *flock) move(adm *kadm.Client, topic string, replicas ...int32) {
	f.t.Helper()
	f.cluster().Reassign(adm, topic, replicas...)
}

func (f *flock) name(c *kgo.Client, voters string) {
	f.t.Helper()
	f.cluster().SetVoters(c, voters)
}

func (f *flock) produce(c *kgo.Client, topic string, partition int32, from, to int) (slowest time.Duration) {
	f.t.Helper()
	return f.cluster().Produce(c, topic, partition, from, to)
}

func (f *flock) readAll(topic string, partition int32, want int) (records []*kgo.Record) {
	f.t.Helper()
	return f.withBrokers().ReadAll(topic, partition, want)
}

func (f *flock) readInVain(topic string, at int64) {
	f.t.Helper()
	f.withBrokers().WantUnreadable(topic, at)
}

func (f *flock) replicas(adm *kadm.Client, topic string) []int32 {
	return f.cluster().Replicas(adm, topic)
}

func (f *flock) status(b *box, topic string) report.PartitionStatus {
	f.t.Helper()
	return f.cluster().PartitionStatus(b.broker(), topic)
}

func (f *flock) sums(topic string, names map[string]float64) map[string]float64 {
	f.t.Helper()
	return f.withNodes().SumMetrics(topic, names)
}

func (f *flock) throttle(adm *kadm.Client, side, topic string, bytes int) {
	f.t.Helper()
	f.withBrokers().Throttle(adm, side, topic, bytes)
}

func (f *flock) trouble() (list []string) { return f.withNodes().FailedChecks() }

func (f *flock) voters(c *kgo.Client) []kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
	return f.cluster().Voters(c)
}

func (f *flock) wantKept(c *kgo.Client, target ...int32) {
	f.t.Helper()
	f.cluster().WantRemovalRefused(c, target...)
}

func (l *line) close() { l.Close() }

func (l *line) commit(q *kmsg.OffsetCommitRequest) kafka.ErrorCode {
	l.T.Helper()
	return l.Commit(q)
}

func (l *line) describe(group string) kmsg.DescribeGroupsResponseGroup {
	l.T.Helper()
	return l.DescribeGroup(group)
}

func (l *line) found(group string) *kmsg.JoinGroupResponse {
	l.T.Helper()
	return l.CreateGroup(group)
}

func (l *line) offset(group, topic string, all bool) (int64, kafka.ErrorCode) {
	l.T.Helper()
	return l.Offset(group, topic, all)
}

func (l *line) receive(q kmsg.Request, within time.Duration) (kmsg.Response, error) {
	return l.Receive(q, within)
}

func (l *line) send(q kmsg.Request) {
	l.T.Helper()
	l.Send(q)
}

func (l *line) wantOffset(group, topic string, want int64) {
	l.T.Helper()
	l.WantOffset(group, topic, want)
}

func (f *flock) get(b *box, path string) (code int, body string) { return b.get(path) }

func (r *rig) client(opts ...kgo.Opt) *kgo.Client {
	r.t.Helper()
	return r.standalone().Client(opts...)
}

func (r *rig) createTopic(c *kgo.Client, name string, partitions int32, settings ...string) {
	r.t.Helper()
	r.standalone().CreateTopic(c, name, partitions, settings...)
}

func (r *rig) families() map[string]*dto.MetricFamily { return r.standalone().MetricFamilies() }

func (r *rig) findCoordinator() {
	r.t.Helper()
	r.standalone().AwaitCoordinator()
}

func (r *rig) get(path string) (code int, body string) { return r.standalone().Get(path) }

func (r *rig) getFrom(machine, path string) (code int, body string) {
	r.t.Helper()
	return r.standalone().GetFrom(machine, path)
}

func (r *rig) getFromAt(machine, at, path string) (code int, body string) {
	r.t.Helper()
	return httpGet(r.t, r.world.Network.Host(machine), at, path)
}

func (r *rig) marks(c *kgo.Client, topic string) (start, end int64) {
	r.t.Helper()
	return logBounds(r.t, c, topic)
}

func (r *rig) metrics() map[string]float64 { return r.standalone().Metrics() }

func (r *rig) produceN(c *kgo.Client, topic string, from, n int) {
	r.t.Helper()
	r.standalone().ProduceN(c, topic, from, n)
}

func (r *rig) readAll(topic string, partition int32) (records []*kgo.Record, err error) {
	return r.standalone().ReadAll(topic, partition)
}
