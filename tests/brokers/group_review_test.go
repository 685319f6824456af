package brokers_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// jumping is the real clock with a wall that can be set. It knows no other times
// for Since than those of before the first jump.
type jumping struct {
	clock.Real
	skew atomic.Int64
}

func (j *jumping) Now() time.Time { return j.Real.Now().Add(time.Duration(j.skew.Load())) }

// joinNow joins a group the way new clients do and waits for the generation.
func joinNow(t *testing.T, c *kgo.Client, group string) *kmsg.JoinGroupResponse {
	t.Helper()
	q := kmsg.NewPtrJoinGroupRequest()
	q.Group, q.ProtocolType, q.SessionTimeoutMillis, q.RebalanceTimeoutMillis = group, "consumer", 10_000, 20_000
	p := kmsg.NewJoinGroupRequestProtocol()
	p.Name = "range"
	q.Protocols = append(q.Protocols, p)
	q.MemberID = request[*kmsg.JoinGroupResponse](t, c, q).MemberID
	return request[*kmsg.JoinGroupResponse](t, c, q)
}

// TestNode_GroupsOutliveAClockThatIsSetBack: members come and go at the pace of
// the time that passes, whatever the wall clock says, and what they commit is
// written.
func TestNode_GroupsOutliveAClockThatIsSetBack(t *testing.T) {
	for name, back := range map[string]time.Duration{"minutes": 40 * time.Minute, "a day": 24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, 1)
				wall := &jumping{}
				r.ground.Clock = wall
				r.mustStart()
				defer func() { _ = r.stop() }()
				c := r.client()
				defer c.Close()
				r.createTopic(c, "t", 1)
				silent := joinNow(t, c, "g") // and never says a word again
				wall.skew.Store(-int64(back))
				began := time.Now()
				next := joinNow(t, c, "g")
				if took := time.Since(began); next.ErrorCode != 0 || took > time.Minute || next.LeaderID == silent.MemberID || next.Generation != 2 {
					t.Errorf("a member that comes when the clock was set back: code %d, generation %d, leader is the silent one: %v, after %v",
						next.ErrorCode, next.Generation, next.LeaderID == silent.MemberID, took)
				}
				sync := kmsg.NewPtrSyncGroupRequest()
				sync.Group, sync.MemberID, sync.Generation = "g", next.MemberID, next.Generation
				if got := request[*kmsg.SyncGroupResponse](t, c, sync); got.ErrorCode != 0 {
					t.Errorf("its sync: %d", got.ErrorCode)
				}
			})
		})
	}
}

// TestNode_GroupsOutliveAClockThatIsSetForward: nobody's session ends because the
// wall clock was wrong.
func TestNode_GroupsOutliveAClockThatIsSetForward(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1)
		wall := &jumping{}
		r.ground.Clock = wall
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		one := joinNow(t, c, "g")
		sync := kmsg.NewPtrSyncGroupRequest()
		sync.Group, sync.MemberID, sync.Generation = "g", one.MemberID, one.Generation
		if got := request[*kmsg.SyncGroupResponse](t, c, sync); got.ErrorCode != 0 {
			t.Fatalf("sync: %d", got.ErrorCode)
		}
		for range 8 {
			wall.skew.Add(int64(6 * time.Hour))
			<-time.After(5 * time.Second)
			beat := kmsg.NewPtrHeartbeatRequest()
			beat.Group, beat.MemberID, beat.Generation = "g", one.MemberID, one.Generation
			if got := request[*kmsg.HeartbeatResponse](t, c, beat); got.ErrorCode != 0 {
				t.Fatalf("heartbeat: %d", got.ErrorCode)
			}
		}
	})
}

// fullDisk is a broker whose only partition of groups has the offset 1 of group
// "a", and whose disk is full.
func fullDisk(t *testing.T) (*rig, *kgo.Client, *committer) {
	r := newRig(t, 5, "offsets.topic.num.partitions", "1")
	r.ground.Disk.SetCapacity(1 << 30)
	r.mustStart()
	c := r.client(kgo.RetryTimeout(time.Second))
	r.createTopic(c, "t", 1)
	r.createTopic(c, "gone", 1)
	k := &committer{admin: kadm.NewClient(c), acked: map[string]int64{}}
	if err := k.commit(context.Background(), "a", 1); err != nil {
		t.Fatal(err)
	}
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "gone", At: 1, LeaderEpoch: -1})
	if got, err := k.admin.CommitOffsets(context.Background(), "a", offsets); err != nil || got.Error() != nil {
		t.Fatal(err, got.Error())
	}
	r.ground.Disk.SetCapacity(1) // everything that is there is more than that
	<-time.After(3 * time.Second)
	return r, c, k
}

// TestNode_AFullDiskRefusesCommitsOnly: what groups have committed can be read,
// members live on, and when space returns commits are taken again at once.
func TestNode_AFullDiskRefusesCommitsOnly(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r, c, k := fullDisk(t)
		defer func() { _ = r.stop() }()
		defer c.Close()
		silent := joinNow(t, c, "b")
		other := joinNow(t, c, "c")
		q := kmsg.NewPtrSyncGroupRequest()
		q.Group, q.MemberID, q.Generation = "c", other.MemberID, other.Generation
		if code := kafka.ErrorCode(request[*kmsg.SyncGroupResponse](t, c, q).ErrorCode); code == kafka.ErrNone || !code.Retriable() {
			t.Fatalf("an assignment on a full disk: %v", code)
		}
		for range 8 {
			err := k.commit(context.Background(), "a", 2)
			if code := kafka.ErrorCode(codeOf(err)); code == kafka.ErrNone || !code.Retriable() {
				t.Fatalf("commit on a full disk: %v", err)
			}
			beat := kmsg.NewPtrHeartbeatRequest()
			beat.Group, beat.MemberID, beat.Generation = "b", silent.MemberID, silent.Generation
			if got := request[*kmsg.HeartbeatResponse](t, c, beat); got.ErrorCode != 0 {
				t.Fatalf("a heartbeat on a full disk: %d", got.ErrorCode)
			}
			if got, err := k.admin.FetchOffsets(context.Background(), "a"); err != nil {
				t.Fatalf("fetch on a full disk: %v", err)
			} else if o, _ := got.Lookup("t", 0); o.At != 1 {
				t.Fatalf("found %d", o.At)
			}
		}
		r.ground.Disk.SetCapacity(1 << 30)
		<-time.After(3 * time.Second)
		if err := k.commit(context.Background(), "a", 3); err != nil {
			t.Errorf("commit when there is space again: %v", err)
		}
	})
}

// TestNode_ATopicIsDeletedOnAFullDisk: the offsets of a topic that is deleted to
// make room go later; until then groups can be asked.
func TestNode_ATopicIsDeletedOnAFullDisk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r, c, k := fullDisk(t)
		defer func() { _ = r.stop() }()
		defer c.Close()
		if _, err := k.admin.DeleteTopics(context.Background(), "gone"); err != nil {
			t.Fatal(err)
		}
		for range 50 {
			<-time.After(200 * time.Millisecond)
			got, err := k.admin.FetchOffsets(context.Background(), "a")
			if o, _ := got.Lookup("t", 0); err != nil || o.At != 1 {
				t.Fatalf("fetch on a full disk: %d, %v", o.At, err)
			}
		}
		r.ground.Disk.SetCapacity(1 << 30)
		r.until("the offsets of the deleted topic are gone", func() error {
			got, err := k.admin.FetchOffsets(context.Background(), "a")
			if _, there := got.Lookup("gone", 0); err != nil || there {
				return fmt.Errorf("%v, %v", got, err)
			}
			return nil
		})
	})
}

// TestNode_GroupsComeBackBySchedule: a partition of groups that could not be
// written is there again soon, also where nothing else happens.
func TestNode_GroupsComeBackBySchedule(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := groupRig(t, 2, "offset.metadata.max.bytes", "32760")
		defer func() { _ = r.stop() }()
		l := r.line()
		defer l.close()
		if code := l.commit(commitAt(8, "g", "t", 1)); code != kafka.ErrNone {
			t.Fatal(code)
		}
		// Nobody knows that there is no space before the append, which is large enough to reach its file at once.
		r.ground.Disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: dataDir + "/__consumer_offsets-0/*.log", Err: vfs.ErrNoSpace})
		q := commitAt(8, "g", "t", 2)
		q.Topics[0].Partitions[0].Metadata = new(strings.Repeat("m", 32760))
		if code := l.commit(q); code != kafka.ErrNotCoordinator {
			t.Fatalf("a commit that cannot be written: %v", code)
		}
		r.ground.Disk.Heal()
		<-time.After(4 * time.Second)
		if code := l.commit(commitAt(8, "g", "t", 3)); code != kafka.ErrNone {
			t.Errorf("commit a moment later: %v", code)
		}
	})
}
