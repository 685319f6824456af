package brokers_test

import (
	"path"
	"testing"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// Record n of "orders" needs record n of "_schemas", which is written first. Each case delays the upload of
// "orders" in a different way, and the restore point must still have every record's schema.
func TestArchive_ARecordsSchemaIsInThePointWithIt(t *testing.T) {
	for kind, x := range map[string]struct {
		hasRegistry bool
		spoil       func(v archiveRig, manifest string)
	}{
		"a slow upload":  {true, func(archiveRig, string) {}},
		"a new registry": {false, func(archiveRig, string) {}},
		"a lost manifest": {true, func(v archiveRig, manifest string) {
			v.must(v.store.Remove(manifest))
			v.boxes[0].kill(1) // a new controller reads every manifest
			v.startAll()
		}},
	} {
		t.Run(kind, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1)
				v.topic("orders", 1)
				v.produce(v.admin, "orders", 0, 0, 1)
				v.point()
				manifest := v.stored(".manifest")[0]
				if x.hasRegistry {
					v.topic("_schemas", 1)
					v.produce(v.admin, "_schemas", 0, 0, 2)
				}
				if kind != "a lost manifest" {
					v.produce(v.admin, "orders", 0, 1, 2)
				}
				heal := v.store.Inject(vfs.Fault{Op: vfs.OpRename, Path: path.Dir(manifest) + "/*"})
				x.spoil(v, manifest)
				call := archivecall.Call{Kind: archivecall.Point}
				call.After = v.call(call).After
				<-time.After(10 * time.Second)
				if !x.hasRegistry {
					v.topic("_schemas", 1)
					v.produce(v.admin, "_schemas", 0, 0, 2)
				}
				v.produce(v.admin, "_schemas", 0, 2, 4)
				v.produce(v.admin, "orders", 0, 2, 4)
				heal()
				v.eventually("the point is made", func() bool { return v.call(call).Point != nil })
				ends := map[string]kafka.Offset{}
				shown := v.call(archivecall.Call{Kind: archivecall.Show, Choice: archivecall.Choice{Point: v.call(call).Point.Point}})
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
