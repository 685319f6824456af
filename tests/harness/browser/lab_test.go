//go:build rig

package browser_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/browser"
	"holdfast/tests/harness/rig"
)

const (
	labTimeout = 3 * time.Minute
	// labNext selects a scenario's "next" button while it is enabled.
	labNext = `#next[aria-disabled="false"]`
)

// labProcess runs `holdfast lab` with a temporary home directory, which must be empty at the end of the test.
func labProcess(t *testing.T, args ...string) *rig.Process {
	home := t.TempDir()
	p, err := rig.Start(rig.Command{Path: rig.Binary(t), Args: append([]string{"lab"}, args...), Dir: home,
		Log: filepath.Join(t.TempDir(), "log"),
		Env: []string{"HOME=" + home, "TMPDIR=" + home, "XDG_CONFIG_HOME=" + home, "XDG_DATA_HOME=" + home, "XDG_CACHE_HOME=" + home}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill()
		if left, err := os.ReadDir(home); err != nil || len(left) > 0 {
			t.Errorf("the lab has left %v (%v)", left, err)
		}
	})
	return p
}

func labAddress(t *testing.T, p *rig.Process) string {
	for began := time.Now(); p.Alive() && time.Since(began) < labTimeout; time.Sleep(20 * time.Millisecond) {
		if address := regexp.MustCompile(`http://\S+/`).FindString(p.Tail(1000)); address != "" {
			return address
		}
	}
	t.Fatalf("the lab names no address:\n%s", p.Tail(1000))
	return ""
}

func TestLab_ANewcomerKillsTheLeader_AndThenSeesTheAccident(t *testing.T) {
	t.Parallel()
	lab := labProcess(t, "--listen", "127.0.0.1:0")
	p := browser.Open(t, labAddress(t, lab))
	p.Await("#simulated", "What is simulated")
	p.AwaitTrue(`document.querySelectorAll('#reader .lab-cell').length > 0`)

	p.Size(1360, 800)
	if hidden := browser.Eval[int](p, `(tabs => tabs.scrollWidth - tabs.clientWidth)(document.querySelector(".lab-tabs"))`); hidden > 0 {
		t.Errorf("the scenarios overflow by %d pixels", hidden)
	}

	p.ClickText("#main", "Kill the leader")
	p.Await(".lab-broker .badge", "killed")
	p.Await("#lesson", "Nothing was lost. Here is why.")
	p.Await("#entries", "is the leader now")
	if lost := p.Text("#lost"); lost != "0" {
		t.Errorf("%s are lost", lost)
	}
	p.Click("#link-2-3")
	p.Await("#entries", "The link between brokers 2 and 3 is cut.")
	p.ClickText("#broker-3 button", "Connect → 2")
	p.Await("#broker-2 small", "cut → 3")
	p.ClickText("#broker-2 button", "Lose large packets")
	p.Await("#broker-2 small", "loses large packets")
	p.ClickText("#broker-3 button", "Freeze")
	p.Await("#broker-3", "frozen")

	p.Size(390, 800)
	p.ClickText("[data-tab]", "The classic accident")
	p.ClickText(labNext, "Write three records")
	for _, step := range []string{"Cut the leader off", "Write a fourth", "Kill the leader", "Write one more", "Bring the old"} {
		p.Await(labNext, step)
		if note := p.Text("#lost-note"); step == "Write one more" && strings.Contains(note, "after the acknowledgement") {
			t.Errorf("the new leader lacks record 4, and the counter says %q", note)
		}
		p.Press(browser.Enter) // The button keeps the keyboard focus.
	}
	p.Await("#verdict", "5 acknowledged, 4 present, 1 lost")
	if got := p.Text(`#acknowledged, #present, #lost, #writer [data-is="lost"]`); got != "5 4 1 4" {
		t.Errorf("the counter and the lost record are %q", got)
	}
	if wider := browser.Eval[int](p, "document.documentElement.scrollWidth - innerWidth"); wider > 0 {
		t.Errorf("the page is %d pixels wider than a phone", wider)
	}

	if err := lab.Terminate(labTimeout); err != nil {
		t.Errorf("%v:\n%s", err, lab.Tail(1000))
	}
	p.Await("#trouble", "The lab does not answer")
}

func TestLab_RunsAScenarioWithoutABrowser(t *testing.T) {
	t.Parallel()
	lab := labProcess(t, "run", "power-cut")
	status, err := lab.WaitExit(labTimeout)
	const want = "power-cut: expected: 5 acknowledged, 5 present, 0 lost."
	if said := lab.Tail(1000); status != 0 || err != nil || !strings.Contains(said, want) {
		t.Errorf("exit status %d (%v):\n%s", status, err, said)
	}
}
