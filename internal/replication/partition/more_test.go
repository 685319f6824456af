package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
)

// Goal: if a read result will change without any notification to subscribers, it sets More, so that the fetch
// session reads again on its own. An idle partition does not set More.

// read fetches up to `room` bytes as the follower `by`, or as a consumer if `by` is nil.
func (n *node) read(by *node, from kafka.Offset, room int) partition.ReadResult {
	r := partition.ReadRequest{From: from, MaxBytes: room, CurrentEpoch: n.c.epoch, LastFetchedEpoch: kafka.NoLeaderEpoch}
	var result partition.ReadResult
	if by == nil {
		result = n.ReadForConsumer(partition.ConsumerRead{ReadRequest: r}).ReadResult
	} else {
		r.LastFetchedEpoch = by.Log().LastEpoch()
		result = n.ReadForFollower(partition.FollowerRead{ReadRequest: r, Replica: by.id, ReplicaEpoch: by.epoch}).ReadResult
	}
	if result.Range.Source != nil {
		result.Range.Source.Release()
	}
	if result.Code != kafka.ErrNone || result.Diverging != nil {
		n.c.t.Fatal(result.Code, result.Diverging)
	}
	return result
}

func TestMore_RecordsThatFindNoRoom(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a, b)
	a.produce("m1")
	c.catchUp(b)
	if r := a.read(nil, 0, 0); !r.More || r.Range.Length > 0 {
		t.Errorf("a consumer without room: %+v", r)
	}
	if a.read(nil, 1, 0).More || a.read(b, 1, 0).More {
		t.Error("there is more for those who have everything")
	}
}

func TestMore_RecordsThatAThrottleHoldsBack(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.settings.LeaderThrottled = "*"
	a.Partition = partition.New(partition.Options{Topic: "t", ID: topicID, Self: a.id, Log: a.Log(), Storage: a.gate, Clock: c.clock,
		Config: &c.settings, LagMax: lagMax, SendThrottle: partition.NewThrottle(c.clock, func() int64 { return 0 }),
		ISR: func(*partition.Partition, isr.Proposal) {}})
	c.elect(a, a)
	a.produce("m1")
	a.flush()
	a.wantHigh(1)
	if r := a.read(b, 0, 1<<20); !r.More || r.Range.Length > 0 {
		t.Errorf("a follower that is held back: %+v", r)
	}
}

// After a rejected ISR proposal, a caught-up follower may join once the backoff has passed. Only a fetch triggers
// the new proposal, so the read must set More.
func TestMore_AProposalThatHasToWait(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a)
	a.produce("m1")
	c.catchUp(b)
	if len(a.proposals) != 1 {
		t.Fatalf("proposals: %+v", a.proposals)
	}
	refused := a.proposals[0]
	a.ISRAnswered(isr.Answer{LeaderEpoch: refused.LeaderEpoch, Number: refused.Number, Refused: true})
	if !a.read(b, 1, 1<<20).More || len(a.proposals) != 1 {
		t.Fatalf("the follower's session is not told to look again; proposals: %+v", a.proposals)
	}
	c.clock.Advance(lagMax)
	if a.read(b, 1, 1<<20).More || len(a.proposals) != 2 {
		t.Errorf("later it is told to, or nothing is proposed: %+v", a.proposals)
	}
}
