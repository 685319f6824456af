package backups_test

import (
	"path"
	"testing"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// Record n of "orders" needs record n of "_schemas", which is written first. Each case delays the upload of
// "orders" in a different way, and the restore point must still have every record's schema.
func TestArchive_ARecordsSchemaIsInThePointWithIt(t *testing.T) {
	for kind, x := range map[string]struct {
		hasRegistry bool
		spoil       func(v fixture.ArchiveCluster, manifest string)
	}{
		"a slow upload":  {true, func(fixture.ArchiveCluster, string) {}},
		"a new registry": {false, func(fixture.ArchiveCluster, string) {}},
		"a lost manifest": {true, func(v fixture.ArchiveCluster, manifest string) {
			v.Must(v.Store.Remove(manifest))
			v.Brokers[0].Kill(1) // a new controller reads every manifest
			v.StartAll()
		}},
	} {
		t.Run(kind, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1)
				v.Topic("orders", 1)
				v.Produce(v.Admin, "orders", 0, 0, 1)
				v.Point()
				manifest := v.Stored(".manifest")[0]
				if x.hasRegistry {
					v.Topic("_schemas", 1)
					v.Produce(v.Admin, "_schemas", 0, 0, 2)
				}
				if kind != "a lost manifest" {
					v.Produce(v.Admin, "orders", 0, 1, 2)
				}
				heal := v.Store.Inject(vfs.Fault{Op: vfs.OpRename, Path: path.Dir(manifest) + "/*"})
				x.spoil(v, manifest)
				call := archivecall.Call{Kind: archivecall.Point}
				call.After = v.Call(call).After
				<-time.After(10 * time.Second)
				if !x.hasRegistry {
					v.Topic("_schemas", 1)
					v.Produce(v.Admin, "_schemas", 0, 0, 2)
				}
				v.Produce(v.Admin, "_schemas", 0, 2, 4)
				v.Produce(v.Admin, "orders", 0, 2, 4)
				heal()
				v.Await("the point is made", func() bool { return v.Call(call).Point != nil })
				ends := map[string]kafka.Offset{}
				shown := v.Call(archivecall.Call{Kind: archivecall.Show, Choice: archivecall.Choice{Point: v.Call(call).Point.Point}})
				for _, topic := range shown.Topics {
					ends[topic.Name] = topic.Partitions[0].To
				}
				if ends["orders"] < 3 || ends["_schemas"] != 4 || !shown.Point.IsComplete() {
					t.Errorf("point %+v ends at %v", shown.Point, ends)
				}
			})
		})
	}
}
