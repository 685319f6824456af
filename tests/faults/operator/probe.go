package operator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
)

const (
	group        = "operator"
	offsetsTopic = "__consumer_offsets"
	// offsetsKept is how long a committed offset must survive. It is below the shortest possible
	// offsets.retention.minutes.
	offsetsKept = 50 * time.Second
)

// commit is an acknowledged offset commit of the test's consumer group.
type commit struct {
	offset int64
	at     time.Time
}

// probeWithout kills the broker n as soon as `cluster health` succeeds, checks that the cluster still serves
// requests, and restarts the broker.
func (r *Run) probeWithout(n *cluster.Node) error {
	if err := r.awaitHealth(); err != nil {
		return err
	}
	r.logf("broker %d is killed for a probe", n.ID)
	n.Kill()
	if err := r.probe(n.ID); err != nil {
		return fmt.Errorf("without broker %d: %w", n.ID, err)
	}
	if err := n.Launch(); err != nil {
		return err
	}
	return r.awaitHealth()
}

// probe checks that a new record can be written to and read from every partition, and that an offset can be
// committed. It skips the partitions that cannot reach min.insync.replicas without the broker `down`.
func (r *Run) probe(down kafka.BrokerID) error {
	begun := map[*writer]int{}
	for _, w := range r.load.writers {
		begun[w] = w.written()
	}
	for _, w := range r.load.writers {
		err := r.cluster.Await(serveLimit, func(ctx context.Context) error { return r.serves(ctx, w, begun[w], down) })
		if err != nil {
			return fmt.Errorf("%w: %s: %w", ErrNotServing, w.TopicPartition, err)
		}
	}
	var read int64
	err := r.retryAdmin(serveLimit, func(ctx context.Context, admin *kadm.Client) (err error) {
		read, err = r.probeCommit(ctx, admin, down)
		return err
	})
	if err != nil {
		return fmt.Errorf("%w: the group: %w", ErrNotServing, err)
	}
	if read != noOffset {
		return fmt.Errorf("%w: the group's offset is %d, after a commit of %d", ErrDataLost, read, r.commit.offset)
	}
	return nil
}

func (r *Run) serves(ctx context.Context, w *writer, from int, down kafka.BrokerID) error {
	p, err := r.cluster.Partition(ctx, w.TopicPartition)
	if err != nil || requiresBroker(p, down) {
		return err
	}
	index, offset := w.newest()
	if index < from {
		w.Lock()
		defer w.Unlock()
		return fmt.Errorf("no write is acknowledged (%s); the last refusal: %v", p, w.lastErr)
	}
	if p.Leader == kafka.NoBroker {
		return fmt.Errorf("nobody leads: %s", p)
	}
	_, err = read(r.cluster.Node(p.Leader), w, offset, offset+1)
	return err
}

// requiresBroker reports whether the broker hosts a replica of the partition, and min.insync.replicas requires all
// replicas.
func requiresBroker(p cluster.Partition, id kafka.BrokerID) bool {
	needsAll := func(h cluster.Replica) bool { return h.MinISR >= len(p.Replicas) }
	return slices.Contains(p.Replicas, id) && slices.ContainsFunc(p.Held, needsAll)
}

// probeCommit fetches the group's committed offset, and then commits the next offset. If the fetched offset is
// below the last acknowledged commit, it returns the fetched offset. Otherwise it returns noOffset.
func (r *Run) probeCommit(ctx context.Context, admin *kadm.Client, down kafka.BrokerID) (wrong int64, err error) {
	if down != kafka.NoBroker {
		list, err := r.cluster.Partitions(ctx, offsetsTopic)
		if err != nil || slices.ContainsFunc(list, func(p cluster.Partition) bool { return requiresBroker(p, down) }) {
			return noOffset, err
		}
	}
	fetched, err := admin.FetchOffsets(ctx, group)
	if err != nil {
		return noOffset, err
	}
	got, _ := fetched.Lookup(topics[0].Name, 0) // A missing offset is treated as 0.
	if got.At < r.commit.offset && time.Since(r.commit.at) < offsetsKept {
		return max(got.At, 0), got.Err
	}
	next := commit{offset: r.commit.offset + 1, at: time.Now()}
	var offsets kadm.Offsets
	offsets.AddOffset(topics[0].Name, 0, next.offset, -1)
	if err := admin.CommitAllOffsets(ctx, group, offsets); err != nil {
		return noOffset, err
	}
	r.commit = next
	return noOffset, nil
}
