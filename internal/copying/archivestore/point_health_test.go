package archivestore_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
)

// A restore point that was read back counts as verified only while no damaged object may belong to it.
func TestProofOf_DoubtsAPointThatMayListADamagedObject(t *testing.T) {
	const archiveID = "00000000000000a1"
	own, unread := meta.PointID{Generation: 2, Number: 5}, meta.PointID{Generation: 2, Number: 6}
	adopted := meta.PointID{Generation: 1, Number: 5} // The archive's previous owner has written this point.
	chunk := meta.DamageKey{ID: kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}, Name: "a.chunk"}
	for _, c := range []struct {
		name  string
		point meta.PointID
		key   meta.DamageKey
		trace meta.Trace
		want  archivecall.Verdict
	}{
		{"only older points list the chunk", own, chunk, meta.Bounded, archivecall.VerdictVerified},
		{"any later point may list the chunk", own, chunk, meta.OpenEnded, archivecall.VerdictSuspect},
		{"it is unknown which points list the chunk", own, chunk, meta.Untraced, archivecall.VerdictSuspect},
		{"the point was not read back yet", unread, chunk, meta.Untraced, archivecall.VerdictUnread},
		{"damage beyond the limit of records is in older points", own, meta.DamageOverflow, meta.Bounded, archivecall.VerdictVerified},
		{"damage beyond the limit of records may be in an adopted point", adopted, meta.DamageOverflow, meta.Bounded,
			archivecall.VerdictSuspect},
		{"the chunk is of a later generation than the adopted point", adopted, chunk, meta.Bounded, archivecall.VerdictVerified},
	} {
		image, _, err := meta.Empty().Apply(meta.Empty().Offset()+1, []meta.Record{
			&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax},
			&meta.Archive{ID: archiveID, Generation: 2, Ownership: meta.Owner, NextPoint: 7},
			&meta.Point{ID: own, Read: 1000},
			&meta.Point{ID: unread},
			&meta.Walk{Of: meta.Scrub, Ended: 1000},
			&meta.DamagedObject{DamageKey: c.key, In: meta.PointID{Generation: 2, Number: 1}, Trace: c.trace, First: 1, Until: 3},
		})
		if err != nil {
			t.Fatal(err)
		}
		wasScrubbed := func(meta.PointID) bool { return true }
		if got := archivestore.HealthOf(image, archiveID, c.point, 1, wasScrubbed).Verdict; got != c.want {
			t.Errorf("%s: the verdict is %v, want %v", c.name, got, c.want)
		}
	}
}
