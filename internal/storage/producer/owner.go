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

// Admits reports whether the principal `who` may write the batch. A producer epoch belongs to the first principal
// that writes with it to this partition. A new producer epoch may have a new owner.
func (t *Table) Admits(h record.Header, who Owner) bool {
	e := t.get(h.ProducerID)
	return who == Owner{} || !h.HasProducer() || e == nil || e.epoch != h.ProducerEpoch || e.owner == Owner{} || e.owner == who
}

// Owns reports whether the principal `who` is known to have written with the batch's producer id and epoch.
func (t *Table) Owns(h record.Header, who Owner) bool {
	e := t.get(h.ProducerID)
	return e != nil && e.epoch == h.ProducerEpoch && e.owner == who
}

// Own records the principal that wrote a batch, after Admits accepted the batch and it was appended. Apply clears
// the owner, because a batch that another leader appended may have a different owner.
func (t *Table) Own(h record.Header, who Owner) {
	if e := t.get(h.ProducerID); e != nil && e.epoch == h.ProducerEpoch && who != (Owner{}) {
		e.owner = who
	}
}
