package sim

import (
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

const (
	// restoredName is the name of the topic that a restore creates.
	restoredName = "from-a-point"
	restoreEnded = "topics restored"
)

// orderRestore restores the topic once, under another name, from a random retained restore point. If the restore
// has already begun, orderRestore tries to finish it.
func (x *archiveFeature) orderRestore(e *coroutine) {
	w, image := x.w, e.n.quorum.Image()
	if restores := image.Restores(); len(restores) > 0 {
		x.endRestore(e, restores[0])
		return
	}
	points := image.Points()
	if w.now < x.restoreAt || w.healing || len(points) == 0 {
		return
	}
	id := points[w.r.IntN(len(points))].ID
	point, err := x.archiveFor(e).Point(w.context, id)
	if err != nil {
		return
	}
	if t := point.ByID()[w.load.topic]; t != nil && !t.Excluded && !w.healing {
		settings := map[string]string{"segment.bytes": fmt.Sprint(w.plan.segmentBytes), "min.insync.replicas": fmt.Sprint(w.plan.minISR),
			"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
		topic := controller.RestoredTopic{Name: restoredName, SourceID: w.load.topic, Partitions: len(t.Partitions),
			Replicas: w.plan.replication, Settings: settings}
		_ = e.submit(controller.BeginRestore{Origin: meta.Origin{Archive: archiveID, Point: id}, Topics: []controller.RestoredTopic{topic},
			Last: true, At: stampOf(w.moment())}) // The next call sees whether the restore has begun.
	}
}

// endRestore ends the restore, which opens the topic to clients, once all restored records are committed.
func (x *archiveFeature) endRestore(e *coroutine, r *meta.Restore) {
	w, t := x.w, e.n.quorum.Image().TopicByName(restoredName)
	if !r.IsRunning() {
		return
	}
	topic := controller.PromotedTopic{ID: t.ID}
	for i, part := range x.check.points[r.Point].ByID()[w.load.topic].Partitions {
		if part.From < part.To && w.check.historyOf(idOf(t.Partitions[i])).end() < part.To && !w.plant.endRestoreEarly {
			return
		}
		topic.Ends = append(topic.Ends, part.To)
	}
	x.check.checkRestored(r.Point, t)
	if e.submit(controller.EndRestore{Number: r.Number, Topics: []controller.PromotedTopic{topic}, At: stampOf(w.moment())}) == nil {
		w.count(restoreEnded)
	}
}

// restore makes a leader of the restored topic append the next batches from the restore point.
func (x *archiveFeature) restore(e *coroutine, r *replica) {
	w, image, epoch := x.w, e.n.quorum.Image(), r.p.Offsets().Epoch
	t := image.TopicByID(r.id.TopicID)
	if t == nil || t.Name != restoredName || !t.Mirror.IsCopying() || !r.isOpen() || !r.p.Mirror(epoch).Leads() {
		return
	}
	point, err := x.archiveFor(e).Point(w.context, image.RestoreOf(t.Mirror.Link).Point)
	if err != nil {
		return
	}
	there := point.ByID()[t.Mirror.SourceID]
	cursor, part := x.archiveFor(e).Cursor(there, r.id.Partition), there.Partition(r.id.Partition)
	for range 8 {
		end := r.p.Offsets().LogEnd
		if max(end, part.From) >= part.To {
			return
		}
		piece, err := cursor.Read(w.context, max(end, part.From), x.chunkBytes)
		if err != nil || !r.isOpen() || e.n.hang.blocks() {
			return
		}
		var copied mirror.AppendBuffer
		if _, unread := copied.Add(end, mirrorsource.Fetched{Batches: piece.Batches}); unread != nil {
			w.find("%s is given what it cannot read: %v", r, unread)
		}
		if r.p.Mirror(epoch).Append(copied.Batches, copied.Headers, purgatory.New(1, func() {})).Code != kafka.ErrNone {
			return
		}
	}
}
