//go:build rig

package disks_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

var (
	slow    = rig.Speed{Latency: 200 * time.Millisecond, IOPS: rig.CloudVolume.IOPS, Bandwidth: rig.CloudVolume.Bandwidth}
	hanging = rig.Speed{Hangs: true}

	steady = rig.Topic{Name: "app-steady", Partitions: 6, Replicas: 3}
	// trials is the topic for the records of new clients, which are not tracked in the ledger.
	trials = rig.Topic{Name: "app-trials", Partitions: 3, Replicas: 3}
)

// These are parts of broker log lines. Some tests require them, so that tests that forbid them cannot pass merely
// because the wording has changed.
const saysFenced, saysDemoted = " fenced", "broker demoted"

// waitTimeout limits the waits whose duration the test does not check.
const waitTimeout = 2 * time.Minute

const volumeMiB = 4096

// role is the role that the faulty broker has before the fault.
type role string

const (
	controller role = "controller" // also leads partitions
	leader     role = "leader"
	follower   role = "follower" // leads no partition of the steady topic
)

type setting struct {
	role   role // empty means leader
	binary string
	set    []string
}

// stage is a cluster under load.
type stage struct {
	*cluster.Cluster
	t          *testing.T
	sick       *cluster.Node
	volumes    []*rig.Volume
	production *production.Cluster // It is nil on loopback.
	ledger     *rig.Ledger
	load       *rig.Load
	topics     []rig.Topic
	figures    []string
}

// newStage starts a cluster on loopback. The test must defer a call of its end method.
func newStage(t *testing.T, what string, o setting) *stage {
	t.Helper()
	s := &stage{t: t}
	var roots []string
	for range 3 {
		v := rig.NewVolume(t, volumeMiB)
		s.volumes, roots = append(s.volumes, v), append(roots, v.Path())
	}
	s.Cluster = cluster.Run(t, cluster.Options{Dir: rig.TempDir(t), Roots: roots, Set: o.set, Binary: o.binary})
	s.startLoad(what, o.role)
	return s
}

// runInProduction calls `test` with a production-shaped cluster, in which the faulty broker has the role r.
func runInProduction(t *testing.T, what string, r role, test func(*stage)) {
	o := production.Options{RoundTrip: production.BetweenZones, SimulatesDisks: true, DiskMiB: volumeMiB}
	production.Run(t, o, func(c *production.Cluster) {
		s := &stage{Cluster: c.Cluster, t: t, volumes: c.Volumes, production: c}
		s.startLoad(what, r)
		defer s.end()
		test(s)
	})
}

// startLoad starts the steady load. Its result is recorded as `what` when the test ends.
func (s *stage) startLoad(what string, faulty role) {
	t, began := s.t, time.Now()
	s.ledger, s.topics = rig.NewLedger(), []rig.Topic{steady}
	s.cast(faulty)
	s.setSpeed(rig.CloudVolume, s.Nodes...)
	s.load = rig.StartLoad(t, s.Addr(), s.ledger, 1, []rig.WriterSpec{
		{Name: "steady", Topics: s.topics, SizeMin: 1024, Window: 30_000, Rate: 1000, Compress: kgo.NoCompression()}})
	s.load.AllowOldEnds()
	t.Cleanup(func() {
		s.load.Stop()
		r := rig.Outcome{Report: s.ledger.Report(), Rounds: 1, Seconds: time.Since(began).Seconds()}.Result(what, 0)
		r.Figures = strings.Join(s.figures, ", ")
		rig.Record(t, r)
	})
	s.must(s.load.WaitAcks(1000, waitTimeout))
}

// cast chooses the broker that will suffer the fault, and creates topics in which it has the role r.
func (s *stage) cast(r role) {
	s.healthy()
	boss, err := s.Controller(s.t.Context())
	s.must(err)
	if s.sick = s.Node(boss); r != controller {
		s.sick = s.Others(boss)[0]
	}
	s.must(s.CreateTopics(trials))
	if r != follower {
		s.must(s.CreateTopics(steady))
		return
	}
	others := s.Others(s.sick.ID)
	s.place(steady, func(p int32) []int32 {
		return []int32{int32(others[p%2].ID), int32(others[1-p%2].ID), int32(s.sick.ID)}
	})
}

// place creates a topic with an explicit replica assignment.
func (s *stage) place(topic rig.Topic, replicas func(partition int32) []int32) {
	t := kmsg.CreateTopicsRequestTopic{Topic: topic.Name, NumPartitions: -1, ReplicationFactor: -1}
	for p := range topic.Partitions {
		t.ReplicaAssignment = append(t.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: replicas(p)})
	}
	for name, value := range topic.Configs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, t)
	answer, err := request.RequestWith(s.within(waitTimeout), s.newAdminClient())
	s.must(err)
	s.must(kerr.ErrorForCode(answer.Topics[0].ErrorCode))
	s.must(s.WaitISR(waitTimeout, topic.Name))
}

func (s *stage) newAdminClient() *kgo.Client {
	if s.production != nil {
		return s.production.Admin.NewClient()
	}
	return rig.NewClient(s.t, s.Addr())
}

// end removes all faults and reads every record back. It must run before the cleanup kills the brokers, which needs
// working disks.
func (s *stage) end() {
	s.setSpeed(rig.Speed{}, s.Nodes...)
	if s.production != nil {
		s.production.SetRoundTrip(production.BetweenZones)
	}
	s.must(s.Start())
	s.must(s.load.Pause(waitTimeout))
	s.must(rig.Audit(s.Addr(), s.ledger, s.topics, waitTimeout))
	if r := s.ledger.Report(); !r.OK() || len(s.load.Complaints()) > 0 {
		s.t.Errorf("%s\n%s", r, strings.Join(s.load.Complaints(), "\n"))
	}
}

func (s *stage) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *stage) within(limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), limit)
	s.t.Cleanup(cancel)
	return ctx
}

func (s *stage) setSpeed(speed rig.Speed, nodes ...*cluster.Node) {
	for _, n := range nodes {
		s.must(s.volumes[n.ID-1].Set(speed))
	}
}

// judge records a measured duration and fails the test if it exceeds the target.
func (s *stage) judge(what string, took, target time.Duration) {
	s.t.Helper()
	s.figures = append(s.figures, fmt.Sprintf("%s %.2g s", what, took.Seconds()))
	if took > rig.Limit(target) {
		s.t.Errorf("%s %v, want at most %v", what, took, rig.Limit(target))
	}
}

// median returns the median produce latency of the steady load over the period `during`.
func (s *stage) median(during time.Duration) time.Duration {
	s.t.Helper()
	s.load.Median()
	time.Sleep(during)
	took, ok := s.load.Median()
	if !ok {
		s.t.Fatalf("nothing was acknowledged for %v\n%s", during, s.Tails(1500))
	}
	return took
}

// newClientsWrite starts a new client four times a second, until one client has written to a partition of each
// former leader.
func (s *stage) newClientsWrite() {
	s.t.Helper()
	began, wrote := time.Now(), make(chan struct{})
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	for {
		go func() {
			if writeOnce(ctx, s.Addr()) == nil {
				select {
				case wrote <- struct{}{}:
				case <-ctx.Done():
				}
			}
		}()
		select {
		case <-wrote:
			s.judge("new clients write after", time.Since(began), 10*time.Second)
			return
		case <-ctx.Done():
			s.t.Fatalf("no new client has written for %v\n%s", waitTimeout, s.Tails(1500))
		case <-time.After(250 * time.Millisecond):
		}
	}
}

func writeOnce(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	cl, err := kgo.NewClient(rig.Options(addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, cl.Close) // Only closing the client aborts a record in flight, which ignores its context.
	var records []*kgo.Record
	for p := range trials.Partitions {
		records = append(records, &kgo.Record{Topic: trials.Name, Partition: p, Value: []byte("trial")})
	}
	return cl.ProduceSync(ctx, records...).FirstErr()
}

func (s *stage) command(args ...string) (string, error) {
	if s.production != nil {
		return s.production.Admin.Try("", args...)
	}
	cmd := exec.CommandContext(s.within(2*waitTimeout), rig.Binary(s.t), append(args, "-b", s.Addr())...)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+s.Nodes[0].Place.Shared)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("holdfast %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

func (s *stage) healthy() {
	s.t.Helper()
	_, err := s.command("cluster", "health", "--wait", waitTimeout.String())
	s.must(err)
}

// healthNames checks that `cluster health` fails and prints, for each of the brokers, a line that contains `words`.
func (s *stage) healthNames(words string, nodes ...*cluster.Node) {
	s.t.Helper()
	out, err := s.command("cluster", "health")
	for _, n := range nodes {
		if err == nil || !hasLine(out, n.ID, words) {
			s.t.Errorf("health does not fail with %q of broker %d:\n%s", words, n.ID, out)
		}
	}
}

func hasLine(text string, id kafka.BrokerID, words string) bool {
	for line := range strings.Lines(text) {
		if strings.Contains(line, fmt.Sprint("broker ", id)) && strings.Contains(line, words) {
			return true
		}
	}
	return false
}

// said returns the log lines of all brokers that contain the words.
func (s *stage) said(words ...string) (lines []string) {
	for _, n := range s.Nodes {
		lines = append(lines, n.Said(words...)...)
	}
	return lines
}

func (s *stage) nobodySaid(each ...string) {
	s.t.Helper()
	for _, words := range each {
		for _, line := range s.said(words) {
			s.t.Error(line)
		}
	}
}
