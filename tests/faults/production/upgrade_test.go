//go:build rig

package production_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/compact"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

var table = rig.Topic{Name: "app-table", Partitions: 3, Replicas: 3, Configs: map[string]string{
	"cleanup.policy": "compact", "segment.ms": "2000", "min.cleanable.dirty.ratio": "0.01"}}

// The brokers of the last release are upgraded one by one under load, and rolled back. A full run does that three times.
// After each restart every broker leads partitions, so each version replicates from the other.
func TestUpgradeInProduction(t *testing.T) {
	released := rig.BinaryOf(t, rig.LastRelease)
	o := production.Options{RoundTrip: production.BetweenZones, Binary: released, DiskMiB: 1024,
		Set: []string{"log.cleaner.backoff.ms=1000"}}
	production.Run(t, o, func(c *production.Cluster) {
		began, seed, ledger, topics := time.Now(), rig.Seed(t), rig.NewLedger(), []rig.Topic{events, production.Tiered}
		must(t, c.CreateTopics(events, table))
		load := rig.StartLoad(t, c.Addr(), ledger, seed, []rig.WriterSpec{
			{Name: "small", Topics: topics, SizeMin: 16, SizeMax: 500, Window: 64, Rate: 100},
			{Name: "large", Topics: topics, SizeMin: 50 << 10, SizeMax: 500 << 10, Window: 8, Rate: 3}})
		defer load.Stop()
		load.AllowOldEnds()
		updates := compact.StartLoad(t, c.Addr(), seed, []rig.Topic{table},
			compact.WriterProfile{Codec: kgo.NoCompression(), Keys: 20, Size: 300, Burst: 5, Pace: 50 * time.Millisecond, Keep: 50})
		stopCommits := startCommits(t, c)
		awaitEviction(t, c)
		restarts := 0
		for range rig.Rounds(t, 1, 3) {
			for _, binary := range []string{rig.Binary(t), released} {
				for _, n := range c.Nodes {
					must(t, n.Stop(waitTimeout))
					n.Place.Binary = binary
					must(t, n.Start())
					restarts++
					spreadLeaders(t, c, events.Name, production.Tiered.Name, table.Name, kafka.OffsetsTopic)
					must(t, load.WaitAcks(300, waitTimeout))
					must(t, updates.Go(50, waitTimeout))
					// Writes would also succeed if the followers of one version had dropped out of the ISR.
					must(t, c.WaitISR(waitTimeout, events.Name, production.Tiered.Name, table.Name, kafka.OffsetsTopic))
				}
			}
		}
		commits := stopCommits()
		checkTable(t, updates)
		result := audit(t, c, load, ledger, topics).Result("the last release is upgraded and rolled back under load", seed)
		result.Rounds, result.Seconds = restarts, time.Since(began).Seconds()
		result.Figures = fmt.Sprintf("also %d writes to a compacted topic and %d offset commits", updates.Acks(), commits)
		rig.Record(t, result)
	})
}

func checkTable(t *testing.T, updates *compact.Load) {
	must(t, updates.Pause(waitTimeout))
	for tp := range updates.Ledgers {
		must(t, updates.Read(tp, waitTimeout))
	}
	if verdict, _ := updates.Seen(); verdict.Anomalies() > 0 {
		t.Errorf("the compacted topic has %v, such as:\n%s", verdict.Counts, strings.Join(verdict.Examples, "\n"))
	}
}

// startCommits commits rising offsets for several groups in turn. The function that it returns stops the commits,
// and returns their number.
func startCommits(t *testing.T, c *production.Cluster) func() int64 {
	return startCommitter(t, c, 30*time.Second).stop
}

// commitGroups is the number of groups for which a committer commits.
const commitGroups = 6

// committer calls commit in a loop, and fails the test at the first error.
type committer struct {
	options []kgo.Opt
	admin   *kadm.Client // It is nil until the next request.
	count   atomic.Int64
	cancel  context.CancelFunc
	loop    sync.WaitGroup
}

func startCommitter(t *testing.T, c *production.Cluster, requestTimeout time.Duration) *committer {
	running, cancel := context.WithCancel(t.Context())
	m := &committer{cancel: cancel,
		options: rig.Options(c.Addr(), kgo.RequestTimeoutOverhead(requestTimeout), kgo.DialTimeout(requestTimeout), kgo.RequestRetries(1))}
	t.Cleanup(func() { m.stop() })
	must(t, m.commit(t.Context(), 0)) // The first commit creates the offsets topic.
	m.loop.Go(func() {
		for n := m.count.Add(1); running.Err() == nil; n = m.count.Add(1) {
			if err := m.commit(t.Context(), n); err != nil && t.Context().Err() == nil {
				t.Errorf("commit %d: %v", n, err)
				return
			}
			time.Sleep(20 * time.Millisecond)
		}
	})
	return m
}

func (m *committer) stop() int64 {
	m.cancel()
	m.loop.Wait()
	m.disconnect()
	return m.count.Load()
}

func (m *committer) disconnect() {
	if m.admin != nil {
		m.admin.Close()
		m.admin = nil
	}
}

// send retries a request, with a new client after each network error. franz-go would keep sending OffsetFetch to a
// coordinator that is down.
func (m *committer) send(ctx context.Context, request func() error) error {
	return retry(ctx, func() (err error) {
		if m.admin == nil {
			if m.admin, err = kadm.NewOptClient(m.options...); err != nil {
				return err
			}
		}
		err = request()
		if _, isCode := errors.AsType[*kerr.Error](err); err != nil && !isCode {
			m.disconnect()
		}
		return err
	})
}

// commit commits the offset n for the group whose turn it is, after checking that the group's last commit is still there.
//
// The offsets are for a topic without writes. After a log was truncated, brokers may lower an offset that is beyond its end.
func (m *committer) commit(ctx context.Context, n int64) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	group := fmt.Sprint("app-", n%commitGroups)
	if last := n - commitGroups; last >= 0 {
		var fetched kadm.OffsetResponses
		err := m.send(ctx, func() (err error) {
			fetched, err = m.admin.FetchOffsets(ctx, group)
			return cmp.Or(err, fetched.Error())
		})
		if err != nil {
			return err
		}
		if got, ok := fetched.Lookup(production.Orders.Name, 0); !ok || got.At != last {
			return fmt.Errorf("group %s has %+v, although offset %d was acknowledged", group, got, last)
		}
	}
	var offsets kadm.Offsets
	offsets.AddOffset(production.Orders.Name, 0, n, -1)
	return m.send(ctx, func() error { return m.admin.CommitAllOffsets(ctx, group, offsets) })
}

// retry repeats a request after network errors and retriable error codes. franz-go gives up when a coordinator
// refuses connections.
func retry(ctx context.Context, request func() error) error {
	for ; ; time.Sleep(50 * time.Millisecond) {
		err := request()
		code, isCode := errors.AsType[*kerr.Error](err)
		if err == nil || ctx.Err() != nil || isCode && !code.Retriable {
			return err
		}
	}
}
