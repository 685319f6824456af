package broker_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
)

func (r *rig) wantLosses(want ...string) {
	r.t.Helper()
	got := r.controller.Image().Losses()
	if len(got) != len(want) {
		r.t.Fatalf("the ledger has %v, want %q", got, want)
	}
	for i, x := range got {
		if text := x.Cause.String() + " " + x.Ranges[0].String(); text != want[i] {
			r.t.Errorf("the ledger has %s, want %s", text, want[i])
		}
	}
}

// shortened stops the broker and leaves a partition's only replica with 2 of its 9 acknowledged records.
func shortened(r *rig) kafka.TopicIDPartition {
	id := r.create("t", "1", 1)
	r.produce(id, 100)
	r.produce(id, 100)
	synctest.Wait()
	r.dir.Note(r.partition(id).Log(), 9)
	r.close()
	return id
}

// A partition whose only replica has lost records must come back online, and the loss ledger must record the loss
// exactly once.
func TestLosses_TheOnlyCopyIsShort(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := shortened(r)
		asked := 0
		r.controller.set(func(c controller.Command, decide func() (controller.Reply, error)) (controller.Reply, error) {
			if _, is := c.(controller.ReportLost); !is {
				return decide()
			}
			if asked++; asked == 1 {
				return controller.Reply{}, errUnanswered
			}
			return decide()
		})
		r.open()
		synctest.Wait()
		r.wantLosses("records-lost t-0 offsets 2 to 8")
		if !r.partition(id).Offsets().Leading || len(r.Damaged()) > 0 || r.controller.Image().OpenLosses() != 1 {
			t.Errorf("%+v, damaged %v", r.partition(id).Offsets(), r.Damaged())
		}
		r.close()
		r.open()
		r.wantLosses("records-lost t-0 offsets 2 to 8")
	})
}

func TestLosses_AShortCopyIsNotLedBeforeTheLedgerHasIt(t *testing.T) {
	inBubble(t, func(r *rig) {
		id, damages := r.create("t", "1", 1), broker.DamagedReplicas{}
		state, before := r.state(id), r.controller.Image()
		damages.NoteOpenedShort(&controller.ShortReplica{ID: id, Missing: controller.Span{From: 2, To: 9}})
		untold := damages.MayNotLead(id, state, before)
		report := damages.Report()
		report.Broker, report.Epoch = self, r.controller.epochOf(self)
		damages.NoteReported(report, r.must(report).Offset)
		unapplied, applied := damages.MayNotLead(id, state, before), damages.MayNotLead(id, state, r.controller.Image())
		if !untold || !unapplied || applied {
			t.Errorf("it may not lead: untold %v, told %v, applied %v", untold, unapplied, applied)
		}
	})
}

func TestLosses_TheOnlyCopyWasInThePageCache(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := r.create("t", "1", 1)
		r.create("synced", "1", 1)
		r.setDurability(meta.TopicResource("t"), "page-cache")
		r.powerCut()
		r.open()
		synctest.Wait()
		r.wantLosses("page-cache-lost t-0 from offset 0")
		if !r.partition(id).Offsets().Leading || r.controller.Image().OpenLosses() != 0 {
			t.Errorf("%+v, %v", r.partition(id).Offsets(), r.controller.Image().Losses())
		}
	})
}

// Records may be dropped only after the loss ledger has recorded the loss. This holds for an open log and for a log
// that fails to open.
func TestLosses_NothingIsGivenUpBeforeTheLedgerHasIt(t *testing.T) {
	for want, lose := range map[string]func(r *rig) error{
		"records-given-up t-0 offsets 1 to 1": func(r *rig) error { return r.ground.Disk.FlipBit(r.file(0), 500<<10) },
		"records-given-up t-0 offsets 0 to 5": func(r *rig) error {
			r.close()
			defer r.open()
			return r.ground.Disk.RemoveAll("/data/t-0")
		},
	} {
		inBubble(t, func(r *rig) {
			id := r.create("t", "1", 1)
			for range 6 {
				r.produce(id, 300<<10)
				synctest.Wait()
			}
			<-time.After(5 * time.Minute)
			if err := lose(r); err != nil {
				r.t.Fatal(err)
			}
			<-time.After(30 * time.Second)
			goOn := func(do bool) (string, error) {
				return r.GoOn(context.Background(), id, broker.Decision{By: "User:alice", Reason: "burnt"}, do)
			}
			r.controller.set(func(controller.Command, func() (controller.Reply, error)) (controller.Reply, error) {
				return controller.Reply{}, errUnanswered
			})
			if _, err := goOn(true); !errors.Is(err, errUnanswered) {
				r.t.Errorf("without a controller: %v", err)
			}
			r.controller.set(nil)
			if missing, err := goOn(false); err != nil || missing == "" {
				r.t.Fatalf("missing afterwards: %q, %v", missing, err)
			}
			r.wantLosses()
			if _, err := goOn(true); err != nil {
				r.t.Fatal(err)
			}
			<-time.After(5 * time.Second)
			r.wantLosses(want)
			if got := r.controller.Image().Losses()[0].String(); !strings.Contains(got, `by "User:alice": "burnt"`) {
				r.t.Error(got)
			}
		})
	}
}
