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
	"holdfast/tests/faults/cuts"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

var (
	slow    = rig.Speed{Latency: 200 * time.Millisecond, IOPS: rig.CloudVolume.IOPS, Bandwidth: rig.CloudVolume.Bandwidth}
	hanging = rig.Speed{Hangs: true}

	steady = rig.Topic{Name: "steady", Partitions: 6, Replicas: 3}
	// trials takes the records of new clients, which are not in the ledger.
	trials = rig.Topic{Name: "trials", Partitions: 3, Replicas: 3}
)

// What brokers log. Some tests demand these lines, so that the others cannot miss them.
const saysFenced, saysDemoted = " fenced", "broker demoted"

// patience ends waits whose time is not judged.
const patience = 2 * time.Minute

// role is what the sick broker does before it falls sick.
type role string

const (
	controller role = "controller" // and leads partitions
	leader     role = "leader"
	follower   role = "follower" // only
)

type setting struct {
	role    role // empty: leader
	proxied bool
	binary  string
	set     []string
}

// stage is a cluster under load. Its test defers end.
type stage struct {
	*cluster.Cluster
	t       *testing.T
	sick    *cluster.Node
	volumes []*rig.Volume
	proxy   *cuts.Proxy
	ledger  *rig.Ledger
	load    *rig.Load
	topics  []rig.Topic
	figures []string
}

func newStage(t *testing.T, what string, o setting) *stage {
	t.Helper()
	s, began := &stage{t: t, ledger: rig.NewLedger(), topics: []rig.Topic{steady}}, time.Now()
	var roots []string
	for range 3 {
		v := rig.NewVolume(t, 4096)
		s.volumes, roots = append(s.volumes, v), append(roots, v.Path())
	}
	s.Cluster = cluster.New(t, cluster.Options{Dir: rig.TempDir(t), Roots: roots, Set: o.set, Binary: o.binary})
	if o.proxied {
		s.proxy = cuts.Before(t, s.Cluster)
	}
	s.must(s.Start())
	s.cast(o.role)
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
	s.must(s.load.WaitAcks(1000, patience))
	return s
}

// cast chooses the sick broker, and makes topics in which it has its role.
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

// place creates a topic on chosen brokers.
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
	answer, err := request.RequestWith(s.within(patience), rig.NewClient(s.t, s.Addr()))
	s.must(err)
	s.must(kerr.ErrorForCode(answer.Topics[0].ErrorCode))
	s.must(s.WaitISR(patience, topic.Name))
}

// end heals everything, and reads every record back. It comes before the brokers are killed, which needs their disks.
func (s *stage) end() {
	s.setSpeed(rig.Speed{}, s.Nodes...)
	if s.proxy != nil {
		s.proxy.Delay(int(s.sick.ID), 0)
	}
	s.must(s.Start())
	s.must(s.load.Pause(patience))
	s.must(rig.Audit(s.Addr(), s.ledger, s.topics, patience))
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

// judge notes a time, and compares it with its target.
func (s *stage) judge(what string, took, target time.Duration) {
	s.t.Helper()
	s.figures = append(s.figures, fmt.Sprintf("%s %.2g s", what, took.Seconds()))
	if took > rig.Limit(target) {
		s.t.Errorf("%s %v, want at most %v", what, took, rig.Limit(target))
	}
}

// median is that of the steady load's writes during the next while.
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

// newClientsWrite starts a client four times a second, until one has written to a partition of each former leader.
func (s *stage) newClientsWrite() {
	s.t.Helper()
	began, wrote := time.Now(), make(chan struct{})
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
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
			s.t.Fatalf("no new client has written for %v\n%s", patience, s.Tails(1500))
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
	context.AfterFunc(ctx, cl.Close) // a record that was sent does not heed its context
	var records []*kgo.Record
	for p := range trials.Partitions {
		records = append(records, &kgo.Record{Topic: trials.Name, Partition: p, Value: []byte("trial")})
	}
	return cl.ProduceSync(ctx, records...).FirstErr()
}

func (s *stage) command(args ...string) (string, error) {
	cmd := exec.CommandContext(s.within(2*patience), rig.Binary(s.t), append(args, "-b", s.Addr())...)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+s.Nodes[0].Place.Shared)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("holdfast %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

func (s *stage) healthy() {
	s.t.Helper()
	_, err := s.command("cluster", "health", "--wait", patience.String())
	s.must(err)
}

// healthNames demands that the cluster is not healthy, with a line for each of the brokers that has the words.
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

// said are the lines with these words in the log of any broker.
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
