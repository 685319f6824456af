package api

// The path of a batch has three parts. This file supplies the facts about the request and builds the response,
// producer.Decide (storage/producer/decide.go) decides, and Partition.Append (replication/partition/append.go) acts.

import (
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/schemaids"
	"holdfast/internal/storage/producer"
)

// batchWait is what a request has to do for one batch before it responds.
type batchWait struct {
	parkedAppend
	waiting   bool
	atLeast   time.Duration // see acksRule
	closeConn bool
}

// produceBatch handles one batch of a request. The connection remembers a refused batch that the client will send again, so
// that producer.Decide can hold back the batches behind it.
func (p *producing) produceBatch(acks int16, t *wire.ProduceRequestTopic, in *wire.ProduceRequestTopicPartition) (
	out wire.ProduceResponseTopicPartition, wait batchWait) {
	out.Default()
	out.Partition, out.BaseOffset = in.Partition, -1
	part, request, code := p.prepareBatch(acks, t, in, &wait)
	out.ErrorCode = int16(code)
	if code == kafka.ErrNone {
		res := appendRepeatably(part, request)
		if !isUnwritable(&res) {
			p.request.Conn.impatient.Delete(part)
		} else if acks != 0 && !originOf(in.Records).IsSet() {
			res = p.retryUntilWritable(part, request, res)
		}
		p.respondToBatch(&out, t, request.Claim != nil, &res)
		if res.IsPushedAlone() { // Only such a write is answered by the reader of a stream's reports, which serves many clients.
			p.waiter.SetAnswer(p.answer)
		}
		wait.waiting = res.Waiting
		wait.parkedAppend = parkedAppend{partition: part, origin: res.Origin, receipt: res.Receipt, wait: request.Wait}
	}
	order := &p.request.Conn.inOrder
	if code = kafka.ErrorCode(out.ErrorCode); producer.IsSentAgain(code) {
		wait.closeConn = !order.note(&p.a.refusals, p.placeOf(t, in.Partition), originOf(in.Records), code)
	} else if code == kafka.ErrNone && order.some.Load() {
		order.took(p.placeOf(t, in.Partition), wait.origin)
	}
	return out, wait
}

// prepareBatch finds the batch's partition, collects the facts about its request, and sets wait.atLeast. It returns an error
// code if the batch does not reach a partition:
//
//   - The topic is unknown or internal, this broker has no replica of the partition, or the client may not write to it.
//   - The batch is transactional, and its coordinator or partition has not verified the transaction.
//   - The topic has acks.policy=reject, and the request has acks=0 or acks=1.
func (p *producing) prepareBatch(acks int16, t *wire.ProduceRequestTopic, in *wire.ProduceRequestTopicPartition, wait *batchWait) (
	*partition.Partition, partition.AppendRequest, kafka.ErrorCode) {
	part, claim, code := p.partitionOfBatch(t, in)
	if code != kafka.ErrNone {
		p.complain(t, claim != nil, code, "")
		return nil, partition.AppendRequest{}, code
	}
	settings := part.Config()
	rule := acksPolicy(settings.AcksPolicy, acks)
	if rule.refuse {
		p.a.complain(&p.request, kafka.ErrInvalidRequiredAcks, part.Topic(), "acks.policy=reject allows only acks=all")
		return nil, partition.AppendRequest{}, kafka.ErrInvalidRequiredAcks
	}
	if claim != nil && rule.wait != partition.WaitISR {
		rule = acksRule{wait: partition.WaitISR, atLeast: acksUpgradeMin} // its client commits on the strength of the answer
	}
	if acks != -1 {
		p.a.noteWeakAcks(&p.request, part.Topic(), acks, rule.warn)
	}
	wait.atLeast = rule.atLeast
	earlier := producer.Earlier{Unanswered: producer.NotLookedUp}
	if order := &p.request.Conn.inOrder; order.some.Load() {
		earlier.Refused = order.check(p.placeOf(t, in.Partition), originOf(in.Records))
	}
	var validator partition.SchemaValidator
	if settings.SchemaValidation.IsOn() {
		validator = p
	}
	return part, partition.AppendRequest{Records: in.Records, Owner: p.owner, Claim: claim, Earlier: earlier, Connection: p,
		Validator: validator, StoreDeadline: p.patienceEnd(), Asked: acks, Wait: rule.wait, Waiter: p.waiter,
		CallerFlushes: p.flushesOnce, CallerPushes: p.isLone}, kafka.ErrNone
}

// ValidateSchemaIDs implements partition.SchemaValidator. The request's timeout does not shorten the wait, because it means nothing
// with acks=0, where a refusal loses the batch.
func (p *producing) ValidateSchemaIDs(to *partition.Partition, batch []byte) *record.Rejection {
	rules := to.Config().SchemaValidation.Rules(to.Name().Plain)
	if p.registryDeadline.IsZero() { // The request may already have waited for another partition, or for its transaction.
		p.registryDeadline = p.a.o.Clock.Now().Add(schemaids.Wait)
	}
	return p.a.o.Schemas.IDs.Validate(batch, rules, p.registryDeadline)
}

// LookUpEarlier implements partition.Connection. It looks for unanswered batches first, because a batch whose log is gone is
// noted as refused before it counts as answered.
func (p *producing) LookUpEarlier(to *partition.Partition, next producer.Origin) (earlier producer.Earlier) {
	order, id := &p.request.Conn.inOrder, to.ID()
	if order.isUnderWay(next.ID, to) {
		earlier.Unanswered = producer.SomeUnanswered
	}
	topic := wire.ProduceRequestTopic{Topic: to.Name().Plain, TopicID: id.TopicID}
	earlier.Refused = order.check(p.placeOf(&topic, int32(id.Partition)), next)
	return earlier
}

// respondToBatch fills in the response for a batch that has reached its partition. If the batch waits for its commit, Finish
// may still replace the response with an error of Partition.Outcome.
func (p *producing) respondToBatch(out *wire.ProduceResponseTopicPartition, t *wire.ProduceRequestTopic, isTransactional bool,
	res *partition.AppendResult) {
	code := res.Code
	if code == kafka.ErrNone {
		out.BaseOffset, out.LogAppendTime, out.LogStartOffset = int64(res.Receipt.Base), int64(res.AppendTime), int64(res.LogStart)
		return
	}
	if !res.IsHeldBack { // The code of a held-back batch is that of an earlier response.
		if isTransactional {
			code = transactionalCode(code, p.request.Header.Version)
		}
		p.complain(t, isTransactional, code, res.Message)
	}
	out.ErrorCode, out.ErrorRecords = int16(code), errorRecords(res.Records)
	if res.Message != "" {
		out.ErrorMessage = new(res.Message)
	}
	if code == kafka.ErrUnknownProducerID {
		out.LogStartOffset = int64(res.LogStart)
	}
}

// A client without idempotence does not hold back the batches behind a refused one, so a refusal would reorder its records.
// Its connection therefore waits for a partition that lacks in-sync replicas or disk space for a moment.
const (
	patience     = 2 * time.Second
	patiencePace = 5 * time.Millisecond
	// patienceRest is how long a connection goes without another wait after one in vain: what
	// waits for many partitions, one after the other, would stand still for minutes.
	patienceRest = 10 * time.Second
	patienceMax  = 32 << 20 // bytes of batches that wait so: their memory is missed by others
)

// isUnwritable reports whether a batch was refused for a lack of in-sync replicas or disk space. A batch that gets the same code
// because of the schema registry has waited already.
func isUnwritable(r *partition.AppendResult) bool {
	return r.Code == kafka.ErrNotEnoughReplicas && !r.IsAboutRecords
}

// appendRepeatably appends a batch. If the partition is unwritable, it restores the client's header, because Append stamps it
// with an offset and an append time that a second validation would refuse.
func appendRepeatably(to *partition.Partition, r partition.AppendRequest) partition.AppendResult {
	var header [record.HeaderSize]byte
	copy(header[:], r.Records)
	result := to.Append(r)
	if isUnwritable(&result) {
		copy(r.Records, header[:])
	}
	return result
}

// retryUntilWritable repeats an append without a producer id that was refused with NOT_ENOUGH_REPLICAS, until patienceEnd.
// After a wait in vain, the connection's batches for the partition are refused at once, until one gets another result.
func (p *producing) retryUntilWritable(to *partition.Partition, r partition.AppendRequest,
	result partition.AppendResult) partition.AppendResult {
	if _, waited := p.request.Conn.impatient.Load(to); waited {
		return result
	}
	clock := p.a.o.Clock
	if last := p.request.Conn.vain.Load(); last != nil && clock.Since(*last) < patienceRest {
		return result
	}
	defer p.a.patient.Add(-int64(len(r.Records)))
	if p.a.patient.Add(int64(len(r.Records))) > patienceMax {
		return result
	}
	for end := p.patienceEnd(); clock.Now().Before(end); {
		t := clock.NewTimer(patiencePace)
		<-t.C()
		if to.Admits() == kafka.ErrNotEnoughReplicas {
			continue
		}
		if result = appendRepeatably(to, r); !isUnwritable(&result) {
			return result
		}
	}
	p.request.Conn.impatient.Store(to, true)
	now := clock.Now()
	p.request.Conn.vain.Store(&now)
	return result
}

// patienceEnd returns until when the request may hold up its connection before a batch is refused.
func (p *producing) patienceEnd() time.Time {
	if end := p.request.Received.Add(patience); end.Before(p.deadline) {
		return end
	}
	return p.deadline
}
