package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/restore"
	"holdfast/internal/protocol/wire"
)

// stallStore makes every call to the store wait until the fault ends.
func stallStore(w *world, b faultTarget) func() {
	w.store.stalledUntil.Store(b.until.UnixNano())
	return nothing
}

// loseNewChunks makes the store lose the chunks of `history` that are younger than archive.settle.ms, like a store
// that does not sync and then loses power. The brokers must still have all those records.
func loseNewChunks(w *world, b faultTarget) func() {
	t, dir := w.tiering, w.tiering.history.storeDir()
	old := w.store.objects("chunk")
	ctx, cancel := context.WithTimeout(context.Background(), t.settle-100*time.Millisecond)
	defer cancel()
	_ = w.main.runOnce(ctx, b.dice, func(ctx context.Context, c *ops.Conn) error { // Without this point, the fault only does less.
		_, err := w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.Point})
		return err
	})
	<-ctx.Done()
	var putBacks []func()
	for _, name := range w.store.objects("chunk") {
		if strings.Contains(name, dir) && !slices.Contains(old, name) {
			putBacks = append(putBacks, w.spoil(name, "loses", b.dice))
		}
	}
	return func() {
		w.main.startMissing()
		w.awaitArchive("the history is whole without the newest chunks", time.Now(), b.dice, func(ctx context.Context, _ *ops.Conn) error {
			return t.history.checkWhole(ctx, w.main)
		})
		w.awaitVerifiedPoint(time.Now(), b.dice)
		w.putBack(putBacks, b.dice)
	}
}

// storeDir returns the part of an object's name that identifies the topic.
func (s *stream) storeDir() (dir string) {
	s.w.insist("find "+s.topic, func(ctx context.Context) error {
		t, err := s.site.describe(ctx, s.topic)
		dir = fmt.Sprintf("/%x/", t.TopicID)
		return err
	})
	return dir
}

// checkWhole reads each partition once, and fails the world if a read that succeeds lacks a record below its end.
func (s *stream) checkWhole(ctx context.Context, at *site) error {
	ctx, cancel := context.WithTimeout(ctx, namedWithin/3)
	defer cancel()
	for partition := range s.partitions {
		asked, end := time.Now(), s.endOf(partition)
		c, err := at.readOnce(ctx, s.topic, partition)
		if err == nil && c.stable < end {
			err = fmt.Errorf("it ends at %d, below %d", c.stable, end)
		}
		if err != nil {
			return err
		}
		s.check(claim{what: "the topic", since: asked}, partition, c.records)
	}
	return nil
}

// recoverStaleReplica destroys the only up-to-date replica of a tiered partition after an eviction, and has the
// operator continue with a replica that stopped before. The evicted records must survive at their offsets.
func recoverStaleReplica(w *world, b faultTarget) func() {
	stale, lost := b.broker, oneOf(b.dice, w.main.others(b.broker)...)
	s := w.main.newStream(fmt.Sprintf("forced%x", b.dice.Uint32()), 1, append(tieredSettings(b.dice), "min.insync.replicas", "1")...)
	w.insist(s.topic+" has two replicas", func(ctx context.Context) error {
		described, err := w.main.describe(ctx, s.topic)
		if err == nil && len(described.Partitions[0].Replicas) > 2 {
			err = errors.Join(s.assign(ctx, []*broker{lost, stale}), errors.New("it has three"))
		}
		return err
	})
	s.writeRecords(10, b.dice)
	stale.Kill(b.dice.Uint64())
	s.writeRecords(40, b.dice)
	w.awaitArchive(s.topic+" is evicted while a broker is down", time.Now(), b.dice, func(ctx context.Context, _ *ops.Conn) error {
		return s.checkEvicted(ctx, s.endOf(0), b.dice)
	})
	lost.Kill(b.dice.Uint64())
	w.giveNewDisk(lost)
	return func() {
		w.main.startMissing()
		w.setCalm(time.Now())
		w.main.run("topic recover "+s.topic, b.dice, func(ctx context.Context, c *ops.Conn) error { return s.force(ctx, c, stale) })
		s.writeRecords(10, b.dice)
		s.judge()
		w.main.deleteTopic(s.topic, purging, b.dice)
		w.refill()
	}
}

// force makes broker b the leader of partition 0, unless the partition has a leader.
func (s *stream) force(ctx context.Context, c *ops.Conn, b *broker) error {
	if _, err := s.site.leaderOffset(ctx, s.topic, latest); err == nil {
		return nil
	}
	q := kmsg.NewPtrElectLeadersRequest()
	q.ElectionType, q.Topics = wire.ElectionForced, []kmsg.ElectLeadersRequestTopic{{Topic: s.topic, Partitions: []int32{0}}}
	q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: int32(b.id), Reason: "the other disk is gone"}.Append(nil))
	answer, err := q.RequestWith(ctx, c.Client)
	if err != nil || len(answer.Topics) == 0 {
		return errors.Join(errors.New("the election has no result"), err)
	}
	return kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode)
}

// attachElsewhere restores the tiered topics in a new cluster, which must serve them from the store. That cluster
// then claims the archive by force, and the main cluster must stop it from deleting.
func (t *tiering) attachElsewhere(dice *rand.Rand) {
	w := t.w
	w.setHistory(time.Hour) // An attached cluster does not keep its restore point from expiring.
	w.makeCompletePoint(dice)
	staging := w.newSite("staging", 1, "archive.url", storeDir)
	staging.start()
	var begun restore.Plan
	request := restore.Request{Topics: []string{t.history.topic, t.ledger.topic, t.pruned.topic},
		Options: archivecall.RestoreOptions{Replicas: 1}}
	staging.operate("restore the tiered topics", dice, func(ctx context.Context, c *ops.Conn) error {
		return w.beginRestore(ctx, c, request, &begun)
	})
	staging.awaitRestore(begun.Number, dice)
	for _, s := range []*stream{t.history, t.ledger, t.pruned} {
		staging.checkRestored(begun, s, s.topic)
	}
	t.trims.judge(staging)
	w.insist("the attached topic has no local records", func(ctx context.Context) error {
		local, err := staging.leaderOffset(ctx, t.history.topic, earliestLocal)
		if err == nil && local < t.history.endOf(0) {
			w.fail("the restore has copied %s from offset %d on, instead of attaching it", t.history.topic, local)
		}
		return err
	})
	w.tried("attached")
	staging.wantClaimRefused("a cluster beside a running owner", dice)
	staging.claimInConflict(dice)
	staging.stop()
	w.makeCompletePoint(dice)
	t.history.writeRecords(5, dice)
	t.history.awaitEviction(t.history.endOf(0), dice)
	w.insist("the history is whole after two claims", func(ctx context.Context) error { return t.history.checkWhole(ctx, w.main) })
}

// claimInConflict claims the archive by force, and waits until the main cluster has answered with a conflict.
func (s *site) claimInConflict(dice *rand.Rand) {
	s.run("archive claim --force", dice, func(ctx context.Context, c *ops.Conn) error {
		_, err := s.w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.Claim, Force: true})
		return err
	})
	s.run("the former owner answers the claim with a conflict", dice, func(ctx context.Context, c *ops.Conn) error {
		// A cluster lists the store only before a point or a deletion. The conflict makes this call fail.
		_, _ = s.w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.Point})
		status, err := ops.Archive(ctx, c)
		if err == nil && status.Ownership != "conflict" {
			return fmt.Errorf("the ownership is %q", status.Ownership)
		}
		return err
	})
	s.w.tried("conflict, for evicted records")
}
