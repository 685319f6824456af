package cli_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
)

// groupWithState starts a broker on which the consumer group "sink" keeps its state in the metadata of an offset.
func groupWithState(t *testing.T) (run func(line string) result) {
	t.Helper()
	addr, _ := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "offsets.topic.num.partitions", Value: "1"})
	run = func(line string) result { return hf(t, "", append(strings.Fields(line), "-b", addr)...) }
	run("topic create results -p 1").want(t, 0)
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "results", LeaderEpoch: -1, Metadata: "seq=19"})
	err = kadm.NewClient(client).CommitAllOffsets(t.Context(), "sink", offsets)
	if err != nil {
		t.Fatal(err)
	}
	return run
}

func TestGroupSeek_NamesTheMetadataThatItErases(t *testing.T) {
	t.Parallel()
	run := groupWithState(t)
	run("group seek sink --to start").want(t, 0, "erases the metadata of 1 offset", `topic results partition 0: "seq=19"`)
	run("group seek sink --to start --yes -O json").want(t, 0, `"erased_metadata": "seq=19"`)
	again := run("group seek sink --to start").want(t, 0)
	if strings.Contains(again.err, "erases") {
		t.Errorf("the plan says %q, want no warning for an offset without metadata", again.err)
	}
}

func TestGroupSeek_WarnsOfATimeInTheFuture(t *testing.T) {
	t.Parallel()
	run := groupWithState(t)
	run("group seek sink --to @2200-01-01").want(t, 0, "warning: 2200-01-01 00:00:00 UTC is in the future")
	past := run("group seek sink --to @-1h").want(t, 0)
	if strings.Contains(past.err, "future") {
		t.Errorf("the plan says %q, want no warning for a time in the past", past.err)
	}
}

func TestGroupConfig_WarnsThatAConsumerGroupIgnoresAShareGroupsSetting(t *testing.T) {
	t.Parallel()
	run := groupWithState(t)
	for _, setting := range []string{"errors.deadletterqueue.topic.name=dlq.results", "share.retry.backoff.ms=10s"} {
		run("group config set sink "+setting).want(t, 0, "has no effect, because only share groups use it")
		unknown := run("group config set planned "+setting).want(t, 0)
		if strings.Contains(unknown.err, "no effect") {
			t.Errorf("%s for a group that does not exist yet: %q, want no such warning", setting, unknown.err)
		}
	}
}

func TestGroupConfig_WarnsOfASettingWithoutEffect(t *testing.T) {
	t.Parallel()
	groupWithState(t)("group config set sink streams.assignor.name=com.example.Assignor").want(t, 0, "has no effect in Holdfast")
}
