//go:build rig

package links_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/netns"
	"holdfast/tests/harness/rig"
)

const (
	// waitTimeout limits the waits whose duration the test does not check.
	waitTimeout = 2 * time.Minute
	// resumesWithin is the promised time until writes resume after a fault. answersWithin is the time limit of one
	// command.
	resumesWithin = 20 * time.Second
	answersWithin = 40 * time.Second
	// attemptLasts is the time limit of one new client. Without it, a client that has sent a record to an
	// unresponsive leader would wait much longer.
	attemptLasts = 3 * time.Second
	// recordBytes is a record size that needs several packets.
	recordBytes = 8000
)

// stage is a cluster on a simulated network, with a steady writer.
type stage struct {
	*cluster.Cluster
	t       *testing.T
	network *network
	// The topic `trials` is for the records of new clients, which are not tracked in the ledger.
	steady, trials rig.Topic
	ledger         *rig.Ledger
	load           *rig.Load
	outcome        outcome
}

func newStage(t *testing.T, n *network, set ...string) *stage {
	t.Helper()
	brokers := len(n.hosts)
	s := &stage{t: t, network: n, ledger: rig.NewLedger(),
		steady: rig.Topic{Name: "steady", Partitions: int32(2 * brokers)},
		trials: rig.Topic{Name: "trials", Partitions: int32(2 * brokers)}}
	var hosts []string
	for i := range brokers {
		hosts = append(hosts, netns.Address(kafka.BrokerID(i+1)))
	}
	dir := rig.TempDir(t)
	secret := filepath.Join(dir, "secret")
	must(t, os.WriteFile(secret, []byte(strings.Repeat("5a", 32)), 0o600))
	s.Cluster = cluster.Run(t, cluster.Options{Target: n, Brokers: brokers, Hosts: hosts, Dir: dir,
		Set: append(set, "broker.secret.file="+secret)})
	s.awaitHealthy()
	s.createTopics()
	s.load = rig.StartLoad(t, s.Addr(), s.ledger, 1, []rig.WriterSpec{
		{Name: "steady", Topics: []rig.Topic{s.steady}, SizeMin: 100, SizeMax: 4000, Window: 5000, Rate: 5, Compress: kgo.NoCompression()}})
	s.load.StopAskingForEnds()
	t.Cleanup(s.load.Stop)
	must(t, s.load.WaitAcks(10, waitTimeout))
	return s
}

// createTopics makes each broker the leader of two partitions of each topic, with its neighbours on either side as
// followers, so that each peer link carries records in both directions.
func (s *stage) createTopics() {
	brokers := int32(len(s.Nodes))
	request := kmsg.NewPtrCreateTopicsRequest()
	for _, topic := range []rig.Topic{s.steady, s.trials} {
		t := kmsg.CreateTopicsRequestTopic{Topic: topic.Name, NumPartitions: -1, ReplicationFactor: -1}
		for p := range topic.Partitions {
			step := int32(1)
			if p >= brokers {
				step = brokers - 1
			}
			t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{
				Partition: p, Replicas: []int32{p%brokers + 1, (p+step)%brokers + 1, (p+2*step)%brokers + 1}})
		}
		request.Topics = append(request.Topics, t)
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	answer, err := request.RequestWith(ctx, rig.NewClient(s.t, s.Addr()))
	must(s.t, err)
	for _, t := range answer.Topics {
		must(s.t, kerr.ErrorForCode(t.ErrorCode))
	}
	must(s.t, s.WaitISR(waitTimeout, s.steady.Name, s.trials.Name))
}

// byRank returns the brokers, with the active controller first.
func (s *stage) byRank() []*cluster.Node {
	active, err := s.Controller(s.t.Context())
	must(s.t, err)
	return append([]*cluster.Node{s.Node(active)}, s.Others(active)...)
}

// end removes all faults and reads every record back.
func (s *stage) end() outcome {
	s.network.repair()
	must(s.t, s.Start())
	must(s.t, s.load.Pause(waitTimeout))
	must(s.t, rig.Audit(s.Addr(), s.ledger, []rig.Topic{s.steady}, waitTimeout))
	report := s.ledger.Report()
	if !report.OK() || len(s.load.Complaints()) > 0 {
		s.t.Errorf("%s\n%s", report, strings.Join(s.load.Complaints(), "\n"))
	}
	s.outcome.Result = rig.Outcome{Report: report}.Result("", 0)
	return s.outcome
}

// writer creates a new client and writes a large record to each partition of a topic.
type writer func(ctx context.Context, addr string, topic rig.Topic) error

func largeValue() string {
	var text strings.Builder
	for text.Len() < recordBytes {
		text.WriteString(rand.Text())
	}
	return text.String()
}

func writeWithFranz(ctx context.Context, addr string, topic rig.Topic) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, cl.Close) // Only closing the client aborts a record in flight, which ignores its context.
	var records []*kgo.Record
	for p := range topic.Partitions {
		records = append(records, &kgo.Record{Topic: topic.Name, Partition: p, Value: []byte(largeValue())})
	}
	return cl.ProduceSync(ctx, records...).FirstErr()
}

// writeWithKcat writes with kcat, using keys that librdkafka's CRC-32 partitioner maps to each of the partitions.
func writeWithKcat(ctx context.Context, addr string, topic rig.Topic) error {
	var lines strings.Builder
	for key, p := 0, uint32(0); p < uint32(topic.Partitions); key++ {
		if crc32.ChecksumIEEE([]byte(strconv.Itoa(key)))%uint32(topic.Partitions) == p {
			lines.WriteString(fmt.Sprint(key, ":", largeValue(), "\n"))
			p++
		}
	}
	cmd := exec.CommandContext(ctx, "kcat", "-P", "-b", addr, "-t", topic.Name, "-K", ":")
	cmd.Stdin = strings.NewReader(lines.String())
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("kcat: %w: %s", err, out)
	}
	return nil
}

// mustWrite starts new clients that bootstrap from the broker `through`, one at a time, until one has written. It
// returns the time that this took.
func (s *stage) mustWrite(when string, write writer, through *cluster.Node) time.Duration {
	s.t.Helper()
	began := time.Now()
	ctx, cancel := context.WithTimeout(s.t.Context(), rig.Limit(resumesWithin))
	defer cancel()
	for {
		attempt, end := context.WithTimeout(ctx, rig.Limit(attemptLasts))
		err := write(attempt, through.Place.Addr, s.trials)
		end()
		if err == nil {
			return time.Since(began)
		}
		if ctx.Err() != nil {
			s.t.Fatalf("%s, no new client of broker %d has written for %v: %v\n%s", when, through.ID, time.Since(began), err, s.Tails(3000))
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// command runs holdfast, and returns its output and whether it exited with status 0. It fails the test if the
// command exceeds the limit.
func (s *stage) command(limit time.Duration, addr string, args ...string) (string, bool) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, rig.Binary(s.t), append(args, "-b", addr)...)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+s.Nodes[0].Place.Shared)
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		s.t.Fatalf("holdfast %s has not ended after %v\n%s\n%s", strings.Join(args, " "), limit, out, s.Tails(3000))
	}
	return string(out), err == nil
}

func (s *stage) awaitHealthy() {
	s.t.Helper()
	if out, ok := s.command(2*waitTimeout, s.Addr(), "cluster", "health", "--wait", waitTimeout.String()); !ok {
		s.t.Fatalf("%s\n%s", out, s.Tails(3000))
	}
}

// healthNames waits until `cluster health` fails and reports exactly the given peer links as broken.
func (s *stage) healthNames(asked *cluster.Node, links []string) {
	s.t.Helper()
	for deadline := time.Now().Add(rig.Limit(resumesWithin)); ; time.Sleep(time.Second) {
		began := time.Now()
		out, healthy := s.command(rig.Limit(answersWithin), asked.Place.Addr, "cluster", "health")
		s.outcome.Health = max(s.outcome.Health, time.Since(began))
		named := 0
		for _, link := range links {
			named += strings.Count(out, fmt.Sprintf("the link between %s is broken: ", link))
		}
		if !healthy && named == len(links) && named == strings.Count(out, " is broken: ") {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("health does not fail for just the links between %q:\n%s\n%s", links, out, s.Tails(3000))
		}
	}
}

// firstThatMayStop returns the first of the nodes that `cluster can-stop` allows to stop, or nil.
func (s *stage) firstThatMayStop(asked *cluster.Node, nodes []*cluster.Node) *cluster.Node {
	s.t.Helper()
	for _, n := range nodes {
		out, yes := s.command(rig.Limit(answersWithin), asked.Place.Addr, "cluster", "can-stop", fmt.Sprint(n.ID))
		s.t.Log(out)
		if yes {
			return n
		}
	}
	return nil
}

func (s *stage) nobodySaid(each ...string) {
	s.t.Helper()
	for _, words := range each {
		for _, n := range s.Nodes {
			for _, line := range n.Said(words) {
				s.t.Errorf("broker %d: %s", n.ID, line)
			}
		}
	}
}
