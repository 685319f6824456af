package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/objects"
)

// completeParts names the counter of partitions that were read from a restore point, were not empty, and had no
// missing records.
const completeParts = "complete partitions read"

// archiveCheck verifies backups. It reads each restore point as soon as the metadata records it, and checks every
// deletion from the object store.
type archiveCheck struct {
	w      *World
	store  objects.Store
	points map[meta.PointID]*checkedPoint
	order  []meta.PointID
	// expiredBelow is the highest expiry horizon seen in the metadata. Restore points below it have expired.
	expiredBelow meta.PointID
	// starts holds, for each partition, the highest log start offset that any replica has had.
	starts map[kafka.TopicIDPartition]kafka.Offset
	// completeAt holds, per partition, the start time of the last restore point that had all its records. lacks
	// holds the latest restore point's description of what is missing.
	completeAt map[kafka.TopicIDPartition]time.Duration
	lacks      map[kafka.TopicIDPartition]string
	// rewound is the partition that undergoes a forced recovery. Its restore points that began before rewoundUntil
	// may hold records that the checkers never saw.
	rewound      kafka.TopicIDPartition
	rewoundUntil time.Duration
}

type checkedPoint struct {
	*archive.Point
	needs   map[string]bool // needs holds the names of the objects that were read for this restore point.
	records map[kafka.TopicIDPartition][]plainRecord
}

// plainRecord is a record as a consumer sees it, in a form that can be compared with ==.
type plainRecord struct {
	At         kafka.Offset
	Time       kafka.Timestamp
	Key, Value string
	Deletes    bool
}

func plainOf(r record.Record) plainRecord {
	return plainRecord{r.Offset, r.Timestamp, string(r.Key), string(r.Value), r.Value == nil}
}

func newArchiveCheck(w *World, store objects.Store) *archiveCheck {
	return &archiveCheck{w: w, store: store, points: map[meta.PointID]*checkedPoint{}, starts: map[kafka.TopicIDPartition]kafka.Offset{},
		completeAt: map[kafka.TopicIDPartition]time.Duration{}, lacks: map[kafka.TopicIDPartition]string{}}
}

// noteLogStart records a replica's log start offset for the backup checker. Like applied, it accepts a nil
// receiver.
func (x *archiveFeature) noteLogStart(r *replica, start kafka.Offset) {
	if x != nil {
		x.check.starts[r.id] = max(x.check.starts[r.id], start)
	}
}

func (x *archiveFeature) applied(image *meta.Image) {
	if a := image.Archive(); x != nil && a != nil && a.Horizon > 0 {
		x.check.expiredBelow = meta.PointID{Generation: a.Generation, Number: a.Horizon}
	}
}

// requiredRanges holds the offsets that a complete restore point must contain: those that were committed and not
// deleted when its start offsets were recorded.
type requiredRanges struct {
	began    time.Duration
	from, to map[kafka.TopicIDPartition]kafka.Offset
}

func (c *archiveCheck) required(began time.Duration) requiredRanges {
	d := requiredRanges{began, maps.Clone(c.starts), map[kafka.TopicIDPartition]kafka.Offset{}}
	for id, h := range c.w.check.committed {
		d.to[id] = h.end()
	}
	return d
}

// readRecorder wraps an object store and records the name of every object that is read.
type readRecorder struct {
	objects.Store
	names map[string]bool
}

// Get implements objects.Store.
func (s readRecorder) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	s.names[name] = true
	return s.Store.Get(ctx, name, from, most)
}

func (c *archiveCheck) read(id meta.PointID, p *checkedPoint, t *archive.Topic, index kafka.PartitionIndex) (list []plainRecord) {
	cursor, part := archivestore.Archive{Store: readRecorder{c.store, p.needs}, ID: archiveID}.Cursor(t, index), t.Partition(index)
	for at := part.From; at < part.To; {
		piece, err := cursor.Read(c.w.context, at, 1<<20)
		for rest := piece.Batches; err == nil && len(rest) > 0; {
			h, _ := record.ParseHeader(rest) // The cursor has already validated the header.
			err = record.Iterate(rest[:h.Size()], 0, func(r record.Record) error {
				if r.Offset >= at && !h.IsFiller() {
					list = append(list, plainOf(r))
				}
				return nil
			})
			rest = rest[h.Size():]
		}
		if err != nil {
			c.w.find("UNREADABLE: point %s, partition %d of %s: %v", id, index, t.Name, err)
		}
		at = piece.End
	}
	return list
}

// checkPoint reads a restore point that the metadata has just recorded, and compares it with the committed records.
// From this moment the point may be in the object store.
func (c *archiveCheck) checkPoint(id meta.PointID, point *archive.Point, owed requiredRanges) {
	p := &checkedPoint{point, map[string]bool{archiveID + "/" + archive.PointName(id, archive.KindPoint): true},
		map[kafka.TopicIDPartition][]plainRecord{}}
	// The point has already expired, because the controller that made it was paused.
	if c.w.note("point %s: %+v", id, point.Body.Topics); !c.isKept(id) {
		return
	}
	c.points[id], c.order = p, append(c.order, id)
	for _, t := range point.Body.Topics {
		for i, part := range t.Partitions {
			at := kafka.TopicIDPartition{TopicID: kafka.TopicID(t.ID), Partition: kafka.PartitionIndex(i)}
			if t.Excluded {
				c.lacks[at] = "it is excluded"
				continue
			}
			p.records[at], c.lacks[at] = c.read(id, p, &t, at.Partition), part.Lacks
			if at == c.rewound && (owed.began < c.rewoundUntil || part.Lacks != "") {
				continue
			}
			what := fmt.Sprintf("point %s, partition %d of %s, [%d, %d)", id, i, t.Name, part.From, part.To)
			if c.compare(what, at, part, p.records[at]); part.Lacks != "" {
				c.w.count("incomplete partitions read")
				continue
			}
			if from, to := owed.from[at], owed.to[at]; from < to && (part.From > from || part.To < to) {
				c.w.find("INCOMPLETE: %s says that it lacks nothing, and [%d, %d) was committed and not deleted", what, from, to)
			}
			c.completeAt[at] = owed.began
			c.w.result.Faults[completeParts] += min(len(p.records[at]), 1)
		}
	}
}

// committedIn returns the records in [from, to) that a read_committed consumer would get if nothing had ever been
// deleted or compacted.
func (c *checker) committedIn(id kafka.TopicIDPartition, from, to kafka.Offset) (list []plainRecord) {
	for _, x := range c.historyOf(id).before(from, to) {
		if x.count > 0 && c.ledger.isVisible(id, x) {
			c.eachSent(x, func(r record.Record) { list = append(list, plainOf(r)) })
		}
	}
	return list
}

// compare checks that a restore point holds exactly the committed records of its offset range. For a compacted
// topic, records may be missing as long as a consumer still ends up with the last value of each key.
func (c *archiveCheck) compare(what string, id kafka.TopicIDPartition, part archive.Partition, got []plainRecord) {
	w := c.w
	if end := w.check.ledger.decidedBelow(id, w.check.historyOf(id).end()); part.From < part.To && part.To > end {
		w.find("UNDECIDED: %s has records from %d on, which are not committed", what, end)
	}
	want, last := w.check.committedIn(id, part.From, part.To), map[string]plainRecord{}
	rest := want
	for _, r := range got {
		i := slices.Index(rest, r)
		if i < 0 {
			w.find("WRONG: %s has a record at %d that was not committed there", what, r.At)
		}
		rest, last[r.Key] = rest[i+1:], r
	}
	if !w.plan.compacted && len(got) != len(want) {
		w.find("LACKING: %s has %d of %d records", what, len(got), len(want))
	}
	seen := map[string]bool{}
	for _, r := range slices.Backward(want) {
		has, ok := last[r.Key]
		switch {
		case seen[r.Key], has == r, r.Deletes && (!ok || has.Deletes):
		case r.Deletes:
			w.find("UNDELETED: %s has key %s at %d, which was deleted at %d", what, r.Key, has.At, r.At)
		default:
			w.find("LACKING: %s has not the last value of key %s, at %d", what, r.Key, r.At)
		}
		seen[r.Key] = true
	}
}

func (c *archiveCheck) isKept(id meta.PointID) bool {
	isRead := func(r *meta.Restore) bool { return r.IsRunning() && r.Point == id }
	return id.Compare(c.expiredBelow) >= 0 || slices.ContainsFunc(c.w.check.newest.Restores(), isRead)
}

// checkDelete fails the simulation if the object being deleted is needed by a restore point that is still retained.
func (c *archiveCheck) checkDelete(by *node, name string) {
	for _, id := range c.order {
		if c.points[id].needs[name] && c.isKept(id) {
			c.w.find("SWEPT: %s deletes %s, and point %s is kept", by, name, id)
		}
	}
}

// checkRestored verifies that a restored topic has exactly the records of its restore point, at the same offsets.
func (c *archiveCheck) checkRestored(id meta.PointID, t *meta.Topic) {
	for _, p := range t.Partitions {
		want := c.points[id].records[kafka.TopicIDPartition{TopicID: t.Mirror.SourceID, Partition: p.Index}]
		if got := c.w.check.committedIn(idOf(p), 0, c.w.check.historyOf(idOf(p)).end()); !slices.Equal(got, want) {
			c.w.find("RESTORED: partition %d has %d records, and not the %d of point %s", p.Index, len(got), len(want), id)
		}
	}
}

// finalCheck verifies that every restore point that the metadata lists as stored still has the records it had when
// it was created.
func (c *archiveCheck) finalCheck() {
	for _, stored := range c.w.check.newest.Points() {
		if stored.Stored == 0 {
			continue
		}
		point, err := archivestore.Archive{Store: c.store, ID: archiveID}.Point(c.w.context, stored.ID)
		if err != nil {
			c.w.find("UNREADABLE: %v", err)
		}
		was := c.points[stored.ID]
		for _, t := range point.Body.Topics {
			for i := range t.Partitions {
				at := kafka.TopicIDPartition{TopicID: kafka.TopicID(t.ID), Partition: kafka.PartitionIndex(i)}
				if !t.Excluded && !slices.Equal(c.read(stored.ID, was, &t, at.Partition), was.records[at]) {
					c.w.find("WRONG: point %s has other records in partition %d than it had", stored.ID, i)
				}
			}
		}
	}
}
