package cli_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/console/consoletest"
)

// sites are a source, and a cluster whose link old leads to it.
type sites struct{ old, new patient }

var quickGroups = []string{"offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"}

func startSites(t *testing.T, brokers int) sites {
	t.Helper()
	old := patient{consoletest.Start(t, consoletest.Options{Set: quickGroups}), t}
	return sites{old, startLinked(t, brokers, "bootstrap.servers="+old.Addresses[0])}
}

func startLinked(t *testing.T, brokers int, link ...string) patient {
	t.Helper()
	o := consoletest.Options{Brokers: brokers}
	for _, property := range link {
		o.Set = append(o.Set, "mirror.link.old."+property)
	}
	o.Set = append(o.Set, quickGroups...)
	return patient{consoletest.Start(t, o), t}
}

// mirror runs a command of that family as on a broker's machine.
func (p patient) mirror(line string) result {
	p.t.Helper()
	return p.run("mirror " + line + " -X broker.secret.file=" + filepath.Join(filepath.Dir(p.Dir(0)), "secret"))
}

func (p patient) produce(line, input string) result {
	p.t.Helper()
	return hf(p.t, input, append(strings.Fields("produce "+line), "-b", strings.Join(p.Addresses, ","))...)
}

func numbered(from, to int) (lines string) {
	for i := from; i < to; i++ {
		lines += fmt.Sprintln(i)
	}
	return lines
}

func TestMirror_MovesTopicsAndGroups(t *testing.T) {
	t.Parallel()
	s := startSites(t, 3)
	s.old.run("topic create orders payments -p 1").want(t, 0)
	s.old.produce("orders", numbered(0, 10)).want(t, 0)
	s.old.run("consume orders -g billing -o start -n 4").want(t, 0)
	for _, line := range []string{"mirror status", "mirror create old --topics .* --dry-run", "mirror create old --topics .* -y", "mirror status",
		"mirror verify --link old", "mirror status -O wide", "mirror move-group billing --link old -y", "mirror promote --link old --idle 0s -y", "mirror status", "mirror promote --link old", "mirror remove old -y"} {
		r := s.new.mirror(strings.TrimPrefix(line, "mirror ")).want(t, 0)
		t.Log(line, "\n", r.out, r.err)
	}
	s.new.produce("orders", "10\n").want(t, 0)
	s.new.run("consume orders -g billing -n 7 -f %v\\n").want(t, 0, numbered(4, 11))
}
