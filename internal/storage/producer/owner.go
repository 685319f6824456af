package producer

import (
	"unique"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Owner is a pointer-sized handle for the principal that writes with a producer id. The zero Owner stands for
// batches whose ownership is not checked.
type Owner struct {
	principal unique.Handle[kafka.Principal]
}

// OwnerOf returns the Owner handle for a principal.
func OwnerOf(p kafka.Principal) Owner { return Owner{unique.Make(p)} }

// ownerOf returns the principal that owns the batch's producer id and epoch. It is zero if nobody is known to, as after a
// failover.
func (t *Table) ownerOf(h *record.Header) Owner {
	if e := t.get(h.ProducerID); e != nil && e.epoch == h.ProducerEpoch {
		return e.owner
	}
	return Owner{}
}

// Own gives the producer epoch of an appended or acknowledged batch to its sender, unless the epoch has an owner. Apply clears
// the owner, because a batch that another leader appended may have a different owner.
func (t *Table) Own(h record.Header, who Owner) {
	if who == (Owner{}) {
		return
	}
	if e := t.get(h.ProducerID); e != nil && e.epoch == h.ProducerEpoch && e.owner == (Owner{}) {
		e.owner = who
	}
}
