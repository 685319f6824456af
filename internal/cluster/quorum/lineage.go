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

// Nobody compares the only voter before it leads (recall.go). Restored from a backup, it writes other entries at offsets
// that observers have committed, perhaps in the same terms. So an observer looks at two places of the voter's log before it
// takes anything from a start of that voter:
//
//   - the voter's newest registration. It holds a random number, so two logs that share it are the same up to there.
//   - its own last committed entry. A backup from after that registration goes on in a later term.
//
// Where the voter has only a snapshot left of these, the observer looks for what cannot follow from its own image.
//
// Several voters may be restored together (history.go). Of them, an observer compares its own last entries.

// lineage is what an observer has found out about the log of its only voter.
type lineage struct {
	checked bool   // since this start, it has once held what is committed here
	fork    string // what to tell the operator while it does not; empty: nothing
}

// holdings is what a member has, for a comparison outside the loop.
type holdings struct {
	voter   kafka.BrokerID // the only one
	image   *meta.Image    // committed
	term    uint64         // of the image's last entry
	entries []*pb.Entry    // without gaps; the last ones may not be known to be committed
}

// guardedVoter is the only voter, where this member observes it; otherwise NoBroker.
func (c *core) guardedVoter() kafka.BrokerID {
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

func (c *core) holdings() (holdings, error) {
	term, err := c.store.Term(uint64(c.image.Offset()))
	return holdings{voter: c.guardedVoter(), image: c.image, term: term, entries: slices.Clone(c.store.entries)}, err
}

// places are the offsets at which the voter's log is looked at.
func (h holdings) places() []kafka.Offset {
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

// forkError says why two logs are not of one history.
type forkError string

// Error is the reason.
func (e forkError) Error() string { return string(e) }

func forked(format string, args ...any) error { return forkError(fmt.Sprintf(format, args...)) }

// within judges what a node has answered to a pull from one of the places. forkError: its log lacks what is committed here.
// After another error nobody knows.
func (h holdings) within(node kafka.BrokerID, from kafka.Offset, p Pulled) error {
	if p.Snapshot != nil {
		snap, err := decodeSnapshot(p.Snapshot)
		if err != nil {
			return err
		}
		return h.leadsTo(snap)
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
	if err := h.agreesWith(theirs); err != nil {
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

// registers reports whether the entry has this registration.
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

// agreesWith compares committed entries of another member with those that are here.
func (h holdings) agreesWith(theirs []*pb.Entry) error {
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
			return nil // a later leader may replace what is not committed
		}
		if own.GetTerm() != x.GetTerm() || !bytes.Equal(own.GetData(), x.GetData()) {
			return forked("the two logs differ in entry %d", at)
		}
	}
	return nil
}

// leadsTo looks in a snapshot from one of the places or later for what no entries could have made of the image here.
func (h holdings) leadsTo(snap snapshot) error {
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
				// A deletion raises the first leader epoch above those of the topic.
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

// covers judges, for the only voter, what another broker has answered to a pull. Whatever is committed anywhere was stored
// here first. forkError: not so.
func (h holdings) covers(from kafka.Offset, p Pulled) error {
	last := h.image.Offset()
	if n := len(h.entries); n > 0 {
		last = max(last, kafka.Offset(h.entries[n-1].GetIndex()))
	}
	if p.Committed-1 > last {
		return forked("its log goes to entry %d, and this one to %d", p.Committed-1, last)
	}
	if p.Snapshot == nil && len(p.Entries) == 0 {
		return nil // it is joining
	}
	if p.Snapshot == nil {
		theirs, err := p.decode(from)
		if err != nil {
			return err
		}
		return h.agreesWith(theirs)
	}
	snap, err := decodeSnapshot(p.Snapshot)
	if err != nil || snap.image.Offset() > h.image.Offset() {
		return err
	}
	theirs := holdings{voter: kafka.NoBroker, image: snap.image, term: snap.term}
	if err := theirs.leadsTo(snapshot{index: uint64(h.image.Offset()), term: h.term, image: h.image}); isFork(err) {
		return forked("its snapshot at %d does not lead to the metadata here", snap.index)
	}
	return nil
}

func isFork(err error) bool {
	_, is := errors.AsType[forkError](err)
	return is
}

// sayWayOut is what to do when the only voter lacks what an observer has committed.
func sayWayOut(voter, observer kafka.BrokerID) string {
	return fmt.Sprintf("Stop all brokers, run `holdfast cluster recover` on the directory of broker %d and start it, "+
		"then start broker %d on an empty directory. To keep the older copy instead, and lose what it lacks, "+
		"start broker %d on an empty directory", observer, voter, observer)
}
