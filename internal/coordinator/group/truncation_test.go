package group

import (
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// oneLog is fake metadata that returns the same Log for every partition.
type oneLog struct{ log Log }

func (l *oneLog) Log(kafka.TopicIDPartition) (Log, bool) { return l.log, true }

var cutPartition = kafka.TopicIDPartition{TopicID: kafka.TopicID{7}}

type cutRig struct {
	*rig
	*oneLog
}

func newCutRig(t *testing.T) cutRig {
	l, s := &oneLog{Log{Epoch: 3, HasLeader: true}}, testSettings()
	s.Logs = func() Logs { return l }
	return cutRig{newRig(t, s), l}
}

func cutCommit(offset int64) CommitRequest {
	return CommitRequest{Version: 8, Connection: "/here", OffsetCommitRequest: &wire.OffsetCommitRequest{Group: "g", Generation: -1,
		RetentionTimeMillis: -1, Topics: []wire.OffsetCommitRequestTopic{{Topic: "t", TopicID: cutPartition.TopicID,
			Partitions: []wire.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}}}
}

func (r cutRig) store(offset int64) { r.take(r.m.Commit(r.now, r.call(), cutCommit(offset))) }

func (r cutRig) recover() {
	r.oneLog.log = Log{Epoch: 5, HasLeader: true, RecoveredIn: 5, RecoveredAt: r.now, LostBefore: 5}
}

// answerAll answers the pending truncation checks as a leader whose older epochs all end at offset `end`.
func (r cutRig) answerAll(end kafka.Offset) {
	var cuts []TruncationResult
	for _, d := range r.m.AllTruncationChecks(10) {
		cuts = append(cuts, TruncationResult{TruncationCheck: d, End: end})
	}
	e, _ := r.m.ApplyTruncations(r.now, "g", cuts)
	r.take(e)
}

func (r cutRig) wantTold(conn string, offset int64, code kafka.ErrorCode) {
	r.t.Helper()
	q := wire.OffsetFetchRequestGroup{Group: "g",
		Topics: []wire.OffsetFetchRequestGroupTopic{{Topic: "t", TopicID: cutPartition.TopicID, Partitions: []int32{0}}}}
	if p := r.m.FetchFrom(conn, q, false).Value.Topics[0].Partitions[0]; p.Offset != offset || p.ErrorCode != int16(code) {
		r.t.Fatalf("told %d (%v), want %d (%v)", p.Offset, kafka.ErrorCode(p.ErrorCode), offset, code)
	}
}

func TestCut_WhichOffsetsAreInDoubt(t *testing.T) {
	recovered := Log{Epoch: 6, HasLeader: true, RecoveredIn: 5, RecoveredAt: 1000}
	volatile := Log{Epoch: 6, HasLeader: true, IsVolatile: true}
	in := func(epoch, clients kafka.LeaderEpoch) committed {
		return committed{logEpoch: some(epoch), leaderEpoch: clients}
	}
	for name, c := range map[string]struct {
		log    Log
		offset committed
		meant  kafka.LeaderEpoch // the leader epoch to check; -1 if no check is needed
	}{
		"after ordinary elections":                {Log{Epoch: 6, HasLeader: true}, in(2, -1), -1},
		"before a recovery":                       {recovered, in(2, -1), 2},
		"whatever epoch the client names":         {recovered, in(2, 6), 2},
		"after it, with the client's first epoch": {recovered, in(5, 0), -1},
		"of an older version, before it":          {recovered, committed{at: 1000}, 4},
		"of an older version, after it":           {recovered, committed{at: 1001}, -1},
		"before a leader that may lack records":   {volatile, in(5, -1), 5},
		"whose client knew that leader first":     {volatile, in(5, 6), -1},
		"with the epoch of another cluster":       {volatile, in(5, 90), 5},
		"while no new leader has come":            {Log{Epoch: 6, IsVolatile: true}, in(5, -1), -1},
	} {
		if meant, needsCheck := c.log.needsCheck(c.offset); needsCheck != (c.meant >= 0) || needsCheck && meant != c.meant {
			t.Errorf("an offset %s: in doubt %t, of epoch %d; want %d", name, needsCheck, meant, c.meant)
		}
	}
}

func TestCut_AnOffsetInDoubtIsNeitherToldNorCleared(t *testing.T) {
	r := newCutRig(t)
	r.store(100)
	r.recover()
	r.store(120)
	r.reload()
	r.wantTold("/here", -1, kafka.ErrUnstableOffsetCommit)
	asked := &wire.FindPositionsRequestGroup{Group: "g",
		Partitions: []wire.FindPositionsRequestGroupPartition{{TopicID: cutPartition.TopicID}}}
	if released := r.m.Positions(asked).Value.Positions[0].Offset; released >= 0 {
		t.Errorf("retention may delete up to %d", released)
	}
	r.answerAll(90)
	r.reload()
	r.wantTold("/here", 90, kafka.ErrNone)
}

func TestCut_OnlyAConnectionThatHasNotAskedLeavesAGap(t *testing.T) {
	for conn, want := range map[string]int64{"/here": 0, "/monitor": 60} {
		r := newCutRig(t)
		r.store(100)
		r.recover()
		r.answerAll(90)
		r.reload()
		r.wantTold(conn, 90, kafka.ErrNone)
		r.store(150)
		r.store(160)
		if got := r.m.TakeMissedCount(); got != want {
			t.Errorf("%s has asked, and %d offsets count as missed; want %d", conn, got, want)
		}
	}
}

func TestCut_APendingOffsetGoesBackAndStillCommits(t *testing.T) {
	r := newCutRig(t)
	r.store(95)
	by := effect.Producer{ID: 1}
	r.m.CommitInTransaction(r.now, r.call(), TxnCommitRequest{CommitRequest: cutCommit(100), Producer: by})
	r.recover()
	written := len(r.rig.log)
	r.answerAll(90)
	if len(r.rig.log) > written {
		t.Fatal("a record has ended the pending offset")
	}
	r.m.EndTransaction(r.now, r.call(), Marker{Producer: by.ID, Commit: true, Written: true})
	r.advance(0)
	r.reload()
	r.wantTold("/here", 90, kafka.ErrNone)
}

func TestCut_RemovalsOfReusedOffsetsCountAgain(t *testing.T) {
	r := newCutRig(t)
	remove := func(to int64) {
		list := []wire.TellRemovalsRequestRemoval{{TopicID: cutPartition.TopicID, To: to, Cause: int8(wire.MissedByRetention)}}
		r.m.NoteRemovals(r.now, r.call(), NewRemovals(list), 0)
	}
	r.store(10)
	remove(80)
	r.store(100)
	r.recover()
	r.answerAll(0)
	r.m.TakeMissedCount()
	remove(30)
	if got := r.m.TakeMissedCount(); got != 30 {
		t.Errorf("%d offsets count as missed, want 30", got)
	}
}

func TestCut_AFirstCommitInARebalanceAfterALossGoesBack(t *testing.T) {
	for conn, want := range map[string]int64{"/monitor": 90, "/here": 150} {
		r := newCutRig(t)
		r.enter("a")
		r.advance(r.m.settings.InitialDelay)
		r.sync("a", 1, "a", "all")
		r.recover()
		r.advance(time.Millisecond)
		r.enter("b")
		r.wantTold(conn, -1, kafka.ErrNone)
		q := cutCommit(150)
		q.MemberID, q.Generation = "a", 1
		r.take(r.m.Commit(r.now, r.call(), q))
		r.answerAll(90)
		r.wantTold("/here", want, kafka.ErrNone)
	}
}

func TestCut_AnOpenLossCountsForWhoHadNotCommittedSoFar(t *testing.T) {
	for since, want := range map[kafka.Timestamp]int64{1: 60, -1: 0} {
		r := newCutRig(t)
		r.advance(time.Second)
		r.store(80)
		r.oneLog.log = Log{Epoch: 4, HasLeader: true, IsVolatile: true, OpenLossAt: r.now + since}
		r.answerAll(90)
		r.store(150)
		if got := r.m.TakeMissedCount(); got != want {
			t.Errorf("with a loss %d ms after the commit, %d offsets count as missed; want %d", since, got, want)
		}
	}
}

func TestCut_NoGapLeadsBackToRecordsThatALaterCutHasTaken(t *testing.T) {
	for cut, want := range map[kafka.Offset]int64{0: 90, 120: 120, 150: 150} {
		r := newCutRig(t)
		r.store(100)
		r.recover()
		r.answerAll(90)
		r.store(150)
		r.oneLog.log = Log{Epoch: 7, HasLeader: true, RecoveredIn: 7, RecoveredAt: r.now, LostBefore: 7}
		r.answerAll(cut)
		r.reload()
		if x := r.m.missed.get(missedKey{"g", cutPartition.TopicID}).gaps[0]; x.skippedFrom() != 90 || int64(x.skippedTo) != want {
			t.Errorf("after a cut at %d, [%d, %d) is left to read; want [90, %d)", cut, x.skippedFrom(), x.skippedTo, want)
		}
	}
}

func TestCut_RecordsThatAreGivenUpCountOnceAndHideNoRemovalBelow(t *testing.T) {
	r := newCutRig(t)
	r.store(10)
	for _, c := range []struct {
		cause          wire.MissedCause
		from, to, want int64
	}{{wire.MissedByLoss, 50, 60, 10}, {wire.MissedByLoss, 50, 60, 0}, {wire.MissedByLoss, 0, 10, 0}, {wire.MissedByTrim, 0, 30, 20}} {
		list := []wire.TellRemovalsRequestRemoval{{TopicID: cutPartition.TopicID, From: c.from, To: c.to, Cause: int8(c.cause)}}
		e := r.m.NoteRemovals(r.now, r.call(), NewRemovals(list), 0)
		e.Replies = nil // the rig handles only replies to clients
		r.take(e)
		if got := r.m.TakeMissedCount(); got != c.want {
			t.Errorf("%+v: %d offsets count as missed", c, got)
		}
		r.reload()
	}
}

func TestCut_ATrimThatHidesTheCutLeavesAGap(t *testing.T) {
	r := newCutRig(t)
	r.store(100)
	r.recover()
	r.oneLog.log.KeptTo = 20
	e, _ := r.m.ApplyTruncations(r.now, "g", []TruncationResult{{TruncationCheck: r.m.AllTruncationChecks(1)[0], End: 50, Start: 50}})
	r.take(e)
	if got := r.m.TakeMissedCount(); got != 30 {
		t.Errorf("%d offsets count as missed, want 30", got)
	}
	r.wantTold("/here", 50, kafka.ErrNone)
}

func TestCut_EveryPartitionOfARemadeTopicBeginsAtItsStart(t *testing.T) {
	old := kafka.TopicID{6}
	for name, then := range map[string]func(cutRig){
		"nothing": func(cutRig) {},
		"a purge": func(r cutRig) { r.take(r.m.DeleteTopics(r.now, []TopicRef{{"t", old}})) },
		"a commit in its place": func(r cutRig) {
			q := cutCommit(5)
			q.Topics[0].Partitions[0].Partition = 1
			r.take(r.m.Commit(r.now, r.call(), q))
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, q := newCutRig(t), cutCommit(100)
			q.Topics[0].TopicID, q.Topics[0].Partitions[0].Partition = old, 1
			r.take(r.m.Commit(r.now, r.call(), q))
			then(r)
			r.reload()
			r.wantTold("/here", -1, kafka.ErrNone)
			r.enter("a")
			r.advance(r.m.settings.InitialDelay)
			r.sync("a", 1, "a", "all")
			r.wantTold("/here", 0, kafka.ErrNone)
		})
	}
}

func TestCut_AConsumerThatIsNoMemberLeavesAGapInARemadeTopic(t *testing.T) {
	r, q := newCutRig(t), cutCommit(100)
	q.Topics[0].TopicID, q.Topics[0].Partitions[0].Partition = kafka.TopicID{6}, 1
	r.take(r.m.Commit(r.now, r.call(), q))
	r.wantTold("/here", -1, kafka.ErrNone)
	r.store(150)
	r.store(160)
	if got := r.m.TakeMissedCount(); got != 150 {
		t.Errorf("%d offsets count as missed, want 150", got)
	}
}

func TestCut_ACopyThatTakesTheNameOfADeletedTopicIsMadeAnew(t *testing.T) {
	for _, isSynced := range []bool{false, true} {
		r, q := newCutRig(t), cutCommit(21)
		q.Topics[0].TopicID, q.Topics[0].Partitions[0].LeaderEpoch = kafka.TopicID{6}, 0
		r.take(r.m.Commit(r.now, r.call(), q))
		r.oneLog.log.IsCopy = true
		want := int64(31)
		if isSynced {
			for _, offset := range []int64{1, 2} {
				q = cutCommit(offset)
				q.Connection = ""
				r.take(r.m.Commit(r.now, r.call(), q))
			}
			r.reload()
			want -= 2
		}
		q = cutCommit(31)
		q.Topics[0].Partitions[0].LeaderEpoch = 3
		r.take(r.m.Commit(r.now, r.call(), q))
		if got := r.m.TakeMissedCount(); got != want {
			t.Errorf("%d offsets count as missed, want %d", got, want)
		}
	}
}

func TestCut_ABackupTakesAnOffsetInDoubtAsLowAsItMayTurnOut(t *testing.T) {
	r := newCutRig(t)
	r.store(100)
	r.recover()
	r.oneLog.log.KeptTo = 80
	if got := r.m.Committed().Value[0].Offset; got != 80 {
		t.Errorf("in doubt it is %d", got)
	}
	r.answerAll(90)
	if got := r.m.Committed().Value[0].Offset; got != 90 {
		t.Errorf("after the leader's answer it is %d", got)
	}
}

func TestCut_ABackupTakesNoOffsetBeyondAForcedPromotion(t *testing.T) {
	r := newCutRig(t)
	r.store(60)
	r.oneLog.log = Log{Epoch: 4, HasLeader: true, ForcePromotedAt: r.now + 1, ForcePromotedEnd: 2}
	if got := r.m.Committed().Value[0].Offset; got != 2 {
		t.Errorf("it takes %d", got)
	}
}
