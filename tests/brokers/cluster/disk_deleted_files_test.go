package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/datadir"
	"holdfast/tests/harness/brokertest"
)

var offsetsInName = regexp.MustCompile(`\d{20}(-\d{10})?`)

// filesByKind lists a data directory. A kind is a path in which offsets are replaced by N.
func filesByKind(b *brokertest.Broker) map[string][]string {
	kinds := map[string][]string{}
	var list func(dir string)
	list = func(dir string) {
		entries, err := b.Env.Disk.ReadDir(path.Join(brokertest.DataDir, dir))
		b.Cluster.Must(err)
		for _, e := range entries {
			name := path.Join(dir, e.Name)
			kind := offsetsInName.ReplaceAllString(name, "N")
			kinds[kind] = append(kinds[kind], path.Join(brokertest.DataDir, name))
			if e.IsDir {
				list(name)
			}
		}
	}
	list("")
	return kinds
}

// startWithRecords starts three brokers whose topic t has the records 0 to 19 behind a checkpoint.
func startWithRecords(t *testing.T) *brokertest.Cluster {
	t.Helper()
	f := brokertest.Start(t, brokertest.Options{Brokers: 3, AdminListeners: true})
	c := f.Client()
	f.CreateTopic(c, "t", 1, 3)
	f.Produce(c, "t", 0, 0, 20)
	<-time.After(brokertest.Checkpointed)
	return f
}

// isExpendable reports whether a start does without a kind of file, so that it need not come back at once.
func isExpendable(kind string) bool {
	return slices.Contains([]string{".index", ".timeindex", ".window", ".snapshot", ".sidecar", ".probe", ".peers", ".points",
		".scrub", ".cache-life"}, path.Ext(kind)) || strings.HasSuffix(kind, "-offset-checkpoint") ||
		kind == "__cluster_metadata-0/partition.metadata" || kind == "__cluster_metadata-0/leader-epoch-checkpoint"
}

// Each kind of file is deleted on one broker, and on all. The file comes back or health reports it. All brokers then
// restart, and serve every record unless all have lost the partition's directory.
func TestDeletedFiles_EachKind(t *testing.T) {
	var kinds []string
	brokertest.Bubble(t, func(t *testing.T) { kinds = slices.Sorted(maps.Keys(filesByKind(startWithRecords(t).Brokers[0]))) })
	for _, kind := range kinds {
		for _, brokers := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s on %d", kind, brokers), func(t *testing.T) {
				brokertest.Bubble(t, func(t *testing.T) { deleteAndRestart(t, kind, brokers) })
			})
		}
	}
}

func deleteAndRestart(t *testing.T, kind string, brokers int) {
	f := startWithRecords(t)
	for _, b := range f.Brokers[:brokers] {
		for _, name := range filesByKind(b)[kind] {
			f.Must(b.Env.Disk.RemoveAll(name))
		}
	}
	<-time.After(brokertest.Checkpointed + 30*time.Second)
	isWhole := true
	for _, b := range f.Brokers[:brokers] {
		isReported := findingOf(b, finding.FilesMissing) != "" || findingOf(b, finding.ReplicasFailed) != ""
		if len(filesByKind(b)[kind]) == 0 && !isReported && !isExpendable(kind) {
			t.Errorf("broker %d has neither restored nor reported the file", b.ID)
		}
		if (kind == "quorum/vote" || kind == "__cluster_metadata-0/N.log") && findingOf(b, finding.FilesDeleted) == "" {
			t.Errorf("broker %d does not warn of the deletion", b.ID)
		}
		isWhole = isWhole && !isReported
	}
	if isWhole {
		f.Produce(f.Client(), "t", 0, 20, 30)
		for i, b := range f.Brokers {
			b.PowerCut(uint64(i))
		}
		f.StartAll()
		brokertest.WantValues(t, f.ReadAll("t", 0, 30), brokertest.Numbers(0, 30))
		return
	}
	for _, b := range f.Brokers { // as the finding advises
		t.Logf("stop of broker %d: %v", b.ID, b.Stop())
		f.StartAll()
		<-time.After(30 * time.Second)
	}
	if kind == "t-0" && brokers == len(f.Brokers) {
		m, err := brokertest.Metadata(f.Client(), "t")
		f.Must(err)
		if m.Topics["t"].Partitions[0].Leader < 0 || len(f.FailedChecks()) > 0 {
			return // The records may be gone, and health says so.
		}
	}
	brokertest.WantValues(t, f.ReadAll("t", 0, 20), brokertest.Numbers(0, 20))
}

// A broker is killed before it notices a deletion.
func TestDeletedFiles_AStartSaysWhatToDo(t *testing.T) {
	for _, kind := range []string{"meta.properties", "holdfast.journal", "quorum", "quorum/vote", "quorum/N.checkpoint",
		"__cluster_metadata-0", "__cluster_metadata-0/N.log", "__cluster_metadata-0/holdfast.identity",
		"__cluster_metadata-0/holdfast.bounds"} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := startWithRecords(t)
			b := f.Brokers[0]
			b.Kill(1)
			for _, name := range filesByKind(b)[kind] {
				f.Must(b.Env.Disk.RemoveAll(name))
			}
			if err := b.Start(context.Background()); err == nil || !strings.Contains(err.Error(), "start with an empty one") {
				t.Errorf("a start without %s ends with %v, want advice", kind, err)
			}
		})
	}
}

// mountedOver is a file system whose data directory can get another device number.
type mountedOver struct {
	vfs.FS
	device atomic.Uint64
}

func (m *mountedOver) Stat(name string) (vfs.Info, error) {
	info, err := m.FS.Stat(name)
	info.Device = m.device.Load()
	return info, err
}

func TestDeletedFiles_AVolumeOverTheDirectoryStopsTheBroker(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 1})
		b := f.Brokers[0]
		disk := &mountedOver{FS: b.Env.FS}
		b.Env.FS = disk
		f.StartAll()
		<-time.After(3 * time.Second)
		disk.device.Store(1)
		f.Must(b.Env.Disk.RemoveAll(brokertest.DataDir))
		f.Must(b.Env.Disk.MkdirAll(brokertest.DataDir))
		<-time.After(2 * time.Second)
		if err := b.Node.Err(); !errors.Is(err, datadir.ErrReplaced) {
			t.Errorf("the broker's failure is %v, want %v", err, datadir.ErrReplaced)
		}
		if err := b.Stop(); err == nil || len(filesByKind(b)) > 0 {
			t.Errorf("the stop ends with %v and leaves %v on the volume, want an error and no file", err, filesByKind(b))
		}
	})
}

// A clean-up job deletes *.log on all brokers. Their round through the partitions would take a minute.
func TestDeletedFiles_OpenSegmentsComeBackAtOnceOrAtTheStop(t *testing.T) {
	for name, end := range map[string]func(*brokertest.Cluster){
		"stopped at once": (*brokertest.Cluster).StopAll,
		"killed after seven seconds": func(f *brokertest.Cluster) {
			<-time.After(7 * time.Second)
			for _, b := range f.Brokers {
				b.Kill(1)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f := startWithRecords(t)
				for _, b := range f.Brokers {
					kinds := filesByKind(b)
					for _, file := range slices.Concat(kinds["t-0/N.log"], kinds["__cluster_metadata-0/N.log"]) {
						f.Must(b.Env.Disk.Remove(file))
					}
				}
				end(f)
				f.StartAll()
				brokertest.WantValues(t, f.ReadAll("t", 0, 20), brokertest.Numbers(0, 20))
			})
		})
	}
}
