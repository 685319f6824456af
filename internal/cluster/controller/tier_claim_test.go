package controller_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

var (
	attachedID   = kafka.TopicIDPartition{TopicID: kafka.TopicID{0xa7, 1}}
	attachedFrom = meta.Origin{Archive: firstClaim.Archive, Point: meta.PointID{Generation: 1, Number: 5, Random: 9}}
	secondClaim  = controller.Claim{Archive: firstClaim.Archive, Generation: 2}
)

// storedUpTo returns the offsets from 10 to `end`, as the point attachedFrom has them.
func storedUpTo(end kafka.Offset) controller.StoredRecords {
	return controller.StoredRecords{End: end, Attachment: meta.Attachment{Origin: attachedFrom, Version: meta.VersionsPerGeneration + 7,
		Random: 3, Size: 200, Sum: 4, Start: 10, Bytes: 5000, OldestAge: 1}}
}

func attaching(name string) controller.BeginRestore {
	return controller.BeginRestore{Origin: attachedFrom, Last: true, Topics: []controller.RestoredTopic{{Name: name,
		SourceID: attachedID.TopicID, Partitions: 1, Replicas: 1, Attach: []controller.StoredRecords{storedUpTo(100)}}}}
}

func (w *world) wantAttachRefused(name, words string) {
	w.t.Helper()
	if reply, err := w.do(attaching(name)); err != nil || !strings.Contains(reply.Topics[0].Message, words) {
		w.t.Errorf("got %+v, %v; want a refusal with %q", reply.Topics, err, words)
	}
}

func TestAttach_KeepsTheIDAndIsRefusedToAnOwner(t *testing.T) {
	archiving(t).wantAttachRefused("history", "must copy")
	w := newWorld(t, 1)
	w.mustDo(attaching("history"))
	if tier := w.image.Tier(attachedID); !tier.IsAttached() || tier.Start != 10 || tier.Evictable != 100 {
		t.Errorf("the record is %+v", tier)
	}
	w.wantAttachRefused("again", "another topic has or had the id")
}

// A broker that replays the purge at its next start would delete the logs of the topic that has the id again.
func TestAttach_NeverBringsBackTheIDOfAPurgedTopic(t *testing.T) {
	w := newWorld(t, 1)
	w.mustDo(attaching("history"))
	w.mustDo(controller.DeleteTopics{Topics: []controller.TopicRef{{Name: "history"}}, Now: true})
	if w.image.TopicByID(attachedID.TopicID) != nil {
		t.Fatal("the topic was not purged")
	}
	w.wantAttachRefused("history", "has or had the id")
	fromSnapshot, _, err := meta.Empty().Apply(w.image.Offset(), w.image.Records())
	if err != nil || !fromSnapshot.MayHaveHadTopic(attachedID.TopicID) || fromSnapshot.MayHaveHadTopic(kafka.TopicID{0xa7, 2}) {
		t.Errorf("a snapshot does not have exactly that id: %v", err)
	}
}

func TestTakeArchive_CarriesEvictedRecordsAndNeverLeavesThem(t *testing.T) {
	w := newWorld(t, 1)
	w.mustDo(attaching("history"))
	other := controller.Claim{Archive: "00000000000000b2", Generation: 1}
	w.refusesWith("another archive would lack them", controller.TakeArchive{Claim: other})
	w.mustDo(controller.TakeArchive{Claim: secondClaim})
	m := w.image.Manifest(attachedID)
	if m == nil || m.Version != meta.VersionsPerGeneration+7 || m.Start != 10 || m.End != 100 || w.image.Tier(attachedID).IsAttached() {
		t.Fatalf("after the claim: %+v, %+v", m, w.image.Tier(attachedID))
	}
	if next := w.image.Archive().NextVersion(m); next != 2*meta.VersionsPerGeneration+1 {
		t.Errorf("the next version is %d, which the former owner may have used", next)
	}
	w.refusesWith("copy the archive's objects", controller.TakeArchive{Claim: other, Replaces: secondClaim})

	// The damage is found through an adopted point, and must outlast both that point and another claim.
	damage := meta.DamagedObject{DamageKey: meta.DamageKey{ID: attachedID, Name: "1000000000002-00000000000a.chunk"}, From: 20, To: 30,
		Blocks: 1, In: attachedFrom.Point}
	w.mustDo(controller.NoteDamage{Claim: secondClaim,
		Objects: []controller.FoundDamage{{DamagedObject: damage, Made: meta.VersionsPerGeneration + 2}}})
	if f := w.image.DamagedObject(damage.DamageKey); f.In.Generation != 2 {
		t.Errorf("the damage expires with the adopted points: %+v", f)
	}
	before := *w.image.Manifest(attachedID)
	w.mustDo(controller.TakeArchive{Claim: controller.Claim{Archive: firstClaim.Archive, Generation: 3}, Replaces: secondClaim})
	if m, f := w.image.Manifest(attachedID), w.image.DamagedObject(damage.DamageKey); m == nil || *m != before || f.In.Generation != 3 {
		t.Errorf("after another claim: %+v, %+v", m, f)
	}
}

func TestAttachRecovered_RaisesTheOffsetsToThePoint(t *testing.T) {
	for name, c := range map[string]struct {
		stored           controller.StoredRecords
		knowsPoint       bool
		lastBreak        int64
		start, evictable kafka.Offset
		isAttached       bool
	}{
		"the metadata is older than the point": {stored: storedUpTo(100), start: 10, evictable: 100, isAttached: true},
		"the metadata knows the point":         {stored: storedUpTo(80), knowsPoint: true, start: 10, evictable: 80},
		"the point has replaced records": {stored: storedUpTo(80), knowsPoint: true, lastBreak: meta.VersionsPerGeneration + 8,
			evictable: 50},
		"the point ends too early": {stored: storedUpTo(40), evictable: 50},
		"the point is given up":    {evictable: 50},
	} {
		t.Run(name, func(t *testing.T) {
			w := archiving(t)
			id := kafka.TopicIDPartition{TopicID: w.image.TopicByName("orders").ID}
			recovered := *w.image.Archive()
			recovered.Ownership = meta.Recovered
			records := []meta.Record{&recovered, &meta.Tier{ID: id, Evictable: 50, Recovered: true},
				&meta.Manifest{ID: id, Version: meta.VersionsPerGeneration + 9, State: meta.Following, End: 80, Break: c.lastBreak}}
			if c.knowsPoint {
				records = append(records, &meta.Point{ID: attachedFrom.Point, Stored: 1})
			}
			var err error
			if w.image, _, err = w.image.Apply(w.image.Offset()+1, records); err != nil {
				t.Fatal(err)
			}
			w.refusesWith("still waits", controller.TakeArchive{Claim: secondClaim, Replaces: firstClaim})
			w.mustDo(controller.AttachRecovered{Claim: firstClaim, Partitions: []controller.RecoveredPartition{{ID: id, Stored: c.stored}}})
			if x := w.image.Tier(id); x.Recovered || x.Start != c.start || x.Evictable != c.evictable || x.IsAttached() != c.isAttached {
				t.Errorf("the record is %+v", x)
			}
			if x := w.image.Tier(id); x.Unread != (c.evictable > 50) || x.Unread && x.UnreadFrom != 50 {
				t.Errorf("the records from offset 50 on were never read back, and the record is %+v", x)
			}
		})
	}
}

func TestHazard_RefusesTieringAndStopsEviction(t *testing.T) {
	const rule = `the bucket's lifecycle rule "r" deletes old objects`
	w := archiving(t)
	enable := func(name string) string {
		reply, err := w.do(change(meta.TopicResource(name), controller.ConfigSet, config.RemoteStorageKey, "true"))
		return fmt.Sprintf("%+v %v", reply, err)
	}
	enable("orders")
	p := w.image.TopicByName("orders").Partitions[0]
	id := kafka.TopicIDPartition{TopicID: p.TopicID}
	w.mustDo(controller.RaiseStarts{Partitions: []controller.RaisedStart{{ID: id, Epoch: p.LeaderEpoch}}})
	w.mustDo(create(topic("later", 1, 3)))
	w.mustDo(controller.NoteHazard{Claim: firstClaim, Hazard: rule})
	w.mustDo(controller.TakeArchive{Claim: secondClaim, Replaces: firstClaim})
	if why := controller.EvictionBlocker(w.image, w.config, id).Text; why != rule {
		t.Errorf("eviction waits for %q", why)
	}
	if said := enable("later"); !strings.Contains(said, rule) {
		t.Errorf("switching tiering on gives %s", said)
	}
	w.mustDo(controller.NoteHazard{Claim: secondClaim})
	if said := enable("later"); strings.Contains(said, "cannot be tiered") {
		t.Errorf("without the rule, switching tiering on gives %s", said)
	}
}
