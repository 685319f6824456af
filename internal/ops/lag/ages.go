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
	"holdfast/internal/ops/leaders"
)

// ReadBudget limits how much FindAges reads. A field that is 0 sets no limit.
type ReadBudget struct {
	Partitions int // Partitions limits the partitions read for each group. The partitions with the largest lags are chosen.
	Bytes      int // Bytes limits the bytes read from each leader.
	// LocalOnly leaves the age of evicted records unknown, so that no broker downloads from the store.
	LocalOnly bool
}

// One fetch asks for at most probesAtOnce partitions, with probeBytes for each, because one batch per partition is
// enough. A broker sends the first batch of a response whatever its size, and further batches only if they fit.
const (
	probesAtOnce = 64
	probeBytes   = 32 << 10
	probeWait    = 1500 * time.Millisecond // probeWait is how long a fetch waits for evicted records.
)

// probe is a search for the first record at or after an offset, in order to learn its timestamp. Groups with the
// same committed offset share one probe.
type probe struct {
	TopicPartition
	route           leaders.Partition
	next, end       int64
	localStart      int64 // localStart is the first offset on the leader's disk, or 0 if it was not looked up.
	outcome         outcome
	found           int64     // found is the offset of the record that was found.
	isTransactional bool      // isTransactional is true if that record belongs to a transaction.
	at              time.Time // at is the timestamp of the record that was found, or zero if the record has none.
}

type outcome uint8

const (
	searching outcome = iota
	hasRecord
	// onlyMarkers means that only transaction markers follow, so the group has nothing left to read. This is
	// common, because most consumers commit the offset before a marker.
	onlyMarkers
	refused
	forbidden   // forbidden means that the user may not read the topic.
	justDeleted // justDeleted means that the record was deleted after the log start offset had been read.
	onlyInStore // onlyInStore means that the record is evicted, and was not read.
)

// FindAges reads the first unconsumed record of each lagging partition, and stores its age in BehindMs. The age
// stays Unknown if the leader does not respond in time, which Group.Unanswered counts, if the user may not read the
// topic, or if the record has just been deleted.
func (s Source) FindAges(ctx context.Context, list []Group, e ReadBudget) {
	type start struct {
		TopicPartition
		offset int64
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	var lagging []*PartitionLag
	for i := range list {
		lagging = append(lagging, list[i].laggingPartitions(e.Partitions)...)
	}
	probes, of, byLeader := map[start]*probe{}, map[*PartitionLag]*probe{}, map[int32][]*probe{}
	for _, p := range s.readable(ctx, lagging) {
		at := start{p.TopicPartition, max(p.Committed, p.Start)}
		if probes[at] == nil {
			probes[at] = &probe{TopicPartition: p.TopicPartition, route: p.route, next: at.offset, end: p.End}
			byLeader[p.route.Leader] = append(byLeader[p.route.Leader], probes[at])
		}
		of[p] = probes[at]
	}
	var all fanout.Group
	for _, some := range byLeader { // Each leader has its own budget, and must not delay the others.
		all.Go(func() {
			if e.LocalOnly {
				some = s.withoutEvicted(ctx, some)
			}
			s.read(ctx, some, e.Bytes)
		})
	}
	all.Wait()
	for p, probe := range of {
		p.avoidsStore = probe.localStart > p.Start
		switch probe.outcome {
		case hasRecord:
			p.BehindMs, p.nextRecord, p.mayBeAborted = probe.age(p.asOf), probe.found, probe.isTransactional
			p.applyArrival()
		case onlyMarkers:
			p.Lag = 0
		case forbidden:
			p.isUnreadable = true
		case searching, refused:
			p.lacksAge = true
		}
	}
	for i := range list {
		if list[i].Err == nil {
			list[i].sumUp()
		}
	}
}

// withoutEvicted ends the probes for evicted records, and returns the others. A probe is kept if its leader does not
// report where the local log starts.
func (s Source) withoutEvicted(ctx context.Context, probes []*probe) []*probe {
	var routes []leaders.Partition
	for _, q := range queuesOf(probes) {
		routes = append(routes, (*q)[0].route)
	}
	starts := s.reader().ListOffsets(ctx, routes, leaders.LocalStart)[0]
	for _, p := range probes {
		if start, ok := starts.Lookup(p.Topic, p.Partition); ok && start.Err == nil {
			p.localStart = start.Offset
		}
		if p.next < p.localStart {
			p.outcome = onlyInStore
		}
	}
	return slices.DeleteFunc(probes, func(p *probe) bool { return p.outcome == onlyInStore })
}

// age returns the age in milliseconds of the record that the probe found, or Unknown if the record has no
// timestamp.
func (p *probe) age(now time.Time) int64 {
	if p.at.IsZero() {
		return Unknown
	}
	return max(0, now.Sub(p.at).Milliseconds())
}

// laggingPartitions returns up to `most` partitions that have unconsumed records, with the largest lags first.
// Share-partitions with known statistics are left out, because their leader has already reported the age.
func (g *Group) laggingPartitions(most int) (list []*PartitionLag) {
	for i := range g.Offsets {
		if p := &g.Offsets[i]; p.Lag > 0 && p.Start >= 0 && p.Start < p.End && !p.Queue.IsKnown() {
			list = append(list, p)
		}
	}
	slices.SortStableFunc(list, func(x, y *PartitionLag) int { return cmp.Compare(y.Lag, x.Lag) })
	if most > 0 && len(list) > most {
		return list[:most]
	}
	return list
}

// readable removes the partitions of topics that the user may describe but not read. Otherwise a console page that
// is left open would fill the audit log with denied reads.
func (s Source) readable(ctx context.Context, positions []*PartitionLag) []*PartitionLag {
	topics := map[string]bool{}
	for _, p := range positions {
		topics[p.Topic] = true
	}
	if len(topics) == 0 {
		return nil // The client would treat an empty list as all topics.
	}
	// If this request fails, every topic is tried and the leaders check the permissions.
	m, _ := s.admin().Metadata(kadm.WithAuthorizedOps(ctx), slices.Collect(maps.Keys(topics))...)
	return slices.DeleteFunc(positions, func(p *PartitionLag) bool {
		allowed := m.Topics[p.Topic].AuthorizedOperations
		p.isUnreadable = slices.Contains(allowed, kadm.OpDescribe) && !slices.Contains(allowed, kadm.OpRead)
		return p.isUnreadable
	})
}

// probeQueue holds the unfinished probes of one partition, sorted by offset. A fetch can name a partition only
// once, so it starts at the first probe's offset, and the response completes every probe that it covers.
type probeQueue []*probe

// queuesOf groups the probes by partition, in the order in which the partitions first appear.
func queuesOf(probes []*probe) (list []*probeQueue) {
	of := map[TopicPartition]*probeQueue{}
	for _, p := range probes {
		if of[p.TopicPartition] == nil {
			of[p.TopicPartition] = &probeQueue{}
			list = append(list, of[p.TopicPartition])
		}
		*of[p.TopicPartition] = append(*of[p.TopicPartition], p)
	}
	for _, q := range list {
		slices.SortFunc(*q, func(x, y *probe) int { return cmp.Compare(x.next, y.next) })
	}
	return list
}

// read fetches from one leader until every probe has an outcome, a response brings no progress, or bytesMax bytes
// were read.
func (s Source) read(ctx context.Context, probes []*probe, bytesMax int) {
	decompressor, _ := s.Conn.Client.OptValue(kgo.WithDecompressor).(kgo.Decompressor) // Every client has a decompressor.
	var open []*probeQueue
	waiting := queuesOf(probes)
	for bytes, moved := 0, true; moved && len(open)+len(waiting) > 0 && (bytesMax == 0 || bytes < bytesMax); {
		room := min(probesAtOnce-len(open), len(waiting))
		open, waiting = append(open, waiting[:room]...), waiting[room:]
		var list []*leaders.Fetch
		for _, q := range open {
			list = append(list, &leaders.Fetch{Partition: (*q)[0].route, From: (*q)[0].next, Bytes: probeBytes})
		}
		s.reader().Fetch(ctx, false, probeWait, list...)
		moved = false
		for i, f := range list {
			moved = open[i].take(f.Got, decompressor) || moved
			bytes += len(f.Got.RecordBatches)
		}
		open = slices.DeleteFunc(open, func(q *probeQueue) bool { return len(*q) == 0 })
	}
}

// timeOf returns the timestamp of a record. The result is zero if the record has no timestamp (-1), or if the batch
// has a timestamp after the year 2262, which overflows in the client's conversion to nanoseconds.
func timeOf(r *kgo.Record, batch []byte) time.Time {
	const latest = math.MaxInt64 / int64(time.Millisecond)
	var h kmsg.RecordBatch
	hasHeader := h.ReadFrom(batch) == nil && h.Magic == 2 // Message formats v0 and v1 have no batch header.
	if r.Timestamp.UnixMilli() < 0 || hasHeader && h.MaxTimestamp > latest {
		return time.Time{}
	}
	return r.Timestamp
}

// decompressMu lets the process decompress only one batch at a time, however many console pages are being served.
var decompressMu sync.Mutex

// take completes probes from one partition's fetch response, and reports whether any probe has made progress. It
// decodes only as many batches as needed, and each batch once.
func (q *probeQueue) take(part kmsg.FetchResponseTopicPartition, d kgo.Decompressor) (moved bool) {
	first := (*q)[0]
	began := first.next
	if part.ErrorCode == kerr.TopicAuthorizationFailed.Code {
		for len(*q) > 0 {
			q.pop(forbidden)
		}
		return true
	}
	if part.ErrorCode == kerr.OffsetOutOfRange.Code {
		q.pop(justDeleted)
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
			// Stop here: the next probe may point into the same unreadable batch, and must not be given a later
			// record.
			return true
		}
	}
	return first.outcome != searching || first.next > began
}

// takeBatch completes the probes that one batch covers. It returns false if the batch cannot be decoded.
func (q *probeQueue) takeBatch(part kmsg.FetchResponseTopicPartition, d kgo.Decompressor) bool {
	decompressMu.Lock()
	batch, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: (*q)[0].next}, &part, d, nil)
	decompressMu.Unlock()
	for _, r := range batch.Records {
		for len(*q) > 0 && (*q)[0].next <= r.Offset && !r.Attrs.IsControl() {
			(*q)[0].found, (*q)[0].at = r.Offset, timeOf(r, part.RecordBatches)
			(*q)[0].isTransactional = r.Attrs.IsTransactional()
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

// pop removes the first probe and gives it the outcome o. The next probe skips the transaction markers that the
// first one has already passed.
func (q *probeQueue) pop(o outcome) {
	first := (*q)[0]
	first.outcome, *q = o, (*q)[1:]
	if len(*q) > 0 {
		(*q)[0].next = max((*q)[0].next, first.next)
	}
}
