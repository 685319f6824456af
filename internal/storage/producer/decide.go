package producer

import (
	"bytes"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Decide says what a partition does with a produced batch: append it, acknowledge it as a retry, or refuse it. It changes
// nothing. If it needs a fact that is too slow to find under the partition's lock, it asks for that fact, and the caller
// calls it again.
//
// These are all guards, in their order. The first one that fails refuses the batch.
//
//	    guard                                                                 a retry of a stored batch
//	1   no earlier batch has to be compared again, or sent in a new epoch     must pass it
//	2   the bytes are valid                                                   must pass it
//	3   the topic is neither a mirror nor deleted                             must pass it
//	4   this replica leads, and has enough in-sync replicas and disk space    must pass it
//	5   the conditions of an internal batch hold                              is never internal
//	6   a transactional batch belongs to the producer's current transaction   must pass it
//	7   a stored batch with the same sequence numbers has the same records    is acknowledged here
//	8   no failback has closed the topic, and no corruption hides an original skips it
//	9   the producer epoch belongs to no other user                           skips it
//	10  the producer is not fenced                                            skips it
//	11  the batch has the producer's next sequence number                     skips it
//	12  the records have the schema ids that the topic demands                skips it
//
// Guard 7 knows only the last five batches of the producer's current epoch, so any older retry counts as a new batch. A batch
// without a producer id passes guards 1, 7 and 9 to 11, and has no original. An internal batch has a producer id only if it is
// transactional, and is then appended after guard 6.
func Decide(p *Partition, b *Batch) Decision {
	// Guard 1. After KAFKA_STORAGE_ERROR, the earlier batch may be a retry that could not be compared, and the table would
	// forget its original if it accepted more batches. After UNKNOWN_PRODUCER_ID, the earlier batch comes again in a new
	// epoch, and must not end up behind this one.
	if code := b.Earlier.Refused; (code == kafka.ErrKafkaStorageError || code == kafka.ErrUnknownProducerID) &&
		!p.Plants(mutantOvertakesRefused) {
		return holdBack(code)
	}
	if b.Invalid != nil { // Guard 2.
		return reject(b.Invalid)
	}
	if code, message := p.checkPartition(b); code != kafka.ErrNone { // Guards 3 to 5.
		return refuse(code, message)
	}
	if b.Claim != nil { // Guard 6.
		if d := p.checkTransaction(b); d.Action == Refuse || b.Internal != nil {
			return d
		}
	}
	original, code := p.checkSequence(b) // The code is for guard 10 or guard 11.
	switch {
	case p.Plants(mutantSchemaIDsFirst) && b.checkSchemaIDs().Action != Append:
		return b.checkSchemaIDs()
	case original.Exists: // Guard 7.
		return p.decideRetry(b, original)
	case p.IsClosed: // Guard 8. A client whose retry was refused here would write the records again in the other cluster.
		return refuse(kafka.ErrPolicyViolation, closedMessage)
	case p.AwaitsRepair && b.Header.HasProducer(): // Guard 8. The batch may be a retry, which would be stored twice.
		return refuse(kafka.ErrKafkaStorageError, awaitsRepairMessage)
	case p.Table.isOwnedByAnother(&b.Header, b.Owner): // Guard 9.
		return refuse(kafka.ErrUnknownProducerID, "somebody else writes with this producer id and epoch")
	case code == kafka.ErrInvalidProducerEpoch, code == kafka.ErrInvalidTxnState: // Guard 10.
		return refuse(code, "")
	case code != kafka.ErrNone: // Guard 11.
		if d := p.decideOutOfOrder(b); d.Action != Append {
			return d
		}
	}
	return b.checkSchemaIDs() // Guard 12 is the last one, because it may wait for the schema registry.
}

// Decision is the result of Decide.
type Decision struct {
	Action Action
	// Code and Message are the response to a refused batch.
	Code      kafka.ErrorCode
	Message   string
	Rejection *record.Rejection // Rejection is set if guard 2 or guard 12 has refused the batch, and lists the records at fault.
	// IsHeldBack is true if the batch is refused only because of an earlier batch of its connection.
	IsHeldBack bool
	// IsOvertaken is true if the batch proves that its producer's open transaction has ended at the coordinator. The caller
	// passes that on with LeaderTxns.MarkOvertaken.
	IsOvertaken bool
	// Original is set for AcknowledgeRetry, CompareWithLog and CompareWithStore.
	Original Original
}

// Action is what the caller of Decide does next.
type Action uint8

// The first three actions are final. The others ask for a fact.
const (
	Refuse            Action = iota // Respond with Code and Message.
	Append                          // Append the batch.
	AcknowledgeRetry                // Append nothing, and respond with the offsets of Original when they are committed.
	CompareWithLog                  // Compare the batch with Original in the local log, and set Batch.Comparison.
	CompareWithStore                // Compare the batch with Original in the object store, and set Batch.Comparison.
	LookUpUnanswered                // Ask the batch's connection, and set Batch.Earlier.
	ValidateSchemaIDs               // Validate the records, and set Batch.SchemaIDs.
)

// Partition holds the facts about the replica that has received a batch. If IsLeader is false, only the first four fields
// are set.
type Partition struct {
	IsMirror    bool
	IsSuspended bool // The broker is cut off from the controller, and may have been replaced as the leader.
	IsDeleted   bool
	IsLeader    bool // The replica leads, and is not suspended.

	Epoch    kafka.LeaderEpoch
	IsClosed bool  // `holdfast mirror move-back` has closed the topic for writes.
	Failure  error // Failure is what has stopped the log or its data directory.
	// IsBehindStore is true if the object store has records at the log's next offsets.
	IsBehindStore bool
	IsBelowMinISR bool
	// IsDiskFull is true if only the disk's reserve is free. IsReserveSpent is true if too little of the reserve is left to
	// end transactions.
	IsDiskFull, IsReserveSpent bool
	// NeedsFullFollower is true if min.insync.replicas is reached only with a follower whose disk is full.
	NeedsFullFollower bool
	// RetentionRefusal is not empty while the disks are too full of records that retention.groups keeps.
	RetentionRefusal string
	HasLogAppendTime bool
	// AwaitsRepair is true if corruption hides batches from Table, and another replica may have them. With a single replica
	// they are gone, and a retry is their only copy.
	AwaitsRepair bool

	// Records below LogStart are deleted. From there to LocalStart, they are only in the object store.
	LogStart, LocalStart, End kafka.Offset
	// CompactedEnd is the offset below which compaction may have removed batches.
	CompactedEnd kafka.Offset
	// OldProducers is the producer id below which producers are older than the topic.
	OldProducers kafka.ProducerID
	Table        *Table
	Txns         *LeaderTxns // Txns is needed only for a batch with a Claim.

	planted
}

// Batch holds the facts about a produced batch.
type Batch struct {
	// Records and Header are the batch as it would be stored, with the topic's codec and append time.
	Records []byte
	Header  record.Header
	// Invalid is set if record.Validate has rejected the batch. Header is then not set.
	Invalid     *record.Rejection
	WaitsForISR bool
	// Owner is the user who sent the batch. It is zero for a transactional batch, and unless ACLs are enforced.
	Owner Owner
	// Claim is set for a transactional batch.
	Claim      *Verification
	Internal   *Internal
	Earlier    Earlier
	Comparison Comparison
	SchemaIDs  SchemaIDs
}

// SchemaIDs says whether a batch has the schema ids that its topic demands. The zero value says that it has, or needs none.
type SchemaIDs struct {
	IsUnchecked bool
	// Rejection has a retriable code if the schema registry has not answered.
	Rejection *record.Rejection
}

// Internal holds the conditions of a batch that the broker itself writes, for example for a coordinator.
type Internal struct {
	// Epoch is the leader epoch in which the broker decided to write. A later leader may have overtaken that decision.
	Epoch kafka.LeaderEpoch
	// At is the offset that the batch must get, or nil for any offset.
	At *kafka.Offset
	// UsesReserve is true if the batch ends a transaction, and may therefore use the disk's reserve.
	UsesReserve bool
}

// Earlier describes the batches that the same producer has sent to the same partition before, on the same connection. The
// zero value says that all of them are settled.
type Earlier struct {
	// Refused is the error of a batch with the same epoch and a lower sequence number that the client has yet to send again.
	// Only retriable errors and UNKNOWN_PRODUCER_ID count, and only for the connection's next ten requests.
	Refused    kafka.ErrorCode
	Unanswered Unanswered
}

// Unanswered says whether an earlier batch is appended and still waits for its response.
type Unanswered uint8

// The look-up is slow, so it is left out until Decide asks for it.
const (
	NoneUnanswered Unanswered = iota
	SomeUnanswered
	NotLookedUp
)

// Original is the stored batch that has the same producer id, epoch and sequence numbers as a produced batch.
type Original struct {
	Exists     bool
	Base, Last kafka.Offset
	// AppendTime is the batch's largest timestamp, which is its append time in a topic with LogAppendTime.
	AppendTime kafka.Timestamp
	checksum   checksum
}

// Comparison is the result of comparing a batch with the Original at the offset Base. It is valid for one leader epoch,
// because only a follower truncates its log.
type Comparison struct {
	Epoch kafka.LeaderEpoch
	Base  kafka.Offset
	Match Match
}

// Match says how the keys, values and headers of two batches compare. Timestamps and compression do not count.
type Match uint8

// The results of a comparison.
const (
	NotCompared   Match = iota
	Equal               // The records are the same.
	Different           // Another client has guessed the producer id, or the producer has reused its sequence numbers.
	DeclaredLost        // An operator has given up the original.
	Unreadable          // The original is corrupt, and may yet be repaired.
	NotInLog            // The original was deleted or evicted, or compaction has removed some or all of its records.
	NotInStore          // The object store has no batch with the original's offsets.
	NotDownloaded       // The object store has failed, or has not answered in time.
)

// MirrorRefusal is the error message for a client that tries to change the records of a mirror topic.
const MirrorRefusal = "the topic is a mirror, and only its link writes to it; use the source, or run holdfast mirror promote. " +
	"If it is being restored, holdfast archive status shows how far that has come"

const closedMessage = "the topic is closed here by holdfast mirror move-back; write to the old cluster when that has ended"

const awaitsRepairMessage = "corrupt records hide whether this batch is a retry; it is accepted when they are repaired. " +
	"If this lasts, see holdfast cluster health"

func refuse(code kafka.ErrorCode, message string) Decision {
	return Decision{Action: Refuse, Code: code, Message: message}
}

func reject(r *record.Rejection) Decision {
	return Decision{Action: Refuse, Code: r.Code, Message: r.Message, Rejection: r}
}

func holdBack(code kafka.ErrorCode) Decision {
	return Decision{Action: Refuse, Code: code, IsHeldBack: true}
}

// checkPartition applies guards 3 to 5.
func (p *Partition) checkPartition(b *Batch) (_ kafka.ErrorCode, message string) {
	switch {
	case p.IsMirror && p.IsSuspended: // This replica may have missed the promotion, so the error is retriable.
		return kafka.ErrNotLeaderOrFollower, ""
	case p.IsMirror:
		return kafka.ErrPolicyViolation, MirrorRefusal
	case p.IsDeleted:
		return kafka.ErrNotLeaderOrFollower, "the topic is deleted"
	}
	in := b.Internal
	switch code, message := p.CheckWritable(b.WaitsForISR, in != nil && in.UsesReserve); {
	case code != kafka.ErrNone:
		return code, message
	case in != nil && in.Epoch != p.Epoch:
		return kafka.ErrNotLeaderOrFollower, "the leader epoch has ended"
	case in != nil && in.At != nil && *in.At != p.End:
		return kafka.ErrOffsetOutOfRange, "the log has grown"
	}
	return kafka.ErrNone, ""
}

// CheckWritable is guard 4, which also applies to transaction markers and to the batches that a mirror copies. It returns
// ErrNone if the partition can be written to. A lack of disk space is NOT_ENOUGH_REPLICAS, because every client retries that.
func (p *Partition) CheckWritable(waitsForISR, usesReserve bool) (_ kafka.ErrorCode, message string) {
	switch {
	case !p.IsLeader:
		return kafka.ErrNotLeaderOrFollower, ""
	case p.Failure != nil:
		return kafka.ErrKafkaStorageError, p.Failure.Error()
	case p.IsBehindStore:
		return kafka.ErrNotLeaderOrFollower, ""
	case waitsForISR && p.IsBelowMinISR:
		return kafka.ErrNotEnoughReplicas, "fewer in-sync replicas than min.insync.replicas"
	case p.IsDiskFull && (!usesReserve || p.IsReserveSpent):
		return kafka.ErrNotEnoughReplicas,
			"the broker's disk has less free space than its reserve; writes are accepted again when there is more"
	case usesReserve:
	case p.NeedsFullFollower && (waitsForISR || p.Table.HadTransactions()): // Even a write with acks=1 could delay a marker.
		return kafka.ErrNotEnoughReplicas,
			"fewer in-sync replicas than min.insync.replicas have disk space; writes are accepted again when there is more"
	case p.RetentionRefusal != "":
		return kafka.ErrNotEnoughReplicas, p.RetentionRefusal
	}
	return kafka.ErrNone, ""
}

// checkTransaction applies guard 6, and returns Append if it has no objection. A closed topic refuses a transactional batch
// here, even if it is a retry.
func (p *Partition) checkTransaction(b *Batch) Decision {
	switch {
	case p.IsClosed:
		return refuse(kafka.ErrPolicyViolation, closedMessage)
	case !b.Header.Attributes.Transactional():
		return refuse(kafka.ErrInvalidRecord, "the batch is not transactional")
	case b.Internal != nil: // The coordinator has called LeaderTxns.Admit before it changed its state.
		return Decision{Action: Append}
	}
	return p.Txns.Admit(p.Table, *b.Claim, b.Header.ProducerID, b.Header.ProducerEpoch)
}

// Admit decides whether a batch with the given producer id and epoch may join the transaction that the coordinator has
// verified in c. It checks no sequence numbers, and changes nothing. The action is Append or Refuse.
func (m *LeaderTxns) Admit(t *Table, c Verification, id kafka.ProducerID, epoch kafka.ProducerEpoch) Decision {
	const (
		ended    = "the transaction has ended in this partition"
		tryLater = "the partition has a new leader epoch, or a transaction of this producer is in doubt; " +
			"if this lasts, see holdfast cluster health"
	)
	s := m.stateOf(t, id)
	switch {
	case s.e != nil && epoch < s.e.epoch:
		return refuse(kafka.ErrInvalidProducerEpoch, "the transaction was aborted, or a newer producer uses the transactional id")
	case m.Plants(mutantUnverified):
		return Decision{Action: Append}
	case !c.Txn.isSet() || c.Txn.Producer != id || c.Txn.Epoch != epoch:
		return refuse(kafka.ErrConcurrentTransactions, tryLater)
	case c.Guard != VerificationGuard{m.epoch, m.sweeps} && !m.Plants(mutantVerificationOutlivesLeader):
		// The transaction's marker may have arrived without this leader having a record of it.
		return refuse(kafka.ErrConcurrentTransactions, tryLater)
	case s.ended.isSet() && s.ended.compare(c.Txn) >= 0 && !m.Plants(mutantVerificationOutlivesMarker):
		return refuse(kafka.ErrInvalidTxnState, ended)
	case !s.open:
		return Decision{Action: Append}
	}
	switch order := m.order(s, c.Txn); {
	case order > 0: // The open transaction is a later one.
		return refuse(kafka.ErrInvalidTxnState, ended)
	case order < 0 && !m.Plants(mutantHigherEpochJoins): // The open transaction is an earlier one, whose marker is lost.
		return Decision{Action: Refuse, Code: kafka.ErrConcurrentTransactions, Message: tryLater, IsOvertaken: true}
	case s.doubt != "" && !m.Plants(mutantJoinsDoubt):
		return refuse(kafka.ErrConcurrentTransactions, tryLater)
	}
	return Decision{Action: Append}
}

// checkSequence is Table.Check with the exceptions for transactions, and for a batch behind a refused one.
func (p *Partition) checkSequence(b *Batch) (Original, kafka.ErrorCode) {
	t, h := p.Table, &b.Header
	if b.Earlier.Refused != kafka.ErrNone && h.BaseSequence != 0 && !t.Knows(h.ProducerID) {
		return Original{}, kafka.ErrOutOfOrderSequenceNumber // Check might accept it, and the refused batch would then be too late.
	}
	if b.Claim == nil {
		return t.Check(*h)
	}
	s := p.Txns.stateOf(t, h.ProducerID)
	switch {
	case !s.open && b.Claim.Txn.Version >= 2 && h.BaseSequence != 0 && !p.Plants(mutantAnyFirstSequence):
		return Original{}, kafka.ErrOutOfOrderSequenceNumber // In version 2, each transaction has an epoch of its own.
	case s.e == nil && t.Knows(h.ProducerID): // The table has only non-transactional batches, which anybody may have written.
		return Original{}, kafka.ErrNone
	}
	original, code := t.Check(*h)
	if original.Exists && (!s.open || original.Base < s.first) && !p.Plants(mutantRetryOfAnother) {
		return Original{}, kafka.ErrOutOfOrderSequenceNumber // The original's transaction has ended, and may have been aborted.
	}
	return original, code
}

// Check compares a batch's producer epoch and sequence numbers with the producer's last five batches, and returns the one
// with the same numbers if there is one. The retry of an older batch is out of order, as in Kafka. The alternative,
// DUPLICATE_SEQUENCE_NUMBER, would make clients report success without evidence.
func (t *Table) Check(h record.Header) (Original, kafka.ErrorCode) {
	if !h.HasProducer() {
		return Original{}, kafka.ErrNone
	}
	next := kafka.Sequence(0)
	switch e := t.get(h.ProducerID); {
	case e == nil && t.mayHaveForgotten(h.ProducerID): // Any sequence number may be the next one.
		return Original{}, kafka.ErrNone
	case e == nil:
	case h.ProducerEpoch < e.epoch:
		return Original{}, kafka.ErrInvalidProducerEpoch
	case e.isTransactional() && !h.Attributes.Transactional():
		return Original{}, kafka.ErrInvalidTxnState
	case h.ProducerEpoch == e.epoch:
		if b := e.find(h.LastSequence(), h.LastOffsetDelta); b != nil {
			o := Original{Exists: true, Base: b.baseOffset(), Last: b.lastOffset, AppendTime: b.timestamp, checksum: b.checksum}
			return o, kafka.ErrNone
		}
		next = e.nextSequence()
	}
	if h.BaseSequence != next {
		return Original{}, kafka.ErrOutOfOrderSequenceNumber
	}
	return Original{}, kafka.ErrNone
}

// mayHaveForgotten reports whether the table may lack batches of the producer, because its state has expired or was evicted,
// or because the table was built from a log that had lost batches to retention or compaction.
func (t *Table) mayHaveForgotten(id kafka.ProducerID) bool { return id <= t.forgotten }

// decideRetry applies guard 7. Equal sequence numbers do not prove a retry, because producer ids can be guessed, and KafkaJS
// reuses its numbers after a failed send. The evidence is the original's records, wherever they are. Only if they were deleted
// or compacted is it their checksum. Without evidence the batch is refused, because a duplicate does less harm than a loss.
func (p *Partition) decideRetry(b *Batch, original Original) Decision {
	match := b.Comparison.Match
	if b.Comparison.Epoch != p.Epoch || b.Comparison.Base != original.Base {
		match = NotCompared
	}
	isEvicted := original.Base >= p.LogStart && original.Base < p.LocalStart && !p.Plants(mutantEvictedIsDeleted)
	switch match {
	case NotCompared:
		return Decision{Action: CompareWithLog, Original: original}
	case Equal:
		return Decision{Action: AcknowledgeRetry, Original: original}
	case Different:
		return refuse(kafka.ErrUnknownProducerID, "another batch has this producer id, epoch and sequence")
	case DeclaredLost: // The producer has the only copy.
		return refuse(kafka.ErrUnknownProducerID, "the batch with this producer id, epoch and sequence was declared lost; "+
			"send it with a new producer id or epoch")
	case Unreadable: // An equal checksum is not enough, because the corrupt batch may be the only copy.
		return refuse(kafka.ErrKafkaStorageError, "the batch may be a retry, and the stored one that it has to be compared with is damaged")
	case NotDownloaded:
		return refuse(kafka.ErrKafkaStorageError,
			"the batch may be a retry, and the evicted one that it has to be compared with could not be downloaded; send it again")
	case NotInLog, NotInStore:
		if isEvicted && match == NotInLog {
			return Decision{Action: CompareWithStore, Original: original}
		}
		if !isEvicted && (p.hasChecksumOf(b, original) || p.Plants(mutantNumbersSuffice)) {
			return Decision{Action: AcknowledgeRetry, Original: original}
		}
	}
	return refuse(kafka.ErrUnknownProducerID, "the batch cannot be confirmed as a retry, because the one with its producer id, "+
		"epoch and sequence was deleted or compacted; send it with a new producer id or epoch")
}

// hasChecksumOf reports whether the original's checksum is known, and is that of the batch. The checksum also covers
// timestamps and compression. A replica may not know it if a release before 0.6.0 removed the records.
func (p *Partition) hasChecksumOf(b *Batch, original Original) bool {
	if p.Plants(mutantTimestampsSuffice) {
		return b.Header.MaxTimestamp == original.AppendTime
	}
	crc := b.Header.CRC
	if p.HasLogAppendTime { // The original's checksum covers the time of the first append.
		restamped := bytes.Clone(b.Records)
		record.SetLogAppendTime(restamped, original.AppendTime)
		crc = record.Checksum(restamped)
	}
	return original.checksum == checksum{crc: crc, isKnown: true}
}

// isOwnedByAnother reports whether the batch's producer epoch belongs to a user other than `who`. An epoch belongs to the
// first user who writes with it through this leader.
func (t *Table) isOwnedByAnother(h *record.Header, who Owner) bool {
	if who == (Owner{}) {
		return false
	}
	owner := t.ownerOf(h)
	return owner != Owner{} && owner != who
}

// decideOutOfOrder applies guard 11 to a batch whose sequence number is not the next one.
func (p *Partition) decideOutOfOrder(b *Batch) Decision {
	switch {
	case b.Header.BaseSequence == 0 && b.Owner != Owner{} && b.Owner != p.Table.ownerOf(&b.Header):
		// Another user may have begun this epoch under an earlier leader. librdkafka treats a sequence error as fatal.
		return refuse(kafka.ErrUnknownProducerID, "somebody has begun this epoch of the producer id")
	case b.Earlier.Unanswered == NotLookedUp:
		return Decision{Action: LookUpUnanswered}
	case b.Earlier.Unanswered == SomeUnanswered: // The earlier batch may be in a log that was truncated or deleted since.
		return holdBack(kafka.ErrNotLeaderOrFollower)
	case b.Earlier.Refused != kafka.ErrNone:
		return holdBack(b.Earlier.Refused)
	case p.mayLackEarlierBatches(b):
		return Decision{Action: Append}
	}
	return refuse(kafka.ErrOutOfOrderSequenceNumber, "")
}

// mayLackEarlierBatches reports whether the batches before b may have been acknowledged although the table never saw them.
func (p *Partition) mayLackEarlierBatches(b *Batch) bool {
	t, h := p.Table, &b.Header
	isOlderThanTopic := h.ProducerID < p.OldProducers // It may have written to a deleted topic of the same name.
	e := t.get(h.ProducerID)
	switch {
	case b.Claim != nil && b.Claim.Txn.Version >= 2: // Each transaction begins at 0, and an open one is never forgotten.
		return false
	case e == nil:
		return isOlderThanTopic
	case e.count == 0: // A replica that began at the log start may have got the producer's last marker, and nothing before it.
		return b.Claim != nil && h.ProducerEpoch == e.epoch && (isOlderThanTopic || t.mayHaveForgotten(h.ProducerID))
	}
	// Compaction keeps only the headers of the producers that its replica remembers. Of a producer that had expired there, a
	// new replica may have copied batch 3, which still has a record, and nothing of batches 4 to 9.
	isAhead := h.ProducerEpoch > e.epoch || h.ProducerEpoch == e.epoch && isLater(h.BaseSequence, e.nextSequence())
	return isAhead && t.forgotten == forgottenAll && e.txnFirst == kafka.NoOffset && e.newest.lastOffset+1 < p.CompactedEnd
}

// checkSchemaIDs applies guard 12.
func (b *Batch) checkSchemaIDs() Decision {
	switch {
	case b.SchemaIDs.IsUnchecked:
		return Decision{Action: ValidateSchemaIDs}
	case b.SchemaIDs.Rejection != nil:
		return reject(b.SchemaIDs.Rejection)
	}
	return Decision{Action: Append}
}
