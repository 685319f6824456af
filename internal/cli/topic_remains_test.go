package cli_test

import (
	"strings"
	"testing"

	"holdfast/tests/harness/brokertest"
)

func TestTopicCompact_FailsDuringAPause(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.run("topic create kv -p 1 --set cleanup.policy=compact").want(t, 0)
	a.produce(`kv -f %k=%v\n`, "a=1\na=2\n").want(t, 0)
	a.point()
	a.archive("restore --topic kv --as copy --yes").want(t, 0)
	a.run("topic compact copy").want(t, 1, "compaction is paused until", "after a restore",
		"delete.retention.ms=86399999", "superseded values")
	a.run("topic describe copy").want(t, 0, "compaction is paused until")
	a.run("topic alter copy --set delete.retention.ms=86399999 --yes").want(t, 0)
	a.run("topic compact copy").want(t, 0, "1 live key")
	a.run("cluster config set deletion.paused=true").want(t, 0)
	a.run("topic compact copy --no-wait").want(t, 1, "deletion.paused=true is set", "in all topics")
}

func TestTopicTrimAndPurge_SayWhatStays(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.point()
	const stays = "the trimmed offsets 0 to 3 stay in the backup store until the log start reaches 10"
	a.run("topic trim orders -o 4 --dry-run").want(t, 0, stays)
	a.run("topic trim orders -o 4 --yes").want(t, 0, stays)
	if got := a.run("topic trim orders -o 10 --yes").want(t, 0); strings.Contains(got.err, "backup") {
		t.Errorf("a trim of the whole object says %q, want nothing about the backup", got.err)
	}
	a.run("topic delete orders --yes").want(t, 0)
	a.run("topic purge orders --dry-run").want(t, 0, "holdfast.kept", "topic erase --check", "until its restore points expire")
}

func TestTopicTrim_SaysThatAMirrorIsTrimmedAtItsSource(t *testing.T) {
	t.Parallel()
	old := startCluster(t, brokertest.LoopbackOptions{})
	old.run("topic create orders -p 1").want(t, 0)
	old.produce("orders", numbered(0, 10)).want(t, 0)
	p := startCluster(t, brokertest.LoopbackOptions{Set: []string{"mirror.link.old.bootstrap.servers=" + old.Addresses[0]}})
	p.mirror("create old --topics orders -y").want(t, 0)
	p.Await("the records are copied", func() bool {
		return strings.Contains(p.run("topic trim orders -o end --dry-run").out, "10 records")
	})
	p.run("topic trim orders -o 4 -y").want(t, 1, "is a mirror, which follows the log start of its source").without(t, "retention.groups")
}
