//go:build rig

package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// A topic is deleted under load, a disk is replaced, and all brokers are killed. After the undelete, every
// acknowledged record must be there, also on the new disk, and the topic's group must resume at its committed
// offsets.
func TestUndeleteNothingIsLost(t *testing.T) {
	began, seed := time.Now(), rig.Seed(t)
	sum := rig.Outcome{Report: history.Report{Counts: map[history.Kind]int64{}}}
	for round := range rig.Rounds(t, 1, 10) {
		s := &undeleteRun{t: t, ledger: rig.NewLedger(), topics: []rig.Topic{{Name: "orders", Partitions: 3, Replicas: 3}},
			c: cluster.Run(t, cluster.Options{Dir: rig.TempDir(t), Set: []string{"offsets.topic.num.partitions=3",
				"group.initial.rebalance.delay.ms=0", "topic.delete.disk.max.percent=98"}})}
		s.run(seed + uint64(round))
		sum.Report, sum.Rounds = rig.Sum(sum.Report, s.ledger.Report()), round+1
		s.c.End()
	}
	sum.Seconds = time.Since(began).Seconds()
	rig.Record(t, sum.Result("a topic is deleted under load, a disk is replaced, all brokers are killed, and the topic is undeleted", seed))
}

// undeleteRun is the state of a cluster in which a topic is deleted by mistake.
type undeleteRun struct {
	t      *testing.T
	c      *cluster.Cluster
	topics []rig.Topic
	ledger *rig.Ledger
}

const undeleteWait = 2 * time.Minute

func (s *undeleteRun) run(seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	s.must(s.c.CreateTopics(s.topics...))
	writers := []rig.WriterSpec{
		{Name: "small", Topics: s.topics, SizeMin: 16, SizeMax: 200, Window: 64, Pace: 500 * time.Microsecond,
			Compress: kgo.NoCompression()},
		{Name: "large", Topics: s.topics, SizeMin: 50 << 10, SizeMax: 200 << 10, Window: 4, Pace: 50 * time.Millisecond,
			Compress: kgo.NoCompression()},
	}
	load := rig.StartLoad(s.t, s.c.Addr(), s.ledger, seed, writers)
	defer load.Stop()
	s.must(load.WaitAcks(500, undeleteWait))
	_, committed := s.consume()
	s.must(load.WaitAcks(500+rng.Int64N(500), undeleteWait))
	s.command("topic", "delete", "orders", "--yes")
	load.Stop()

	replaced := s.c.Nodes[rng.IntN(len(s.c.Nodes))]
	replaced.Kill()
	s.must(replaced.Wipe())
	s.must(replaced.Start())
	s.must(s.c.WaitVoters(undeleteWait)) // The replaced broker may still be catching up on its partitions.
	s.must(cluster.KillAll(s.c, rng))
	s.must(s.c.Start())

	s.must(s.c.Await(undeleteWait, func(ctx context.Context) error { return s.try(ctx, "topic", "undelete", "orders", "--dry-run") }))
	s.command("topic", "undelete", "orders")
	s.must(s.c.WaitISR(undeleteWait, "orders", kafka.OffsetsTopic))
	s.judge()
	after := rig.StartLoad(s.t, s.c.Addr(), s.ledger, seed+1, writers)
	defer after.Stop()
	s.must(after.WaitAcks(200, undeleteWait))
	s.must(after.Pause(undeleteWait))
	if first, _ := s.consume(); !maps.Equal(first, committed) {
		s.t.Fatalf("the group goes on at %v, and had committed %v", first, committed)
	}
	s.leadAll(replaced)
	s.judge()
}

func (s *undeleteRun) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("%v\n%s", err, s.c.Tails(2000))
	}
}

func (s *undeleteRun) try(ctx context.Context, args ...string) error {
	if out, err := s.c.Nodes[0].Place.Tool(ctx, rig.Binary(s.t), args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", args, err, out)
	}
	return nil
}

func (s *undeleteRun) command(args ...string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), undeleteWait)
	defer cancel()
	s.must(s.try(ctx, args...))
}

// consume reads from each partition as a group member and commits. It returns the first offset read and the
// committed offset of each partition.
func (s *undeleteRun) consume() (first, committed map[int32]int64) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), undeleteWait)
	defer cancel()
	cl := rig.NewClient(s.t, s.c.Addr(), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	defer cl.Close()
	first, committed = map[int32]int64{}, map[int32]int64{}
	for len(first) < int(s.topics[0].Partitions) && ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if _, begun := first[r.Partition]; !begun {
				first[r.Partition] = r.Offset
			}
			committed[r.Partition] = r.Offset + 1
		})
	}
	s.must(errors.Join(ctx.Err(), cl.CommitUncommittedOffsets(ctx)))
	return first, committed
}

func (s *undeleteRun) judge() {
	s.t.Helper()
	s.must(rig.Audit(s.c.Addr(), s.ledger, s.topics, undeleteWait))
	if report := s.ledger.Report(); !report.OK() {
		s.t.Fatal(report)
	}
}

// leadAll makes broker n the leader of every partition, so that consumers read its replicas.
func (s *undeleteRun) leadAll(n *cluster.Node) {
	s.t.Helper()
	adm, order := kadm.NewClient(rig.NewClient(s.t, s.c.Addr())), []int32{int32(n.ID)}
	for _, other := range s.c.Others(n.ID) {
		order = append(order, int32(other.ID))
	}
	var request kadm.AlterPartitionAssignmentsReq
	for p := range s.topics[0].Partitions {
		request.Assign("orders", p, order)
	}
	s.must(s.c.Await(undeleteWait, func(ctx context.Context) error {
		if _, err := adm.AlterPartitionAssignments(ctx, request); err != nil {
			return err
		}
		if _, err := adm.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil); err != nil {
			return err
		}
		partitions, err := s.c.Partitions(ctx, "orders")
		for _, p := range partitions {
			if p.Leader != n.ID {
				return fmt.Errorf("broker %d does not lead: %s", n.ID, p)
			}
		}
		return err
	}))
}
