//go:build rig

package production_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

var (
	// longTimeout lets a client's requests succeed on a busy machine.
	longTimeout   = kgo.RequestTimeoutOverhead(20 * time.Second)
	readCommitted = kgo.FetchIsolationLevel(kgo.ReadCommitted())
)

// collector is a consumer that runs in the background, and keeps all records that it gets.
type collector struct {
	t      *testing.T
	client *kgo.Client
	stop   func()

	mu   sync.Mutex
	seen sites.Logs
}

func startCollector(t *testing.T, addr string, options ...kgo.Opt) *collector {
	options = append(options, longTimeout, kgo.FetchMaxWait(time.Second))
	c := &collector{t: t, client: rig.NewClient(t, addr, options...), seen: sites.Logs{}}
	c.stop = runUntilStopped(t, func(ctx context.Context) {
		for ctx.Err() == nil {
			fetches := c.client.PollFetches(ctx)
			c.mu.Lock()
			for r := range fetches.RecordsAll() {
				p := sites.Partition{Topic: r.Topic, Partition: r.Partition}
				c.seen[p] = append(c.seen[p], r)
			}
			c.mu.Unlock()
		}
	})
	return c
}

// await waits until the consumer has reached the last record of each of the logs.
func (c *collector) await(logs sites.Logs) {
	c.t.Helper()
	sites.Await(c.t, "the consumer has caught up", func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		for p, records := range logs {
			if got, want := lastOffset(c.seen[p]), lastOffset(records); got < want {
				return fmt.Errorf("it has read %v up to offset %d of %d", p, got, want)
			}
		}
		return nil
	})
}

// stopAfter is like await, but then stops the consumer and returns all that it has read.
func (c *collector) stopAfter(logs sites.Logs) sites.Logs {
	c.t.Helper()
	c.await(logs)
	c.stop()
	return c.seen
}

func lastOffset(records []*kgo.Record) int64 {
	if len(records) == 0 {
		return -1
	}
	return records[len(records)-1].Offset
}

// runUntilStopped runs the tasks in the background. The function that it returns cancels them and waits for them, as
// does the end of the test.
func runUntilStopped(t *testing.T, tasks ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, task := range tasks {
		running.Go(func() { task(ctx) })
	}
	t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

// readSettled waits until the topics have no open transaction, and returns their committed records.
func readSettled(t *testing.T, addr string, topics ...string) sites.Logs {
	t.Helper()
	client := rig.NewClient(t, addr, longTimeout)
	defer client.Close()
	awaitEndOffsets(t, client, "last stable offset", kadm.NewClient(client).ListCommittedOffsets, topics...)
	return sites.Read(t, client, topics...)
}

// offsetLister is one of kadm's methods that list an offset of each partition.
type offsetLister func(context.Context, ...string) (kadm.ListedOffsets, error)

// awaitEndOffsets waits until the offsets from `list` have reached the end offsets that the topics have now.
func awaitEndOffsets(t *testing.T, client *kgo.Client, name string, list offsetLister, topics ...string) {
	t.Helper()
	var ends kadm.ListedOffsets
	sites.Await(t, "the end offsets are known", func() (err error) {
		ends, err = kadm.NewClient(client).ListEndOffsets(within(t), topics...)
		return errors.Join(err, ends.Error())
	})
	sites.Await(t, "each "+name+" has reached the end offset", func() error {
		listed, err := list(within(t), topics...)
		ends.Each(func(end kadm.ListedOffset) {
			if got := listed[end.Topic][end.Partition]; got.Offset < end.Offset {
				err = errors.Join(err, got.Err, fmt.Errorf("%s-%d is at %d of %d", end.Topic, end.Partition, got.Offset, end.Offset))
			}
		})
		return err
	})
}

// cutPrefix fails the test unless each log begins with exactly the records of `prefix`, and returns the records after them.
func cutPrefix(t *testing.T, what string, logs, prefix sites.Logs) sites.Logs {
	t.Helper()
	describe := func(r *kgo.Record) string {
		return fmt.Sprintf("offset %d, time %d, key %q, headers %q, value %x", r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Headers, r.Value)
	}
	for p, records := range prefix {
		if len(logs[p]) < len(records) {
			t.Fatalf("%s has %d records of %v, want %d", what, len(logs[p]), p, len(records))
		}
		for i, r := range records {
			if got, want := describe(logs[p][i]), describe(r); got != want {
				t.Fatalf("%s differs in %v:\n got %.200s\nwant %.200s", what, p, got, want)
			}
		}
	}
	rest := sites.Logs{}
	for p, records := range logs {
		if len(records) > len(prefix[p]) {
			rest[p] = records[len(prefix[p]):]
		}
	}
	return rest
}

func checkSameRecords(t *testing.T, what string, got, want sites.Logs) {
	t.Helper()
	for p, extra := range cutPrefix(t, what, got, want) {
		t.Errorf("%s has %d extra records of %v, from offset %d", what, len(extra), p, extra[0].Offset)
	}
}
