package group

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// copierModel is an exactly-once application with one member, in a log that crashes truncate to the committed offset.
type copierModel struct {
	cutRig
	// monitor is the connection of the lag monitor. If it is empty, the monitor fetches on that of the member.
	monitor         string
	member          string
	joins           int
	offset          int64 // the committed offset
	hasSkipped      bool  // the member has kept a position beyond a truncation
	isProven        bool  // this coordinator has seen the member start at the committed offset, or there was no truncation
	isExpelled      bool
	silent, falsely bool // the two ways to fail
}

func (c *copierModel) connection() string { return "/here#" + c.member }

func (c *copierModel) join() {
	if c.member != "" {
		c.take(c.m.Leave(c.now, c.call(), 0, &wire.LeaveGroupRequest{Group: "g", MemberID: c.member}))
	}
	c.joins++
	c.member, c.isExpelled = fmt.Sprint("m", c.joins), false
	c.enter(c.member)
	c.advance(c.m.settings.InitialDelay)
	c.m.NoteConnection("g", c.member, c.connection())
	c.sync(c.member, c.m.groups["g"].generation, c.member, "all")
}

// crash truncates the log, after the member has read beyond its last commit.
func (c *copierModel) crash() {
	c.oneLog.log = Log{Epoch: c.oneLog.log.Epoch + 1, HasLeader: true, IsVolatile: true, OpenLossAt: c.now + 1,
		IsCopy: c.oneLog.log.IsCopy, StoresTruncations: true}
	c.answerAll(kafka.Offset(c.offset))
	c.hasSkipped, c.isProven, c.isExpelled = true, false, true
}

func (c *copierModel) commit() {
	q := TxnCommitRequest{CommitRequest: cutCommit(c.offset + 10), Producer: effect.Producer{ID: 1}}
	q.CommitRequest.Connection, q.MemberID, q.Generation = "/here#producer", c.member, c.m.groups["g"].generation
	e := c.m.CommitInTransaction(c.now, c.call(), q)
	code := kafka.ErrorCode(e.Replies[0].Response.(*wire.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	if (code != kafka.ErrNone) != c.isExpelled {
		c.t.Fatalf("the commit got %v; the member is expelled: %t", code, c.isExpelled)
	}
	if c.isExpelled {
		return
	}
	c.m.EndTransaction(c.now, c.call(), Marker{Producer: 1, Commit: true, Written: true})
	isReported := c.m.missed.get(missedKey{"g", cutPartition.TopicID}) != nil
	c.silent, c.falsely = c.hasSkipped && !isReported, c.isProven && isReported
}

// step applies one event.
func (c *copierModel) step(event string) {
	switch event {
	case "crash":
		c.crash()
	case "restart":
		c.join()
		c.wantTold(c.connection(), c.offset, kafka.ErrNone)
		c.hasSkipped, c.isProven = false, true
	case "rejoin": // The member keeps its position.
		c.join()
		c.isProven = false
	case "monitor":
		conn := c.monitor
		if conn == "" {
			conn = c.connection()
		}
		c.wantTold(conn, c.offset, kafka.ErrNone)
	case "reload":
		c.reload()
		c.isProven = false
	case "accept": // After `loss accept`, the metadata no longer shows the truncation.
		c.oneLog.log.IsVolatile, c.oneLog.log.OpenLossAt = false, 0
	case "seek": // A tool sets the offset on the lag monitor's connection, while the group is empty.
		if c.isExpelled {
			q := cutCommit(c.offset)
			q.Connection = "/here#monitor"
			c.take(c.m.Commit(c.now, c.call(), q))
		}
	}
}

// searchCopier plays every history of `depth` events, each followed by a commit. It returns one history in which a skip is not
// reported, and one with a false alarm.
func searchCopier(t *testing.T, depth int, monitor string, isCopy bool) (silent, falsely string) {
	events := []string{"crash", "restart", "rejoin", "monitor", "reload", "accept", "seek"}
	var walk func(history []string)
	walk = func(history []string) {
		c := &copierModel{cutRig: newCutRig(t), monitor: monitor, offset: 100}
		c.oneLog.log.IsCopy = isCopy
		c.store(c.offset)
		c.step("restart")
		for _, event := range history {
			c.step(event)
		}
		c.commit()
		if c.silent {
			silent = strings.Join(history, ", ")
		}
		if c.falsely {
			falsely = strings.Join(history, ", ")
		}
		for i := 0; i < len(events) && len(history) < depth; i++ {
			walk(append(history[:len(history):len(history)], events[i]))
		}
	}
	walk([]string{"crash"})
	return silent, falsely
}

func TestMemberFetches_Model(t *testing.T) {
	for _, isCopy := range []bool{false, true} {
		silent, falsely := searchCopier(t, 5, "/here#monitor", isCopy)
		if silent != "" {
			t.Errorf("in a copy: %t; a skip is not reported after: %s", isCopy, silent)
		}
		if falsely != "" {
			t.Errorf("in a copy: %t; a false alarm after: %s", isCopy, falsely)
		}
	}
}

func TestMemberFetches_TheModelRefutesAMonitorThatCountsAsTheMember(t *testing.T) {
	if silent, _ := searchCopier(t, 3, "", false); silent == "" {
		t.Error("no history has a skip that is not reported, want one")
	}
}

func TestMemberFetches_DoNotCountInARecreatedTopic(t *testing.T) {
	c, old := &copierModel{cutRig: newCutRig(t), offset: 60}, cutCommit(100)
	c.oneLog.log.StoresTruncations = true
	old.Topics[0].TopicID = kafka.TopicID{6}
	c.take(c.m.Commit(c.now, c.call(), old))
	seek := cutCommit(c.offset)
	seek.Connection = ""
	c.take(c.m.Commit(c.now, c.call(), seek))
	c.step("restart")
	c.commit()
	if got := c.m.TakeMissedCount(); got != 10 {
		t.Errorf("%d offsets count as missed, want 10", got)
	}
}

func TestMemberFetches_InTheConsumerProtocol(t *testing.T) {
	for name, c := range map[string]struct {
		conn   string
		member *string
		want   int64
	}{
		"the member fetches where it sends heartbeats": {conn: "/here#a"},
		"the member names itself":                      {conn: "/here#other", member: new("a")},
		"only a lag monitor fetches":                   {conn: "/here#monitor", want: 10},
	} {
		s, _ := consumerSettings()
		l := &oneLog{Log{Epoch: 3, HasLeader: true}}
		s.Logs = func() Logs { return l }
		x := &copierModel{cutRig: cutRig{newRig(t, s), l}, offset: 100}
		x.store(x.offset)
		x.crash()
		epoch := x.beat("a", 0).MemberEpoch
		x.m.NoteConnection("g", "a", "/here#a")
		fetch := wire.OffsetFetchRequestGroup{Group: "g", MemberID: c.member, MemberEpoch: -1,
			Topics: []wire.OffsetFetchRequestGroupTopic{{Topic: "t", TopicID: cutPartition.TopicID, Partitions: []int32{0}}}}
		if c.member != nil {
			fetch.MemberEpoch = epoch
		}
		x.m.FetchFrom(c.conn, fetch, true)
		q := TxnCommitRequest{CommitRequest: cutCommit(110), Producer: effect.Producer{ID: 1}}
		q.MemberID, q.Generation = "a", epoch
		x.m.CommitInTransaction(x.now, x.call(), q)
		if got := x.m.TakeMissedCount(); got != c.want {
			t.Errorf("%s: %d offsets count as missed, want %d", name, got, c.want)
		}
	}
}
