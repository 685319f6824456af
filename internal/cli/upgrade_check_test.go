package cli_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// levelled starts a fake cluster at the finalized feature level `level`, which UpdateFeatures can raise. `known`
// has each broker's highest supported level.
func levelled(t *testing.T, level int16, known ...int16) (addr string, inForce *atomic.Int32) {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(len(known)), kfake.SeedTopics(3, "orders"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	usual, err := kmsg.NewPtrApiVersionsRequest().RequestWith(context.Background(), cl)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []kmsg.Key{kmsg.DescribeQuorum, kmsg.UpdateFeatures} { // kfake does not advertise these APIs
		k := kmsg.NewApiVersionsResponseApiKey()
		k.ApiKey, k.MaxVersion = int16(key), 1
		usual.ApiKeys = append(usual.ApiKeys, k)
	}
	inForce = &atomic.Int32{}
	inForce.Store(int32(level))
	c.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		out := req.ResponseKind().(*kmsg.ApiVersionsResponse)
		out.ApiKeys = slices.Clone(usual.ApiKeys)
		s, f := kmsg.NewApiVersionsResponseSupportedFeature(), kmsg.NewApiVersionsResponseFinalizedFeature()
		s.Name, s.MinVersion, s.MaxVersion = "holdfast.version", 1, known[c.CurrentNode()]
		f.Name, f.MinVersionLevel, f.MaxVersionLevel = s.Name, int16(inForce.Load()), int16(inForce.Load())
		out.SupportedFeatures, out.FinalizedFeatures = append(out.SupportedFeatures, s), append(out.FinalizedFeatures, f)
		return out, nil, true
	})
	c.ControlKey(int16(kmsg.UpdateFeatures), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		q, out := req.(*kmsg.UpdateFeaturesRequest), req.ResponseKind().(*kmsg.UpdateFeaturesResponse)
		if level := q.FeatureUpdates[0].MaxVersionLevel; level > slices.Min(known) {
			why := "broker 7 runs an older version"
			out.ErrorCode, out.ErrorMessage = kerr.InvalidUpdateVersion.Code, &why
		} else if !q.ValidateOnly {
			inForce.Store(int32(level))
		}
		return out, nil, true
	})
	c.ControlKey(int16(kmsg.DescribeQuorum), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		out := req.ResponseKind().(*kmsg.DescribeQuorumResponse)
		topic, p := kmsg.NewDescribeQuorumResponseTopic(), kmsg.NewDescribeQuorumResponseTopicPartition()
		p.HighWatermark = 5
		for id := range known {
			v := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
			v.ReplicaID, v.LogEndOffset, v.LastFetchTimestamp = int32(id), 5, 1000
			p.CurrentVoters = append(p.CurrentVoters, v)
		}
		topic.Partitions = append(topic.Partitions, p)
		out.Topics = append(out.Topics, topic)
		return out, nil, true
	})
	return strings.Join(c.ListenAddrs(), ","), inForce
}

// At each stage of a rolling upgrade, `upgrade-check` reports what the upgrade is waiting for.
func TestUpgradeCheck_Levels(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		level int16
		known []int16
		says  string
		json  string
	}{
		{3, []int16{3, 3, 3}, "uses feature level 3, the newest", `"way_back_open": false`},
		{3, []int16{4, 3, 3}, "once every broker runs the newer version; brokers 1 and 2 are still on the older one",
			`"finalizable": false`},
		{3, []int16{4, 4, 4}, "level 4 waits to be finalised: `holdfast cluster upgrade`", `"way_back_open": true`},
		{4, []int16{4, 4, 4}, "Versions that do not know it cannot join", `"finalizable": false`},
	} {
		addr, _ := levelled(t, x.level, x.known...)
		hf(t, "", "upgrade-check", "-b", addr).want(t, 0, "MAY BE REPLACED", x.says)
		hf(t, "", "upgrade-check", "-b", addr, "-O", "json").want(t, 0, `"replaceable": true`, x.json)
	}
}

// An upgrade is finalized only after confirmation, and never while a broker runs an older version.
func TestClusterUpgrade(t *testing.T) {
	addr, level := levelled(t, 3, 4, 4, 4)
	hf(t, "", "cluster", "upgrade", "-b", addr, "--dry-run").want(t, 0, "Level 4 brings:", "nothing was changed")
	hf(t, "", "cluster", "upgrade", "-b", addr).want(t, 2, "can go back to a version that does not know level 4", "--yes")
	if got := level.Load(); got != 3 {
		t.Fatalf("level %d without a yes", got)
	}
	hf(t, "", "cluster", "upgrade", "-b", addr, "--yes").want(t, 0, "finalised: the cluster uses feature level 4")
	if got := level.Load(); got != 4 {
		t.Errorf("level %d afterwards", got)
	}
	hf(t, "", "cluster", "upgrade", "-b", addr, "--yes").want(t, 0, "nothing to finalise")
	addr, level = levelled(t, 3, 4, 3, 4)
	if hf(t, "", "cluster", "upgrade", "-b", addr, "--yes").want(t, 1, "broker 1 is still on the older one"); level.Load() != 3 {
		t.Errorf("level %d beside an older broker", level.Load())
	}
	_, addr = fake(t, "t")
	hf(t, "", "cluster", "upgrade", "-b", addr, "--yes").want(t, 1, "tell no feature level")
}
