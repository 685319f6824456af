package brokers_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
)

// TestGroups_ACommitForATopicThatIsBack: while the disk is full, the offsets of a deleted
// topic stay. When they go at last, an offset that was committed for the next topic of that
// name does not go with them, though old clients name no topic id.
func TestGroups_ACommitForATopicThatIsBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := groupRig(t, 5)
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.ground.Disk.SetCapacity(1 << 30)
		r.createTopic(c, "stays", 1)
		l := r.line()
		defer l.close()
		if code := l.commit(commitAt(8, "g", "stays", 17)); code != kafka.ErrNone {
			t.Fatal(code)
		}
		r.renewWhileFull(c, "t")
		q := old(commitAt(4, "g", "t", 7))
		code := l.commit(q)
		for range 3000 {
			if code == kafka.ErrNone {
				break
			}
			<-time.After(5 * time.Millisecond)
			code = l.commit(q)
		}
		if code != kafka.ErrNone {
			t.Fatal(code)
		}
		<-time.After(5 * time.Second)
		l.wantOffset("g", "t", 7)
	})
}

// TestGroups_AllOffsetsAreOfTheTopicsThatAre: an answer about all topics leaves out the offsets
// of a topic that is gone, which stay while nothing can be written, if there is another one of
// that name.
func TestGroups_AllOffsetsAreOfTheTopicsThatAre(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := groupRig(t, 5)
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.ground.Disk.SetCapacity(1 << 30)
		l := r.line()
		defer l.close()
		if code := l.commit(commitAt(8, "g", "t", 17)); code != kafka.ErrNone {
			t.Fatal(code)
		}
		r.renewWhileFull(c, "t")
		l.wantOffset("g", "t", -1)
	})
}

// renewWhileFull deletes a topic while the disk is full, so that its offsets stay for now, and
// makes another one of that name when there is space again.
func (r *rig) renewWhileFull(c *kgo.Client, topic string) {
	r.t.Helper()
	r.ground.Disk.SetCapacity(1)
	<-time.After(2300 * time.Millisecond)
	r.deleteTopic(topic)
	<-time.After(300 * time.Millisecond)
	r.ground.Disk.SetCapacity(1 << 30)
	r.createTopic(c, topic, 1)
}
