package archiver

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// jobsEach is how many partitions a broker gets in a round: at three requests each, the default budget of an errand.
const jobsEach = 64

// step is what a walk has to read of one point.
type step struct {
	beside meta.PointID
	// open are the jobs that were handed out, and waiting the others, in the order of their partitions.
	open, waiting []job
	// total is the bytes of the point, and unbegun those of the waiting jobs.
	total, unbegun int64
}

type job struct {
	archivecall.Job
	topic string
	part  catalog.Partition
}

// left is about how many bytes of the partition are not through.
func (j job) left() int64 {
	from := min(max(j.From, j.part.From), j.part.To)
	return int64(float64(j.part.Bytes) * float64(j.part.To-from) / float64(j.part.To-j.part.From))
}

// manifestOf is zero where the point restores nothing of a partition. t may be nil.
func manifestOf(t *catalog.Topic, index kafka.PartitionIndex) catalog.Object {
	if p := t.Partition(index); p.From < p.To && !t.Excluded {
		return p.Manifest
	}
	return catalog.Object{}
}

func comparePartitions(x, y kafka.TopicIDPartition) int {
	return meta.FlawKey{ID: x}.Compare(meta.FlawKey{ID: y})
}

// newStep goes on at the place of a walk.
func newStep(point, beside *catalog.Point, besideID meta.PointID, w meta.Walk) *step {
	s, others, places := &step{beside: besideID, total: point.Bytes}, beside.ByID(), map[kafka.TopicIDPartition]kafka.Offset{}
	for _, p := range w.Open {
		places[p.ID] = p.Offset
	}
	for id, t := range point.ByID() {
		for i, p := range t.Partitions {
			index := kafka.PartitionIndex(i)
			j := job{topic: t.Name, part: p, Job: archivecall.Job{ID: kafka.TopicIDPartition{TopicID: id, Partition: index},
				Manifest: manifestOf(t, index), Beside: manifestOf(others[id], index)}}
			from, isOpen := places[j.ID]
			switch j.From = from; {
			case j.Manifest.Name == "" || j.Manifest == j.Beside:
			case isOpen:
				s.open = append(s.open, j)
			case comparePartitions(j.ID, w.Next) >= 0:
				s.waiting, s.unbegun = append(s.waiting, j), s.unbegun+p.Bytes
			}
		}
	}
	for _, jobs := range [][]job{s.open, s.waiting} {
		slices.SortFunc(jobs, func(x, y job) int { return comparePartitions(x.ID, y.ID) })
	}
	return s
}

// handOut opens jobs until so many are open.
func (w *walker) handOut(most int) {
	for s := w.step; len(s.open) < most && len(s.waiting) > 0; s.waiting = s.waiting[1:] {
		j := s.waiting[0]
		s.open, s.unbegun = append(s.open, j), s.unbegun-j.part.Bytes
		w.Next = kafka.TopicIDPartition{TopicID: j.ID.TopicID, Partition: j.ID.Partition + 1}
	}
	w.markPlace()
}

// markPlace has the walk say what its step has left.
func (w *walker) markPlace() {
	w.Open, w.Total, w.Bytes = nil, w.step.total, w.step.total-w.step.unbegun
	for _, j := range w.step.open {
		w.Open, w.Bytes = append(w.Open, meta.Place{ID: j.ID, Offset: j.From}), w.Bytes-j.left()
	}
	w.Total, w.Bytes = max(w.Total, 0), max(w.Bytes, 0)
}

// readers are the brokers that are up, or else this member.
func (c *checking) readers(image *meta.Image) (ids []kafka.BrokerID) {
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

// round fails only if no job gets on. What one broker cannot read goes to another in the next.
func (c *checking) round(ctx context.Context, image *meta.Image, w *walker) error {
	readers := c.readers(image)
	w.handOut(min(jobsEach*len(readers), meta.PlacesMax))
	outcomes := c.spread(ctx, image, readers, w)
	var flaws []controller.FoundFlaw
	for i, o := range outcomes {
		j := w.step.open[i]
		for _, d := range o.Damaged {
			flaws = append(flaws, flawOf(j.topic, j.ID, w.Point, d))
		}
		for _, d := range o.DamagedBeside {
			flaws = append(flaws, flawOf(j.topic, j.ID, w.step.beside, d))
		}
	}
	if err := c.s.report(ctx, c.claim, flaws...); err != nil {
		return err
	}
	if len(flaws) > 0 && !c.image().Archive().Keeps(w.Point) { // they were not recorded, and later points may list them
		return nil
	}
	return w.take(outcomes)
}

// take has an outcome for each open job.
func (w *walker) take(outcomes []archivecall.Outcome) (failed error) {
	var open []job
	hasGotOn := false
	for i, o := range outcomes {
		j := w.step.open[i]
		if o.Error != nil {
			failed = cmp.Or(failed, fmt.Errorf("read %s-%d of point %s: %w", j.topic, j.ID.Partition, w.Point, o.Error))
		}
		hasGotOn = hasGotOn || o.Done || o.Next > j.From
		if j.From = max(j.From, o.Next); !o.Done {
			open = append(open, j)
		}
	}
	w.step.open = open
	if w.markPlace(); hasGotOn {
		return nil
	}
	return failed
}

// spread returns an outcome for each open job.
func (c *checking) spread(ctx context.Context, image *meta.Image, readers []kafka.BrokerID, w *walker) []archivecall.Outcome {
	c.rounds++
	shares := map[kafka.BrokerID][]int{}
	for i := range w.step.open {
		to := readers[(i+c.rounds)%len(readers)]
		shares[to] = append(shares[to], i)
	}
	witness, err := c.witness(ctx, image, w.Point)
	outcomes := make([]archivecall.Outcome, len(w.step.open))
	sideBySide(shares, func(to kafka.BrokerID, share []int) {
		call := archivecall.Call{Kind: archivecall.ReadHere, Choice: archivecall.Choice{Archive: c.a.ID, Point: witness.String()},
			NextRestore: nextRestore(image)}
		for _, i := range share {
			call.Jobs = append(call.Jobs, withFlawed(image, w.step.open[i].Job))
		}
		answer := archivecall.Answer{Error: objects.ErrorOf(err)}
		if err == nil {
			answer = c.awaitErrand(ctx, to, call)
		}
		for n, i := range share {
			if outcomes[i].Error = answer.Error; len(answer.Outcomes) == len(share) {
				outcomes[i] = answer.Outcomes[n]
			}
		}
	})
	return outcomes
}

// witness is the newest point that the controller finds in its store.
func (c *checking) witness(ctx context.Context, image *meta.Image, otherwise meta.PointID) (meta.PointID, error) {
	id := otherwise
	for p := image.PointBefore(image.Archive().NextPoint); p != nil; p = image.PointBefore(p.ID.Number) {
		if p.Stored != 0 && isReadable(image, p.ID) {
			id = p.ID
			break
		}
	}
	_, err := c.a.Head(ctx, id)
	if archive.IsDamage(err) {
		err = cmp.Or(c.s.report(ctx, c.claim, pointFlaw(id, err)), err)
	}
	return id, err
}

func withFlawed(image *meta.Image, j archivecall.Job) archivecall.Job {
	for _, f := range image.FlawsOf(j.ID) {
		j.Flawed = append(j.Flawed, f.Name)
	}
	return j
}

// awaitErrand waits for as long as the broker says that it reads. Each of its reads is bounded by the store's own limits.
func (c *checking) awaitErrand(ctx context.Context, to kafka.BrokerID, call archivecall.Call) archivecall.Answer {
	for {
		answer := c.s.call(ctx, to, call)
		if call.Ticket = answer.Ticket; call.Ticket == (archivecall.Ticket{}) || !c.s.isController() {
			return answer
		}
	}
}
