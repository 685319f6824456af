package cli_test

import (
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/ops/restore"
	"holdfast/tests/harness/brokertest"
)

var (
	// ofArchive matches archive output that varies between runs and that byChance misses: IDs, restore point counts
	// and ages.
	ofArchive = regexp.MustCompile(`\b[0-9a-f]{16}\b|\b1-\d+-[0-9a-f]{12}\b|\d+ restore points?|\(\w+ ago\)`)
	// ofDisks matches output about disks. A test has only one disk, and on a busy machine a broker may report its
	// free space late.
	ofDisks = regexp.MustCompile(`(?m)^(warning|note): .*disk.*\n(  .*\n)?| are needed, and .*`)
)

func readArchiveGuide(a archived, name string) *guide {
	g := readGuide(a.cliCluster, name)
	g.here = strings.NewReplacer("/mnt/backups", a.store)
	g.alike = func(text string) string {
		return byChance.ReplaceAllString(ofArchive.ReplaceAllString(ofDisks.ReplaceAllString(text, ""), "-"), " ")
	}
	return g
}

func TestArchive_TheGuidesToBackUpAndToRestore(t *testing.T) {
	t.Parallel()
	a := startOn(t, t.TempDir(), brokertest.LoopbackOptions{Brokers: 3})
	fillShop(t, a.cliCluster)
	g := readArchiveGuide(a, "backup.md before #restore")
	g.run(3)
	a.awaitSays("archive status", "Newest sound point: "+decoded[restore.Contents](t, a.archive("list --point latest -O json")).Point.Point)
	g.run(1)
	drill := brokertest.LoopbackOptions{Set: append([]string{"archive.store.production.url=" + a.store}, quickGroups...)}
	g.p = startCluster(t, drill)
	g.run(2)
	g.p.produce("orders -p 0", "new\n").want(t, 0)
	g.p.run(`consume orders -g billing -n 1 -f %o=%v\n`).want(t, 0, "2000=new")

	a.run("topic trim orders -o end -y").want(t, 0)
	readArchiveGuide(a, "backup.md#restore").run(3)
	a.run(`consume orders-before -p 3 -o :end -f %v\n`).want(t, 0).prints(t, numbered(0, 2000))
	for _, line := range []string{"cluster config set archive.history.ms=14d", "cluster config set archive.interval.ms=5m",
		"topic alter prices --set archive.enable=false", "topic alter orders-before --set retention.ms=604799999"} {
		a.run(line).want(t, 0)
	}
	a.awaitSays("archive status", "a point every 5m, kept for 14d")
}
