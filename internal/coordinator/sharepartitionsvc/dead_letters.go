package sharepartitionsvc

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
)

// processArchiving schedules the writing of dead letters for the records in the Archiving state. If the group has
// no dead letter topic, the records are dropped once a controller has confirmed the group's settings.
func (t *leaderState) processArchiving(now kafka.Timestamp) {
	switch archiving := t.lease.State().Archiving(); {
	case t.deadLetters.busy: // Dead letters are being processed and may still be committed.
	case len(archiving) == 0:
		t.deadLetters, t.uncommitted, t.mayOmitContent = retryState{}, nil, nil
	case t.settings().DeadLetterTopic != "" && (t.settings().CopyRecord || len(t.mayOmitContent) > 0 || t.uncommitted != nil):
		t.enqueue(&t.deadLetters, &t.owner.d.outbox.deadLetters, now)
	default:
		t.deadLetters, t.uncommitted = retryState{busy: true}, nil
		t.whenConfirmed(&t.deadLetters, func(now kafka.Timestamp) { t.decideArchiving(now, archiving) })
	}
	if g := t.dropped; g != nil && now < g.due && len(g.ranges) < droppedRangesMax {
		t.scheduleAlarm(g.due)
		return
	}
	t.logDropped()
}

// decideArchiving handles records in the Archiving state after the group's settings were confirmed. With a dead
// letter topic, it allows their dead letters to be written without the records' content. Without such a topic it
// drops the records, except those for which the delivery limit has been raised.
func (t *leaderState) decideArchiving(now kafka.Timestamp, archiving []sharepartition.ArchivingRange) {
	t.deadLetters = retryState{}
	if t.settings().DeadLetterTopic != "" {
		t.mayOmitContent = archiving
		return
	}
	for _, x := range archiving {
		if t.limits().AllowsRetry(x) {
			continue
		}
		if t.dropped == nil {
			t.dropped = &droppedRanges{due: now + 1000}
		}
		t.lease.State().FinishArchiving(x.Range, sharepartition.Dropped)
		t.dropped.ranges = append(t.dropped.ranges, x.Range)
	}
}

// droppedRanges collects the offsets of dropped records that have not been logged yet. One line is logged per
// second, or earlier when droppedRangesMax ranges have accumulated.
type droppedRanges struct {
	ranges []sharepartition.Range
	due    kafka.Timestamp
}

const droppedRangesMax = 1000

func (t *leaderState) logDropped() {
	if t.dropped == nil {
		return
	}
	var offsets []string
	for _, r := range t.dropped.ranges {
		text := strconv.FormatInt(int64(r.First), 10)
		if r.Len() > 1 {
			text += "-" + strconv.FormatInt(int64(r.End-1), 10)
		}
		offsets = append(offsets, text)
	}
	t.dropped = nil
	t.warn("a share group has given records up; set its "+config.DeadLetterTopicKey+" to keep such records",
		"offsets", strings.Join(offsets, ","))
}

// deadLetterBatch is one batch of dead letters, with the request that writes it and the source records that it
// covers.
type deadLetterBatch struct {
	topic   string
	to      kafka.BrokerID
	request wire.WriteLettersRequest
	written []sharepartition.Range // written are the offsets of the source records that have a dead letter in the batch.
	// read is the source range that was read. An archiving offset in it that is in neither written nor lost was
	// removed by compaction.
	read      sharepartition.Range
	lost      []sharepartition.Range // lost are the offsets in `read` that an operator has recorded as lost.
	archiving []sharepartition.ArchivingRange
}

// deadLetterTask returns a task that writes the next batch of dead letters, or that checks whether the previous
// batch is committed. It returns nil if there is nothing to write, or if the dead letter topic cannot be used.
func (t *leaderState) deadLetterTask() *Task {
	if p := t.uncommitted; p != nil {
		return &Task{To: p.to, Purpose: peer.Letter, Prepare: func() wire.Request { return &p.request },
			OnResponse: t.deadLetterCallback(p)}
	}
	d, settings := t.owner.d, *t.settings()
	p := &deadLetterBatch{topic: settings.DeadLetterTopic, archiving: t.lease.State().Archiving()}
	if !settings.CopyRecord {
		p.archiving = intersectArchiving(p.archiving, t.mayOmitContent)
	}
	if len(p.archiving) == 0 || p.topic == "" {
		t.deadLetters, t.mayOmitContent = retryState{}, nil
		t.owner.advance()
		return nil
	}
	if code, why := t.routeDeadLetters(p); code != kafka.ErrNone {
		t.failDeadLetters(d.now(), p, code, why)
		t.owner.advance()
		return nil
	}
	// A batch of several dead letters may exceed the segment size although each one alone would fit. After that
	// error, write one dead letter per batch.
	w := deadLetterWriter{deadLetterBatch: p, owner: t.owner, source: t.part.Name().Plain, copyRecord: settings.CopyRecord,
		readsCommitted: settings.ReadCommitted, maxBytes: deadLetterBytesMax}
	if t.deadLetters.code == kafka.ErrRecordListTooLarge {
		w.maxBytes = 1
	}
	return &Task{To: p.to, Purpose: peer.Letter, OnResponse: t.deadLetterCallback(p), Prepare: func() wire.Request {
		err := w.write(readRequest{part: t.part, epoch: t.lease.Epoch(), from: p.archiving[0].First, bytes: deadLetterBytesMax})
		switch {
		case errors.Is(err, errDownloading):
			t.finishDiskTask(func(now kafka.Timestamp) { t.deadLetters.busy, t.deadLetters.retryAt = false, now+downloadPoll })
		case err != nil:
			t.finishDiskTask(func(now kafka.Timestamp) {
				t.failDeadLetters(now, p, kafka.ErrKafkaStorageError, "the records cannot be read: "+err.Error())
			})
		case len(p.written) == 0:
			t.deadLetterCallback(p)(&wire.WriteLettersResponse{})
		default:
			return &p.request
		}
		return nil
	}}
}

// intersectArchiving returns the parts of the ranges in `archiving` that overlap a range in `others`. Both lists
// must be sorted.
func intersectArchiving(archiving, others []sharepartition.ArchivingRange) (kept []sharepartition.ArchivingRange) {
	for len(archiving) > 0 && len(others) > 0 {
		x := archiving[0]
		if x.Overlaps(others[0].Range) {
			x.Range = sharepartition.Range{First: max(x.First, others[0].First), End: min(x.End, others[0].End)}
			kept = append(kept, x)
		}
		if archiving[0].End <= others[0].End {
			archiving = archiving[1:]
		} else {
			others = others[1:]
		}
	}
	return kept
}

// routeDeadLetters chooses the partition of the dead letter topic and its leader, and stores them in p. It returns
// an error code and a message if the topic cannot be used.
func (t *leaderState) routeDeadLetters(p *deadLetterBatch) (kafka.ErrorCode, string) {
	d := t.owner.d
	prefix, topic := d.o.Settings().ShareGroups.DeadLetterPrefix, d.o.Image().Served().TopicByName(p.topic)
	switch {
	case !strings.HasPrefix(p.topic, prefix):
		return kafka.ErrPolicyViolation, fmt.Sprintf("its name does not begin with %q: choose another one", prefix)
	case topic == nil:
		return kafka.ErrPolicyViolation, "it does not exist: create it with " + config.DeadLettersKey + "=true"
	case topic.ID == t.owner.id.TopicID:
		return kafka.ErrPolicyViolation, "the records are from that topic, and would go round for ever: read it with another group"
	}
	to := topic.Partitions[int(t.owner.id.Partition)%len(topic.Partitions)]
	if p.to = to.Leader; p.to == kafka.NoBroker {
		return kafka.ErrLeaderNotAvailable, fmt.Sprintf("its partition %d has no leader", to.Index)
	}
	p.request = wire.WriteLettersRequest{TopicID: topic.ID, Partition: int32(to.Index), LeaderEpoch: int32(to.LeaderEpoch)}
	return kafka.ErrNone, ""
}

func (t *leaderState) failDeadLetters(now kafka.Timestamp, p *deadLetterBatch, code kafka.ErrorCode, why string) {
	why = fmt.Sprintf("dead letters cannot be written to topic %s: %s", p.topic, why)
	if code == kafka.ErrPolicyViolation && why != t.deadLetters.why {
		t.warn(why)
	}
	t.deadLetters.failed(now, code, why)
}

func (t *leaderState) deadLetterCallback(p *deadLetterBatch) func(wire.Message) {
	return func(response wire.Message) {
		answer, _ := response.(*wire.WriteLettersResponse)
		if answer == nil {
			answer = &wire.WriteLettersResponse{ErrorCode: int16(kafka.ErrBrokerNotAvailable), ErrorMessage: "its leader does not answer"}
		}
		t.finishDiskTask(func(now kafka.Timestamp) {
			code := kafka.ErrorCode(answer.ErrorCode)
			if t.uncommitted = nil; code == kafka.ErrRequestTimedOut && answer.End > 0 {
				t.uncommitted, p.request.End, p.request.Records = p, answer.End, nil
			}
			if code != kafka.ErrNone {
				t.failDeadLetters(now, p, code, answer.ErrorMessage)
				return
			}
			t.deadLetters = retryState{}
			p.finishRecords(t.lease.State())
		})
	}
}

// finishRecords finishes the source records of a committed batch of dead letters. Records that entered the
// Archiving state after the batch was built are left unchanged.
func (p *deadLetterBatch) finishRecords(q *sharepartition.State) {
	for _, r := range p.written {
		q.FinishArchiving(r, sharepartition.DeadLettered)
	}
	for _, r := range p.lost {
		q.FinishArchiving(r, sharepartition.Lost)
	}
	for _, x := range p.archiving {
		q.FinishArchiving(sharepartition.Range{First: x.First, End: min(x.End, p.read.End)}, sharepartition.Compacted)
	}
}

// deadLetterBytesMax limits the size of a batch of dead letters. The last record may exceed the limit.
const deadLetterBytesMax = 512 << 10

// deadLetterWriter reads failed records from the log and builds the batch of their dead letters. It runs without
// Dispatcher.mu.
type deadLetterWriter struct {
	*deadLetterBatch
	owner      *sharePartition
	source     string
	copyRecord bool
	maxBytes   int // maxBytes is the batch size at which no further dead letter is added.
	builder    *record.Builder
	rest       []sharepartition.ArchivingRange
	// readsCommitted is true if the group receives only committed records. mayBeAborted is true while the records of a
	// transactional batch are added for any other group.
	readsCommitted, mayBeAborted bool
}

var (
	errFull        = errors.New("the batch is full")
	errDownloading = errors.New("the records are being downloaded")
)

// downloadPoll is the delay, in milliseconds, before dead letters are tried again while their records are downloaded.
const downloadPoll = 50

func (w *deadLetterWriter) write(ask readRequest) error {
	got, code := ask.read(nil)
	if code != kafka.ErrNone {
		return code
	}
	if got.isDownloading {
		return errDownloading
	}
	if len(got.list) == 0 {
		return kafka.ErrOffsetNotAvailable
	}
	w.read, w.lost, w.rest = got.found.Range, got.found.Lost, w.archiving
	w.builder = record.NewBuilder(record.Options{Compression: record.Compression{Codec: got.list[0].header.Attributes.Compression()}})
	for i := range got.list {
		b := &got.list[i]
		if w.skipTo(b.First); len(w.rest) == 0 || w.rest[0].First >= b.End || b.header.Attributes.Control() {
			continue
		}
		w.mayBeAborted = b.header.Attributes.Transactional() && !w.readsCommitted
		err := record.Iterate(b.bytes, ask.inflatedMax(), w.add)
		if errors.Is(err, errFull) {
			break
		}
		if err != nil {
			return err
		}
	}
	if w.builder.Count() == 0 {
		return nil
	}
	var err error
	w.request.Records, err = w.builder.Build(nil)
	return err
}

func (w *deadLetterWriter) skipTo(offset kafka.Offset) {
	for len(w.rest) > 0 && w.rest[0].End <= offset {
		w.rest = w.rest[1:]
	}
}

// causes holds the values of the dead letter header "message". They must equal Kafka's texts, because applications
// compare them.
var causes = map[sharepartition.Cause]string{
	sharepartition.Rejected:  "Offset rejected by client.",
	sharepartition.Exhausted: "Offset delivery count exceeded the threshold.",
}

func (w *deadLetterWriter) add(r record.Record) error {
	if w.skipTo(r.Offset); len(w.rest) == 0 || r.Offset < w.rest[0].First {
		return nil
	}
	if !w.copyRecord {
		r = record.Record{Offset: r.Offset, Timestamp: r.Timestamp}
	}
	const prefix = "__dlq.errors."
	// A record that was resent from the dead letter topic may still carry the headers of its previous dead letter.
	// Remove them.
	r.Headers = slices.DeleteFunc(r.Headers, func(h record.KeyValue) bool { return strings.HasPrefix(h.Key, prefix) })
	header := func(name string, value any) record.KeyValue {
		return record.KeyValue{Key: prefix + name, Value: fmt.Append(nil, value)}
	}
	r.Headers = append(r.Headers, header("topic", w.source),
		header("partition", int32(w.owner.id.Partition)), header("offset", int64(r.Offset)), header("group", w.owner.group.name),
		header("delivery.count", w.rest[0].Count), header("message", causes[w.rest[0].Cause]),
		header("topic.id", w.owner.id.TopicID), header("timestamp", int64(r.Timestamp)))
	if w.mayBeAborted { // The transaction may still be open, so `group resend` looks up its outcome.
		r.Headers = append(r.Headers, header("transactional", true))
	}
	w.builder.Append(w.owner.d.o.Wall(), r.Key, r.Value, r.Headers...)
	if w.written = appendOffset(w.written, r.Offset); w.builder.Size() < w.maxBytes {
		return nil
	}
	w.read.End = r.Offset + 1
	return errFull
}
