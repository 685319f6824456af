package cli_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/copying/archive"
)

func TestArchive_PatternsIDsAndAThrottle(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.run("topic create shop.carts shop.prices -p 1").want(t, 0)
	a.produce("shop.carts", numbered(0, 3)).want(t, 0)
	a.point()
	a.archive("verify --topic shop.*").want(t, 0, "read 3 records in 2 partitions")
	a.archive("restore --topic shoe.* -y").want(t, 1, "no topic matches shoe.*", "topics of one point")
	a.run("topic delete shop.carts shop.prices orders -y").want(t, 0)
	a.archive("restore --topic shop.* --throttle 1MiB -y").want(t, 0, "Throttle: 1.0 MiB/s for each broker", "2 topics restored")
	a.has("shop.carts", numbered(0, 3))
	a.archive("throttle 1 none").want(t, 1, "restore 1 is not running")

	a.run("topic create orders -p 1").want(t, 0)
	a.point()
	plan := a.archive("restore --topic orders --as first --dry-run").want(t, 0, "the name orders has meant several topics")
	advice := regexp.MustCompile(`--topic orders (--id=(\S+) --point \S+)`).FindStringSubmatch(plan.out)
	if advice == nil {
		t.Fatal(plan.out)
	}
	a.archive("list --point latest").want(t, 0, advice[2])
	a.archive("restore --as first -y "+advice[0]).want(t, 0)
	a.has("first", numbered(0, 10))
	a.alone("cat orders").want(t, 0, "--id="+advice[2])
	a.alone(`cat orders -f %v\n `+advice[1]).want(t, 0).prints(t, numbered(0, 10))
	a.run("topic delete orders -y").want(t, 0)
	a.archive("restore --topic orders --dry-run").want(t, 0, "by auto.offset.reset", "`holdfast group seek GROUP --topic TOPIC --to start`")
}

func TestArchive_AnUnreadablePointIsPassedOverAloud(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	older, newest := a.point(), a.point()
	a.Stop(0)
	names, err := filepath.Glob(filepath.Join(a.store, "*", archive.PointsDir, newest.Point+"*"))
	if err != nil || len(names) != 1 || os.Truncate(names[0], 0) != nil {
		t.Fatal(names, err)
	}
	passed := "the newer point " + newest.Point + " cannot be read"
	a.alone("list --all").want(t, 0, older.Point, "corrupt")
	a.alone("list --time 2200-01-01").want(t, 0, "Point "+older.Point, passed)
	a.alone(`cat orders -f %v\n`).want(t, 0, passed).prints(t, numbered(0, 10))
	a.alone("verify").want(t, 10, "Point "+older.Point, passed)
}

func TestArchive_AShorterHistorySaysWhatItDeletes(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	first := a.point()
	a.run("topic delete orders --now -y").want(t, 0)
	a.point()
	const set, loss = "cluster config set ", "with the only copy of the purged topic orders"
	a.run(set+"archive.history.ms=14 --dry-run").want(t, 0, "goes from 3d to 14ms", loss)
	putBack := hide(t, a.store)
	a.run(set+"archive.history.ms=14 --dry-run").want(t, 0, "permanently deletes the restore points that are older than about 14ms")
	putBack()
	a.run("archive list").want(t, 1, "needs the ALTER permission on the cluster")

	c := newCall("no\n")
	c.inTTY = true
	code := c.run(t, append(strings.Fields(set+"archive.history.ms=14"), "-b", a.Addresses[0])...)
	result{code, c.out.String(), c.err.String()}.want(t, 1, "Type yes", "nothing was changed")
	a.archive("verify --point "+first.Point).want(t, 0)

	if r := a.run(set+"archive.history.ms=31536000000").want(t, 0); strings.Contains(r.err, "warning") {
		t.Errorf("a year: %s", r.err)
	}
	a.awaitSays("archive status", "kept for 365d")
	a.run(set+"archive.interval.ms=60000").want(t, 0, "need 525600 restore points", "Raise archive.interval.ms to 788400")
	a.awaitSays("cluster health", "need 525600 restore points")
	a.run(set+"--delete archive.history.ms").want(t, 0, "goes from 365d to 3d")
	a.run(set+"archive.history.ms=14").want(t, 0, "warning: On ", loss)
}
