package backups_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

var forcedClaim = archivecall.Call{Kind: archivecall.Claim, Force: true}

// wantLacking checks that a plain claim of the archive is refused and a forced claim succeeds, and that both
// replies name the missing records with `text`.
func wantLacking(v fixture.ArchiveCluster, text string) {
	v.T.Helper()
	wantFailure(v, claimCall, archivecall.Refused, text)
	if lacking := v.Call(forcedClaim).Lacking; len(lacking) != 1 || !strings.Contains(lacking[0].Text, text) {
		v.T.Errorf("with force, it names %+v", lacking)
	}
}

func TestClaim_OnOlderDisks(t *testing.T) {
	for name, c := range map[string]struct {
		before, after int // records produced before the disks are copied, and after they are restored
		lacks         string
	}{
		"fewer records":           {0, 0, "offsets 9 to 11"},
		"as many other records":   {0, 3, "other records"},
		"more other records":      {0, 5, "other records"},
		"all that was backed up":  {3, 0, ""},
		"more than was backed up": {3, 2, ""},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1)
				backUpThreeChunks(v)
				v.Produce(v.Admin, "orders", 0, 9, 9+c.before)
				older := v.Brokers[0].CopyDisk()
				v.Produce(v.Admin, "orders", 0, 9+c.before, 12)
				v.Point()
				v.Brokers[0].Kill(1)
				v.Brokers[0].RestoreDisk(older)
				v.StartAll()
				v.Call(archivecall.Call{Kind: archivecall.Point})
				v.Await("it gives the archive up", func() bool { return v.State().Ownership == "conflict" })
				v.Produce(v.Admin, "orders", 0, 20, 20+c.after)
				if c.lacks == "" {
					v.Call(claimCall)
					return
				}
				wantLacking(v, c.lacks)
			})
		})
	}
}

func TestClaim_AfterARestoreOfAnEarlierPoint(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		earlier := v.Points()[1].Point
		v.StopAll()
		w := v.Another(1)
		w.AwaitRestore(w.BeginRestore(fixture.RestoreAs("orders", "orders", earlier)))
		wantLacking(w, "offsets 3 to 8")
		setForAll(w, config.ArchiveIntervalKey, "5000")
		setForAll(w, config.ArchiveHistoryKey, "0")
		w.Await("what was given up expires", func() bool { return strings.HasPrefix(w.Points()[0].Point, "2-") })
	})
}

func TestClaim_WhatItHasJudgedExpiresAlthoughATopicIsDeleted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		v.StopAll()
		w := v.Another(1)
		w.AwaitRestore(w.BeginRestore(fixture.RestoreOrders))
		w.Call(claimCall)
		expireOrders(w)
	})
}

func TestClaim_APointThatWasHiddenStaysUntilItIsJudged(t *testing.T) {
	for name, fix := range map[string]func(w fixture.ArchiveCluster, hidden string){
		"restored": func(w fixture.ArchiveCluster, hidden string) {
			w.AwaitRestore(w.BeginRestore(fixture.RestoreAs("orders", "later", hidden)))
		},
		"given up": func(w fixture.ArchiveCluster, _ string) { w.Call(forcedClaim) },
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1)
				backUpThreeChunks(v)
				hidden := v.ReadBack().Verified
				v.StopAll()
				show := takeAway(v, hidden+".point")
				w := v.Another(1)
				w.AwaitRestore(w.BeginRestore(fixture.RestoreOrders))
				w.Call(claimCall)
				show()
				setForAll(w, config.ArchiveIntervalKey, "5000")
				setForAll(w, config.ArchiveHistoryKey, "0")
				<-time.After(2 * time.Minute)
				if len(w.Stored(hidden+".point")) == 0 {
					t.Fatal("the only point with the offsets 6 to 8 has expired")
				}
				if said := fmt.Sprint(archivestatus.Findings(w.State())); !strings.Contains(said, hidden) ||
					!strings.Contains(said, "archive claim --force") {
					t.Errorf("health says %s", said)
				}
				wantFailure(w, claimCall, archivecall.Refused, "offsets 6 to 8")
				fix(w, hidden)
				w.Await("it expires", func() bool { return len(w.Stored(hidden+".point")) == 0 })
				if claims := w.Stored(".claim"); len(claims) != 2 {
					t.Errorf("the claims are %q", claims)
				}
			})
		})
	}
}

// A restored topic has no producer ids and no transaction markers. A claim must still recognize that its records
// equal the archived records.
func TestClaim_FindsTheSameRecordsBehindTransactions(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Point()
		p := v.Producer("shop", kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		p.Commit("kept", "orders")
		p.Open("aborted", "orders")
		p.MustEnd(kgo.TryAbort)
		<-time.After(time.Second)
		older := v.Brokers[0].CopyDisk()
		v.Point()
		v.Brokers[0].Kill(1)
		w := v.Another(1)
		w.AwaitRestore(w.BeginRestore(fixture.RestoreOrders))
		if !mayClaim(w) {
			t.Error("a restored copy does not count")
		}
		v.Brokers[0].RestoreDisk(older)
		v.StartAll()
		v.Call(archivecall.Call{Kind: archivecall.Point})
		v.Await("it gives the archive up", func() bool { return v.State().Ownership == "conflict" })
		v.Call(claimCall)
	})
}

// Each restore point adds a chunk that has only an aborted transaction, so the last committed record is far from
// the end of the log.
func TestClaim_ComparesRecordsFarFromTheEnd(t *testing.T) {
	for _, hasOthers := range []bool{true, false} {
		brokertest.Bubble(t, func(t *testing.T) {
			v := fixture.StartArchiveCluster(t, 1)
			backUpThreeChunks(v)
			v.Topic("void", 1)
			older := v.Brokers[0].CopyDisk()
			v.Produce(v.Admin, "orders", 0, 9, 12)
			p := v.Producer("shop")
			for range 12 {
				p.Open("aborted", "orders")
				if !hasOthers {
					v.Must(p.Send("aborted", "void"))
				}
				p.MustEnd(kgo.TryAbort)
				if <-time.After(time.Second); !hasOthers {
					older = v.Brokers[0].CopyDisk()
				}
				v.Point()
			}
			v.Brokers[0].Kill(1)
			v.Brokers[0].RestoreDisk(older)
			v.StartAll()
			v.Call(archivecall.Call{Kind: archivecall.Point})
			v.Await("it gives the archive up", func() bool { return v.State().Ownership == "conflict" })
			if !hasOthers {
				v.Call(claimCall)
				return
			}
			v.Produce(v.Admin, "orders", 0, 100, 140)
			wantLacking(v, "offset 11 and perhaps earlier ones, where this cluster has other records")
		})
	}
}
