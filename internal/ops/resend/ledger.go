package resend

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// entryVersion is the format version of resend ledger entries, which docs/internals/format/resend-ledger.md
// describes.
const entryVersion = 1

// entry is the JSON value of a record in the resend ledger: either a claim or an outcome. The record's key is the
// group name.
type entry struct {
	Version int       `json:"version"`
	Claim   *claimSet `json:"claim,omitempty"`
	Outcome *outcome  `json:"outcome,omitempty"`
}

// claimSet is a set of dead letters from one partition of the dead letter topic, which a run claims and resends
// under one producer id.
type claimSet struct {
	Seen     int64  `json:"seen"` // Seen is the offset up to which the claim's writer had read the ledger.
	Producer int64  `json:"producer_id"`
	Epoch    int16  `json:"producer_epoch"`
	TopicID  []byte `json:"topic_id"` // TopicID is the id of the dead letter topic.
	// Ends holds the end offsets of the dead letter topic's partitions when the run began.
	Ends      []int64         `json:"ends"`
	Partition int32           `json:"partition"`
	Batches   []*claimedBatch `json:"parcels"`

	at      int64           // at is the offset of this claim in the ledger.
	written kafka.Timestamp // written is the timestamp of the claim's record.
}

// claimedBatch is the part of a claim that is resent to one destination partition, as a single record batch.
type claimedBatch struct {
	Topic        string  `json:"topic"`
	Partition    int32   `json:"partition"`
	Offsets      []int64 `json:"offsets"`      // Offsets holds the offsets of the dead letters, in ascending order.
	Fingerprints []byte  `json:"fingerprints"` // Fingerprints holds the concatenated fingerprints of the dead letters.

	claim *claimSet
	state state
	role  role
	err   error // err is the reason why this run could not finish sending the batch.
}

type state uint8

const (
	open state = iota // open means that the batch has no outcome yet, and may or may not be stored.
	sent
	returned // returned means that the batch was abandoned, and its dead letters may be claimed again.
)

// role says how a claimed batch relates to the current run.
type role uint8

const (
	foreign   role = iota
	own            // own means that the current run has claimed the batch.
	inherited      // inherited means that another run's batch had no outcome when the current run began.
)

// outcome is a ledger entry that records which batches of a claim were sent or abandoned. It names the claim by its
// ledger offset, and the batches by their index.
type outcome struct {
	Claim    int64 `json:"claim"`
	Sent     []int `json:"sent,omitempty"`
	Returned []int `json:"returned,omitempty"`
}

func parseEntry(value []byte) (e entry, err error) {
	if err := json.Unmarshal(value, &e); err != nil {
		return e, err
	}
	switch {
	case e.Version != entryVersion:
		return e, fmt.Errorf("it has version %d, and this program reads %d", e.Version, entryVersion)
	case (e.Claim == nil) == (e.Outcome == nil):
		return e, errors.New("it is neither a claim nor an outcome")
	case e.Claim != nil && slices.ContainsFunc(e.Claim.Batches, isMalformed):
		return e, errors.New("a parcel is malformed")
	}
	return e, nil
}

func isMalformed(p *claimedBatch) bool {
	return p == nil || p.Partition < 0 || len(p.Offsets) == 0 || !slices.IsSorted(p.Offsets) ||
		len(p.Fingerprints) != len(p.Offsets)*len(fingerprint{})
}

// topicOffsets holds a topic's id, and the log start and end offsets of its partitions when a run began.
type topicOffsets struct {
	id           [16]byte
	starts, ends []int64
}

// mayOverlap reports whether the claim l may cover a dead letter that the topic still holds.
func (x topicOffsets) mayOverlap(l *claimSet) bool {
	for p, end := range l.Ends {
		if p < len(x.starts) && end > x.starts[p] {
			return true
		}
	}
	return false
}

// ledger is the state built from one group's entries in the resend ledger topic: which dead letters are claimed or
// sent.
type ledger struct {
	topicOffsets
	next    int64     // next is the first offset of the ledger topic that has not been read.
	last    *claimSet // last is the latest valid claim.
	open    map[int64]*claimSet
	batchOf map[fingerprint]*claimedBatch // batchOf maps a fingerprint to the latest batch that claimed it.
	// earlier maps a fingerprint to the last sent batch before the one in batchOf. Few fingerprints have such a
	// batch.
	earlier map[fingerprint]*claimedBatch
	// copied holds the claims that name a dead letter topic with another id.
	copied copiedClaims
	// sentAndDeleted counts the dead letters that were sent, and that the dead letter topic has deleted since.
	// deletedOf holds, by the offset of a claim, the number of deleted dead letters in each batch without an outcome.
	sentAndDeleted int64
	deletedOf      map[int64]map[int]int
}

func newLedger(x topicOffsets) *ledger {
	return &ledger{topicOffsets: x, open: map[int64]*claimSet{}, batchOf: map[fingerprint]*claimedBatch{},
		earlier: map[fingerprint]*claimedBatch{}, deletedOf: map[int64]map[int]int{}}
}

// applyClaim applies the claim at the ledger offset `at`, and reports whether it is valid. A claim is invalid if
// its writer had not read the previous valid claim.
func (g *ledger) applyClaim(at int64, l *claimSet) bool {
	if g.last != nil && l.Seen <= g.last.at {
		return false
	}
	g.last, l.at = l, at
	if !slices.Equal(l.TopicID, g.id[:]) {
		g.copied.add(l)
		return true
	}
	g.noteDeleted(l)
	if !g.mayOverlap(l) {
		return true
	}
	g.open[at] = l
	for _, p := range l.Batches {
		p.claim = l
		for one := range slices.Chunk(p.Fingerprints, len(fingerprint{})) {
			if before := g.batchOf[fingerprint(one)]; before != nil && before.state == sent {
				g.earlier[fingerprint(one)] = before
			}
			g.batchOf[fingerprint(one)] = p
		}
	}
	return true
}

// noteDeleted notes how many dead letters of each batch of the claim l lie below the log start offset.
func (g *ledger) noteDeleted(l *claimSet) {
	if l.Partition < 0 || int(l.Partition) >= len(g.starts) {
		return
	}
	for i, p := range l.Batches {
		if n, _ := slices.BinarySearch(p.Offsets, g.starts[l.Partition]); n > 0 {
			if g.deletedOf[l.at] == nil {
				g.deletedOf[l.at] = map[int]int{}
			}
			g.deletedOf[l.at][i] = n
		}
	}
}

func (g *ledger) applyOutcome(o *outcome) {
	deleted := g.deletedOf[o.Claim]
	for _, i := range o.Sent {
		g.sentAndDeleted += int64(deleted[i])
		delete(deleted, i)
	}
	if len(deleted) == 0 {
		delete(g.deletedOf, o.Claim)
	}
	g.copied.applyOutcome(o)
	l := g.open[o.Claim]
	if l == nil {
		return
	}
	for i, p := range l.Batches {
		switch {
		case slices.Contains(o.Sent, i):
			p.state = sent
		case slices.Contains(o.Returned, i) && p.state == open:
			p.state = returned
		}
	}
	if !slices.ContainsFunc(l.Batches, func(p *claimedBatch) bool { return p.state == open }) {
		delete(g.open, o.Claim)
	}
}

// covering returns the open or sent batch that contains the dead letter l or a duplicate of it, or nil if there is
// none. A dead letter written after that batch's run began is not a duplicate: the group may have been reset, and
// the record may have failed again.
func (g *ledger) covering(l *deadLetter) *claimedBatch {
	for _, p := range []*claimedBatch{g.earlier[l.fingerprint], g.batchOf[l.fingerprint]} {
		if p != nil && p.state != returned && int(l.partition) < len(p.claim.Ends) && l.offset < p.claim.Ends[l.partition] {
			return p
		}
	}
	return nil
}

func (p *claimedBatch) has(l *deadLetter) bool {
	return p.claim.Partition == l.partition && slices.Contains(p.Offsets, l.offset)
}
