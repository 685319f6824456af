package cleaner

import (
	"holdfast/internal/platform/plant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
)

// Faults are planted on purpose, to prove that tests and receipts can fail. The zero value plants none.
type Faults struct {
	plant.None[bool]
	// Collide has a round take different keys for one. NoReceipt lets it count without a comparison,
	// and ReceiptFromMap has the receipt see the keys as the round does.
	Collide, NoReceipt, ReceiptFromMap bool
	// AbortedSupersede has round and receipt know of no aborted transaction, and ForgetBatches of no
	// batch that a producer may send again.
	AbortedSupersede, ForgetBatches bool
	// OwnHorizon removes a tombstone when its time is over, whatever other replicas have.
	OwnHorizon bool
	// PassOpen cleans as if open transactions were committed. DropMarkers removes markers whose records stay.
	PassOpen, DropMarkers bool
	// Of a round with several passes: SkipClean marks nothing in the clean part, and MarkNeighbour the wrong record there.
	// ForgetUnmarked begins another pass although the marks are full. UnusedAhead does not tell the ledger of
	// records that supersede others from beyond the end of the round.
	SkipClean, MarkNeighbour, ForgetUnmarked, UnusedAhead bool
}

// bend edits what a round and its receipt go by.
func (f Faults) bend(round, receipt *compaction.Terms) {
	round.Secret.Blurred = f.Collide
	if f.ReceiptFromMap {
		receipt.Secret = round.Secret
	}
	if f.Plants(f.AbortedSupersede) {
		round.Transactions, receipt.Transactions = compaction.Transactions{}, compaction.Transactions{}
	}
	if f.ForgetBatches {
		round.Repeatable, receipt.Repeatable = nil, nil
	}
}

func (f Faults) everywhere(told, high kafka.Offset) kafka.Offset {
	if f.OwnHorizon {
		return high
	}
	return told
}

// stable is up to where a round may clean.
func (f Faults) stable(t *compaction.Transactions) kafka.Offset {
	if f.Plants(f.PassOpen) {
		return t.Below
	}
	return t.Stable(t.Below)
}

// neighbour is the record that a round is shown.
func (f Faults) neighbour(x *record.Record) *record.Record {
	if f.Plants(f.MarkNeighbour) {
		return &record.Record{Key: x.Key, Offset: x.Offset + 1}
	}
	return x
}

func (f Faults) noReceipt() bool { return f.Plants(f.NoReceipt) }
