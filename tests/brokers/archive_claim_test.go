package brokers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/archivestatus"
)

var forcedClaim = archivecall.Call{Kind: archivecall.Claim, Force: true}

// wantLacking checks that a plain claim of the archive is refused and a forced claim succeeds, and that both
// replies name the missing records with `text`.
func (v archiveRig) wantLacking(text string) {
	v.t.Helper()
	v.wantFailure(claimCall, archivecall.Refused, text)
	if lacking := v.call(forcedClaim).Lacking; len(lacking) != 1 || !strings.Contains(lacking[0].Text, text) {
		v.t.Errorf("with force, it names %+v", lacking)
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
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1)
				v.backUpThreeChunks()
				v.produce(v.admin, "orders", 0, 9, 9+c.before)
				older := v.boxes[0].copyDisk()
				v.produce(v.admin, "orders", 0, 9+c.before, 12)
				v.point()
				v.boxes[0].kill(1)
				v.boxes[0].restore(older)
				v.startAll()
				v.call(archivecall.Call{Kind: archivecall.Point})
				v.eventually("it gives the archive up", func() bool { return v.state().Ownership == "conflict" })
				v.produce(v.admin, "orders", 0, 20, 20+c.after)
				if c.lacks == "" {
					v.call(claimCall)
					return
				}
				v.wantLacking(c.lacks)
			})
		})
	}
}

func TestClaim_AfterARestoreOfAnEarlierPoint(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		earlier := v.listed()[1].Point
		v.stopAll()
		w := v.another(1)
		w.awaitRestore(w.beginRestore(restoreAs("orders", "orders", earlier)))
		w.wantLacking("offsets 3 to 8")
		w.setForAll(config.ArchiveIntervalKey, "5000")
		w.setForAll(config.ArchiveHistoryKey, "0")
		w.eventually("what was given up expires", func() bool { return strings.HasPrefix(w.listed()[0].Point, "2-") })
	})
}

func TestClaim_WhatItHasJudgedExpiresAlthoughATopicIsDeleted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		v.stopAll()
		w := v.another(1)
		w.awaitRestore(w.beginRestore(restoreOrders))
		w.call(claimCall)
		w.expireOrders()
	})
}

func TestClaim_APointThatWasHiddenStaysUntilItIsJudged(t *testing.T) {
	for name, fix := range map[string]func(w archiveRig, hidden string){
		"restored": func(w archiveRig, hidden string) {
			w.awaitRestore(w.beginRestore(restoreAs("orders", "later", hidden)))
		},
		"given up": func(w archiveRig, _ string) { w.call(forcedClaim) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1)
				v.backUpThreeChunks()
				hidden := v.reading().Verified
				v.stopAll()
				show := v.takeAway(hidden + ".point")
				w := v.another(1)
				w.awaitRestore(w.beginRestore(restoreOrders))
				w.call(claimCall)
				show()
				w.setForAll(config.ArchiveIntervalKey, "5000")
				w.setForAll(config.ArchiveHistoryKey, "0")
				<-time.After(2 * time.Minute)
				if len(w.stored(hidden+".point")) == 0 {
					t.Fatal("the only point with the offsets 6 to 8 has expired")
				}
				if said := fmt.Sprint(archivestatus.Findings(w.state())); !strings.Contains(said, hidden) ||
					!strings.Contains(said, "archive claim --force") {
					t.Errorf("health says %s", said)
				}
				w.wantFailure(claimCall, archivecall.Refused, "offsets 6 to 8")
				fix(w, hidden)
				w.eventually("it expires", func() bool { return len(w.stored(hidden+".point")) == 0 })
				if claims := w.stored(".claim"); len(claims) != 2 {
					t.Errorf("the claims are %q", claims)
				}
			})
		})
	}
}

// A restored topic has no producer ids and no transaction markers. A claim must still recognize that its records
// equal the archived records.
func TestClaim_FindsTheSameRecordsBehindTransactions(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.point()
		p := v.producer("shop", kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		p.commit("kept", "orders")
		p.open("aborted", "orders")
		p.mustEnd(kgo.TryAbort)
		<-time.After(time.Second)
		older := v.boxes[0].copyDisk()
		v.point()
		v.boxes[0].kill(1)
		w := v.another(1)
		w.awaitRestore(w.beginRestore(restoreOrders))
		if !w.mayClaim() {
			t.Error("a restored copy does not count")
		}
		v.boxes[0].restore(older)
		v.startAll()
		v.call(archivecall.Call{Kind: archivecall.Point})
		v.eventually("it gives the archive up", func() bool { return v.state().Ownership == "conflict" })
		v.call(claimCall)
	})
}

// Each restore point adds a chunk that has only an aborted transaction, so the last committed record is far from
// the end of the log.
func TestClaim_ComparesRecordsFarFromTheEnd(t *testing.T) {
	for _, hasOthers := range []bool{true, false} {
		bubble(t, func(t *testing.T) {
			v := startArchiveRig(t, 1)
			v.backUpThreeChunks()
			v.topic("void", 1)
			older := v.boxes[0].copyDisk()
			v.produce(v.admin, "orders", 0, 9, 12)
			p := v.producer("shop")
			for range 12 {
				p.open("aborted", "orders")
				if !hasOthers {
					v.must(p.send("aborted", "void"))
				}
				p.mustEnd(kgo.TryAbort)
				if <-time.After(time.Second); !hasOthers {
					older = v.boxes[0].copyDisk()
				}
				v.point()
			}
			v.boxes[0].kill(1)
			v.boxes[0].restore(older)
			v.startAll()
			v.call(archivecall.Call{Kind: archivecall.Point})
			v.eventually("it gives the archive up", func() bool { return v.state().Ownership == "conflict" })
			if !hasOthers {
				v.call(claimCall)
				return
			}
			v.produce(v.admin, "orders", 0, 100, 140)
			v.wantLacking("offset 11 and perhaps earlier ones, where this cluster has other records")
		})
	}
}
