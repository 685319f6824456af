package lag

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/position"
	"holdfast/internal/ops/txns"
)

// BlockingTxn is an open transaction that a group waits for, because it holds back the last stable offset or has
// pending offset commits.
type BlockingTxn struct {
	ID       string `json:"transactional_id"` // ID is empty if no broker knows the transactional id.
	Producer int64  `json:"producer_id"`
	State    string `json:"state"`
	Began    int64  `json:"began_ms"` // Began is a Unix time in milliseconds.
	AgeMs    int64  `json:"age_ms"`
	Name     string `json:"-"` // Name is the transaction's display name.
}

func blockingTxnOf(t *txns.Transaction) BlockingTxn {
	return BlockingTxn{ID: t.ID, Producer: t.Producer, State: t.State, Began: t.Began, AgeMs: t.AgeMs, Name: t.Name()}
}

// Pending is an offset that an open transaction has committed for a group. A member that is assigned the partition
// waits until the transaction has ended.
type Pending struct {
	TopicPartition
	Offset int64 `json:"offset"`
	// By is the transaction. Its Began and AgeMs refer to the offset commit, not to the transaction's start.
	By BlockingTxn `json:"transaction"`
}

// findTransactions adds to each group the transactions that hold back its last stable offsets, and its pending
// offsets, oldest first. The brokers' transaction reports are fetched only if some group needs them.
func (s Source) findTransactions(ctx context.Context, list []Group) (gaps []FailedLookup) {
	isHeld := slices.ContainsFunc(list, func(g Group) bool { return g.WaitsForTransactions() && g.has(PartitionLag.IsHeld) })
	unstable := s.unstable(ctx, list)
	if !isHeld && len(unstable) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(2*position.OffsetsMax, 2*s.Timeout))
	defer cancel()
	found, err := txns.Survey(ctx, s.Conn, s.admin())
	if err != nil && isHeld {
		gaps = append(gaps, FailedLookup{What: LookupOpenTxns, Err: err})
	}
	if err != nil && len(unstable) > 0 {
		gaps = append(gaps, FailedLookup{What: LookupPendingOffsets, Err: err})
	}
	if err != nil {
		return gaps
	}
	for i := range list {
		g := &list[i]
		g.applyBlockingTxns(found)
		if partitions := unstable[g.Group]; len(partitions) > 0 {
			if g.applyPendingOffsets(found, s.Conn.Clock.Now().UnixMilli()); len(g.Pending) == 0 {
				gaps = append(gaps, FailedLookup{What: LookupPendingOwner, Group: g.Group, Partitions: partitions})
			}
		}
	}
	return gaps
}

// unstable returns, for each group, the partitions that have pending transactional offset commits.
func (s Source) unstable(ctx context.Context, list []Group) map[string][]TopicPartition {
	ctx, cancel := context.WithTimeout(ctx, min(2*position.OffsetsMax, s.Timeout))
	defer cancel()
	var names []string
	for i := range list {
		names = append(names, list[i].Group)
	}
	found := map[string][]TopicPartition{}
	for _, g := range s.admin().FetchManyOffsets(kadm.RequireStable(ctx), names...) {
		for _, o := range g.Fetched.Sorted() {
			if errors.Is(o.Err, kerr.UnstableOffsetCommit) {
				found[g.Group] = append(found[g.Group], TopicPartition{o.Topic, o.Partition})
			}
		}
	}
	return found
}

func (g *Group) applyBlockingTxns(found *txns.Findings) {
	for i := range g.Offsets {
		p := &g.Offsets[i]
		if !p.IsHeld() {
			continue
		}
		if t := found.Blocking(p.Topic, p.Partition, p.Stable); t != nil {
			p.HeldBy = new(blockingTxnOf(t))
		}
	}
}

func (g *Group) applyPendingOffsets(found *txns.Findings, nowMs int64) {
	for _, p := range found.Pending {
		if p.Group != g.Group {
			continue
		}
		at := slices.IndexFunc(found.List, func(t *txns.Transaction) bool { return t.Producer == int64(p.Producer) })
		if at < 0 { // The transaction has ended meanwhile.
			continue
		}
		by := blockingTxnOf(found.List[at])
		by.Began, by.AgeMs = nowMs-p.AgeMs, p.AgeMs
		g.Pending = append(g.Pending, Pending{TopicPartition: TopicPartition{p.Topic, int32(p.Partition)}, Offset: int64(p.Offset), By: by})
	}
}

// OldestPending returns the transaction with the group's oldest pending offset, and the partitions for which that
// transaction has pending offsets. Only the oldest matters, because a busy group always has some recent ones.
func (g *Group) OldestPending() (oldest *BlockingTxn, partitions []TopicPartition) {
	if len(g.Pending) == 0 {
		return nil, nil
	}
	for _, p := range g.Pending {
		if p.By.Producer == g.Pending[0].By.Producer {
			partitions = append(partitions, p.TopicPartition)
		}
	}
	return &g.Pending[0].By, partitions
}
