//go:build rig

package production_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/compact"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

var table = rig.Topic{Name: "app-table", Partitions: 3, Replicas: 3, Configs: map[string]string{
	"cleanup.policy": "compact", "segment.ms": "2000", "min.cleanable.dirty.ratio": "0.01"}}

// The brokers of release 0.4.0 are upgraded one by one under load, and rolled back. A full run does that three times.
// After each restart every broker leads partitions, so each version replicates from the other.
func TestUpgradeInProduction(t *testing.T) {
	released := rig.BinaryOf(t, rig.TieringRelease)
	o := production.Options{RoundTrip: betweenZones, Binary: released, DiskMiB: 1024, Set: []string{"log.cleaner.backoff.ms=1000"}}
	production.Run(t, o, func(c *production.Cluster) {
		began, seed, ledger, topics := time.Now(), rig.Seed(t), rig.NewLedger(), []rig.Topic{events, production.Tiered}
		must(t, c.CreateTopics(events, table))
		load := rig.StartLoad(t, c.Addr(), ledger, seed, []rig.WriterSpec{
			{Name: "small", Topics: topics, SizeMin: 16, SizeMax: 500, Window: 64, Rate: 100},
			{Name: "large", Topics: topics, SizeMin: 50 << 10, SizeMax: 500 << 10, Window: 8, Rate: 3}})
		defer load.Stop()
		load.StopAskingForEnds()
		updates := compact.StartLoad(t, c.Addr(), seed, []rig.Topic{table},
			compact.WriterProfile{Codec: kgo.NoCompression(), Keys: 20, Size: 300, Burst: 5, Pace: 50 * time.Millisecond, Keep: 50})
		stopCommits := startCommits(t, c)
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
		result := audit(t, c, load, ledger, topics).Result("release 0.4.0 is upgraded and rolled back under load", seed)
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
	admin := kadm.NewClient(rig.NewClient(t, c.Addr(), kgo.RequestTimeoutOverhead(30*time.Second)))
	must(t, commit(t.Context(), admin, 0)) // The first commit creates the offsets topic.
	running, stop := context.WithCancel(t.Context())
	var group errgroup.Group
	count := int64(1)
	group.Go(func() error {
		for ; running.Err() == nil; count++ {
			if err := commit(t.Context(), admin, count); err != nil {
				return fmt.Errorf("commit %d: %w", count, err)
			}
			time.Sleep(20 * time.Millisecond)
		}
		return nil
	})
	return func() int64 {
		stop()
		must(t, group.Wait())
		return count
	}
}

// commit commits the offset n for the group whose turn it is, after checking that the group's last commit is still there.
func commit(ctx context.Context, admin *kadm.Client, n int64) error {
	const groups = 6
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	group := fmt.Sprint("app-", n%groups)
	if last := n - groups; last >= 0 {
		var fetched kadm.OffsetResponses
		err := retry(ctx, func() (err error) {
			fetched, err = admin.FetchOffsets(ctx, group)
			return cmp.Or(err, fetched.Error())
		})
		if err != nil {
			return err
		}
		if got, ok := fetched.Lookup(events.Name, 0); !ok || got.At != last {
			return fmt.Errorf("group %s has %+v, although offset %d was acknowledged", group, got, last)
		}
	}
	var offsets kadm.Offsets
	offsets.AddOffset(events.Name, 0, n, -1)
	return retry(ctx, func() error { return admin.CommitAllOffsets(ctx, group, offsets) })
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
