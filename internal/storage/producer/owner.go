package producer

import (
	"unique"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Owner is who writes as a producer, in the size of a pointer. The zero Owner stands for
// batches that nobody is asked about.
type Owner struct {
	principal unique.Handle[kafka.Principal]
}

// OwnerOf returns the owner for a principal.
func OwnerOf(p kafka.Principal) Owner { return Owner{unique.Make(p)} }

// Admits reports whether who may write a batch: an epoch of a producer belongs to the first
// who writes in it here. A new epoch may have a new owner.
func (t *Table) Admits(h record.Header, who Owner) bool {
	e := t.get(h.ProducerID)
	return who == Owner{} || !h.HasProducer() || e == nil || e.epoch != h.ProducerEpoch || e.owner == Owner{} || e.owner == who
}

// Owns reports whether it is known that who wrote in the batch's epoch of its producer.
func (t *Table) Owns(h record.Header, who Owner) bool {
	e := t.get(h.ProducerID)
	return e != nil && e.epoch == h.ProducerEpoch && e.owner == who
}

// Own notes who wrote a batch that Admits has let pass and that is in the log. Apply forgets
// it, for what another leader wrote has another owner.
func (t *Table) Own(h record.Header, who Owner) {
	if e := t.get(h.ProducerID); e != nil && e.epoch == h.ProducerEpoch && who != (Owner{}) {
		e.owner = who
	}
}
