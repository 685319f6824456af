package quorum

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// No other voter checks a sole voter before it leads (recall.go). If it was restored from a backup, it writes
// different entries at offsets that observers have committed, possibly in the same terms. After each start of that
// voter, an observer therefore checks two offsets of the voter's log before it accepts any metadata:
//
//   - The voter's newest registration. It contains a random number, so two logs that share it are identical up to
//     that entry.
//   - The observer's last committed entry. A backup taken after that registration continues in a later term.
//
// If the voter has these offsets only in a snapshot, the observer looks for state that cannot follow from its own
// image.
//
// Several voters may also be restored together (history.go). With several voters, an observer compares its own last
// entries.

// forkCheck is the result of an observer's comparison of its own metadata log with the voter's log.
type forkCheck struct {
	// checked is true if the voter's log was found, since this process started, to contain all locally committed
	// entries.
	checked bool
	fork    string // fork is the operator message while the voter's log lacks locally committed entries, and otherwise empty.
}

// logView is a copy of a member's metadata log state, so that it can be compared with another log outside the Raft
// loop.
type logView struct {
	voter   kafka.BrokerID // voter is the sole voter that this member observes, or NoBroker.
	image   *meta.Image    // image is the committed metadata.
	term    uint64         // term is the term of the image's last entry.
	entries []*pb.Entry    // entries are contiguous. The last of them may not be known to be committed.
}

// observedSoleVoter returns the quorum's only voter if this member is an observer and there is exactly one voter.
// Otherwise it returns NoBroker.
func (c *core) observedSoleVoter() kafka.BrokerID {
	if _, member := c.store.membership.find(c.id); member || c.o.Puller == nil {
		return kafka.NoBroker
	}
	for _, x := range c.store.membership.members {
		if c.store.membership.isAlone(x.raftID) {
			return x.node
		}
	}
	return kafka.NoBroker
}

func (c *core) logView() (logView, error) {
	term, err := c.store.Term(uint64(c.image.Offset()))
	return logView{voter: c.observedSoleVoter(), image: c.image, term: term, entries: slices.Clone(c.store.entries)}, err
}

// probeOffsets returns the offsets at which an observer compares the voter's log with its own, highest first.
func (h logView) probeOffsets() []kafka.Offset {
	if b := h.image.Broker(h.voter); b != nil && !b.IsExpected() && kafka.Offset(b.Epoch) < h.image.Offset() {
		return []kafka.Offset{h.image.Offset(), kafka.Offset(b.Epoch)}
	}
	if h.voter == kafka.NoBroker && len(h.entries) > 0 {
		if from := max(kafka.Offset(h.entries[0].GetIndex()), h.image.Offset()-summedEntries); from < h.image.Offset() {
			return []kafka.Offset{h.image.Offset(), from}
		}
	}
	return []kafka.Offset{h.image.Offset()}
}

// forkError explains why two metadata logs have different histories.
type forkError string

// Error returns the explanation.
func (e forkError) Error() string { return string(e) }

func forked(format string, args ...any) error { return forkError(fmt.Sprintf(format, args...)) }

// checkContainedIn checks a node's reply to a pull from one of the probeOffsets. It returns a forkError if the
// node's log lacks locally committed entries. Any other error means that the check was inconclusive.
func (h logView) checkContainedIn(node kafka.BrokerID, from kafka.Offset, p Pulled) error {
	if p.Snapshot != nil {
		snap, err := decodeSnapshot(p.Snapshot)
		if err != nil {
			return err
		}
		return h.checkSnapshot(snap)
	}
	theirs, err := p.decode(from)
	if err != nil {
		return err
	}
	if len(theirs) == 0 && node == h.voter && p.Leader() == node {
		return forked("its log ends at entry %d, and entry %d is committed here", p.Committed-1, h.image.Offset())
	}
	if len(theirs) == 0 {
		return fmt.Errorf("node %d is behind: %w", node, errPulled)
	}
	if err := h.checkEntries(theirs); err != nil {
		return err
	}
	b := h.image.Broker(h.voter)
	if b == nil || b.IsExpected() || kafka.Offset(b.Epoch) != from {
		return nil
	}
	if !registers(theirs[0], b) {
		return forked("entry %d is a start of broker %d here, and not there", from, b.ID)
	}
	return nil
}

// registers reports whether the log entry contains the registration of this incarnation of the broker.
func registers(x *pb.Entry, b *meta.Broker) bool {
	if x.GetType() != pb.EntryNormal {
		return false
	}
	records, err := decodeData(x)
	return err == nil && slices.ContainsFunc(records, func(r meta.Record) bool {
		other, ok := r.(*meta.Broker)
		return ok && other.Incarnation == b.Incarnation
	})
}

// checkEntries compares another member's committed entries with the local entries, and returns a forkError if they
// differ.
func (h logView) checkEntries(theirs []*pb.Entry) error {
	committed := uint64(h.image.Offset())
	for _, x := range theirs {
		at := x.GetIndex()
		if at == committed && x.GetTerm() != h.term {
			return forked("entry %d is of term %d here, and of term %d there", at, h.term, x.GetTerm())
		}
		if len(h.entries) == 0 || at < h.entries[0].GetIndex() || at > h.entries[len(h.entries)-1].GetIndex() {
			continue
		}
		own := h.entries[at-h.entries[0].GetIndex()]
		if own.GetTerm() != x.GetTerm() && at > committed {
			return nil // A later leader may replace uncommitted entries.
		}
		if own.GetTerm() != x.GetTerm() || !bytes.Equal(own.GetData(), x.GetData()) {
			return forked("the two logs differ in entry %d", at)
		}
	}
	return nil
}

// checkSnapshot returns a forkError if another member's snapshot holds state that no sequence of entries could have
// produced from the local image. The snapshot must be at or after one of the probeOffsets.
func (h logView) checkSnapshot(snap snapshot) error {
	committed := h.image.Offset()
	own, other := h.image.Broker(h.voter), snap.image.Broker(h.voter)
	if own != nil && other != nil && !own.IsExpected() && own.Incarnation != other.Incarnation {
		startedAgain := own.Starts == 0 || other.Starts > own.Starts || !slices.Equal(own.Directories, other.Directories)
		if kafka.Offset(other.Epoch) <= committed || !startedAgain {
			return forked("it knows another start of broker %d in the place of start %d", own.ID, own.Starts)
		}
	}
	if snap.image.Offset() < committed {
		return nil
	}
	if snap.term < h.term || snap.image.Offset() == committed && snap.term != h.term {
		return forked("entry %d is of term %d here, and its snapshot at %d of term %d", committed, h.term, snap.index, snap.term)
	}
	for t := range h.image.EachTopic() {
		later := snap.image.TopicByID(t.ID)
		for _, p := range t.Partitions {
			if later == nil {
				// Deleting a topic raises the cluster's first leader epoch above all epochs of that topic. If it is
				// not higher, the other log never had the topic.
				if h.image.FeatureLevel() >= meta.LevelRemade && p.LeaderEpoch >= snap.image.FirstLeaderEpoch() {
					return forked("it has never had topic %q", t.Name)
				}
			} else if q, ok := later.Partition(p.Index); !ok || q.PartitionEpoch < p.PartitionEpoch || q.LeaderEpoch < p.LeaderEpoch {
				return forked("it has an earlier state of partition %d of topic %q", p.Index, t.Name)
			}
		}
	}
	return nil
}

// checkContains is a sole voter's check of another broker's pull reply. Every committed entry was stored by the
// voter first, so it returns a forkError if the reply shows an entry that the voter lacks.
func (h logView) checkContains(from kafka.Offset, p Pulled) error {
	last := h.image.Offset()
	if n := len(h.entries); n > 0 {
		last = max(last, kafka.Offset(h.entries[n-1].GetIndex()))
	}
	if p.Committed-1 > last {
		return forked("its log goes to entry %d, and this one to %d", p.Committed-1, last)
	}
	if p.Snapshot == nil && len(p.Entries) == 0 {
		return nil // The other broker is still joining and has no metadata.
	}
	if p.Snapshot == nil {
		theirs, err := p.decode(from)
		if err != nil {
			return err
		}
		return h.checkEntries(theirs)
	}
	snap, err := decodeSnapshot(p.Snapshot)
	if err != nil || snap.image.Offset() > h.image.Offset() {
		return err
	}
	theirs := logView{voter: kafka.NoBroker, image: snap.image, term: snap.term}
	if err := theirs.checkSnapshot(snapshot{index: uint64(h.image.Offset()), term: h.term, image: h.image}); isFork(err) {
		return forked("its snapshot at %d does not lead to the metadata here", snap.index)
	}
	return nil
}

func isFork(err error) bool {
	_, is := errors.AsType[forkError](err)
	return is
}

// recoveryAdvice returns the operator's instructions for a sole voter that lacks metadata that an observer has
// committed.
func recoveryAdvice(voter, observer kafka.BrokerID) string {
	return fmt.Sprintf("Stop all brokers, run `holdfast cluster recover` on the directory of broker %d and start it, "+
		"then start broker %d on an empty directory. To keep the older copy instead, and lose what it lacks, "+
		"start broker %d on an empty directory", observer, voter, observer)
}
