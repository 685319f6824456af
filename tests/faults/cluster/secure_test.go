//go:build rig

package cluster_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// The test follows docs/guide/security.md under load. Brokers of the released version are upgraded and get a second
// listener and users, and the clients switch to that listener. ACLs run in observe mode, the commands of the ACL
// report are applied, ACLs are enforced, and the open listener is closed. No request may be denied, no client may
// wait more than two seconds, and no record may be lost.
func TestClosingAnOpenCluster(t *testing.T) {
	t.Parallel()
	w := &securing{T: t, binary: rig.Binary(t), ledger: rig.NewLedger()}
	w.c = cluster.Run(t, cluster.Options{Dir: rig.TempDir(t), Target: rig.DefaultTarget(t), Binary: rig.BinaryOf(t, rig.LastRelease)})
	defer w.c.End()
	w.must(w.c.CreateTopics(cluster.Topics()...))
	seed := rig.Seed(t)
	before := rig.StartLoad(t, w.c.Addr(), w.ledger, seed, cluster.Writers())
	defer before.Stop()
	w.must(w.c.ReplaceInTurn(w.binary))
	w.holdfast("cluster", "upgrade", "--yes")
	before.Longest() // Reset the latency maxima, so that only the guide's steps are measured.

	w.openSecondListener()
	file := filepath.Join(rig.TempDir(t), "password")
	w.must(os.WriteFile(file, []byte(rig.Password), 0o600))
	w.holdfast("user", "create", rig.User, "--password-file", file)
	w.holdfast("cluster", "config", "set", "security.mode=observe")
	for i, n := range w.c.Nodes { // From here on, clients connect to the second listener.
		n.Place.Addr = w.second[i]
	}
	after := rig.StartLoad(t, w.c.Addr(), w.ledger, seed+1, cluster.Writers())
	defer after.Stop()
	before.Stop()
	first := w.waited(before, "up to the second listener")
	w.awaitMore(200)
	w.must(w.c.WaitISR(time.Minute, names(cluster.Topics())...)) // Observe mode must also see the test harness's own requests.

	w.doAsReported()
	w.holdfast("cluster", "config", "set", "security.mode=enforce")
	w.awaitMore(200)
	w.must(w.c.InTurn(func(n *cluster.Node) {
		n.Place.Listeners = "SASL_SSL://" + n.Place.Addr
		for i := range n.Place.Members {
			n.Place.Members[i].Addr = w.second[i]
		}
	}))
	w.awaitMore(200)
	w.must(after.Pause(90 * time.Second))
	w.must(rig.Audit(w.c.Addr(), w.ledger, cluster.Topics(), 90*time.Second))
	second := w.waited(after, "up to the end")
	report := w.ledger.Report()
	if refused := append(before.Complaints(), after.Complaints()...); !report.OK() || len(refused) > 0 {
		t.Errorf("%s; refused for good: %v", report, refused)
	}
	rig.Record(t, rig.Result{What: "three brokers of the released version are upgraded and closed under load: TLS, logins, access rules",
		Rounds: 1, Acknowledged: w.ledger.Acks(), Seed: seed, Figures: first + "; " + second})
}

// waited checks the longest write and read latencies and returns them as text. Small runs may share their machine,
// so their limit only detects hangs.
func (w *securing) waited(l *rig.Load, when string) string {
	w.Helper()
	most := 15 * time.Second
	if rig.Full() {
		most = 2 * time.Second
	}
	written, read := l.Longest()
	text := fmt.Sprintf("%s a write took at most %v, and %v until it was read", when, written.Round(time.Millisecond),
		read.Round(time.Millisecond))
	if written > most || read > most {
		w.Error(text)
	}
	return text
}

// securing is a cluster that is being changed from open access to TLS, SASL and ACLs.
type securing struct {
	*testing.T
	c      *cluster.Cluster
	ledger *rig.Ledger
	binary string
	open   string   // addresses of the PLAINTEXT listeners
	second []string // addresses of the SASL_SSL listeners, by broker
}

func (w *securing) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// holdfast runs a command on the brokers' machine, as an OS user who can read the broker secret.
func (w *securing) holdfast(args ...string) []byte {
	w.Helper()
	if w.open == "" {
		w.open = w.c.Addr()
	}
	at := w.c.Nodes[0].Place
	at.Addr = w.open
	cmd := at.Tool(w.Context(), w.binary, args...)
	var told bytes.Buffer
	cmd.Stderr = &told
	out, err := cmd.Output()
	if err != nil {
		w.Fatalf("holdfast %s: %v\n%s%s", strings.Join(args, " "), err, out, told.Bytes())
	}
	return out
}

func (w *securing) openSecondListener() {
	w.Helper()
	for _, n := range w.c.Nodes {
		w.second = append(w.second, fmt.Sprintf("127.0.0.1:%d", rig.FreePort(w)))
		n.Place.Set = append(n.Place.Set, rig.Secure(w, w.second[len(w.second)-1])...)
	}
	w.must(w.c.InTurn(func(n *cluster.Node) {
		n.Place.Listeners = "PLAINTEXT://" + n.Place.Addr + ",SASL_SSL://" + w.second[n.ID-1]
	}))
}

// doAsReported runs the commands that `acl report` suggests for granting the test user access.
func (w *securing) doAsReported() {
	w.Helper()
	var report struct {
		Refused []struct {
			Principal string
			Steps     []string
		}
	}
	w.must(json.Unmarshal(w.holdfast("acl", "report", "-O", "json"), &report))
	done := 0
	for _, r := range report.Refused {
		if r.Principal != "User:"+rig.User {
			continue // Skip the entries for the test's own holdfast commands, which did not authenticate.
		}
		for _, step := range r.Steps {
			cmd := exec.Command("sh", "-c", step+" -b "+w.open)
			cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+w.c.Nodes[0].Place.Shared,
				"PATH="+filepath.Dir(w.binary)+":"+os.Getenv("PATH"))
			if out, err := cmd.CombinedOutput(); err != nil {
				w.Fatalf("%s: %v\n%s", step, err, out)
			}
			done++
		}
	}
	if done == 0 {
		w.Fatalf("the report has no command for %s: %+v", rig.User, report)
	}
}

// awaitMore waits until n more writes have been acknowledged.
func (w *securing) awaitMore(n int64) {
	w.Helper()
	want, until := w.ledger.Acks()+n, time.Now().Add(time.Minute)
	for w.ledger.Acks() < want {
		if time.Now().After(until) {
			w.Fatalf("%d of %d writes are missing\n%s", want-w.ledger.Acks(), n, w.c.Tails(2000))
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func names(topics []rig.Topic) (all []string) {
	for _, t := range topics {
		all = append(all, t.Name)
	}
	return all
}
