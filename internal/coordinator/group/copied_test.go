package group

import (
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// A member that starts at a copied offset has missed no records. Mirrors, standbys and restores commit copied
// offsets without a connection, while the transactional commit arrives on the producer's connection.
func TestCopied_AMemberThatBeginsAtACopiedOffsetMissesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		log                           Log
		asksBefore, asksAfter, isLone bool
		want                          int64
	}{
		"it joins and asks":           {log: Log{IsCopy: true}, asksAfter: true},
		"nobody asks":                 {log: Log{IsCopy: true}, want: 35},
		"a tool asks before it joins": {log: Log{IsCopy: true}, asksBefore: true, want: 35},
		"the commit names no member":  {log: Log{IsCopy: true}, asksAfter: true, isLone: true, want: 35},
		"the copy has been undeleted": {log: Log{IsCopy: true, IsUndeleted: true}, asksAfter: true, want: 35},
		"the topic was created empty": {asksAfter: true, want: 35},
	} {
		t.Run(name, func(t *testing.T) {
			r, old := newCutRig(t), cutCommit(100)
			old.Topics[0].TopicID = kafka.TopicID{6}
			r.take(r.m.Commit(r.now, r.call(), old))
			r.oneLog.log = c.log
			for _, offset := range []int64{40, 60} {
				copied := cutCommit(offset)
				copied.Connection = ""
				r.take(r.m.Commit(r.now, r.call(), copied))
			}
			r.reload()
			if c.asksBefore {
				r.wantTold("/tool", 60, kafka.ErrNone)
			}
			r.enter("a")
			r.advance(r.m.settings.InitialDelay)
			r.sync("a", 1, "a", "all")
			if c.asksAfter {
				r.wantTold("/consumer", 60, kafka.ErrNone)
			}
			q := TxnCommitRequest{CommitRequest: cutCommit(95), Producer: effect.Producer{ID: 1}}
			if !c.isLone {
				q.Generation, q.MemberID = 1, r.m.groups["g"].first.id
			}
			e := r.m.CommitInTransaction(r.now, r.call(), q)
			if code := e.Replies[0].Response.(*wire.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode; code != 0 {
				t.Fatal(kafka.ErrorCode(code))
			}
			if got := r.m.TakeMissedCount(); got != c.want {
				t.Errorf("%d offsets count as missed, want %d", got, c.want)
			}
		})
	}
}
