package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/erasure"
	"holdfast/internal/ops"
	"holdfast/internal/ops/eraser"
	"holdfast/internal/platform/vfs"
)

// customers is the feature "erasure-by-key". One customer after another stops being written, and an operator runs
// `topic erase --key` until its status is 0. Meanwhile the topic changes its cleanup policy and gets more partitions. Its name
// has 249 characters. The world demands:
//
//  1. At status 0, no file of a broker, no object of the store and no consumer has a value that the key ever had.
//  2. Every other key has its newest value in each partition, also one that begins with an erased key.
//  3. After the faults, status 0 comes while the topic is still written.
type customers struct {
	*erasures
	topic *stream // topic only changes the topic's settings and partitions.

	writing    sync.Mutex // writing guards the fields below.
	partitions int32
	active     []string
	bystanders []string // bystanders are written first and only once, so that no later value hides their loss.
	inFlight   string   // inFlight is the key of the write that is not acknowledged yet.
	created    int
	values     map[string][]privateText
	newest     map[keyInPartition]privateText
}

type keyInPartition struct {
	key       string
	partition int32
}

// leaver is a customer who is being erased.
type leaver struct {
	key  string
	call erasure.Call
}

func beginErasureByKey(w *world) func() {
	name := strings.Repeat("customers-", 25)[:248] + "x"
	c := &customers{erasures: &erasures{w: w, erased: map[privateText]string{}}, partitions: 1,
		values: map[string][]privateText{}, newest: map[keyInPartition]privateText{},
		topic: w.main.newStream(name, 1, "segment.bytes", smallSegments, "cleanup.policy", "compact", "delete.retention.ms", "2000",
			"retention.ms", "-1", "min.cleanable.dirty.ratio", oneOf(w.dice("ratio of customers"), "0.01", "0.9"))}
	c.texts.Store(5_000_000) // The feature "erasure" counts from 0.
	c.bystanders = []string{"c10", "c20", "c30", "C1", "c"}
	for range 4 {
		c.active = append(c.active, c.newKey())
	}
	w.tasks.Go(func() { c.write(w.loading, w.dice("load of customers")) })
	w.repeat("policies of customers", 12*time.Second, func(dice *rand.Rand) {
		c.topic.configure(dice, "cleanup.policy", oneOf(dice, "delete", "compact,delete"))
		w.rest(between(dice, 0, 6*time.Second))
		c.topic.configure(dice, "cleanup.policy", "compact")
	})
	w.repeat("partitions of customers", 15*time.Second, func(dice *rand.Rand) {
		if c.topic.partitions < 3 {
			c.topic.addPartition(dice)
			c.writing.Lock()
			defer c.writing.Unlock()
			c.partitions = c.topic.partitions
		}
	})
	var open *leaver
	w.repeat("erasures of customers", 2*time.Second, func(dice *rand.Rand) {
		if open == nil {
			open = c.leave()
		}
		// The shorter limits interrupt the command.
		ctx, cancel := context.WithTimeout(context.Background(), oneOf(dice, between(dice, 0, 100*time.Millisecond), 10*time.Second))
		defer cancel()
		if err := c.erase(ctx, open, dice); err != nil {
			w.note("operator: topic erase --key: %v", err)
			return
		}
		open = nil
	})
	return func() { c.judge(open) }
}

func (c *customers) newKey() string {
	c.created++
	if c.created%10 == 0 { // The bystanders have such keys.
		c.created++
	}
	return fmt.Sprint("c", c.created)
}

// write writes one record at a time until ctx ends. A key goes to any partition, as it does when partitions are added.
func (c *customers) write(ctx context.Context, dice *rand.Rand) {
	client := c.w.main.producer(kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	for ; ctx.Err() == nil; <-time.After(c.w.pace(dice)) {
		c.writing.Lock()
		at, text := keyInPartition{oneOf(dice, c.active...), dice.Int32N(c.partitions)}, c.newText()
		if len(c.bystanders) > 0 {
			at.key, c.bystanders = c.bystanders[0], c.bystanders[1:]
		}
		c.inFlight = at.key
		c.writing.Unlock()
		c.w.insist("write a customer", func(context.Context) error { // It fails only while the client does not know the partition.
			r := &kgo.Record{Topic: c.topic.topic, Partition: at.partition, Key: []byte(at.key), Value: []byte(text)}
			err := client.ProduceSync(context.Background(), r).FirstErr()
			if err != nil {
				client.ForceMetadataRefresh()
			}
			return err
		})
		c.w.record("customer %s has %s in partition %d", at.key, text, at.partition)
		c.writing.Lock()
		c.inFlight, c.newest[at], c.values[at.key] = "", text, append(c.values[at.key], text)
		c.writing.Unlock()
	}
}

// leave replaces a customer who has values with a new one, and returns the former. It returns nil if there is none.
func (c *customers) leave() *leaver {
	c.writing.Lock()
	defer c.writing.Unlock()
	for i, key := range c.active {
		if key != c.inFlight && len(c.values[key]) > 0 {
			c.active = append(slices.Delete(c.active, i, i+1), c.newKey())
			maps.DeleteFunc(c.newest, func(at keyInPartition, _ privateText) bool { return at.key == key })
			return &leaver{key: key, call: erasure.Call{Topic: c.topic.topic}}
		}
	}
	return nil
}

// erase runs the command once, as the last run has printed it. It returns nil at status 0.
func (c *customers) erase(ctx context.Context, l *leaver, dice *rand.Rand) error {
	if l == nil {
		return errors.New("no customer can leave yet")
	}
	return c.w.main.runOnce(ctx, dice, func(ctx context.Context, conn *ops.Conn) error {
		q := eraser.Request{Call: l.call, Keys: []string{l.key}, Confirm: func(eraser.Found) error { return nil }}
		q.Step = oneOf(dice, erasure.Check, erasure.Finish, erasure.Finish)
		q.Compact = func(ctx context.Context) {
			if err := compactNow(ctx, conn, q.Topic); err != nil {
				c.w.note("operator: the customers were not compacted: %v", err)
			}
		}
		r, err := eraser.Run(ctx, conn, q)
		if err != nil {
			return err
		}
		if r.IsErased() {
			c.verify(l, dice)
			return nil
		}
		l.call.CutOff = r.CutOff
		if slices.ContainsFunc(r.Hits, func(h *eraser.Hit) bool { return !h.IsDeleted }) { // A deposed leader has hidden it before.
			l.call.CutOff = 0
		}
		if r.Verdict == eraser.NotFound { // An interrupted run has deleted the key. The operator knows it, and takes a cut-off now.
			now, err := ops.CallErasure(ctx, conn, erasure.Call{Topic: q.Topic, Step: erasure.Begin, ByKey: true})
			if err != nil {
				return err
			}
			l.call.CutOff = now.CutOff
		}
		for _, p := range r.Places {
			c.w.tried("erasure by key lists " + string(p.Kind))
			if (p.Kind == erasure.SetAside || p.Kind == erasure.RestorePoints) && dice.IntN(3) == 0 {
				err = errors.Join(err, c.remedy(ctx, conn, nil, p, dice))
			}
		}
		return errors.Join(fmt.Errorf("%s has %d hits, and %d tombstones were written", l.key, len(r.Hits), r.Tombstones),
			&leftError{r.Report}, err)
	})
}

func (c *customers) verify(l *leaver, dice *rand.Rand) {
	c.w.note("operator: nothing is left of customer %s", l.key)
	c.writing.Lock()
	texts := c.values[l.key]
	c.writing.Unlock()
	c.mu.Lock()
	for _, text := range texts {
		c.erased[text] = fmt.Sprintf("of customer %s, of whom nothing was left at %s", l.key, c.w.stamp(time.Now()))
	}
	c.mu.Unlock()
	c.wantErased(oneOf(dice, vfs.CrashKeep, vfs.CrashDrop))
	c.wantOthers()
	c.w.tried("erasure by key ends with status 0")
	if c.w.loading.Err() == nil {
		c.w.tried("erasure by key ends with status 0, before the loads end")
	}
	c.w.meet("erasure-by-key")
}

// wantOthers reads the topic. No consumer may get an erased value, and each other key must end with its newest value, or
// with a later one. Texts grow with time. The read is repeated, because a deposed leader may lack the newest records.
func (c *customers) wantOthers() {
	c.writing.Lock()
	newest, partitions := maps.Clone(c.newest), c.partitions
	c.writing.Unlock()
	c.w.insist("every other customer has its value", func(ctx context.Context) error {
		got := map[keyInPartition]privateText{}
		for p := range partitions {
			read, err := c.w.main.readOnce(ctx, c.topic.topic, p)
			if err != nil {
				return err
			}
			for _, r := range read.records {
				got[keyInPartition{string(r.Key), p}] = privateText(r.Value)
				if _, stays := newest[keyInPartition{string(r.Key), p}]; stays && r.Value == nil {
					c.w.fail("customer %s has a tombstone in partition %d, and was not to be erased", r.Key, p)
				}
				if said := c.erased[privateText(r.Value)]; said != "" {
					c.w.fail("a consumer gets %s %s", r.Value, said)
				}
			}
		}
		for at, text := range newest {
			if got[at] < text {
				return fmt.Errorf("%s has %q in partition %d, and not %s", at.key, got[at], at.partition, text)
			}
		}
		return nil
	})
}

// judge finishes the open erasure and one more, while a new load runs.
func (c *customers) judge(open *leaver) {
	w, dice := c.w, c.w.dice("last erasures of customers")
	if w.store != nil {
		w.setHistory(4 * time.Second)
		defer w.setHistory(w.store.history)
	}
	var load sync.WaitGroup
	ctx, endLoad := context.WithCancel(context.Background())
	load.Go(func() { c.write(ctx, w.dice("last load of customers")) })
	for range 2 {
		began := time.Now()
		w.insist("nothing is left of a customer", func(ctx context.Context) error {
			<-time.After(500 * time.Millisecond)
			if open == nil {
				open = c.leave()
			}
			err := c.erase(ctx, open, dice)
			left, isLeft := errors.AsType[*leftError](err)
			if isLeft && time.Since(began) > waitTimeout/4 && len(left.Places) > 0 && left.outlastsWorld() {
				w.tried("erasure waits for a stated time that is too far")
				return nil
			}
			return err
		})
		open = nil
	}
	endLoad()
	load.Wait()
	c.wantOthers()
	found := c.wantErased(vfs.CrashKeep)
	for at, text := range c.newest {
		if found[text] == "" {
			w.fail("the search does not find %s of customer %s, which a consumer gets", text, at.key)
		}
	}
}
