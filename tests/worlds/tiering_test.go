package worlds_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
)

// tiering has the topics that are tiered from their creation on.
type tiering struct {
	w      *world
	settle time.Duration // settle is archive.settle.ms.
	// history keeps all its records, ledger has transactions, and pruned has trims and retention.
	history, ledger, pruned *stream
	trims                   *trims
}

func tieringSettings(w *world) []string {
	w.tiering = &tiering{w: w, settle: between(w.dice("settle"), 2*time.Second, 5*time.Second)}
	return []string{"archive.settle.ms", fmt.Sprint(w.tiering.settle.Milliseconds())}
}

// tieredSettings returns the settings of a topic whose records leave the disks within seconds.
func tieredSettings(dice *rand.Rand) []string {
	settings := []string{config.RemoteStorageKey, "true", "segment.bytes", smallSegments,
		config.LocalRetentionMsKey, fmt.Sprint(1000 + dice.IntN(2000))}
	if dice.IntN(3) == 0 {
		settings = append(settings, config.LocalRetentionBytesKey, smallSegments)
	}
	return settings
}

// beginTiering writes to tiered topics and reads their old records in every way, while the brokers evict.
func beginTiering(w *world) func() {
	t, dice := w.tiering, w.dice("tiering")
	others := w.lastingStreams()
	keeps := between(dice, 15*time.Second, 40*time.Second)
	t.history = w.lasting("history", 2, tieredSettings(dice)...)
	t.ledger = w.lasting("ledger", 1, tieredSettings(dice)...)
	t.pruned = w.lasting("pruned", 1, append(tieredSettings(dice), "retention.ms", fmt.Sprint(keeps.Milliseconds()))...)
	t.trims = t.pruned.newTrims()
	w.trimmed = append(w.trimmed, t.trims)
	t.pruned.mayLack = func(e *entry, at time.Time) bool { return t.trims.cover(e, at) || at.Sub(e.sent) >= keeps }
	w.main.createTopic(deadLetters, 1, config.DeadLettersKey, "true")

	t.history.writeRecords(30, dice)
	t.pruned.writeRecords(30, dice)
	t.history.load()
	t.pruned.load()
	judgeTransactions := t.ledger.loadTransactions("bookkeeper")
	w.repeat("tiered probes", time.Second, t.probe)
	w.repeat("replays", 10*time.Second, t.replay)
	w.repeat("tiering switches", 10*time.Second, func(dice *rand.Rand) { t.switchOne(others, dice) })
	// Without this wait, the first faults would meet no evicted record.
	t.history.awaitEviction(1, dice)
	t.trim(t.pruned.acknowledgedBefore(time.Now())[:10], dice) // Later trims mostly meet a fault, which excuses a stale answer.
	w.repeat("tiered trims", 8*time.Second, func(dice *rand.Rand) {
		t.trim(t.pruned.acknowledgedBefore(time.Now().Add(-between(dice, 0, 10*time.Second))), dice)
	})

	return func() {
		dice := w.dice("last eviction")
		t.history.configure(dice, config.RemoteCopyDisableKey, "false")
		t.history.awaitEviction(t.history.endOf(0), dice)
		t.awaitFreedDisks()
		w.meet("tiering")
		t.history.judge()
		judgeTransactions()
		t.pruned.judge()
		t.trims.judge(w.main)
		t.replay(dice)
		t.judgeRetention(keeps)
		if dice.IntN(2) == 0 {
			t.attachElsewhere(dice)
		}
	}
}

// trim deletes records of `pruned`, which may or may not be evicted. It checks the log start at once, because retention
// would soon hide a trim that had no effect.
func (t *tiering) trim(candidates []*entry, dice *rand.Rand) {
	t.trims.trim(candidates, dice)
	confirmed := t.trims.confirmed.Load() // Another trim may be confirmed while the leader answers.
	<-time.After(200 * time.Millisecond)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	start, err := t.w.main.leaderOffset(ctx, t.pruned.topic, earliest)
	// During a fault, a deposed leader may not know of the trim.
	if err == nil && start < confirmed && t.w.calmFor() > 2*time.Second {
		t.w.fail("%s starts at %d, after a trim below %d was confirmed", t.pruned.topic, start, confirmed)
	}
}

// endOf returns the offset after the last acknowledged record of a partition.
func (s *stream) endOf(partition int32) (end int64) {
	for _, e := range s.acknowledgedBefore(time.Now().Add(time.Nanosecond)) {
		if e.partition == partition {
			end = max(end, e.offset+1)
		}
	}
	return end
}

// configure changes settings of the topic. `settings` are alternating keys and values.
func (s *stream) configure(dice *rand.Rand, settings ...string) {
	var changes []kadm.AlterConfig
	for pair := range slices.Chunk(settings, 2) {
		changes = append(changes, kadm.AlterConfig{Name: pair[0], Value: &pair[1]})
	}
	s.w.note("operator: %s gets %v", s.topic, settings)
	s.w.insist("change the settings of "+s.topic, func(ctx context.Context) error {
		answers, err := s.site.admin.AlterTopicConfigs(ctx, changes, s.topic)
		if err == nil && answers[0].Err != nil {
			err = fmt.Errorf("%w: %s", answers[0].Err, answers[0].ErrMessage)
			s.w.claimOnce(ctx, dice) // Only the archive's owner may switch tiering on.
		}
		return err
	})
}

// switchOne switches tiering on or off for a topic of another feature, or stops or resumes the eviction of `history`.
func (t *tiering) switchOne(others []*stream, dice *rand.Rand) {
	// The other topics are compacted, or have readers that expect aborted records, which the store lacks.
	suitable := []string{"orders", "trimmed", "clicks", "jobs", "payments"}
	switch s := oneOf(dice, others...); {
	case !slices.Contains(suitable, s.topic):
		t.history.configure(dice, config.RemoteCopyDisableKey, fmt.Sprint(dice.IntN(3) == 0))
	case dice.IntN(4) == 0:
		s.configure(dice, config.RemoteStorageKey, "false")
	default:
		s.configure(dice, tieredSettings(dice)...)
	}
}

func (s *stream) awaitEviction(below int64, dice *rand.Rand) {
	s.w.insist(fmt.Sprintf("%s is evicted below %d", s.topic, below), func(ctx context.Context) error {
		return s.checkEvicted(ctx, below, dice)
	})
}

// checkEvicted returns an error if the leader of partition 0 has a local record below the offset.
func (s *stream) checkEvicted(ctx context.Context, below int64, dice *rand.Rand) error {
	local, err := s.site.leaderOffset(ctx, s.topic, earliestLocal)
	if err == nil && local < below {
		s.w.claimOnce(ctx, dice) // Only the archive's owner evicts.
		return fmt.Errorf("its local log starts at %d", local)
	}
	return err
}

// awaitFreedDisks waits until no broker has the first segment of `history`.
func (t *tiering) awaitFreedDisks() {
	name := path.Join(dataDir, t.history.at(0).String(), fmt.Sprintf("%020d.log", 0))
	t.w.insist("the evicted segments leave the disks", func(context.Context) error {
		for _, b := range t.w.main.brokers {
			if _, missing := b.Ground.Disk.Stat(name); missing == nil {
				return fmt.Errorf("%s has %s", b.Host, name)
			}
		}
		return nil
	})
}

// judgeRetention waits until retention has deleted the records that were due when the loads ended. A chunk is kept
// for its newest record, so the wait can take another retention period.
func (t *tiering) judgeRetention(keeps time.Duration) {
	due := t.pruned.acknowledgedBefore(time.Now().Add(-keeps))
	if len(due) == 0 {
		return
	}
	t.w.insist("retention deletes evicted records", func(ctx context.Context) error {
		start, err := t.w.main.leaderOffset(ctx, t.pruned.topic, earliest)
		if last := due[len(due)-1]; err == nil && start <= last.offset {
			return fmt.Errorf("%s still has %v", t.pruned.topic, last)
		}
		return err
	})
}

// replay has a new consumer group or a new share group process `history` from its first record.
func (t *tiering) replay(dice *rand.Rand) {
	s, group := t.history, fmt.Sprintf("replay%x", dice.Uint32())
	due := s.acknowledgedBefore(time.Now())
	if dice.IntN(3) == 0 {
		s.newQueue(group).finish(due[:min(len(due), 100)], dice)
		t.w.tried("evicted, by a queue")
		return
	}
	// Without a reset, OFFSET_OUT_OF_RANGE would stop the member instead of moving it.
	done := newWork()
	member := s.member(group, done, []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(s.topic), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset().AtStart()), kgo.SessionTimeout(6 * time.Second), kgo.RebalanceTimeout(6 * time.Second),
		kgo.HeartbeatInterval(time.Second)})
	t.w.during(member, func() {
		t.w.insist("a new group reads the whole history", func(context.Context) error { return done.covers(due) })
	})
	t.w.tried("evicted, by a group")
}
