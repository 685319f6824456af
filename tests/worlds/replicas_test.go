package worlds_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/node"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/follower"
	"holdfast/internal/storage/producer"
)

// replica is a snapshot of one broker's replica. No request shows the last offset of a producer, or a follower's LSO.
type replica struct {
	broker *broker
	node.Peeked
}

// peekAll returns the replicas that the processes have of a partition, ordered by broker.
func peekAll(running map[*broker]*node.Node, at kafka.TopicPartition) (replicas []replica) {
	for b, n := range running {
		if p, ok := n.PeekPartition(at.Topic, at.Partition); ok {
			replicas = append(replicas, replica{b, p})
		}
	}
	slices.SortFunc(replicas, func(a, b replica) int { return cmp.Compare(a.broker.id, b.broker.id) })
	return replicas
}

// newestLeader returns the replica that leads in the highest epoch. A deposed leader may still believe that it leads.
func newestLeader(replicas []replica) (leader replica, ok bool) {
	for _, r := range replicas {
		if r.Replica.Leading && (!ok || r.Replica.Epoch > leader.Replica.Epoch) {
			leader, ok = r, true
		}
	}
	return leader, ok
}

// headers returns the headers of the replica's batches, from the one with the offset `from` on.
func (r replica) headers(from kafka.Offset) (all []record.Header, _ error) {
	for from < r.Replica.LogEnd {
		batches, readErr := r.Batches(from, 16<<20)
		headers, err := headersOf(batches)
		if readErr != nil || len(headers) == 0 {
			return nil, errors.Join(fmt.Errorf("%s reads nothing at offset %d", r.broker.Host, from), readErr, err)
		}
		all, from = append(all, headers...), headers[len(headers)-1].End()
	}
	return all, nil
}

// producerEpoch is one epoch of one producer. Its sequences begin at 0 in each partition.
type producerEpoch struct {
	id    kafka.ProducerID
	epoch kafka.ProducerEpoch
}

// write is a record that a leader has acknowledged to a producer, even if its transaction was aborted later.
type write struct {
	producerEpoch
	sequence kafka.Sequence
	offset   kafka.Offset
}

// writeLog is what the producers were told about one partition. Unlike the log, it still has the trimmed records.
type writeLog struct {
	writes []write
	next   map[producerEpoch]kafka.Sequence
}

// noteWritten takes a record that was produced without an error. franz-go does not tell its sequence, but it reports the
// records of a partition in order, and these producers send nothing more after an error.
func (s *stream) noteWritten(r *kgo.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.written[r.Partition] == nil {
		s.written[r.Partition] = &writeLog{next: map[producerEpoch]kafka.Sequence{}}
	}
	l, by := s.written[r.Partition], producerEpoch{kafka.ProducerID(r.ProducerID), kafka.ProducerEpoch(r.ProducerEpoch)}
	l.writes = append(l.writes, write{by, l.next[by], kafka.Offset(r.Offset)})
	l.next[by]++
}

// writesTo returns the acknowledged writes to a partition. It returns none if the topic has no lasting stream.
func (w *world) writesTo(at kafka.TopicPartition) []write {
	streams := slices.Concat(w.lastingStreams(), w.tails)
	i := slices.IndexFunc(streams, func(s *stream) bool { return s.topic == at.Topic })
	if i < 0 {
		return nil
	}
	s := streams[i]
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.written[int32(at.Partition)]; l != nil {
		return slices.Clone(l.writes)
	}
	return nil
}

// producerState is what all replicas must know alike about a producer.
type producerState struct {
	producerEpoch
	lastSequence kafka.Sequence // NoSequence in an epoch without a batch
	lastOffset   kafka.Offset   // NoOffset likewise
	txnFirst     kafka.Offset   // NoOffset if no transaction is open
}

func (p producerState) String() string {
	return fmt.Sprintf("{producer %d, epoch %d, last sequence %d, last offset %d, open transaction from %d}",
		p.id, p.epoch, p.lastSequence, p.lastOffset, p.txnFirst)
}

// derived is the log of a replica whose records are all committed, and what the replica has derived from it.
type derived struct {
	host        string
	end, stable kafka.Offset
	batches     []record.Header
	producers   map[kafka.ProducerID]producerState
}

// judgeReplicas checks every partition that the main cluster serves, including those of the internal topics.
func (w *world) judgeReplicas() {
	w.main.awaitInSync()
	n, err := w.main.broker(0).Node()
	w.must(err)
	for _, t := range n.PeekMetadata().Topics() {
		if t.Deleted != nil {
			continue
		}
		for index := range t.Partitions {
			w.judgeReplicasOf(kafka.TopicPartition{Topic: t.Name, Partition: kafka.PartitionIndex(index)})
		}
	}
}

// judgeReplicasOf waits until all replicas of a partition have the same committed records, and then checks what they have
// derived from them. Only the goroutine that runs the fault rounds may call it.
func (w *world) judgeReplicasOf(at kafka.TopicPartition) {
	var all []derived
	writes := w.writesTo(at) // A later write could be newer than the replicas' snapshots.
	w.insist(fmt.Sprintf("the replicas of %v have caught up", at), func(context.Context) (err error) {
		all, err = peekDerived(w.main.running(), at)
		return err
	})
	if err := checkDerived(all, writes); err != nil {
		w.fail("%v: %v", at, err)
	}
	for _, d := range all {
		for range d.producers {
			w.tried("a replica's producer")
		}
	}
}

// peekDerived returns an error unless all assigned replicas end at the leader's high watermark, and stay there meanwhile. It
// returns nothing for a topic that no broker knows, because it was deleted.
func peekDerived(running map[*broker]*node.Node, at kafka.TopicPartition) (all []derived, _ error) {
	if !slices.ContainsFunc(slices.Collect(maps.Values(running)), func(n *node.Node) bool {
		return n.PeekMetadata().TopicByName(at.Topic) != nil
	}) {
		return nil, nil
	}
	replicas := peekAll(running, at)
	leader, ok := newestLeader(replicas)
	if !ok || len(replicas) != len(leader.State.Replicas) {
		return nil, fmt.Errorf("%d brokers have a replica; one of them leads: %t", len(replicas), ok)
	}
	for _, r := range replicas {
		o := r.Replica.Offsets
		if o.Epoch != leader.Replica.Epoch || o.LogEnd != leader.Replica.HighWatermark || o.HighWatermark != o.LogEnd {
			return nil, fmt.Errorf("%s has %+v, and the leader has %+v", r.broker.Host, o, leader.Replica.Offsets)
		}
		batches, err := r.headers(o.LocalStart)
		if err != nil {
			return nil, err
		}
		producers, code := r.Producers()
		after, _ := running[r.broker].PeekPartition(at.Topic, at.Partition)
		if code != kafka.ErrNone || after.Replica.Offsets != o {
			return nil, fmt.Errorf("the replica of %s is changing", r.broker.Host)
		}
		all = append(all, derived{r.broker.Host, o.LogEnd, o.LastStable, batches, statesOf(producers)})
	}
	return all, nil
}

func statesOf(producers []producer.Producer) map[kafka.ProducerID]producerState {
	states := map[kafka.ProducerID]producerState{}
	for _, p := range producers {
		states[p.ID] = producerState{producerEpoch{p.ID, p.Epoch}, p.LastSequence, p.LastOffset, p.TxnFirst}
	}
	return states
}

// checkDerived compares each replica with the acknowledged writes, with its own log, and with the other replicas. A world
// is too short for a producer to expire, and has too few for one to be evicted, so no replica may have forgotten one.
func checkDerived(all []derived, writes []write) error {
	for _, d := range all {
		if err := cmp.Or(d.checkWrites(writes), d.checkLog()); err != nil {
			return fmt.Errorf("%s %w", d.host, err)
		}
	}
	for _, d := range all {
		for _, other := range all {
			for id, p := range d.producers {
				if other.producers[id] != p {
					return fmt.Errorf("%s remembers %v, but %s %s", d.host, p, other.host, other.memoryOf(id))
				}
			}
		}
	}
	return nil
}

func (d derived) memoryOf(id kafka.ProducerID) string {
	if p, ok := d.producers[id]; ok {
		return fmt.Sprint("remembers ", p)
	}
	return fmt.Sprint("does not know producer ", id)
}

// checkWrites demands that the replica knows each acknowledged write or a later one of that producer, and has no other
// batch in mind at its offset.
func (d derived) checkWrites(writes []write) error {
	byOffset := map[kafka.Offset]producerState{}
	for _, p := range d.producers {
		byOffset[p.lastOffset] = p
	}
	for _, x := range writes {
		told := func(id kafka.ProducerID) error {
			return fmt.Errorf("%s, but offset %d was acknowledged to producer %d for epoch %d, sequence %d",
				d.memoryOf(id), x.offset, x.id, x.epoch, x.sequence)
		}
		if p, ok := byOffset[x.offset]; ok && (p.producerEpoch != x.producerEpoch || p.lastSequence != x.sequence) {
			return told(p.id)
		}
		if p, ok := d.producers[x.id]; !ok || p.epoch < x.epoch || p.epoch == x.epoch && p.lastOffset < x.offset {
			return told(x.id)
		}
	}
	return nil
}

// checkLog demands the producers and the LSO that follow from the replica's batches. Nothing deletes or evicts a batch of
// an open transaction, so a producer without batches has none open.
func (d derived) checkLog() error {
	start, want := d.end, map[kafka.ProducerID]producerState{}
	for _, h := range d.batches {
		start = min(start, h.BaseOffset)
		if h.HasProducer() {
			want[h.ProducerID] = d.stateAfter(h, want)
		}
	}
	for id, p := range d.producers {
		if _, ok := want[id]; !ok && (p.lastOffset >= start || p.txnFirst != kafka.NoOffset) {
			return fmt.Errorf("remembers %v, but has no batch of that producer in [%d, %d)", p, start, d.end)
		}
	}
	stable := d.end
	for id, p := range want {
		if d.producers[id] != p {
			return fmt.Errorf("%s, but its log says %v", d.memoryOf(id), p)
		}
		if p.txnFirst != kafka.NoOffset {
			stable = min(stable, p.txnFirst)
		}
	}
	if d.stable != stable {
		return fmt.Errorf("has the last stable offset %d, but its log says %d", d.stable, stable)
	}
	return nil
}

// stateAfter returns the state of a producer after its batch or marker h. `before` has the states from the earlier batches.
func (d derived) stateAfter(h record.Header, before map[kafka.ProducerID]producerState) producerState {
	by := producerEpoch{h.ProducerID, h.ProducerEpoch}
	p, ok := before[by.id]
	if !ok {
		p = producerState{by, kafka.NoSequence, kafka.NoOffset, kafka.NoOffset}
		// The batches before a marker may be gone. Only the writes and the other replicas can confirm the last of them.
		if known := d.producers[by.id]; known.producerEpoch == by && known.lastOffset < d.batches[0].BaseOffset {
			p.lastSequence, p.lastOffset = known.lastSequence, known.lastOffset
		}
	}
	if p.producerEpoch != by {
		p.producerEpoch, p.lastSequence, p.lastOffset = by, kafka.NoSequence, kafka.NoOffset
	}
	if h.Attributes.Control() {
		p.txnFirst = kafka.NoOffset
		return p
	}
	p.lastSequence, p.lastOffset = h.LastSequence(), h.End()-1
	if h.Attributes.Transactional() && p.txnFirst == kafka.NoOffset {
		p.txnFirst = h.BaseOffset
	}
	return p
}

// watchedLogOf returns a broker's logger, which fails the world as soon as a replica goes offline as diverged. A wait for
// the ISR would miss a replica that is restarted, reassigned or deleted afterwards. No fault excuses a divergence: none
// restores a snapshot beside newer replicas, and a forced recovery leaves only empty replicas beside its leader.
func (w *world) watchedLogOf(host string) *slog.Logger {
	return slog.New(divergenceWatch{w.logOf(host).Handler(), func(err error) { w.fail("a replica of %s has diverged: %v", host, err) }})
}

// divergenceWatch is a log handler that calls `found` for each logged follower.DivergedError.
type divergenceWatch struct {
	slog.Handler
	found func(error)
}

func (d divergenceWatch) Handle(ctx context.Context, r slog.Record) error {
	written := d.Handler.Handle(ctx, r)
	for a := range r.Attrs {
		err, _ := a.Value.Any().(error)
		if _, ok := errors.AsType[*follower.DivergedError](err); ok {
			d.found(err)
		}
	}
	return written
}

func (d divergenceWatch) WithAttrs(attrs []slog.Attr) slog.Handler {
	return divergenceWatch{d.Handler.WithAttrs(attrs), d.found}
}

func (d divergenceWatch) WithGroup(name string) slog.Handler {
	return divergenceWatch{d.Handler.WithGroup(name), d.found}
}
