package mirrorsvc

import (
	"context"
	"errors"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// promotedOrders returns the metadata and the only partition of a mirror that was promoted at offset 5.
func promotedOrders(t *testing.T, failback *meta.Failback) (*meta.Image, *promotedPartition) {
	t.Helper()
	id, replicas := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}, []kafka.BrokerID{1}
	image, _, err := meta.Empty().Apply(meta.Empty().Offset()+1, []meta.Record{
		&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax},
		&meta.TopicRecord{ID: id.TopicID, Name: "orders"},
		&meta.PartitionRecord{TopicID: id.TopicID, Replicas: replicas, ISR: replicas, Directories: make([]kafka.DirectoryID, 1),
			Leader: 1, MinISR: 1, LowestMinISR: 1, TargetReplicas: 1},
		&meta.Mirror{ID: id.TopicID, Phase: meta.Promoted, Ends: []kafka.Offset{5}, Failback: failback},
	})
	if err != nil {
		t.Fatal(err)
	}
	return image, &promotedPartition{id: id, topic: image.TopicByID(id.TopicID), cause: meta.RangeLate}
}

// The search for records that were written to the source after the promotion needs the source's log end. It must not run during
// a failback, which writes to the source itself.
func TestBeginSearch_OnlyWhereTheSourceMayHaveLateRecords(t *testing.T) {
	for _, c := range []struct {
		name     string
		failback *meta.Failback
		end      sourceEnd
		want     bool
	}{
		{"the source has grown", nil, sourceEnd{offset: 9}, true},
		{"the source's log end is unknown", nil, noEnd, false},
		{"a failback is running", &meta.Failback{Phase: meta.FailingBack}, sourceEnd{offset: 9}, false},
	} {
		_, p := promotedOrders(t, c.failback)
		// The last search is done, and was for the log end 7.
		p.now, p.late = c.end, lateSearch{compared: sourceEnd{offset: 7}, search: mirror.NewDivergenceSearch(0)}
		p.beginSearch(0)
		if began := !p.late.isDone(); began != c.want {
			t.Errorf("%s: a search has begun: %t, want %t", c.name, began, c.want)
		}
	}
}

// refusingQuorum counts the commands that it gets, and refuses them.
type refusingQuorum struct {
	Quorum
	image    *meta.Image
	commands int
}

func (q *refusingQuorum) Image() *meta.Image { return q.image }

func (q *refusingQuorum) Submit(context.Context, controller.Command) (controller.Reply, error) {
	q.commands++
	return controller.Reply{}, errors.New("the test stores nothing")
}

// If the records of a failback can no longer be checked after an interruption, their range is stored as uncertain. That is wrong
// for records which the source is already known to have lost.
func TestVouchForReturned_DoesNotCallLostRecordsUncertain(t *testing.T) {
	for isLost, want := range map[bool]int{false: 1, true: 0} {
		end := meta.FailbackEnd{There: 10, Here: 10, Last: 9, IsLost: isLost}
		image, p := promotedOrders(t, &meta.Failback{Phase: meta.FailedBack, Ends: []meta.FailbackEnd{end}})
		p.now, p.isInterrupted = sourceEnd{offset: 9}, true
		quorum := &refusingQuorum{image: image}
		k := &linkController{s: &Service{o: Options{Quorum: quorum, Clock: clock.Real{}}}}
		unchecked := failbackCheck{of: failbackCheckInput{stored: end}, verdict: failback.Unknown}
		err := k.updateFailbackSentinel(t.Context(), sourcePartition{s: k.s, topic: p.topic}, p, unchecked)
		if quorum.commands != want || isLost && err != nil {
			t.Errorf("the records are known to be lost: %t; got %d commands and the error %v, want %d", isLost, quorum.commands, err, want)
		}
	}
}

// dialledSource is a source that has only a connection count.
type dialledSource struct {
	Source
	dials int64
}

func (s dialledSource) Dials() int64 { return s.dials }

// A search that ended before a new connection may have compared a log that the source has lost since.
func TestCheckSentinel_RepeatsASearchFromBeforeANewConnection(t *testing.T) {
	for dials, want := range map[int64]bool{1: true, 2: false} {
		image, p := promotedOrders(t, nil)
		p.late = lateSearch{search: mirror.NewDivergenceSearch(0), dials: 1, isSentinelDue: true}
		k := &linkController{s: &Service{o: Options{Quorum: &refusingQuorum{image: image}}}}
		err := k.checkSentinel(t.Context(), dialledSource{dials: dials}, p)
		if err != nil || p.late.isDone() != want || p.isInterrupted == want {
			t.Errorf("after %d connections: the comparison is done: %t, interrupted: %t, error: %v", dials, p.late.isDone(),
				p.isInterrupted, err)
		}
	}
}
