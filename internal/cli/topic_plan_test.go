package cli_test

import (
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestTopic_ShowsTheWholePlan(t *testing.T) {
	t.Parallel()
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "offsets.topic.num.partitions", Value: "1"})
	at := func(line string) result { return hf(t, "a\nb\n", append(strings.Fields(line), "-b", addr)...) }
	at("topic create orders other -p 1").want(t, 0)
	at("produce orders").want(t, 0)
	at("group seek billing --to start --topic orders --execute").want(t, 0)
	at("topic trim orders -o 1 --dry-run").want(t, 0, "1 unread by group billing")
	at("topic delete orders other --dry-run").want(t, 0, "2 unread by group billing").without(t, "warning: other")
	at("topic alter other -s cleanup.policy=compact -s delete.retention.ms=5 -s segment.jitter.ms=5 --dry-run").
		want(t, 0, "tombstones are removed sooner", "segment.jitter.ms has no effect")
	at("topic alter other gone -s max.message.bytes=5000 -p 2").want(t, 1, "other: would-alter", "nothing was changed")

	// Each change needs only its own permission.
	for _, line := range []string{"acl create ANONYMOUS --allow delete,alter --topic orders",
		"acl create ANONYMOUS --allow alter-configs --topic other", "cluster config set security.mode=enforce"} {
		at(line+" -X broker.secret.file="+secret).want(t, 0)
	}
	at("topic alter other -s max.message.bytes=6000").want(t, 0, "its id could not be read")
	for _, line := range []string{"trim orders -o 1 -y", "add-partitions orders -n 1", "delete orders -y"} {
		at("topic "+line).want(t, 0, "not checked: the settings of orders", "groups that you may not describe")
	}
}
