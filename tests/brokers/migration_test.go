package brokers_test

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/migration"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/sizetest"
)

// storedMetadata returns the metadata in a stopped broker's directory, and the epoch of its last clean shutdown.
func storedMetadata(t *testing.T, host *env.Test) (*meta.Image, kafka.BrokerEpoch) {
	t.Helper()
	disk := env.NewTest(1)
	disk.FS = host.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
	dir, err := datadir.Open(datadir.Options{Env: disk.Env, Dir: brokertest.DataDir, NodeID: kafka.NoBroker, Undecided: true,
		Log: brokertest.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	id := dir.Identity()
	remains, err := quorum.ReadRemains(quorum.Options{Env: disk.Env, Dir: brokertest.DataDir, Self: id.NodeID, ClusterID: id.ClusterID,
		DirectoryID: id.DirectoryID, Founded: true, Log: brokertest.Logger()})
	if err := errors.Join(err, dir.Close()); err != nil {
		t.Fatal(err)
	}
	return remains.Image, dir.PreviousEpoch()
}

// usersData describes what users have put into the metadata, with one key for each item.
func usersData(image *meta.Image) map[string]bool {
	items := map[string]bool{}
	for _, t := range image.Topics() {
		items[fmt.Sprint("topic ", t.Name, t.ID, len(t.Partitions))] = true
		for key, value := range t.Configs {
			items[fmt.Sprint("setting ", t.Name, key, value)] = true
		}
	}
	for rule := range image.Rules().All() {
		items["ACL "+rule.String()] = true
	}
	for _, c := range image.Credentials() {
		items[fmt.Sprint("user ", *c)] = true
	}
	return items
}

// The tests of each sample check its records, offsets and schemas after a migration.
func TestMigration_EverySampleIsRefusedAndThenMigrated(t *testing.T) {
	sizetest.Slow(t)
	if sizetest.RaceSubset() {
		t.Skip("HOLDFAST_RACE_SUBSET would skip every sample")
	}
	levels, _ := filepath.Glob("testdata/*/*.tar.gz")
	releases, _ := filepath.Glob("testdata/releases/0.[456].0/data.tar.gz")
	kinds := map[string]bool{}
	for _, sample := range slices.Concat(levels, releases) {
		if name := filepath.Base(sample); name == "store.tar.gz" || name == "taken.tar.gz" {
			continue
		}
		t.Run(sample, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				for item := range refuseThenMigrate(t, sample) {
					kinds[strings.Fields(item)[0]] = true
				}
			})
		})
	}
	if len(kinds) != 4 && !t.Failed() {
		t.Errorf("the samples have only %v, want topics, settings, ACLs and users", slices.Collect(maps.Keys(kinds)))
	}
}

// refuseThenMigrate returns the usersData that it has compared.
func refuseThenMigrate(t *testing.T, sample string) map[string]bool {
	f := brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 1})
	b := f.Brokers[0]
	brokertest.Unpack(t, b.Env.Disk, sample)
	before, epoch := storedMetadata(t, b.Env)
	if _, isRefused := errors.AsType[*migration.RefusedError](b.Start(t.Context())); !isRefused {
		t.Fatal("the start without the setting was not refused")
	}
	if after, kept := storedMetadata(t, b.Env); after.String() != before.String() || kept != epoch {
		t.Errorf("the refusal has changed the clean shutdown from epoch %d to %d, or the metadata:\n%s", epoch, kept, after)
	}
	f.Settings = brokertest.Settings(config.MigrateKey, "true")
	for _, other := range before.Brokers()[1:] { // Their disks are lost.
		host := fmt.Sprint("broker", other.ID)
		f.Brokers = append(f.Brokers, &brokertest.Broker{Cluster: f, ID: other.ID, Host: host, Env: f.World.Host(host, 2)})
	}
	f.StartAll()
	f.StopAll()
	f.Settings = nil
	f.StartAll()
	f.StopAll()
	after, _ := storedMetadata(t, b.Env)
	if after.FeatureLevel() != meta.MinServingLevel {
		t.Errorf("level %d was migrated to %d, want %d", before.FeatureLevel(), after.FeatureLevel(), meta.MinServingLevel)
	}
	for item := range usersData(before) {
		if !usersData(after)[item] {
			t.Errorf("the migration has lost: %s", item)
		}
	}
	return usersData(before)
}

func TestMigration_NamesAClientsTopicThatIsInTheWay(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 2})
		f.Unpack("testdata/level24/taken.tar.gz")
		b := f.Brokers[0]
		before, _ := storedMetadata(t, b.Env)
		if err := b.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "`holdfast topic delete __schemas`") {
			t.Errorf("the start ends with: %v", err)
		}
		if after, _ := storedMetadata(t, b.Env); !maps.Equal(usersData(after), usersData(before)) || !migration.IsNeeded(after) {
			t.Errorf("the metadata has changed:\n%s", after)
		}
	})
}

// The sample of level 3 has records that are only in the journal, and a group, for which deletion is paused.
func TestMigration_ACrashAtAnyPointLosesNothing(t *testing.T) {
	for point, isLast := 0, false; !isLast && !t.Failed(); point += sizetest.Pick(3, 1) {
		for _, crash := range []func(*brokertest.Standalone, uint64){(*brokertest.Standalone).Kill, (*brokertest.Standalone).PowerCut} {
			brokertest.Bubble(t, func(t *testing.T) {
				r := brokertest.NewStandalone(t, uint64(point), config.MigrateKey, "true")
				brokertest.Unpack(t, r.Env.Disk, level3)
				r.Env.Disk.CrashAfter(point)
				isLast = r.Start() == nil
				crash(r, uint64(point))
				r.MustStart()
				<-time.After(time.Second)
				wantOldState(t, r.Client(), "again", "cached")
				wantOldRecords(t, 0, func(at kafka.TopicPartition, _ int) []*kgo.Record {
					records, err := r.ReadAll(at.Topic, int32(at.Partition))
					if err != nil {
						t.Error(err)
					}
					return records
				})
				if err := r.Stop(); err != nil {
					t.Fatal(err)
				}
				image, _ := storedMetadata(t, r.Env)
				if settings := image.Config(meta.ClusterResource()); settings[config.DeletionPausedKey] != "true" || t.Failed() {
					t.Errorf("after a crash at file operation %d, the cluster's settings are %v", point, settings)
				}
			})
		}
	}
}
