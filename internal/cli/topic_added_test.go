//go:build unix

package cli_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// idleMember joins a group that reads the topic t. It never commits, and does not look for new partitions.
func idleMember(b txnBroker, group string) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.address), kgo.ConsumerGroup(group), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(),
		kgo.MetadataMaxAge(time.Hour))
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(cl.Close)
	await(b.t, group+" is stable", func() bool { return strings.Contains(b.run("", "group describe "+group).out, "Stable") })
}

// commitAsTool commits an offset in partition 0 of the topic t without joining the group.
func commitAsTool(b txnBroker, group string, offset int64) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.address))
	if err != nil {
		b.t.Fatal(err)
	}
	defer cl.Close()
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, offset, -1)
	if err := kadm.NewClient(cl).CommitAllOffsets(b.t.Context(), group, offsets); err != nil {
		b.t.Fatal(err)
	}
}

func TestAddPartitions_WarnsOfUnprotectedGroupsAndCountsTheLagOfOthers(t *testing.T) {
	t.Parallel()
	cmd, address := brokerProcess(t, filepath.Join(t.TempDir(), "data"), "127.0.0.1:0",
		"--set=offsets.topic.num.partitions=1", "--set=group.initial.rebalance.delay.ms=0")
	t.Cleanup(func() { end(t, cmd) })
	b := txnBroker{t, address}
	b.run("", "topic create t -p 1 --set retention.groups=listed").want(t, 0)
	b.run("old\n", "produce t").want(t, 0)
	for _, group := range []string{"billing", "assigner", "listed"} {
		commitAsTool(b, group, 1)
	}
	idleMember(b, "billing")
	idleMember(b, "fresh")

	for _, line := range []string{"alter t -p 2 --dry-run", "apply -f - --dry-run", "add-partitions t -n 1"} {
		r := b.run("name: t\npartitions: 2\nconfigs:\n  retention.groups: listed\n", "topic "+line).want(t, 0,
			"group fresh may skip the first records of the new partitions: the group has not committed",
			"group assigner may skip the first records of the new partitions: no member is known to have joined",
			"Consumers that subscribe to the topic are protected")
		if strings.Count(r.err, "may skip") != 2 {
			t.Errorf("topic %s warns of other groups too: %s", line, r.err)
		}
	}
	b.run("a\nb\nc\n", "produce t -p 1").want(t, 0)
	for group, lag := range map[string]string{"billing": `"lag":3`, "assigner": `"lag":3`} {
		out := strings.Join(strings.Fields(b.run("", "group describe "+group+" -O json").want(t, 0).out), "")
		if !strings.Contains(out, lag+`,"stable_lag"`) {
			t.Errorf("group %s lacks %s: %s", group, lag, out)
		}
	}
}

func TestAddPartitions_WarnsOfEveryGroupOnOtherBrokers(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	b := txnBroker{t, c.ListenAddrs()[0]}
	commitAsTool(b, "billing", 0)
	b.run("", "topic add-partitions t -n 1").want(t, 0, "group billing may skip", "only a Holdfast cluster prevents that")
}
