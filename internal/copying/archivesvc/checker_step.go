package archivesvc

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// tasksPerBroker is how many partitions a broker gets to read back in one round. At three requests per partition,
// this matches the default request rate limit over one call.
const tasksPerBroker = 64

// pointReadPlan lists the partitions that a read-back or scrub still has to read in one restore point.
type pointReadPlan struct {
	baseline meta.PointID
	// open holds the tasks that have been started, and waiting holds the rest. Both are sorted by partition.
	open, waiting []partitionTask
	// total is the size of the restore point in bytes, and waitingBytes is the size of the tasks that have not
	// started.
	total, waitingBytes int64
	// raises holds the tiered partitions whose records may be evicted once the restore point has been read back.
	raises plannedRaises
}

type partitionTask struct {
	archivecall.ReadTask
	topic string
	part  archive.Partition
	// declinedBy is the broker that last left a chunk of this task to another broker, or NoBroker.
	declinedBy kafka.BrokerID
}

// bytesLeft estimates how many bytes of the partition have not been read back yet.
func (j partitionTask) bytesLeft() int64 {
	from := min(max(j.From, j.part.From), j.part.To)
	return int64(float64(j.part.Bytes) * float64(j.part.To-from) / float64(j.part.To-j.part.From))
}

// manifestOf returns the manifest of a partition in a restore point, or zero if the point has no records of that
// partition to restore. `t` may be nil.
func manifestOf(t *archive.Topic, index kafka.PartitionIndex) archive.Object {
	if p := t.Partition(index); p.From < p.To && !t.Excluded {
		return p.Manifest
	}
	return archive.Object{}
}

func comparePartitions(x, y kafka.TopicIDPartition) int {
	return meta.DamageKey{ID: x}.Compare(meta.DamageKey{ID: y})
}

// newReadPlan plans the reads of a restore point, resuming from the progress saved in `w`. It skips partitions
// whose manifest is the same in the already verified point `beside`, unless the reading is to raise their
// Evictable offset.
func newReadPlan(point, beside *archive.Point, besideID meta.PointID, w meta.Walk, raises plannedRaises) *pointReadPlan {
	s := &pointReadPlan{baseline: besideID, total: point.Bytes, raises: raises}
	others, resumeAt := beside.ByID(), map[kafka.TopicIDPartition]kafka.Offset{}
	for _, p := range w.Open {
		resumeAt[p.ID] = p.Offset
	}
	for id, t := range point.ByID() {
		for i, p := range t.Partitions {
			index := kafka.PartitionIndex(i)
			j := partitionTask{topic: t.Name, part: p, declinedBy: kafka.NoBroker,
				ReadTask: archivecall.ReadTask{ID: kafka.TopicIDPartition{TopicID: id, Partition: index},
					Manifest: manifestOf(t, index), Baseline: manifestOf(others[id], index)}}
			if raise, is := raises[j.ID]; is && raise.evictable < p.To {
				j.Tier = archivecall.TierRead{Raises: true, Evictable: raise.evictable}
			}
			from, isOpen := resumeAt[j.ID]
			switch j.From = from; {
			case j.Manifest.Name == "" || j.Manifest == j.Baseline && !j.Tier.Raises:
			case isOpen:
				s.open = append(s.open, j)
			case comparePartitions(j.ID, w.Next) >= 0:
				s.waiting, s.waitingBytes = append(s.waiting, j), s.waitingBytes+p.Bytes
			}
		}
	}
	for _, tasks := range [][]partitionTask{s.open, s.waiting} {
		slices.SortFunc(tasks, func(x, y partitionTask) int { return comparePartitions(x.ID, y.ID) })
	}
	return s
}

// openTasks starts waiting tasks until `most` tasks are open.
func (w *walker) openTasks(most int) {
	for s := w.plan; len(s.open) < most && len(s.waiting) > 0; s.waiting = s.waiting[1:] {
		j := s.waiting[0]
		s.open, s.waitingBytes = append(s.open, j), s.waitingBytes-j.part.Bytes
		w.Next = kafka.TopicIDPartition{TopicID: j.ID.TopicID, Partition: j.ID.Partition + 1}
	}
	w.saveProgress()
}

// saveProgress copies the progress of the read plan into the walk record, which is what the metadata stores.
func (w *walker) saveProgress() {
	w.Open, w.Total, w.Bytes = nil, w.plan.total, w.plan.total-w.plan.waitingBytes
	for _, j := range w.plan.open {
		w.Open, w.Bytes = append(w.Open, meta.WalkCursor{ID: j.ID, Offset: j.From}), w.Bytes-j.bytesLeft()
	}
	w.Total, w.Bytes = max(w.Total, 0), max(w.Bytes, 0)
}

// readers returns the unfenced brokers, which share the read-back work. If there are none, it returns this process.
func (c *checkerState) readers(image *meta.Image) (ids []kafka.BrokerID) {
	for _, b := range image.Brokers() {
		if !b.Fenced && b.Role != kafka.RoleController {
			ids = append(ids, b.ID)
		}
	}
	if len(ids) == 0 {
		return []kafka.BrokerID{c.s.o.Self}
	}
	return ids
}

// round has the brokers read one batch of partitions back, and records the damage that they find. Read errors are
// returned only if no task made progress. A task that fails on one broker goes to another broker in the next round.
func (c *checkerState) round(ctx context.Context, image *meta.Image, w *walker) error {
	readers := c.readers(image)
	w.openTasks(min(tasksPerBroker*len(readers), meta.WalkCursorsMax))
	outcomes := c.dispatch(ctx, image, readers, w)
	var reports []controller.FoundDamage
	for i, o := range outcomes {
		j := w.plan.open[i]
		for _, d := range o.Damaged {
			reports = append(reports, objectDamage(j.topic, j.ID, w.Point, d))
		}
		for _, d := range o.DamagedBaseline {
			reports = append(reports, objectDamage(j.topic, j.ID, w.plan.baseline, d))
		}
	}
	if err := c.s.reportDamage(ctx, c.claim, reports...); err != nil {
		return err
	}
	// The restore point has expired, so the damage may not be recorded. Discard this progress, because later points
	// may list the same objects.
	if len(reports) > 0 && !c.image().Archive().Keeps(w.Point) {
		return nil
	}
	return w.applyResults(outcomes)
}

// applyResults updates the open tasks from `outcomes`, which has one result for each. It returns an error only if
// no task made progress.
func (w *walker) applyResults(outcomes []archivecall.ReadResult) (failed error) {
	var open []partitionTask
	hasGotOn := false
	for i, o := range outcomes {
		j := w.plan.open[i]
		if o.Error != nil {
			failed = cmp.Or(failed, fmt.Errorf("read %s-%d of point %s: %w", j.topic, j.ID.Partition, w.Point, o.Error))
		}
		if o.Declined && j.declinedBy == j.Tier.Reader {
			failed = cmp.Or(failed, errNoSecondMember)
		}
		hasGotOn = hasGotOn || o.Done || o.Next > j.From
		if o.Declined {
			j.declinedBy = j.Tier.Reader
		}
		if j.From = max(j.From, o.Next); !o.Done {
			open = append(open, j)
		}
	}
	w.plan.open = open
	if w.saveProgress(); hasGotOn {
		return nil
	}
	return failed
}

// dispatch distributes the open tasks over the brokers in `readers`, and returns one result for each task.
func (c *checkerState) dispatch(ctx context.Context, image *meta.Image, readers []kafka.BrokerID, w *walker) []archivecall.ReadResult {
	c.rounds++
	shares := map[kafka.BrokerID][]int{}
	for i := range w.plan.open {
		to := c.chooseReader(image, readers, w, i)
		shares[to] = append(shares[to], i)
	}
	sentinel, err := c.sentinelPoint(ctx, image, w.Point)
	outcomes := make([]archivecall.ReadResult, len(w.plan.open))
	parallel.Entries(shares, func(to kafka.BrokerID, share []int) {
		call := archivecall.Call{Kind: archivecall.ReadBack, Choice: archivecall.Choice{Archive: c.a.ID, Point: sentinel.String()},
			Speedup: readSpeedup(c.busySince, c.s.now(), c.s.o.Broker.Settings().Archive.Interval)}
		if w.yieldsToRestores(image) {
			call.NextRestore = nextRestore(image)
		}
		for _, i := range share {
			call.Tasks = append(call.Tasks, withKnownDamage(image, w.plan.open[i].ReadTask))
		}
		answer := archivecall.Reply{Error: objects.ErrorOf(err)}
		if err == nil {
			answer = c.awaitReadBack(ctx, to, call)
		}
		for n, i := range share {
			if outcomes[i].Error = answer.Error; len(answer.Outcomes) == len(share) {
				outcomes[i] = answer.Outcomes[n]
			}
		}
	})
	return outcomes
}

// sentinelPoint returns the newest stored restore point, or `otherwise` if there is none, after checking that the
// controller can read it. Brokers look for this point to confirm that they use the same store.
func (c *checkerState) sentinelPoint(ctx context.Context, image *meta.Image, otherwise meta.PointID) (meta.PointID, error) {
	id := otherwise
	for p := image.PointBefore(image.Archive().NextPoint); p != nil; p = image.PointBefore(p.ID.Number) {
		if p.Stored != 0 && isReadable(image, p.ID) {
			id = p.ID
			break
		}
	}
	_, err := c.a.Head(ctx, id)
	if archivestore.IsDamage(err) {
		err = cmp.Or(c.s.reportDamage(ctx, c.claim, pointDamage(id, err)), err)
	}
	return id, err
}

func withKnownDamage(image *meta.Image, j archivecall.ReadTask) archivecall.ReadTask {
	for _, f := range image.DamagedObjectsOf(j.ID) {
		j.KnownDamaged = append(j.KnownDamaged, f.Name)
	}
	return j
}

// awaitReadBack sends a read-back call, and repeats it for as long as the broker replies that it is still reading.
// No overall timeout is needed, because the store's own timeouts limit each read.
func (c *checkerState) awaitReadBack(ctx context.Context, to kafka.BrokerID, call archivecall.Call) archivecall.Reply {
	for {
		answer := c.s.call(ctx, to, call)
		if call.Ticket = answer.Ticket; call.Ticket == (archivecall.Ticket{}) || !c.s.isController() {
			return answer
		}
	}
}
