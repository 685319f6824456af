package worlds_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func groupSettings(*world) []string {
	return []string{"group.initial.rebalance.delay.ms", "0",
		"group.consumer.min.heartbeat.interval.ms", "1000", "group.consumer.heartbeat.interval.ms", "1000",
		"group.consumer.min.session.timeout.ms", "6000", "group.consumer.session.timeout.ms", "6000"}
}

// work is the set of records that a group has processed.
type work struct {
	mu   sync.Mutex
	done map[*entry]bool
}

func newWork() *work { return &work{done: map[*entry]bool{}} }

func (k *work) add(e *entry) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.done[e] = true
}

func (k *work) has(e *entry) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.done[e]
}

// covers returns an error for the first record of `due` that has not been processed.
func (k *work) covers(due []*entry) error {
	for _, e := range due {
		if !k.has(e) {
			return fmt.Errorf("it has not had %v", e)
		}
	}
	return nil
}

// beginGroups makes two members repeatedly join and leave a group. They commit only what they have processed, so
// the group must skip no record.
func beginGroups(w *world) func() {
	s, done := w.lasting("clicks", 3), newWork()
	s.load()
	options := []kgo.Opt{kgo.ConsumerGroup("readers"), kgo.ConsumeTopics(s.topic), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(6 * time.Second), kgo.RebalanceTimeout(6 * time.Second), kgo.HeartbeatInterval(time.Second)}
	if w.dice("protocol").IntN(2) == 0 {
		options = append(options, kgo.ServerSideBalancer())
	}
	member := s.member("readers", done, options)
	for i := range 2 {
		w.repeat(fmt.Sprint("member ", i), time.Second, func(dice *rand.Rand) {
			ctx, cancel := context.WithTimeout(w.loading, between(dice, 2*time.Second, 20*time.Second))
			defer cancel()
			member(ctx)
		})
	}
	w.mark = s.newBookmark("counter")
	w.repeat("bookmark", time.Second, func(*rand.Rand) { w.mark.advance() })
	return func() {
		s.judge()
		w.during(member, func() {
			w.insist("the group reads every record", func(context.Context) error { return done.covers(s.acknowledgedBefore(time.Now())) })
		})
		w.mark.check(w.main, claim{what: "the cluster", since: time.Now()})
		w.meet("groups")
	}
}

// member returns a function that runs one member of a group until its context ends. The member adds each record to
// `done` before it commits the record.
func (s *stream) member(group string, done *work, options []kgo.Opt) func(context.Context) {
	return func(ctx context.Context) {
		c := s.site.client(options...)
		defer c.Close()
		for ctx.Err() == nil {
			records := s.poll(ctx, c)
			for _, r := range records {
				done.add(s.identify("a member", r))
			}
			if err := s.commit(ctx, c, group, records); err != nil {
				s.w.record("%s: a commit has failed: %v", group, err)
			}
			<-time.After(300 * time.Millisecond)
		}
	}
}

// commit sends an OffsetCommit request directly. The client's own commit waits for a mutex during a rebalance,
// which would stall the synctest clock.
func (s *stream) commit(ctx context.Context, c *kgo.Client, group string, records []*kgo.Record) error {
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Group = group
	q.MemberID, q.Generation = c.GroupMetadata()
	if len(records) == 0 || q.MemberID == "" {
		return nil
	}
	described, err := s.site.describe(ctx, s.topic)
	if err != nil {
		return err
	}
	t := kmsg.OffsetCommitRequestTopic{Topic: s.topic, TopicID: described.TopicID}
	last := map[int32]*kgo.Record{}
	for _, r := range records {
		last[r.Partition] = r
	}
	for _, r := range last {
		next := kmsg.OffsetCommitRequestTopicPartition{Partition: r.Partition, Offset: r.Offset + 1, LeaderEpoch: r.LeaderEpoch}
		t.Partitions = append(t.Partitions, next)
	}
	q.Topics = append(q.Topics, t)
	answer, err := q.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode)
}

// during runs `client` in the background for as long as `do` takes.
func (w *world) during(client func(context.Context), do func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { client(ctx) })
	do()
	cancel()
	running.Wait()
}

// bookmark is a group without members, whose committed offset in partition 0 of a topic only increases.
type bookmark struct {
	*stream
	group string

	guard   sync.Mutex
	commits []commit // acknowledged commits
}

type commit struct {
	offset int64
	at     time.Time
}

func (s *stream) newBookmark(group string) *bookmark { return &bookmark{stream: s, group: group} }

// advance commits the offset after the last acknowledged record.
func (b *bookmark) advance() {
	var end int64
	for _, e := range b.acknowledgedBefore(time.Now()) {
		if e.partition == 0 {
			end = e.offset + 1
		}
	}
	var offsets kadm.Offsets
	offsets.AddOffset(b.topic, 0, end, -1)
	b.w.insist("commit for "+b.group, func(ctx context.Context) error { return b.site.admin.CommitAllOffsets(ctx, b.group, offsets) })
	b.w.record("%s: the commit of %d is acknowledged", b.group, end)
	b.guard.Lock()
	defer b.guard.Unlock()
	b.commits = append(b.commits, commit{end, time.Now()})
}

// check fails the world if the group's offset at a site is below a commit that the claim covers. It must not be
// called during a fault.
func (b *bookmark) check(at *site, c claim) { b.judgeOffset(b.offsetAt(at), c) }

func (b *bookmark) offsetAt(at *site) int64 {
	has := int64(-1)
	b.w.insist("fetch the offsets of "+b.group, func(ctx context.Context) error {
		offsets, err := at.admin.FetchOffsets(ctx, b.group)
		if o, found := offsets.Lookup(b.topic, 0); found && err == nil {
			has, err = o.At, o.Err
		}
		return err
	})
	return has
}

func (b *bookmark) judgeOffset(has int64, c claim) {
	b.guard.Lock()
	defer b.guard.Unlock()
	for _, done := range b.commits {
		if done.at.Before(c.since) && has < done.offset {
			b.w.fail("%s has group %s at %d, and a commit of %d was acknowledged at %s",
				c.what, b.group, has, done.offset, b.w.stamp(done.at))
		}
	}
}
