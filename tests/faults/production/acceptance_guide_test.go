//go:build rig

package production_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
	"holdfast/tests/manual/pages"
)

const acceptancePage = "acceptance.md"

// The test runs the commands of docs/guide/acceptance.md, and compares their output with the page. These brokers have
// no systemd, so the test kills and starts them itself.
func TestAcceptanceGuideGivesItsResults(t *testing.T) {
	production.Run(t, production.Options{RoundTrip: production.BetweenZones, DiskMiB: 1536}, func(c *production.Cluster) {
		g, began := acceptanceGuide{t, c, rig.TempDir(t), kadm.NewClient(c.Admin.NewClient())}, time.Now()
		must(t, os.Symlink(rig.Binary(t), filepath.Join(g.dir, "holdfast")))
		must(t, os.Symlink(c.Authority(), filepath.Join(g.dir, "ca.pem")))
		g.writeClientFile("root.properties", c.Admin.Name, c.Admin.Password)
		aclsBefore := c.Admin.Do("acl", "list")

		g.writeClientFile("tester.properties", "tester", g.find(`password: (\S+)`, g.runSection("1-create-a-test-user")))
		g.run(acceptanceStep{command: g.find("`(holdfast doctor connect .*?)`", pages.Guide(t, acceptancePage))}, 0)
		speed := g.runSection("2-measure-throughput-and-latency")
		verdict := g.verifyDuringKills()
		acknowledged, pause := g.checkVerdict(verdict)
		g.runSection("6-clean-up")
		left := c.Admin.Do("topic", "list") + c.Admin.Do("user", "list")
		if acls := c.Admin.Do("acl", "list"); acls != aclsBefore || regexp.MustCompile(`holdfast-|tester`).MatchString(left) {
			t.Errorf("the guide leaves a topic, a user or an ACL behind:\n%s%s", left, acls)
		}
		rig.Record(t, rig.Result{What: "the commands of docs/guide/acceptance.md, with each broker killed once",
			Rounds: len(c.Nodes), Acknowledged: acknowledged, Seconds: time.Since(began).Seconds(),
			Figures: fmt.Sprintf("bench wrote %s, and the longest pause of verify was %v", g.find(`(\S+ MB/s)`, speed), pause)})
	})
}

// acceptanceGuide runs the page's commands in dir, which has the binary and the client files.
type acceptanceGuide struct {
	t     *testing.T
	c     *production.Cluster
	dir   string
	admin *kadm.Client
}

// acceptanceStep is a command of the page, and the output that the page shows for it.
type acceptanceStep struct{ command, shown string }

// writeClientFile fills in the client file of security.md, to which the page refers.
func (g acceptanceGuide) writeClientFile(name, user, password string) {
	text := strings.NewReplacer("billing", user, "...", password).Replace(pages.Blocks(g.t, "security.md#scram", "properties")[1])
	must(g.t, os.WriteFile(filepath.Join(g.dir, name), []byte(text), 0o600))
}

// verifyDuringKills follows the page from the start of `verify` to Ctrl-C, and returns what `verify` has printed.
func (g acceptanceGuide) verifyDuringKills() string {
	line := g.steps("3-start-writing")[0].command
	verify, topic := g.command(line), g.find(`--topic (\S+)`, line)
	var out strings.Builder
	verify.Stdout, verify.Stderr = &out, &out
	must(g.t, verify.Start())
	g.awaitWrites(topic)
	for _, n := range g.c.Nodes {
		g.killAndRestart(n, topic)
	}
	must(g.t, verify.Process.Signal(os.Interrupt))
	err := verify.Wait()
	g.t.Logf("$ %s\n%s", line, &out)
	must(g.t, err)
	return out.String()
}

func (g acceptanceGuide) killAndRestart(n *cluster.Node, topic string) {
	const notHealthy = 10
	health := g.steps("4-kill-each-broker-in-turn")
	n.Kill()
	g.awaitWrites(topic)
	g.run(health[0], notHealthy)
	must(g.t, n.Start())
	g.run(health[1], 0)
}

// awaitWrites waits until the high watermark of each partition has risen by about three seconds of writes.
func (g acceptanceGuide) awaitWrites(topic string) {
	var first kadm.ListedOffsets
	must(g.t, g.c.Await(waitTimeout, func(ctx context.Context) error {
		ends, err := g.admin.ListEndOffsets(ctx, topic)
		if err != nil {
			return err
		}
		if err := ends.Error(); err != nil {
			return err
		}
		if len(ends[topic]) < len(g.c.Nodes) {
			return fmt.Errorf("only %d partitions have answered", len(ends[topic]))
		}
		if first == nil {
			first = ends
		}
		for p, end := range ends[topic] {
			if added := end.Offset - first[topic][p].Offset; added < 1000 {
				return fmt.Errorf("partition %d has only %d new records", p, added)
			}
		}
		return nil
	}))
}

func (g acceptanceGuide) checkVerdict(out string) (acknowledged int64, pause time.Duration) {
	const section = acceptancePage + "#5-read-the-verdict"
	g.compare(pages.Blocks(g.t, section, "text")[0], out)
	if strings.Contains(out, "warning:") {
		g.t.Error("verify prints a warning, which the page does not mention")
	}
	limit, err := time.ParseDuration(g.find(`pause below (\d+) s`, pages.Guide(g.t, section)) + "s")
	must(g.t, err)
	pause, err = time.ParseDuration(g.find(`(?m)^longest pause +([^,\n]+)`, out))
	must(g.t, err)
	if pause >= rig.Limit(limit) {
		g.t.Errorf("writes paused for %v, but the page promises less than %v", pause, limit)
	}
	acknowledged, err = strconv.ParseInt(g.find(`OK: all (\d+)`, out), 10, 64)
	must(g.t, err)
	return acknowledged, pause
}

// steps returns the commands of a section's console blocks, except `export`, which the method command handles.
func (g acceptanceGuide) steps(anchor string) (steps []acceptanceStep) {
	text := "\n" + strings.Join(pages.Blocks(g.t, acceptancePage+"#"+anchor, "console"), "")
	for _, part := range strings.Split(text, "\n$ ")[1:] {
		command, shown, _ := strings.Cut(part, "\n")
		steps = append(steps, acceptanceStep{command, shown})
	}
	return slices.DeleteFunc(steps, func(s acceptanceStep) bool { return strings.HasPrefix(s.command, "export ") })
}

// command returns a shell that runs the page's `export` and then `line`, with the addresses of the cluster.
func (g acceptanceGuide) command(line string) *exec.Cmd {
	script := g.find(`\$ (export .*)`, pages.Guide(g.t, acceptancePage)) + "\nexec " + line
	for i, n := range g.c.Nodes {
		script = strings.ReplaceAll(script, fmt.Sprintf("%c.example:9093", 'a'+i), n.Place.Addr)
	}
	cmd := exec.CommandContext(g.t.Context(), "sh", "-c", script)
	cmd.Dir, cmd.Env = g.dir, []string{"HOME=" + g.dir, "PATH=" + g.dir + ":" + os.Getenv("PATH")}
	return cmd
}

func (g acceptanceGuide) runSection(anchor string) string {
	var out strings.Builder
	for _, step := range g.steps(anchor) {
		out.WriteString(g.run(step, 0))
	}
	return out.String()
}

func (g acceptanceGuide) run(step acceptanceStep, status int) string {
	cmd := g.command(step.command)
	out, err := cmd.CombinedOutput()
	g.t.Logf("$ %s\n%s", step.command, out)
	if got := cmd.ProcessState.ExitCode(); got != status {
		g.t.Fatalf("the exit status is %d (%v), want %d", got, err, status)
	}
	g.compare(step.shown, string(out))
	return string(out)
}

// compare checks that `out` has each line of `shown`, in which "..." stands for any text.
func (g acceptanceGuide) compare(shown, out string) {
	for line := range strings.Lines(shown) {
		pattern := strings.Join(strings.Fields(regexp.QuoteMeta(line)), " +")
		if !regexp.MustCompile("(?m)^" + strings.ReplaceAll(pattern, `\.\.\.`, ".*") + "$").MatchString(out) {
			g.t.Errorf("the output lacks this line of the page: %s", line)
		}
	}
}

// find returns what the pattern's group matches first in the text.
func (g acceptanceGuide) find(pattern, text string) string {
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		g.t.Fatalf("nothing matches %s in:\n%s", pattern, text)
	}
	return match[1]
}
