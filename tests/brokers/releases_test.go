package brokers_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/ops/lag"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// The data directory and the store of each release must open with all that testdata/releases/make.sh put into them.
func TestRelease_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	for _, release := range []struct {
		version string
		level   int
	}{
		{"0.4.0", 28},
		{"0.5.0", 28},
		{"0.6.0", 32},
		{"0.7.0", 34},
		{"0.8.0", 35},
		{"0.9.0", 36},
	} {
		t.Run(release.version, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				c := startSample(t, release.version)
				if got, want := int(c.Metadata().FeatureLevel()), max(release.level, int(meta.MinServingLevel)); got != want {
					t.Errorf("the feature level is %d, want %d", got, want)
				}
				checkSample(t, c)
				if release.level >= int(meta.LevelSchemaChecks) {
					checkTopicSettings(t, c)
				}
				if release.level >= int(meta.LevelEmptyTopics) {
					checkEmptyTopic(t, c)
				}
				if release.level >= int(meta.LevelRelease080) {
					checkErasure(t, c)
					checkStreamsGroup(t, c)
				}
				if release.level >= int(meta.LevelRelease090) {
					checkDeletedTopicInUse(t, c)
				}
				continueSample(t, c)
			})
		})
	}
}

// startSample starts a broker on the sample of a release, which must need its segments, its journal and its store.
func startSample(t *testing.T, version string) fixture.ArchiveCluster {
	c := fixture.NewOnStore(t, fixture.SavedStore(t, "releases/"+version), 1, "archive.settle.ms", "1000")
	fixture.WithRegistry(c.Cluster)
	broker := c.Brokers[0]
	c.Unpack("testdata/releases/" + version + "/data.tar.gz")
	for dir, want := range map[string]int{"events-0": 3, "orders-0": 10} {
		if got := len(broker.Pairs(dir)); got != want {
			t.Fatalf("the segments of %s have %d records, want %d and the others only in the store or the journal", dir, got, want)
		}
	}
	c.Start()
	return c
}

func checkSample(t *testing.T, c fixture.ArchiveCluster) {
	brokertest.WantValues(t, c.ReadAll("orders", 0, 20), brokertest.Numbers(0, 20))
	brokertest.WantValues(t, c.ReadAll("events", 0, 9), brokertest.Numbers(0, 9))
	brokertest.WantValues(t, c.ReadAll("jobs", 0, 10), brokertest.Numbers(0, 10))
	brokertest.WantValues(t, c.ReadAll("payments", 0, 3), []string{"aborted", "committed", "open"})
	polling.Within(time.Minute).Until(t, "the open transaction holds readers back", func() bool {
		stable, high := c.Ends("payments")
		return stable == 4 && high == 5
	})
	if got := c.Committed("billing", "orders"); got != 4 {
		t.Errorf("the consumer group is at offset %d, want 4", got)
	}
	fixture.ShareClusterOf(c.TxnCluster).WantFigures("start 3, waiting 7, accepted 3")
	fixture.Registry(c.Brokers[0]).Want("GET /subjects/amounts-value/versions/1/schema", "", `"long"`)
}

// checkTopicSettings checks that the sample's schema id validation and its removed setting are still in force.
func checkTopicSettings(t *testing.T, c fixture.ArchiveCluster) {
	withID := c.ReadAll("amounts", 0, 1)[0].Value
	for value, want := range map[string]error{string(withID): nil, "no id": kerr.InvalidRecord} {
		if err := c.Admin.ProduceSync(t.Context(), &kgo.Record{Topic: "amounts", Value: []byte(value)}).FirstErr(); !errors.Is(err, want) {
			t.Errorf("the value %q got %v, want %v", value, err, want)
		}
	}
	brokertest.WantValues(t, c.ReadAll("audit", 0, 3), brokertest.Numbers(0, 3))
	described, err := kadm.NewClient(c.Admin).DescribeTopicConfigs(t.Context(), "audit")
	isRemoved := func(c kadm.Config) bool { return c.Key == "holdfast.removed.retention.groups" }
	if err != nil || !slices.ContainsFunc(described[0].Configs, isRemoved) {
		t.Errorf("the removed retention.groups of audit is not in force (%v)", err)
	}
}

func checkEmptyTopic(t *testing.T, c fixture.ArchiveCluster) {
	if deleted := slices.Collect(c.Metadata().DeletedAs("unused")); len(deleted) != 1 || !deleted[0].Deleted.Empty {
		t.Errorf("the deleted topics are %+v, want one that is marked as empty", deleted)
	}
}

func checkDeletedTopicInUse(t *testing.T, c fixture.ArchiveCluster) {
	if deleted := slices.Collect(c.Metadata().DeletedAs("prices")); len(deleted) != 1 || !deleted[0].Deleted.Use.IsInUse() {
		t.Errorf("the deleted topics are %+v, want one that is in use", deleted)
	}
}

func checkErasure(t *testing.T, c fixture.ArchiveCluster) {
	topic := c.Metadata().TopicByName("customers")
	if len(topic.CutOffs) != 1 || !slices.Equal(topic.CutOffs[0].Partitions, []meta.LogBounds{{Start: 0, End: 3}}) {
		t.Errorf("the cut-offs of customers are %+v, want one for the offsets 0 to 3", topic.CutOffs)
	}
	if manifest := c.Metadata().Manifest(kafka.TopicIDPartition{TopicID: topic.ID}); manifest.Cleaned != 3 {
		t.Errorf("the manifest of customers is %+v, want it compacted up to offset 3", manifest)
	}
	brokertest.WantValues(t, c.ReadAll("customers", 0, 2), []string{"new", "last"})
}

func checkStreamsGroup(t *testing.T, c fixture.ArchiveCluster) {
	if got := c.Committed("words", "orders"); got != 6 {
		t.Errorf("the streams group is at offset %d, want 6", got)
	}
	source := fixture.GapClusterOf(c.Cluster, c.Admin).LagSource()
	groups := source.Lags(t.Context(), []string{"words"})
	source.Explain(t.Context(), groups, lag.ReadBudget{})
	isOfMember := func(p lag.PartitionLag) bool { return p.Topic == "words-repartition" && p.Member == "a" }
	if groups[0].Type != "streams" || !slices.ContainsFunc(groups[0].Offsets, isOfMember) {
		t.Errorf("the group is %+v, want a streams group whose member reads the repartition topic", groups[0])
	}
}

// continueSample checks that transactions, writes and backups continue, and that the broker reports no damage.
func continueSample(t *testing.T, c fixture.ArchiveCluster) {
	c.Producer("payer").Commit("new", "payments") // This aborts the open transaction.
	c.WantCommitted([]string{"committed", "new"}, "payments")
	c.Produce(c.Admin, "events", 0, 9, 12)
	c.MakeEvictable("events", 0, 12)
	brokertest.WantValues(t, c.ReadAll("events", 0, 12), brokertest.Numbers(0, 12))
	for _, check := range brokertest.StatusOf(t, c.Admin, 1).Checks {
		if !check.OK || check.Damage {
			t.Errorf("check %s: %s", check.Name, check.Reason)
		}
	}
}
