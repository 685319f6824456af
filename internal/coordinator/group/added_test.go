package group

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// addedRig is a group whose member "a" subscribes to the topic t, which begins with two partitions and can grow.
type addedRig struct {
	*rig
	topics fakeCatalog
}

var growingTopic = kafka.TopicID{1}

// Log implements Logs.
func (s fakeCatalog) Log(id kafka.TopicIDPartition) (Log, bool) {
	return Log{HasLeader: true}, int32(id.Partition) < s[id.TopicID].Partitions
}

func newAddedRig(t *testing.T) addedRig {
	topics, s := fakeCatalog{growingTopic: {Name: "t", Partitions: 2}}, testSettings()
	s.Catalog, s.Logs = func() Catalog { return topics }, func() Logs { return topics }
	return addedRig{stableOf(t, s, "a"), topics}
}

// grow adds one partition, as the controller does.
func (r addedRig) grow() {
	s := r.topics[growingTopic]
	if s.FirstAdded == 0 {
		s.FirstAdded = kafka.PartitionIndex(s.Partitions)
	}
	s.Partitions++
	r.topics[growingTopic] = s
}

func (r addedRig) commitIn(partition int32, offset int64) {
	r.t.Helper()
	q := commitRequest("a", 1, offset)
	q.Topics[0].Partitions[0].Partition = partition
	r.want("commit", commitCode(r.rig, r.commit(q)), kafka.ErrNone)
}

func (r addedRig) request(partitions int32) wire.OffsetFetchRequestGroup {
	t := wire.OffsetFetchRequestGroupTopic{Topic: "t", TopicID: r.topics.ID("t")}
	for p := range partitions {
		t.Partitions = append(t.Partitions, p)
	}
	return wire.OffsetFetchRequestGroup{Group: "g", Topics: []wire.OffsetFetchRequestGroupTopic{t}}
}

// wantTold checks the offsets that a member gets for the first partitions of the topic.
func (r addedRig) wantTold(offsets ...int64) {
	r.t.Helper()
	var told []int64
	for _, p := range r.m.FetchFrom("/a", r.request(int32(len(offsets))), false).Value.Topics[0].Partitions {
		told = append(told, p.Offset)
	}
	r.want("offsets", told, offsets)
}

func TestAdded_AGroupBeginsAtTheStartUntilItsFirstCommitThere(t *testing.T) {
	r := newAddedRig(t)
	r.commitIn(0, 7)
	r.grow()
	r.wantTold(7, -1, 0, -1) // Partition 1 is older than the commit, and partition 3 does not exist.
	r.commitIn(0, 8)
	r.commitIn(1, 3)
	r.reload()
	r.wantTold(8, 3, 0)
	r.want("unstarted", r.m.UnstartedPartitions(r.request(3)), []kafka.TopicIDPartition{{TopicID: growingTopic, Partition: 2}})
	r.want("listed", len(r.m.FetchFrom("/tool", wire.OffsetFetchRequestGroup{Group: "g"}, false).Value.Topics[0].Partitions), 2)
	r.commitIn(2, 5)
	r.wantTold(8, 3, 5)
}

func TestAdded_OnlyPartitionsAfterTheFirstCommitCount(t *testing.T) {
	r := newAddedRig(t)
	r.grow()
	r.wantTold(-1, -1, -1)
	r.commitIn(0, 7)
	r.wantTold(7, -1, -1)
	r.grow()
	r.commitIn(0, 8)
	r.commitIn(1, 3)
	r.reload()
	r.wantTold(8, 3, -1, 0)
}

func TestAdded_ATransactionalCommitCountsFromItsRequest(t *testing.T) {
	for commit, want := range map[bool][]int64{true: {7, -1, -1, 0}, false: {-1, -1, -1, -1}} {
		r := newAddedRig(t)
		r.grow()
		r.take(r.m.CommitInTransaction(r.now, r.call(), txnCommit(9, 0, 7)))
		r.grow()
		r.m.EndTransaction(r.now, r.call(), Marker{Producer: 9, Commit: commit, Written: true})
		r.wantTold(want...)
	}
}

func TestAdded_AGroupWithoutMembersGetsNoOffsetButItsBackupHasOne(t *testing.T) {
	r := newAddedRig(t)
	r.commitIn(0, 7)
	r.advance(testSettings().MaxSession)
	r.want("state", r.state(), "Empty")
	r.grow()
	r.wantTold(7, -1, -1)
	r.want("backup", r.m.Committed().Value[1:],
		[]Committed{{Group: "g", TopicIDPartition: kafka.TopicIDPartition{TopicID: growingTopic, Partition: 2}, Unstarted: true}})
	r.enter("b")
	r.advance(testSettings().InitialDelay)
	r.wantTold(7, -1, 0)
}

func TestAdded_APartitionThatTheMetadataLacksNeedsCurrentMetadata(t *testing.T) {
	r := newAddedRig(t)
	r.want("without a commit", r.m.NeedsCurrentMetadata(r.request(3)), false)
	r.commitIn(0, 7)
	r.want("known partitions", r.m.NeedsCurrentMetadata(r.request(2)), false)
	r.want("an unknown partition", r.m.NeedsCurrentMetadata(r.request(3)), true)
}

func TestAdded_RecordsDeletedBeforeTheGroupBeganAreMissedOnce(t *testing.T) {
	r := newAddedRig(t)
	r.commitIn(0, 7)
	r.grow()
	ids := r.m.UnstartedPartitions(r.request(3))
	r.take(r.m.NoteLogStarts(r.now, "g", ids, map[kafka.TopicIDPartition]kafka.Offset{ids[0]: 40}))
	r.reload()
	r.want("missed", r.m.Missed("g")[0].Total, 40)
	r.wantTold(7, -1, 40)
	r.want("unstarted", len(r.m.UnstartedPartitions(r.request(3))), 0)
}
