package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

const (
	// insyncLook is how often a broker looks whether its replicas are in sync.
	insyncLook = 100 * time.Millisecond
	// insyncSlow is how often it looks when /readyz no longer waits for it.
	insyncSlow = time.Second
	// leaderlessWait is how long partitions without a leader keep a broker from being ready:
	// one that has just died is replaced by then, and nothing here brings back another.
	leaderlessWait = 10 * time.Second
)

// watchInSync looks after a start until every replica here is in sync. /readyz says no as long
// as the setting allows: whoever restarts brokers one after the other would take the second
// copy of a partition.
func (n *Node) watchInSync(ctx context.Context) {
	began, wait := n.o.Env.Clock.Now(), n.o.Config.InSyncWait
	ctx, stopMeasuring := context.WithCancel(ctx)
	defer stopMeasuring()
	var progress atomic.Pointer[string]
	n.group.Go(func() { n.measureCatchUp(ctx, &progress) })
	for {
		after, image := n.o.Env.Clock.Since(began), n.quorum.Image()
		near := n.leadersCaughtUpWith(ctx, image)
		behind := n.notInSync(image, after >= leaderlessWait, near...)
		if text := progress.Load(); text != nil {
			behind.progress = *text
		}
		check := behind.check(wait, wait-after)
		n.insync.Store(check)
		pause := insyncLook
		switch {
		case check == nil && n.isAdmitted(image) && n.notInSync(image, false, near...).isEmpty(): // until then not every log is open
			return
		case check == nil || check.Severity == finding.Warning || image.IsDemoted(n.dir.Identity().NodeID):
			pause = insyncSlow
		}
		if n.wait(ctx, pause) != nil {
			return
		}
	}
}

// isAdmitted reports whether the controller counts this broker among the live ones.
func (n *Node) isAdmitted(image *meta.Image) bool {
	me := image.Broker(n.dir.Identity().NodeID)
	return me != nil && !me.Fenced
}

// unsynced are the replicas of a broker that are not in sync.
type unsynced struct {
	replicas, all int
	first         string
	leader        kafka.BrokerID // of the first one
	closed        bool           // its log does not open
	progress      string         // the bytes left to copy and the estimated time; empty: not known
	// diverged names the replicas that are offline because they have diverged. The fields above leave them out, except
	// for `all`. They also delay readiness, so that a rolling restart does not stop a second replica.
	diverged brokerfacts.DivergedReplicas
}

func (u unsynced) isEmpty() bool { return u.replicas == 0 && u.diverged.Count == 0 }

// notInSync counts the replicas here that are to come into the ISR; led: only those that
// another broker leads. One that does not open or lacks records is none of them, whatever the
// ISR says: the controller may not know it yet. Those that move here are more copies than there
// were, and nobody brings back an only copy. Under the leaders in near, a replica counts as in sync.
func (n *Node) notInSync(image *meta.Image, led bool, near ...kafka.BrokerID) (u unsynced) {
	self, failed, unexplained, damaged := n.dir.Identity().NodeID, n.broker.Failed(), n.unexplained(), n.broker.Damaged()
	var diverged []*partition.Partition
	for t, p := range image.Hosted(self) {
		if t.Deleted != nil {
			continue
		}
		u.all++
		id := kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}
		_, closed := failed[id]
		_, mayOpen := unexplained[id]
		_, lacks := damaged[id]
		if closed && !mayOpen { // until somebody changes a setting or a name
			continue
		}
		inSync := p.InSync(self) || slices.Contains(near, p.Leader)
		if inSync && !closed && !lacks || slices.Contains(p.Adding, self) || len(p.Replicas) < 2 ||
			led && (p.Leader == kafka.NoBroker || p.Leader == self) {
			continue
		}
		replica, _ := n.broker.ByID(t.ID, p.Index)
		if replica != nil && divergence(replica) != nil {
			diverged = append(diverged, replica)
			continue
		}
		if u.replicas == 0 {
			name := kafka.TopicPartition{Topic: t.Name, Partition: p.Index}
			u.first, u.leader, u.closed = name.String(), p.Leader, closed
		}
		u.replicas++
	}
	u.diverged = divergedReplicas(diverged)
	return u
}

// describeBehind describes the replicas that have not diverged, and their progress.
func (u unsynced) describeBehind() string {
	text := fmt.Sprintf("%d of %s not in sync yet: %s", u.replicas, units.PluralAs(u.all, "replica here is", "replicas here are"), u.first)
	switch {
	case u.closed:
		text += " does not open"
	case u.leader == kafka.NoBroker:
		text += " has no leader"
	default:
		text += fmt.Sprintf(" follows broker %d", u.leader)
	}
	if u.progress != "" {
		text += "; " + u.progress
	}
	return text
}

// check is what health says of them; nil: nothing.
func (u unsynced) check(wait, left time.Duration) *finding.Finding {
	if u.isEmpty() {
		return nil
	}
	var texts []string
	if u.replicas > 0 {
		texts = append(texts, u.describeBehind())
	}
	if u.diverged.Count > 0 {
		state := "have diverged, and do not catch up by themselves"
		if u.all == 1 {
			state = "has diverged, and does not catch up by itself"
		}
		texts = append(texts, fmt.Sprintf("%d of %s here %s: %s. Take the steps in the `diverged` line",
			u.diverged.Count, units.Plural(u.all, "replica"), state, healthcheck.ListDiverged(u.diverged)))
	}
	text := strings.Join(texts, "; ")
	if left > 0 {
		return new(finding.CatchingUp.Newf("%s; in %s this broker is ready without them (ready.in.sync.wait.ms)", text,
			units.DurationRoundedUp(left)))
	}
	if wait == 0 {
		return nil
	}
	text = fmt.Sprintf("%s; this broker is ready anyway, %s after its start (ready.in.sync.wait.ms)", text, units.Duration(wait))
	return new(finding.CatchingUp.New(text).As(finding.Warning))
}
