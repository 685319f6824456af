package worlds_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// balancedTopic is the only topic that may have fewer replicas than there are brokers.
const balancedTopic = "balanced"

// balancing is a topic under load whose leaders belong in the rack of the broker `home`.
type balancing struct {
	*stream
	home     *broker
	replicas int
}

// balancingSettings switches continuous balancing on with the shortest window, and puts each broker in its own rack.
func balancingSettings(w *world) []string {
	w.hasRacks = true
	return []string{config.ContinuousBalanceKey, "true", config.BalanceWindowKey, "12000"}
}

// beginBalancing has the operator place a topic badly again and again. Continuous balancing or the operator's balance
// must then correct the placement.
func beginBalancing(w *world) func() {
	// With two replicas, balancing copies data. But some faults are survivable only if every broker has everything.
	b := &balancing{home: oneOf(w.dice("leader rack"), w.main.brokers...), replicas: replicasEach - 1}
	if slices.ContainsFunc(w.plan.rounds, func(r round) bool { return r.faults[0].reach == whileWhole }) {
		b.replicas = replicasEach
	}
	w.main.createReplicatedTopic(balancedTopic, 2, b.replicas, config.LeaderRacksKey, b.home.Host)
	b.stream = w.main.streamOf(balancedTopic, 2)
	b.load()
	w.repeat("balancing", 6*time.Second, func(dice *rand.Rand) {
		if dice.IntN(2) == 0 {
			b.leaveLeaderRack(dice)
		} else {
			b.pileUpAndBalance(dice)
		}
	})
	return func() { b.judge() }
}

// place gives all partitions the same replicas, the first of `order`, and waits until no reassignment is running.
func (b *balancing) place(order []*broker, dice *rand.Rand) {
	b.w.note("operator: %s goes to %v", b.topic, hostsOf(order[:b.replicas]...))
	b.w.insist("reassign "+b.topic, func(ctx context.Context) error { return b.assign(ctx, order[:b.replicas]) })
	b.awaitStatus("the reassignments end", "", dice, func(s reassignment.Status) bool { return s.RunningCount == 0 })
}

// awaitStatus polls `cluster moves` until `holds` is true, and returns the last status.
func (b *balancing) awaitStatus(what, query string, dice *rand.Rand, holds func(reassignment.Status) bool) (s reassignment.Status) {
	b.site.run(what, dice, func(ctx context.Context, c *ops.Conn) (err error) {
		if s, err = ops.ReassignStatus(ctx, c, query); err == nil && !holds(s) {
			return fmt.Errorf("%d moves run, %d are planned and %d stuck. %s", s.RunningCount, s.PlannedCount, s.StuckCount, s.Waits)
		}
		return err
	})
	return s
}

// leaveLeaderRack takes the preferred leaders out of leader.racks, and demands that continuous balancing returns them.
func (b *balancing) leaveLeaderRack(dice *rand.Rand) {
	began := kafka.Timestamp(time.Now().UnixMilli())
	b.place(append(b.site.others(b.home), b.home), dice)
	b.w.insist("continuous balancing restores leader.racks", func(ctx context.Context) error {
		t, err := b.site.describe(ctx, b.topic)
		for _, p := range t.Partitions {
			if len(p.Replicas) != b.replicas || p.Replicas[0] != int32(b.home.id) {
				return fmt.Errorf("%s-%d has the replicas %v", b.topic, p.Partition, p.Replicas)
			}
		}
		return err
	})
	s := b.awaitStatus("read the decisions", "", dice, func(s reassignment.Status) bool { return s.Continuous != nil })
	for _, d := range s.Continuous.Decisions {
		if d.At >= began && d.Moves > 0 {
			b.count("continuous balancing", d.Bytes)
		}
	}
}

// pileUpAndBalance puts all partitions on the same brokers, runs `cluster balance`, and demands that the balance ends.
func (b *balancing) pileUpAndBalance(dice *rand.Rand) {
	b.place(append([]*broker{b.home}, b.site.others(b.home)...), dice)
	plan := b.awaitStatus("preview a balance", "?balance=1", dice, func(reassignment.Status) bool { return true })
	b.site.operate("balance", dice, startBalance)
	b.awaitStatus("the balance ends", "", dice, func(s reassignment.Status) bool { return !s.Balancing })
	if plan.PlannedCount > 0 {
		b.count("a balance", plan.BytesLeft)
	}
}

// count records that balancing had moves to make, which copy `bytes`.
func (b *balancing) count(who string, bytes int64) {
	b.w.meet("balancing")
	if bytes > 0 {
		b.w.tried("copies by " + who)
	} else {
		b.w.tried("leader changes by " + who)
	}
}

func startBalance(ctx context.Context, c *ops.Conn) error {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.UnknownTags.Set(wire.IntentTag, []byte{byte(wire.IntentBalance)})
	q.UnknownTags.Set(wire.BrokersTag, kbin.AppendCompactArrayLen(nil, 0))
	answer, err := q.RequestWith(ctx, c.Client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(answer.ErrorCode)
}
