package cli_test

import (
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestClusterConfig_ShowsWhatIsInForce(t *testing.T) {
	addr, _ := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "log.retention.hours", Value: "24"}, config.Setting{Key: "log.retention.check.interval.ms", Value: "3600000"})
	at := func(line string) result { return hf(t, "", append(strings.Fields(line), "-b", addr)...) }
	const inFile = "log.retention.ms=86400000 (the file, as log.retention.hours=24)"
	at("cluster config get log.retention.ms").want(t, 0, inFile)
	at("cluster config get log.retention.ms -O jsonl").want(t, 0, `"value":null,"source":"default"`,
		`"in_force":{"key":"log.retention.ms","value":"86400000","source":"static_broker","set_as":"log.retention.hours=24"}`)
	at("cluster config get log.retention.bytes").want(t, 0, "log.retention.bytes=-1 (built in)")
	if r := at("cluster config get num.partitions -O json"); strings.Contains(r.out, "in_force") {
		t.Errorf("outside the policy: %s", r.out)
	}
	at("loss list").want(t, 0, "has no entries")

	at("topic create t -p 1").want(t, 0)
	hf(t, "a\nb\n", "produce", "t", "-b", addr).want(t, 0)
	at("cluster config set log.retention.bytes=0 --dry-run").want(t, 0, "about 2 existing records of t", "would be set")
	at("cluster config set log.retention.bytes=much --dry-run").want(t, 1, "log.retention.bytes")
	at("cluster config get log.retention.bytes").want(t, 0, "log.retention.bytes=-1 (built in)")

	if r := at("cluster config set offsets.retention.minutes=1"); r.code != 1 || strings.Contains(r.err, "goes from") {
		t.Errorf("status %d: %s", r.code, r.err)
	}
	at("cluster config set deletion.paused=true").want(t, 0)
	at("cluster config get log.retention.ms").want(t, 0, "deletion is paused")
	at("cluster config set log.retention.hours=48").want(t, 1, "log.retention.ms=172800000")
	at("cluster config set log.retention.ms=172800000").want(t, 0)
	at("cluster config set --delete log.retention.ms --dry-run").want(t, 0, "would be removed")
	at("cluster config get log.retention.hours").want(t, 0, "log.retention.ms=172800000 (set for the cluster)")
}

func TestClusterConfig_SaysWhatHasNoEffect(t *testing.T) {
	t.Parallel()
	addr, _ := realBroker(t)
	at := func(line string) result { return hf(t, "", append(strings.Fields(line), "-b", addr)...) }
	const rate = "follower.replication.throttled.rate"
	const removes = "cluster config set --delete " + rate + " --broker 1"
	at("cluster config set "+rate+"=5000 --broker 1").want(t, 0)
	at("cluster config set "+rate+"=9000").want(t, 0, "no effect on broker 1", removes)
	at("cluster config set --delete "+rate).want(t, 0, "no effect on broker 1")
	for _, line := range []string{"cluster config set num.partitions=2", removes, "cluster config set " + rate + "=9000"} {
		if r := at(line).want(t, 0); strings.Contains(r.err, "no effect") {
			t.Errorf("%s: %s", line, r.err)
		}
	}
	at("cluster config set num.io.threads=4").want(t, 0, "num.io.threads has no effect")
	at("cluster config get retention.ms").want(t, 1, "is called log.retention.ms")
}
