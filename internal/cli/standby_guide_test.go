package cli_test

import (
	"regexp"
	"strings"
	"testing"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/manual/pages"
)

// startStandbyOf starts a one-broker cluster with a mirror link to `source` configured.
func startStandbyOf(source cliCluster, link string, more ...string) cliCluster {
	settings := append([]string{"mirror.link." + link + ".bootstrap.servers=" + source.Addresses[0]}, quickGroups...)
	return startCluster(source.t, brokertest.LoopbackOptions{Set: append(settings, more...)})
}

func (p cliCluster) awaitWindow(link string) {
	p.t.Helper()
	p.Await("link "+link+" has a loss window", func() bool { return strings.Contains(p.mirror("status "+link).out, "It has everything") })
}

func TestStandby_TheGuideToADrill(t *testing.T) {
	t.Parallel()
	production := startCluster(t, brokertest.LoopbackOptions{Set: quickGroups})
	fillShop(t, production)
	standby := startStandbyOf(production, "main")
	standby.mirror("standby main --topics .* -y").want(t, 0)
	standby.awaitWindow("main")
	g := readGuide(standby, "standby.md#rehearse-a-fail-over")
	g.run(1)
	drill := startStandbyOf(standby, "drill")
	g.p = drill
	g.run(2)
	standby.mirror("promote drill --force --yes").want(t, 1)
	g.run(1)

	drill.produce("orders -p 0", "rehearsed\n").want(t, 0)
	drill.run(`consume orders -g billing -n 1 -f %o=%v\n`).want(t, 0, "2000=rehearsed")
	production.produce("orders -p 0", "real\n").want(t, 0)
	production.run(`consume orders -g billing -n 1 -f %o=%v\n`).want(t, 0, "2000=real")
	drill.Stop(0)
	standby.mirror("verify main").want(t, 0, "12001 records")
	standby.mirror("status main").want(t, 0, "It has everything")
}

// recipe holds the indented holdfast commands of a documentation page, in order.
type recipe []string

func readRecipe(t *testing.T, name string) (lines recipe) {
	text := pages.Guide(t, name)
	for _, found := range regexp.MustCompile(`(?m)^    holdfast (.*)$`).FindAllStringSubmatch(text, -1) {
		lines = append(lines, strings.ReplaceAll(found[1], "'", ""))
	}
	return lines
}

func TestStandby_TheGuideToFailBack(t *testing.T) {
	t.Parallel()
	steps := readRecipe(t, "standby.md#return-to-the-old-site-after-a-failover")
	next := func(on cliCluster) result {
		t.Helper()
		line := strings.Replace(steps[0], "mirror promote", "mirror promote --idle 100ms", 1)
		steps = steps[1:]
		return on.operate(line).want(t, 0)
	}
	old := startCluster(t, brokertest.LoopbackOptions{Set: quickGroups})
	old.run("topic create orders -p 1").want(t, 0)
	old.produce("orders", "first\nsecond\n").want(t, 0)
	old.run("consume orders -g billing -o start -n 1").want(t, 0)
	second := startStandbyOf(old, "main", "archive.url="+t.TempDir())
	second.mirror("standby main --topics .* -y").want(t, 0)
	second.awaitWindow("main")
	second.mirror("promote main --force -y").want(t, 0, "Delete nothing at the old site")
	old.produce("orders", "late\n").want(t, 0)
	second.produce("orders", "third\n").want(t, 0)

	next(second)
	fresh := startStandbyOf(second, "back")
	next(fresh)
	fresh.awaitWindow("back")
	next(fresh)
	next(fresh)
	next(second)
	if got := fresh.run(`consume orders -g billing -n 3 -f %v\n`).want(t, 0).out; got != "second\nthird\nlate\n" {
		t.Errorf("back at the old site, billing reads\n%s", got)
	}
	old.run(`consume orders -o :end -f %v\n`).want(t, 0, "first\nsecond\nlate\n")

	second.operate("archive init").want(t, 0)
	for len(steps) > 0 {
		next(second)
	}
}
