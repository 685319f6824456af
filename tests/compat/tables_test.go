//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

// counter is a program that counts words in a table with a changelog (testdata/programs/README.md).
type counter struct {
	app
	words       int
	small, full int // updates before the first restart, in a small and in a full run
	// restored matches the output in which the program reports the records and bytes read to restore its table. It
	// is nil if there is no such output.
	restored *regexp.Regexp
}

var counters = []counter{
	{
		app: app{client: inCI(javaApp("Kafka Streams", "Words"))}, words: 2000, small: 60_000, full: 10_000_000,
		restored: regexp.MustCompile(`restored (\d+) records from (\d+) bytes`),
	},
	{
		app:   app{client: running(pythonApp("Quix Streams", "quixstreams"), "words.py"), allowed: []quiet.Allowance{withoutIdempotence}},
		words: 200, small: 20_000, full: 20_000,
	},
	{
		app: app{client: running(pythonApp("faust-streaming", "faust"), "words.py"), ready: "[^Worker]: Ready",
			allowed: []quiet.Allowance{withoutIdempotence}},
		words: 200, small: 20_000, full: 20_000,
	},
}

func inCI(c client) client {
	c.ci = true
	return c
}

func running(c client, script string) client {
	c.run = []string{c.run[0], script}
	return c
}

// restoreMax is the limit on the bytes that a program may read to restore its table.
const restoreMax = 1_000_000

// Programs count words, and their changelogs are compacted while they are down. After a restart, every count must
// be correct. Small runs do only the first restart.
func TestTablesAreRestored(t *testing.T) {
	for _, a := range counters {
		if !a.chosen() {
			continue
		}
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			began, b, p := time.Now(), bench{client: a.client, version: a.version()}, install(t, a.client)
			c := counting{counter: a, counts: map[string]int{}, rng: rand.New(rand.NewPCG(rig.Seed(t), 0))}
			b.feature(t, "compacted changelog restores a table", func(t *testing.T) (err error) {
				if c.copying, err = a.place(t, p, "group.initial.rebalance.delay.ms=0"); err != nil {
					return err
				}
				defer c.watch.End()
				return c.runWithRestarts()
			})
			rig.Record(t, rig.Result{
				What:    a.name + " counts words, and restores every count from its compacted changelog" + onBrokers(),
				Figures: c.figures, Seconds: time.Since(began).Seconds(),
			})
		})
	}
}

// counting is the state of one test run of a word-counting program.
type counting struct {
	*copying
	counter counter
	counts  map[string]int
	rng     *rand.Rand
	asked   int // how many times all counts were queried
	figures string
}

// restarts lists the restarts. For each, `reaps` removes the tombstones first, and `keeps` preserves the program's
// local state.
var restarts = []struct {
	what         string
	reaps, keeps bool
}{{what: "with tombstones"}, {what: "without tombstones", reaps: true}, {what: "with its own files", reaps: true, keeps: true}}

func (c *counting) runWithRestarts() error {
	updates, steps := c.counter.small, restarts[:1]
	if rig.Full() {
		updates, steps = c.counter.full, restarts
	}
	if err := c.runOnce(updates); err != nil {
		return fmt.Errorf("count: %w", err)
	}
	for i, step := range steps {
		left, err := c.compact(step.reaps)
		if err == nil && !step.keeps {
			err = os.RemoveAll(filepath.Join(filepath.Dir(c.log), "state"))
		}
		if err == nil {
			err = c.runOnce(c.counter.words)
		}
		if err == nil && i == 0 {
			err = c.measure(updates, left)
		}
		if err != nil {
			return fmt.Errorf("restore %s: %w", step.what, err)
		}
	}
	return nil
}

// runOnce starts the program, sends it increments and some deletions, verifies all counts, and stops it.
func (c *counting) runOnce(updates int) error {
	stop, err := c.start()
	if err != nil {
		return err
	}
	defer stop()
	limit := 3*time.Minute + time.Duration(updates)*200*time.Microsecond
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	cl := rig.NewClient(c.t, c.stand.Addr(), kgo.DefaultProduceTopic(c.in), kgo.ConsumeTopics(c.out),
		kgo.ProducerBatchCompression(kgo.NoCompression())) // faust has no compression codecs installed.
	defer cl.Close()
	var answers kgo.FirstErrPromise
	send := func(word int, order string) string {
		key := fmt.Sprint("word-", word)
		cl.Produce(ctx, &kgo.Record{Key: []byte(key), Value: []byte(order)}, answers.Promise())
		return key
	}
	for range updates {
		c.counts[send(c.rng.IntN(c.counter.words), "+")]++
	}
	for range c.counter.words / 10 { // These deletions make each changelog partition end in tombstones.
		delete(c.counts, send(c.rng.IntN(c.counter.words), "-"))
	}
	c.asked++
	for word := range c.counter.words {
		send(word, fmt.Sprint("?", c.asked))
	}
	if err := answers.Err(); err != nil {
		return err
	}
	if err := c.compare(ctx, cl); err != nil {
		return err
	}
	return c.committed(cl)
}

// compare waits for the program's reply to each word's query and checks the count.
func (c *counting) compare(ctx context.Context, cl *kgo.Client) error {
	for told := map[string]bool{}; len(told) < c.counter.words; {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			return fmt.Errorf("it has told %d of %d counts; it printed: %s", len(told), c.counter.words, c.tail())
		}
		for _, r := range fetches.Records() {
			count, now := strings.CutPrefix(string(r.Value), fmt.Sprintf("?%d ", c.asked))
			if want := c.counts[string(r.Key)]; now && count != strconv.Itoa(want) {
				return fmt.Errorf("it has counted %s %s times, want %d", r.Key, count, want)
			}
			if now {
				told[string(r.Key)] = true
			}
		}
	}
	return nil
}

// committed waits until the program has committed the offsets of all its input, so that it counts no record twice
// after a restart.
func (c *counting) committed(cl *kgo.Client) error {
	return c.stand.Await(2*time.Minute, func(ctx context.Context) error {
		ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, c.in)
		commits, other := kadm.NewClient(cl).FetchOffsets(ctx, c.name)
		err = errors.Join(err, other, ends.Error())
		ends.Each(func(end kadm.ListedOffset) {
			if got, _ := commits.Lookup(c.in, end.Partition); got.At < end.Offset {
				err = errors.Join(err, fmt.Errorf("partition %d is committed up to %d of %d", end.Partition, got.At, end.Offset))
			}
		})
		return err
	})
}

// compact compacts the changelog and returns the number of records left.
func (c *counting) compact(reaps bool) (int, error) {
	cl := rig.NewClient(c.t, c.stand.Addr())
	topics, err := kadm.NewClient(cl).ListTopics(c.t.Context())
	names := slices.DeleteFunc(slices.Collect(maps.Keys(topics)), func(name string) bool { return !strings.Contains(name, "changelog") })
	if err != nil || len(names) != 1 {
		return 0, errors.Join(err, fmt.Errorf("the changelogs are %v, want one", names))
	}
	most, tries := c.counter.words, 1
	if reaps { // One cleaner run sees a tombstone and a later run removes it, unless it is the last record.
		alterTopic(c.t, cl, names[0], "delete.retention.ms", "0")
		most, tries = len(c.counts)+len(topics[names[0]].Partitions), 20
	}
	left := 0
	for range tries {
		if err := compactNow(c.t, c.stand.Addr(), names[0]); err != nil {
			return 0, err
		}
		if left = len(readThrough(c.t, c.stand.Addr(), names[0])); left <= most {
			return left, nil
		}
		time.Sleep(250 * time.Millisecond)
	}
	return 0, fmt.Errorf("%s has %d records after topic compact, want at most %d", names[0], left, most)
}

// measure checks how much the program read on its first restart to restore a changelog of `left` records.
func (c *counting) measure(updates, left int) error {
	c.figures = fmt.Sprintf("compaction left %d changelog records out of %d updates", left, updates)
	if c.counter.restored == nil {
		return nil
	}
	log, err := os.ReadFile(c.log)
	told := c.counter.restored.FindAllStringSubmatch(string(log), -1)
	if err != nil || len(told) < 2 {
		return errors.Join(err, fmt.Errorf("it does not tell what it restored; it printed: %s", c.tail()))
	}
	records, _ := strconv.Atoi(told[len(told)-1][1])
	bytes, _ := strconv.Atoi(told[len(told)-1][2])
	c.figures += fmt.Sprintf(", and restoring the table reads %d bytes", bytes)
	if records != left || bytes == 0 || bytes >= restoreMax {
		return fmt.Errorf("it has restored %d records from %d bytes, want %d from less than %d", records, bytes, left, restoreMax)
	}
	return nil
}
