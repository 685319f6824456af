//go:build unix

package cli_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/copying/archive"
)

// A partition loses its last five records, and other records take their offsets in the later restore points.
func TestArchive_TheRecordsOfALossStayWithinReach(t *testing.T) {
	t.Parallel()
	restoreAfterLoss(t, false)
}

// A restore point that is made while the partition has no leader is incomplete, but has the lost records.
func TestArchive_RecoverAdvisesAnIncompletePoint(t *testing.T) {
	t.Parallel()
	restoreAfterLoss(t, true)
}

func restoreAfterLoss(t *testing.T, withIncompletePoint bool) {
	dir, store := t.TempDir(), t.TempDir()
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	b, running := txnBroker{t: t}, map[int]*exec.Cmd{}
	interval := map[bool]string{false: "3600000", true: "10000"}[withIncompletePoint] // A point waits that long for a leader.
	start := func(id int, more ...string) (address string) {
		running[id], address = brokerProcess(t, filepath.Join(dir, fmt.Sprint(id)), "127.0.0.1:0", append(more, "--node-id", fmt.Sprint(id),
			"--set", "broker.secret.file="+secret, "--set", "archive.url="+store, "--set", "archive.interval.ms="+interval)...)
		return address
	}
	join := func(id int) { start(id, "--bootstrap", b.address, "--set", "process.roles=broker") }
	stop := func(id int) {
		if running[id] != nil {
			end(t, running[id])
		}
		delete(running, id)
	}
	t.Cleanup(func() { stop(3); stop(2); stop(1) })
	operate := func(line string) result { return b.run("", line+" -X broker.secret.file="+secret) }
	point := func() string {
		return decoded[struct{ Point archive.Head }](t, operate("archive point -O json").want(t, 0)).Point.Point
	}
	b.address = start(1)
	b.run("", "topic create other -p 3").want(t, 0) // loads broker 1, so that the next topic goes to the others
	join(2)
	join(3)
	b.run("", "topic create orders -p 1 -r 2 --set min.insync.replicas=1").want(t, 0)
	operate("archive init").want(t, 0)
	b.run(numbered(0, 5), "produce orders").want(t, 0)
	point()
	stop(2)
	b.run(numbered(5, 10), "produce orders").want(t, 0)
	before := point()
	stop(3)
	join(2)
	if withIncompletePoint {
		before = decoded[struct{ Point archive.Head }](t, operate("archive point --timeout 3m -O json").want(t, 10)).Point.Point
	}
	var recovered result
	await(t, "the recovery is accepted", func() bool {
		recovered = b.run("", "topic recover orders -p 0 --from 2 --reason test --execute")
		return recovered.code == 0
	})
	b.run(numbered(100, 120), "produce orders").want(t, 0)
	point()
	point()

	newest := operate("archive restore --topic orders --as newest --dry-run").want(t, 0, "orders-0 lost records", "offsets 0 to 9")
	if !withIncompletePoint { // With a short interval, a scheduled point may be the last one before the loss.
		newest.want(t, 0, "--point "+before)
	}
	advised := regexp.MustCompile("archive restore [^`\n]*").FindString(recovered.out)
	if strings.Contains(advised, "--allow-incomplete") != withIncompletePoint {
		t.Errorf("the advice is %q", advised)
	}
	if r := operate(advised+" -y").want(t, 0, "From point "+before); strings.Contains(r.out+r.err, "lost records") {
		t.Errorf("the point from before the loss gets a warning: %s", r.out)
	}
	b.wantCommitted("orders-restored", numbered(0, 10))
}
