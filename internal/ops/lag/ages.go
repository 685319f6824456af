package lag

import (
	"cmp"
	"context"
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/fanout"
	"holdfast/internal/ops/position"
)

// Effort bounds how much FindAges reads. 0 is no bound.
type Effort struct {
	Partitions int // of each group: those with the largest lags
	Bytes      int // from each leader
}

// One batch of each partition is enough. A broker sends the first batch of an answer however large it is, and others
// only if they fit.
const (
	probesAtOnce = 64
	probeBytes   = 32 << 10
)

// probe looks for the first record at or after an offset. Groups that stand at the same offset share one.
type probe struct {
	Place
	route     route
	next, end int64
	outcome   outcome
	at        time.Time // of hasRecord; zero: the record has no time
}

type outcome uint8

const (
	looking outcome = iota
	hasRecord
	onlyMarkers // up to the end: no program would get anything more, and most commit before a marker
	refused
	forbidden // to this user
)

// FindAges reads the first record that was not consumed in the partitions that lag, and notes its age. What does
// not answer in time, or may not be read, stays Unknown. Group.Unanswered counts the former.
func (s Source) FindAges(ctx context.Context, list []Group, e Effort) {
	type start struct {
		Place
		offset int64
	}
	ctx, cancel := context.WithTimeout(ctx, s.Patience)
	defer cancel()
	var lagging []*Position
	for i := range list {
		lagging = append(lagging, list[i].lagging(e.Partitions)...)
	}
	probes, of, byLeader := map[start]*probe{}, map[*Position]*probe{}, map[int32][]*probe{}
	for _, p := range s.readable(ctx, lagging) {
		at := start{p.Place, max(p.Committed, p.Start)}
		if probes[at] == nil {
			probes[at] = &probe{Place: p.Place, route: p.route, next: at.offset, end: p.End}
			byLeader[p.route.leader] = append(byLeader[p.route.leader], probes[at])
		}
		of[p] = probes[at]
	}
	var all fanout.Group
	for leader, some := range byLeader {
		all.Go(func() { s.read(ctx, leader, some, e.Bytes) })
	}
	all.Wait()
	for p, probe := range of {
		switch probe.outcome {
		case hasRecord:
			p.BehindMs = probe.age(p.asOf)
		case onlyMarkers:
			p.Lag = 0
		case looking, refused:
			p.lacksAge = true
		}
	}
	for i := range list {
		if list[i].Err == nil {
			list[i].sumUp()
		}
	}
}

// age is that of the record that was found, in milliseconds.
func (p *probe) age(now time.Time) int64 {
	if p.at.IsZero() {
		return Unknown
	}
	return max(0, now.Sub(p.at).Milliseconds())
}

// lagging are the positions that have a record left, the largest lags first, up to a number of them.
// The leader of a queue has told the age itself.
func (g *Group) lagging(most int) (list []*Position) {
	for i := range g.Offsets {
		if p := &g.Offsets[i]; p.Lag > 0 && p.Start >= 0 && p.Start < p.End && !p.Queue.IsKnown() {
			list = append(list, p)
		}
	}
	slices.SortStableFunc(list, func(x, y *Position) int { return cmp.Compare(y.Lag, x.Lag) })
	if most > 0 && len(list) > most {
		return list[:most]
	}
	return list
}

// readable leaves out the topics that the user may only describe. Otherwise a page that is left open would fill
// the audit log with refused reads.
func (s Source) readable(ctx context.Context, positions []*Position) []*Position {
	topics := map[string]bool{}
	for _, p := range positions {
		topics[p.Topic] = true
	}
	if len(topics) == 0 {
		return nil // to the client, none are all
	}
	m, _ := s.admin().Metadata(kadm.WithAuthorizedOps(ctx), slices.Collect(maps.Keys(topics))...) // without it, the leaders decide
	return slices.DeleteFunc(positions, func(p *Position) bool {
		rights := m.Topics[p.Topic].AuthorizedOperations
		return slices.Contains(rights, kadm.OpDescribe) && !slices.Contains(rights, kadm.OpRead)
	})
}

// queue is the probes of one partition that are still looking, by offset. A request names a partition once, so it
// asks for the first of them, and the answer serves as many as it reaches.
type queue []*probe

// queuesOf keeps the order in which the partitions first come.
func queuesOf(probes []*probe) (list []*queue) {
	of := map[Place]*queue{}
	for _, p := range probes {
		if of[p.Place] == nil {
			of[p.Place] = &queue{}
			list = append(list, of[p.Place])
		}
		*of[p.Place] = append(*of[p.Place], p)
	}
	for _, q := range list {
		slices.SortFunc(*q, func(x, y *probe) int { return cmp.Compare(x.next, y.next) })
	}
	return list
}

// read asks one leader until every probe has its outcome, or an answer brings none of them further.
func (s Source) read(ctx context.Context, leader int32, probes []*probe, bytesMax int) {
	decompressor, _ := s.Conn.Client.OptValue(kgo.WithDecompressor).(kgo.Decompressor) // every client has one
	var open []*queue
	waiting := queuesOf(probes)
	for bytes, moved := 0, true; moved && len(open)+len(waiting) > 0 && (bytesMax == 0 || bytes < bytesMax); {
		room := min(probesAtOnce-len(open), len(waiting))
		open, waiting = append(open, waiting[:room]...), waiting[room:]
		short, cancel := context.WithTimeout(ctx, position.OffsetsMax)
		answer, err := fetchRequest(open).RequestWith(short, s.Conn.Client.Broker(int(leader)))
		cancel()
		if err != nil {
			return
		}
		asked, names := map[Place]*queue{}, map[[16]byte]string{}
		for _, q := range open {
			p := (*q)[0]
			asked[p.Place], names[p.route.topic] = q, p.Topic
		}
		moved = false
		for _, t := range answer.Topics {
			for _, part := range t.Partitions {
				if q := asked[Place{cmp.Or(t.Topic, names[t.TopicID]), part.Partition}]; q != nil && len(*q) > 0 {
					moved = q.take(part, decompressor) || moved
					bytes += len(part.RecordBatches)
				}
			}
		}
		open = slices.DeleteFunc(open, func(q *queue) bool { return len(*q) == 0 })
	}
}

// fetchRequest asks for the first probe of each queue.
func fetchRequest(queues []*queue) *kmsg.FetchRequest {
	topics := map[string]kmsg.FetchRequestTopic{}
	for _, q := range queues {
		p, part := (*q)[0], kmsg.NewFetchRequestTopicPartition()
		part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.Partition, p.next, probeBytes
		topics[p.Topic] = kmsg.FetchRequestTopic{Topic: p.Topic, TopicID: p.route.topic,
			Partitions: append(topics[p.Topic].Partitions, part)}
	}
	q := kmsg.NewPtrFetchRequest()
	q.MaxBytes, q.SessionEpoch, q.Topics = probesAtOnce*probeBytes, -1, slices.Collect(maps.Values(topics))
	return q
}

// timeOf is zero for a record without a timestamp (-1), and for one that is no time in milliseconds. The client
// turns timestamps into nanoseconds, which overflow after the year 2262.
func timeOf(r *kgo.Record, batch []byte) time.Time {
	const latest = math.MaxInt64 / int64(time.Millisecond)
	var h kmsg.RecordBatch
	hasHeader := h.ReadFrom(batch) == nil && h.Magic == 2 // the formats before batches have none
	if r.Timestamp.UnixMilli() < 0 || hasHeader && h.MaxTimestamp > latest {
		return time.Time{}
	}
	return r.Timestamp
}

// unpacking lets a broker unpack one batch at a time, however many pages of its console ask.
var unpacking sync.Mutex

// take decodes no more batches than it needs, each of them once, and reports whether the queue has come further.
func (q *queue) take(part kmsg.FetchResponseTopicPartition, d kgo.Decompressor) (moved bool) {
	first := (*q)[0]
	began := first.next
	if part.ErrorCode == kerr.TopicAuthorizationFailed.Code {
		for len(*q) > 0 {
			q.pop(forbidden)
		}
		return true
	}
	if part.ErrorCode != 0 {
		q.pop(refused)
		return true
	}
	const lengthAt, lengthEnd = 8, 12
	for rest := part.RecordBatches; len(rest) >= lengthEnd && len(*q) > 0; {
		size := lengthEnd + int64(binary.BigEndian.Uint32(rest[lengthAt:]))
		if size > int64(len(rest)) {
			break
		}
		part.RecordBatches, rest = rest[:size], rest[size:]
		if !q.takeBatch(part, d) {
			q.pop(refused)
			return true // the next probe may be for the same batch, and must not take a later record for its own
		}
	}
	return first.outcome != looking || first.next > began
}

// takeBatch reports false if the batch cannot be read.
func (q *queue) takeBatch(part kmsg.FetchResponseTopicPartition, d kgo.Decompressor) bool {
	unpacking.Lock()
	batch, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: (*q)[0].next}, &part, d, nil)
	unpacking.Unlock()
	for _, r := range batch.Records {
		for len(*q) > 0 && (*q)[0].next <= r.Offset && !r.Attrs.IsControl() {
			(*q)[0].at = timeOf(r, part.RecordBatches)
			q.pop(hasRecord)
		}
	}
	if len(*q) == 0 || batch.Err != nil {
		return len(*q) == 0
	}
	(*q)[0].next = max((*q)[0].next, next)
	for len(*q) > 0 && (*q)[0].next >= (*q)[0].end {
		q.pop(onlyMarkers)
	}
	return true
}

// pop ends the first probe. The next one need not look at the markers that it has passed.
func (q *queue) pop(o outcome) {
	first := (*q)[0]
	first.outcome, *q = o, (*q)[1:]
	if len(*q) > 0 {
		(*q)[0].next = max((*q)[0].next, first.next)
	}
}
