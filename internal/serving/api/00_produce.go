package api

// Produce, key 0, versions 3 to 13 (0 is advertised and refused).
//
//	3  record batches of magic 2, transactional id
//	8  per-record errors and a message (KIP-467)
//	9  flexible
//	10 the current leader in the reply (KIP-951)
//	11 TRANSACTION_ABORTABLE; 12 a transactional batch adds its partition (KIP-890)
//	13 topic ids instead of names (KIP-516)
//
// Deviations from Apache Kafka:
//   - acks=1 waits for every in-sync replica, like acks=all and for at least 10 s,
//     unless the topic's acks.policy says otherwise. acks=0 is counted, and
//     acks.policy=reject closes its connection.
//   - A full disk is answered with NOT_ENOUGH_REPLICAS, and writes resume when
//     there is space.
//   - A batch without idempotence waits up to 2 s for enough replicas or disk
//     space, and its connection waits with it. Then it is refused, and later ones
//     are refused at once for a while (produce_batch.go).
//   - When a batch of an idempotent producer is refused for now, the ones behind it
//     on the same connection get the same error until it is sent again or a new
//     epoch begins (producer.Decide).
//   - When the leader's disk hangs, a client that has only one request under way is
//     answered when the disk continues, not after its timeout.
//   - A transactional batch in a request without a transactional id is refused with
//     TRANSACTIONAL_ID_AUTHORIZATION_FAILED, if its client may write to the topic. Other batches of
//     the request are not refused with it.
//   - A topic can refuse records without a registered schema id. If the registry does not answer, the
//     response is NOT_ENOUGH_REPLICAS (package schemaids).
//   - A transactional batch waits for every in-sync replica, whatever its acks.
//   - A retry of a transactional batch counts only while that batch's transaction is open.

import (
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/serving/refusallog"
	"holdfast/internal/storage/producer"
)

// producing is a produce request whose records are in the log and not all safe
// yet.
type producing struct {
	a        *API
	request  Request
	waiter   *purgatory.Waiter
	deadline time.Time
	response wire.ProduceResponse
	parked   []parkedAppend
	signer   dropTracker
	owner    producer.Owner // see Access.Mode
	claims   *txnBatches    // of a request with a transactional id, until its batches are appended
	// flushesOnce: one flush round begins when everything is appended. A long request does not
	// wait for that.
	flushesOnce bool
	// isLone is true if the request is one small batch, and its client has sent nothing after it.
	isLone bool
	// isInHandler is true until the handler asks whether the request is complete. Nobody needs to be woken before that.
	isInHandler atomic.Bool
	// registryDeadline ends the wait for the schema registry. It is zero until the first batch is validated.
	registryDeadline time.Time
}

// parkedAppend ties a place in the response to the append that it waits for.
type parkedAppend struct {
	topic, index int
	partition    *partition.Partition
	origin       producer.Origin
	receipt      partition.Receipt
	wait         partition.Wait
}

func (a *API) produce(r *Request) (*Reply, Pending) {
	q := wire.NewProduceRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	if refusal := a.refuseOversizedProduce(r, &q); refusal != nil {
		return refusal, nil
	}
	if q.Acks < -1 || q.Acks > 1 {
		return a.produceRefused(r, &q, kafka.ErrInvalidRequiredAcks), nil
	}
	if q.TransactionID != nil && !a.may(r.Conn, wire.KeyProduce, "TransactionID", *q.TransactionID) {
		return a.produceRefused(r, &q, kafka.ErrTransactionalIDAuthorizationFailed), nil
	}
	p := &producing{a: a, request: Request{Conn: r.Conn, Received: r.Received, Header: r.Header}, signer: a.newDropTracker(r, &q)}
	p.deadline = r.Received.Add(time.Duration(max(0, q.TimeoutMillis)) * time.Millisecond)
	if a.settings().Access.Mode == config.SecurityEnforce {
		p.owner = producer.OwnerOf(r.Conn.Principal)
	}
	if q.Acks != 0 {
		p.waiter = purgatory.New(1+countPartitions(&q), p.wake)
	}
	if q.TransactionID != nil {
		r.Conn.inOrder.line.awaitInit(r)
		p.claims = p.findTxnBatches(&q)
	}
	if line := &r.Conn.inOrder.line; p.claims.needsVerifying() || line.isBusy() {
		if q.TransactionID != nil && q.Acks != 0 && line.hasRoom() {
			return nil, line.enter(p, q)
		}
		r.waits(true)
		line.await(p)
		r.waits(false)
	}
	p.isLone = isLoneWrite(r, &q)
	p.isInHandler.Store(true)
	closeConn := p.appendAll(&q)
	r.waits(true)
	p.flush(q.Acks)
	r.waits(false)
	p.isInHandler.Store(false)
	if closeConn {
		return p.drop(q.Acks), nil
	}
	if q.Acks == 0 {
		return silentReply(), nil
	}
	if reply, ok := p.Finish(false); ok {
		return reply, nil
	}
	r.Conn.inOrder.begin(p)
	return nil, p
}

// loneMax is the size in bytes of the largest request whose handler writes the pushes itself. Encrypting more would delay the
// leader's own flush.
const loneMax = 4 << 10

// isLoneWrite reports whether the request may be pushed and answered without waking other goroutines (decisions/0028). A client
// with a quota of request time is left out, because it would be charged for the pushes.
func isLoneWrite(r *Request, q *wire.ProduceRequest) bool {
	c := r.Conn
	return q.Acks != 0 && len(r.body) <= loneMax && countPartitions(q) == 1 && !c.Throttle.LimitsTime() && c.Answer != nil && c.isQuiet()
}

func (c *Conn) isQuiet() bool { return c.Quiet != nil && c.Quiet() }

// wake tells the connection that the request is complete.
func (p *producing) wake() {
	if !p.isInHandler.Load() {
		p.request.Conn.Wake()
	}
}

// answer is like wake, but writes the response on the caller's goroutine if it can.
func (p *producing) answer() {
	if !p.isInHandler.Load() {
		p.request.Conn.Answer(p)
	}
}

const refusedUnheard = "a write with acks=0 is refused, and its client can learn that in no other way"

// drop closes the connection instead of an answer, and names the first batch that was refused.
func (p *producing) drop(acks int16) *Reply {
	why := refusedUnheard
	if acks != 0 {
		why = "too many of its batches wait to be sent again"
	}
	for _, t := range p.response.Topics {
		for _, x := range t.Partitions {
			if code := kafka.ErrorCode(x.ErrorCode); code != kafka.ErrNone {
				return p.request.drop(why, "topic", strings.Clone(t.Topic), "partition", x.Partition, "code", code.Error())
			}
		}
	}
	return p.request.drop(why)
}

// flush has the round begun that makes the records durable. A client that sends nothing
// more before it has its answer waits for that round, and so may this goroutine: what
// comes meanwhile could not be durable earlier.
func (p *producing) flush(acks int16) {
	if acks != 0 && !p.waiter.Done() && (p.isLone || p.request.Conn.isQuiet()) {
		p.a.o.Flusher.FlushHere()
	} else {
		p.a.o.Flusher.Flush()
	}
}

func countPartitions(q *wire.ProduceRequest) int {
	n := 0
	for i := range q.Topics {
		n += len(q.Topics[i].Partitions)
	}
	return n
}

// appendsPerWorker is the number of partitions that are worth a goroutine: a
// client that writes to a thousand at once waits for all of them.
const appendsPerWorker = 64

// appendAll appends every batch of the request. It reports whether the
// connection has to be closed: acks=0 leaves no other way to say no.
func (p *producing) appendAll(q *wire.ProduceRequest) (closeConn bool) {
	p.request.Conn.inOrder.requests.Add(1)
	closeConn = p.produceInShares(q)
	p.signer.noteAll(q, func(i, j int) kafka.ErrorCode { return kafka.ErrorCode(p.response.Topics[i].Partitions[j].ErrorCode) })
	p.claims = nil
	if q.Acks != 0 {
		p.waiter.Arrive()
	}
	return closeConn
}

// produceInShares gives a long request to several goroutines.
func (p *producing) produceInShares(q *wire.ProduceRequest) (closeConn bool) {
	n := countPartitions(q)
	p.response.Topics = make([]wire.ProduceResponseTopic, len(q.Topics))
	for i := range q.Topics {
		t, out := &q.Topics[i], &p.response.Topics[i]
		out.Topic, out.TopicID = t.Topic, t.TopicID
		out.Partitions = make([]wire.ProduceResponseTopicPartition, len(t.Partitions))
	}
	p.flushesOnce = n < appendsPerWorker
	workers := min(runtime.GOMAXPROCS(0), n/appendsPerWorker)
	if workers < 2 {
		return p.produceShare(q, 0, n).joins(p)
	}
	shares := make([]shareResult, workers)
	sideBySide(workers, func(w int) { shares[w] = p.produceShare(q, w*n/workers, (w+1)*n/workers) })
	for w := range shares {
		closeConn = shares[w].joins(p) || closeConn
	}
	return closeConn
}

// shareResult is what came of a part of the request.
type shareResult struct {
	parked    []parkedAppend
	atLeast   time.Duration // what the rules of the topics add to the client's patience
	closeConn bool
}

// joins adds the share to the request, and reports closeConn.
func (s shareResult) joins(p *producing) bool {
	if p.parked == nil {
		p.parked = s.parked
	} else {
		p.parked = append(p.parked, s.parked...)
	}
	if least := p.request.Received.Add(s.atLeast); s.atLeast > 0 && p.deadline.Before(least) {
		p.deadline = least
	}
	return s.closeConn
}

// produceShare handles the batches [from, to) of the request, counted over all of
// its topics. Shares of one request do not touch each other.
func (p *producing) produceShare(q *wire.ProduceRequest, from, to int) shareResult {
	var s shareResult
	first := 0 // of the topic
	for i := range q.Topics {
		t := &q.Topics[i]
		for j := max(0, from-first); j < min(len(t.Partitions), to-first); j++ {
			result, waits := p.produceBatch(q.Acks, t, &t.Partitions[j])
			if p.waiter != nil && !waits.waiting {
				p.waiter.Arrive()
			}
			if waits.waiting {
				waits.topic, waits.index = i, j
				s.parked = append(s.parked, waits.parkedAppend)
			}
			p.response.Topics[i].Partitions[j] = result
			s.atLeast = max(s.atLeast, waits.atLeast)
			s.closeConn = s.closeConn || waits.closeConn || (q.Acks == 0 && refusedForGood(kafka.ErrorCode(result.ErrorCode)))
		}
		first += len(t.Partitions)
	}
	return s
}

// refusedForGood: a client that wants no reply must learn about these, because
// going on would lose everything it sends. One that asks the wrong broker looks for
// the right one when its connection ends.
func refusedForGood(code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrNone:
		return false
	case kafka.ErrInvalidRequiredAcks, kafka.ErrNotLeaderOrFollower, kafka.ErrUnknownTopicOrPartition, kafka.ErrUnknownTopicID:
		return true
	}
	return !code.Retriable()
}

// complain says in the log why a batch was refused. why is empty unless its partition gave a reason.
func (p *producing) complain(t *wire.ProduceRequestTopic, transactional bool, code kafka.ErrorCode, why string) {
	if !refusallog.IsClientsFault(code) {
		return
	}
	switch {
	case transactional && why == "":
		why = whyRefused(p.claims.transactionalID, code, p.a.settings().Transactions.MaxTimeout)
	case transactional:
		why = fmt.Sprintf("transactional id %q: %s", clipName(p.claims.transactionalID), why)
	case why == "":
		why = "it wanted to write there"
	}
	p.a.complain(&p.request, code, topicNamed(p.a.o.Quorum.Image(), t), why)
}

// topicNamed is the name of a request's topic, or its id if no topic has that.
func topicNamed(image *meta.Image, t *wire.ProduceRequestTopic) string {
	id := kafka.TopicID(t.TopicID)
	if id.IsZero() {
		return t.Topic
	}
	if topic := image.Served().TopicByID(id); topic != nil {
		return topic.Name
	}
	return id.String()
}

func errorRecords(in []record.RecordError) []wire.ProduceResponseTopicPartitionErrorRecord {
	out := make([]wire.ProduceResponseTopicPartitionErrorRecord, len(in))
	for i, e := range in {
		out[i].RelativeOffset = e.Index
		if e.Message != "" {
			out[i].ErrorMessage = &e.Message
		}
	}
	return out
}

// find looks the partition up by id or by name, and asks whether the client may
// write to it.
func (p *producing) find(t *wire.ProduceRequestTopic, index int32) (*partition.Partition, kafka.ErrorCode) {
	var part *partition.Partition
	code := kafka.ErrNone
	if p.request.Header.Version >= 13 {
		part, code = p.a.usableByID(p.request.Conn, wire.KeyProduce, t.TopicID, index)
	} else {
		part, code = p.a.usableByName(p.request.Conn, wire.KeyProduce, t.Topic, index)
	}
	if code != kafka.ErrNone {
		return nil, code
	}
	if kafka.IsInternalTopic(part.Topic()) {
		return nil, kafka.ErrInvalidTopicException // only the coordinators write there
	}
	return part, kafka.ErrNone
}

// Finish implements Pending.
func (p *producing) Finish(expired bool) (*Reply, bool) {
	if !p.waiter.Done() && !expired {
		return nil, false
	}
	p.waiter.Finish()
	order := &p.request.Conn.inOrder
	defer order.end(p)
	for _, w := range p.parked {
		if code := w.partition.Outcome(w.receipt, w.wait); code != kafka.ErrNone {
			if code == kafka.ErrNotLeaderOrFollower { // its log may be cut, or gone
				order.note(&p.a.refusals, p.placeAt(w), w.origin, code)
			}
			out := &p.response.Topics[w.topic].Partitions[w.index]
			out.ErrorCode, out.BaseOffset = int16(code), -1
			p.a.fail(&p.request)
			p.signer.noteUncommitted(w, code)
		}
	}
	isSuspended := p.hint()
	if isSuspended && !p.request.Conn.asksInTurn() {
		p.response.SetThrottle(isolatedThrottleMillis)
		return closeAsIsolated(respond(&p.request, &p.response)), true
	}
	return respond(&p.request, &p.response), true
}

// hint says who leads what this broker does not (KIP-951). It reports whether the request was refused for a partition
// that this broker leads by its outdated metadata (isolated.go).
func (p *producing) hint() (isSuspended bool) {
	var h hints
	takesHints := p.request.Header.Version >= 10
	for i := range p.response.Topics {
		t := &p.response.Topics[i]
		for j := range t.Partitions {
			out := &t.Partitions[j]
			if out.ErrorCode != int16(kafka.ErrNotLeaderOrFollower) {
				continue
			}
			if h.image == nil {
				h = p.a.newHints(p.request.Conn)
			}
			known := noHint
			if index := kafka.PartitionIndex(out.Partition); p.request.Header.Version >= 13 {
				known = h.byID(t.TopicID, index)
			} else {
				known = h.byName(t.Topic, index)
			}
			if takesHints {
				out.CurrentLeader.LeaderID, out.CurrentLeader.LeaderEpoch = int32(known.leader), int32(known.epoch)
			}
		}
	}
	if !takesHints {
		return h.isWithheld
	}
	h.each(func(id kafka.BrokerID, e meta.Endpoint, rack *string) {
		p.response.Brokers = append(p.response.Brokers, wire.ProduceResponseBroker{NodeID: int32(id), Host: e.Host, Port: e.Port, Rack: rack})
	})
	return h.isWithheld
}

// Deadline implements Pending.
func (p *producing) Deadline() time.Time { return p.deadline }

// Abandon implements Pending.
func (p *producing) Abandon() {
	p.waiter.Finish()
	p.request.Conn.inOrder.end(p)
}

// Holds implements Pending: the records are in the log.
func (p *producing) Holds() bool { return false }

// Idle implements Pending.
func (p *producing) Idle() bool { return false }

// produceRefused answers every partition of a request with one code.
func (a *API) produceRefused(r *Request, q *wire.ProduceRequest, code kafka.ErrorCode) *Reply {
	a.fail(r)
	topic, why := "", "the whole request"
	if len(q.Topics) > 0 {
		topic = topicNamed(a.o.Quorum.Image(), &q.Topics[0])
	}
	if q.TransactionID != nil {
		why = fmt.Sprintf("%s, of transactional id %q", why, clipName(*q.TransactionID))
	}
	a.complain(r, code, topic, why)
	a.newDropTracker(r, q).noteAll(q, func(int, int) kafka.ErrorCode { return code })
	if q.Acks == 0 {
		return r.drop(refusedUnheard, "code", code.Error())
	}
	var out wire.ProduceResponse
	for i := range q.Topics {
		t := wire.ProduceResponseTopic{Topic: q.Topics[i].Topic, TopicID: q.Topics[i].TopicID}
		for j := range q.Topics[i].Partitions {
			var part wire.ProduceResponseTopicPartition
			part.Default()
			part.Partition, part.ErrorCode, part.BaseOffset = q.Topics[i].Partitions[j].Partition, int16(code), -1
			t.Partitions = append(t.Partitions, part)
		}
		out.Topics = append(out.Topics, t)
	}
	return respond(r, &out)
}
