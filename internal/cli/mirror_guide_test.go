package cli_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/polling"
	"holdfast/tests/manual/pages"
)

// guide holds the commands of a documentation page that have not run yet, each with its documented output.
type guide struct {
	p     cliCluster
	steps []guideStep
	// here replaces the page's names with those of the test. alike normalizes output before comparison.
	here  *strings.Replacer
	alike func(string) string
}

type guideStep struct{ line, prints string }

func readGuide(p cliCluster, name string) *guide {
	text := pages.Guide(p.t, name)
	g := &guide{p: p, here: strings.NewReplacer(), alike: func(text string) string { return byChance.ReplaceAllString(text, " ") }}
	for _, block := range regexp.MustCompile("(?s)```console\n(.*?)```").FindAllStringSubmatch(text, -1) {
		for _, step := range strings.Split(block[1], "$ holdfast ")[1:] {
			line, prints, _ := strings.Cut(step, "\n")
			g.steps = append(g.steps, guideStep{strings.ReplaceAll(line, "'", ""), prints})
		}
	}
	p.t.Cleanup(func() {
		if len(g.steps) > 0 && !p.t.Failed() {
			p.t.Errorf("%s: nothing has run %q", name, g.steps[0].line)
		}
	})
	return g
}

// byChance matches output that varies between runs: sizes, times, cluster IDs and column padding.
var byChance = regexp.MustCompile(`[\d.]+ (B|[KMGTP]iB)\b|\b(\d+m)?\d+[ms]\b|\d{4}-\S+Z|cluster [\w-]{22}| +`)

// matchesTranscript reports whether the output equals a transcript, in which the line "..." stands for one or more lines.
func matchesTranscript(output, transcript string) bool {
	pattern := strings.ReplaceAll(regexp.QuoteMeta("\n"+transcript), "\n"+`\.\.\.`+"\n", `\n(?:.*\n)+`)
	return regexp.MustCompile("^" + pattern + "$").MatchString("\n" + output)
}

func TestMatchesTranscript(t *testing.T) {
	const output = "a\nb\nc\n"
	for transcript, want := range map[string]bool{
		"a\nb\nc\n": true, "a\n...\n": true, "...\nc\n": true, "...\nb\n...\n": true,
		"a\nb\n": false, "b\n...\n": false, "a\n...\nb\nc\n": false, "a\n.\nc\n": false,
	} {
		if got := matchesTranscript(output, transcript); got != want {
			t.Errorf("matchesTranscript(%q, %q) = %t, want %t", output, transcript, got, want)
		}
	}
}

// run runs the guide's next commands and compares their output with the page. Status commands are retried until
// they match.
func (g *guide) run(commands int) {
	g.p.t.Helper()
	for _, step := range g.steps[:commands] {
		var r result
		// saves 5 s of waiting
		line := strings.Replace(g.here.Replace(step.line), "promote --link old", "promote --link old --idle 100ms", 1)
		isSo := func() bool {
			r = g.typed(line)
			out := strings.ReplaceAll(r.out, " -b "+strings.Join(g.p.Addresses, ",")+"`", "`") // the guides omit -b
			return matchesTranscript(g.alike(out), g.alike(g.here.Replace(step.prints)))
		}
		if strings.HasPrefix(step.line, "mirror status") || strings.HasPrefix(step.line, "archive status") {
			output := func() any { return r.out + r.err }
			polling.Backoff(2*time.Minute).Showing(output).Until(g.p.t, step.line+" prints\n"+step.prints, isSo)
		} else if !isSo() {
			g.p.t.Errorf("%s prints\n%s%s\nand the page has\n%s", step.line, r.out, r.err, step.prints)
		}
		r.want(g.p.t, 0)
	}
	g.steps = g.steps[commands:]
}

// typed runs a command line with the broker secret, as on a broker's host. A command with --url runs without a
// cluster.
func (g *guide) typed(line string) result {
	if strings.Contains(line, " --url ") {
		return hf(g.p.t, "", strings.Fields(line)...)
	}
	return g.p.operate(line)
}

func fillShop(t *testing.T, p cliCluster) {
	p.run("topic create orders -p 6").want(t, 0)
	p.run("topic create prices -p 1 -c cleanup.policy=compact").want(t, 0)
	for partition := range 6 {
		p.produce("orders -p "+string(rune('0'+partition)), numbered(0, 2000)).want(t, 0)
	}
	p.produce("prices -k tea", numbered(0, 3)).want(t, 0)
	p.produce("prices -k milk", numbered(0, 3)).want(t, 0)
	p.run("group seek billing --topic orders --to end --execute").want(t, 0)
}

func TestMirror_TheGuideToMoveFromKafka(t *testing.T) {
	t.Parallel()
	s := startSites(t, 3)
	fillShop(t, s.old)
	s.old.run("group seek reports --topic prices --to start --execute").want(t, 0)
	g := readGuide(s.new, "move-from-kafka.md before #move-one-application-at-a-time")
	g.run(6)
	s.old.produce("orders -p 2", numbered(0, 3)).want(t, 0) // simulates a producer that was not migrated
	g.run(2)
	s.new.Await("the range is saved", func() bool { return strings.Contains(s.new.mirror("losses old").out, "late   saved") })
}

func TestMirror_TheGuideToAStandby(t *testing.T) {
	t.Parallel()
	main := startCluster(t, brokertest.LoopbackOptions{Set: quickGroups})
	fillShop(t, main)
	o := brokertest.LoopbackOptions{Brokers: 3, Set: append([]string{"mirror.link.main.bootstrap.servers=" + main.Addresses[0]},
		quickGroups...)}
	p := startCluster(t, o)
	g := readGuide(p, "standby.md before #rehearse-a-fail-over")
	g.run(2)
	p.Await("--force is advised against", func() bool {
		return strings.Contains(p.mirror("promote main --force --dry-run").err, "the source has just answered")
	})
	main.Stop(0)
	p.Await("the lag is not known", func() bool { return strings.Contains(p.mirror("status").out, "not known how far behind\n") })
	if r := p.mirror("promote main --force --dry-run").want(t, 0); strings.Contains(r.err, "just answered") {
		t.Errorf("of a dead source: %s", r.err)
	}
	g.run(1)
	p.produce("orders -p 0", "new\n").want(t, 0)
	p.run(`consume orders -g billing -n 1 -f %o=%v\n`).want(t, 0, "2000=new")

	p.run("topic alter orders --set retention.ms=604799999").want(t, 0)
	p.run("topic alter prices --set delete.retention.ms=86399999").want(t, 0)
	p.Await("the hold has ended", func() bool { return !strings.Contains(p.mirror("status -O json").out, "held_until") })
	p.mirror("remove main -y").want(t, 0, "the source has not told its topics", "removed")
}

// work consumes the given number of records from topic `from` as a group, and produces them to topic `to`.
func work(p cliCluster, group, from, to, records string) {
	p.t.Helper()
	p.produce(to, p.run("consume "+from+" -g "+group+" -o start -n "+records+` -f %v\n`).want(p.t, 0).out).want(p.t, 0)
}

// startChain mirrors the pipeline used in the guides: orders -> billing -> invoices -> mailer -> letters. Both
// applications (billing and mailer) have lag.
func startChain(t *testing.T, orders int) sites {
	s := startSites(t, 1)
	s.old.run("topic create orders invoices letters -p 1").want(t, 0)
	s.old.produce("orders", numbered(0, orders)).want(t, 0)
	work(s.old, "billing", "orders", "invoices", "60")
	work(s.old, "mailer", "invoices", "letters", "30")
	s.new.mirror("create old --topics .* -y").want(t, 0)
	return s
}

func TestMirror_TheGuideToMoveOneApplicationAtATime(t *testing.T) {
	t.Parallel()
	s := startChain(t, 100)
	s.new.mirror("promote old --topics invoices --idle 0s --dry-run").want(t, 0, "have to run here: mailer", "billing  1        1")

	g := readGuide(s.new, "move-from-kafka.md#move-one-application-at-a-time")
	g.run(1)
	work(s.new, "mailer", "invoices", "letters", "30")
	g.run(1)
	work(s.new, "billing", "orders", "invoices", "40")
	work(s.new, "mailer", "invoices", "letters", "40")
	s.new.mirror("promote --link old --idle 0s -y").want(t, 0, "open for writes")
	if got := s.new.run(`consume letters -o :end -f %v\n`).want(t, 0).out; got != numbered(0, 100) {
		t.Errorf("the letters are\n%s", got)
	}
}
