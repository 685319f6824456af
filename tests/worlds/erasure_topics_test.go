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
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
)

// deletion is the way in which a text was deleted.
type deletion string

const (
	byOverwrite deletion = "overwritten"
	byTombstone deletion = "a value before a tombstone"
	keyDeleted  deletion = "a tombstone's key"
	byTrim      deletion = "trimmed"
	byRetention deletion = "past its retention"
	byAbort     deletion = "aborted"
	byPurge     deletion = "purged"
)

// privateTopic is a stream with one writer, whose records have unique texts. It is not lasting, because other features
// would restore copies of it, which `topic erase` says it cannot see.
type privateTopic struct {
	*stream
	trims           *trims // trims is nil for a compacted topic.
	isTransactional bool

	// These are guarded by the stream's mutex.
	texts     map[*entry]privateText
	isAborted map[*entry]bool // isAborted has the records of the transactions whose abort was acknowledged.
}

// newPrivateTopic creates a topic. Half of the topics get compressed batches.
func (x *erasures) newPrivateTopic(name string, partitions int32, dice *rand.Rand, settings ...string) *privateTopic {
	t := &privateTopic{stream: x.w.main.newStream(name, partitions, append([]string{"segment.bytes", smallSegments}, settings...)...),
		texts: map[*entry]privateText{}, isAborted: map[*entry]bool{}}
	if dice.IntN(2) == 0 {
		with := kgo.ProducerBatchCompression
		t.producerOptions = []kgo.Opt{oneOf(dice, with(kgo.GzipCompression()), with(kgo.SnappyCompression()), with(kgo.Lz4Compression()),
			kgo.WithCompressor(zstdCompressor{}))}
	}
	keys := map[[2]int]privateText{} // A key is not used again after its tombstone.
	t.rewrite = func(e *entry, r *kgo.Record, dice *rand.Rand) {
		if !e.tombstone {
			t.texts[e] = x.newText()
			r.Value = []byte(string(t.texts[e]) + strings.Repeat(" and so on", 20)) // A client compresses only what gets smaller.
		}
		if t.keys == 0 {
			return
		}
		slot := [2]int{int(e.partition), dice.IntN(t.keys)}
		if keys[slot] == "" {
			keys[slot] = x.newText()
		}
		e.key, r.Key = string(keys[slot]), []byte(keys[slot])
		if e.tombstone {
			delete(keys, slot)
		}
	}
	return t
}

func (x *erasures) newCompacted(name string, dice *rand.Rand) *privateTopic {
	// With the higher ratio, it is mostly the command that starts a compaction.
	t := x.newPrivateTopic(name, 2, dice, "cleanup.policy", "compact", "delete.retention.ms", "3000",
		"min.cleanable.dirty.ratio", oneOf(dice, "0.01", "0.9"))
	t.keys, t.isTransactional = 6, dice.IntN(2) == 0
	t.mayLack = func(e *entry, _ time.Time) bool {
		later := t.entries[slices.Index(t.entries, e)+1:]
		return e.tombstone || slices.ContainsFunc(later, func(l *entry) bool { return l.key == e.key && l.outcome != aborted })
	}
	return t
}

// newPlain creates a topic that may be trimmed. Its retention is `keeps`, unless that is 0.
func (x *erasures) newPlain(name string, keeps time.Duration, dice *rand.Rand, settings ...string) *privateTopic {
	if keeps > 0 {
		settings = append(settings, "retention.ms", fmt.Sprint(keeps.Milliseconds()))
	}
	t := x.newPrivateTopic(name, 1, dice, settings...)
	t.trims, t.isTransactional = t.newTrims(), dice.IntN(2) == 0
	t.mayLack = func(e *entry, at time.Time) bool { return t.trims.cover(e, at) || keeps > 0 && at.Sub(e.sent) >= keeps }
	return t
}

// write produces records until ctx ends.
func (t *privateTopic) write(ctx context.Context, dice *rand.Rand) {
	if !t.isTransactional {
		t.writeUntil(ctx, dice)
		return
	}
	for ctx.Err() == nil {
		c := t.site.producer(append([]kgo.Opt{kgo.TransactionalID(t.topic), kgo.TransactionTimeout(10 * time.Second)},
			t.producerOptions...)...)
		writer := t.newWriter()
		for ctx.Err() == nil {
			entries, err := t.transact(c, writer, dice)
			<-time.After(t.w.pace(dice))
			if err != nil {
				break
			}
			t.mu.Lock()
			for _, e := range entries {
				t.isAborted[e] = e.outcome == aborted
			}
			t.mu.Unlock()
		}
		c.Close()
	}
}

// trimSome moves the log start to a record of the last seconds, or to the end of the log and so of its last segment.
func (t *privateTopic) trimSome(dice *rand.Rand) {
	if dice.IntN(4) == 0 {
		t.trims.trimBelow(t.endOf(0), dice)
	} else {
		t.trims.trim(t.acknowledgedBefore(time.Now()), dice)
	}
}

// deleted returns the texts that are known to be deleted by now.
func (t *privateTopic) deleted() map[privateText]deletion {
	var trimmed, start int64
	if t.trims != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		start, _ = t.site.leaderOffset(ctx, t.topic, earliest) // Without an answer, fewer texts are known to be deleted.
		trimmed = t.trims.confirmed.Load()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	all, successors := map[privateText]deletion{}, map[string]*entry{}
	for _, e := range slices.Backward(t.entries) {
		text, next := t.texts[e], successors[e.key]
		switch {
		case t.isAborted[e]:
			all[text] = byAbort
		case e.outcome != acknowledged:
		case e.tombstone:
			all[privateText(e.key)] = keyDeleted
		case t.keys > 0 && next != nil && next.tombstone:
			all[text] = byTombstone
		case t.keys > 0 && next != nil:
			all[text] = byOverwrite
		case e.offset < trimmed:
			all[text] = byTrim
		case e.offset < start:
			all[text] = byRetention
		}
		if e.outcome == acknowledged {
			successors[e.key] = e
		}
	}
	delete(all, "") // An aborted tombstone has no value.
	return all
}

// moveReplica reassigns one replica to another broker of the same rack, if there is one. The fault "removed-replicas" moves
// those of three brokers.
func (t *privateTopic) moveReplica(dice *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	described, err := t.site.describe(ctx, t.topic)
	if err != nil || len(described.Partitions[0].Replicas) != replicasEach {
		return
	}
	var replicas []*broker
	for _, id := range described.Partitions[0].Replicas {
		replicas = append(replicas, t.site.broker(int(id)-1))
	}
	leaving := dice.IntN(replicasEach)
	spare := slices.DeleteFunc(slices.Clone(t.site.brokers), func(b *broker) bool {
		return b.rack != replicas[leaving].rack || slices.Contains(replicas, b)
	})
	if len(spare) == 0 {
		return
	}
	replicas[leaving] = oneOf(dice, spare...)
	err = t.assign(ctx, replicas)
	t.w.note("operator: %s moves to %v: %v", t.topic, hostsOf(replicas...), err)
	if err == nil {
		t.w.tried("erasure, with a replica that moves")
	}
}

// purgedName is the name of one topic after another.
const purgedName = "sessions"

// fillAndDelete creates a topic, writes to it, and deletes or purges it. It returns the texts.
func (x *erasures) fillAndDelete(dice *rand.Rand) map[privateText]deletion {
	t := x.newPrivateTopic(purgedName, 1, dice)
	t.writeRecords(20, dice)
	x.w.rest(between(dice, 0, 8*time.Second)) // A restore point may be made meanwhile.
	t.site.deleteTopic(t.topic, oneOf(dice, keeping, purging), dice)
	all := map[privateText]deletion{}
	for _, text := range t.texts {
		all[text] = byPurge
	}
	return all
}

// purgeDeleted purges the deleted topics with the name.
func purgeDeleted(ctx context.Context, c *ops.Conn, name string) error {
	deleted, err := ops.Deletions(ctx, c)
	for _, t := range deleted.Topics {
		if t.Topic != name {
			continue
		}
		id, parseErr := kafka.ParseUUID(t.ID)
		answers, sendErr := ops.Do(ctx, c.Client, 15*time.Second, operation.Purge, []kafka.TopicID{kafka.TopicID(id)})
		if sendErr == nil {
			sendErr = kerr.ErrorForCode(answers[0].ErrorCode)
		}
		err = errors.Join(err, parseErr, sendErr)
	}
	return err
}
