//go:build unix

package cli_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/harness/sizetest"
)

// devLine is what dev -O json says.
type devLine struct {
	Event   string
	Brokers []struct {
		ID, PID                       int
		Listener, Admin, Dir, Command string
	}
	Broker, PID     int
	Status, Command string
	Memory          int64    `json:"memory_bytes"`
	Single          []string `json:"single_copy_topics"`
	Registry        string   `json:"schema_registry"`
	NoRegistry      string   `json:"no_schema_registry"`
	Clients         struct {
		Admin      string `json:"admin_properties"`
		Properties string `json:"client_properties"`
		Librdkafka string `json:"librdkafka_conf"`
	}
}

// devRun is a dev -O json under test.
type devRun struct {
	t     *testing.T
	cmd   *exec.Cmd
	lines *bufio.Scanner
	err   bytes.Buffer
}

// startDev starts dev with its data below home, on free ports.
func startDev(t *testing.T, home string, args ...string) *devRun {
	t.Helper()
	line := []string{"dev", "--listeners", "PLAINTEXT://" + freeAddress(), "--admin-listen", freeAddress(), "-O", "json"}
	d := &devRun{t: t, cmd: program(t, append(line, args...)...)}
	d.cmd.Env = devEnv(home)
	d.cmd.Stderr = &d.err
	out, err := d.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	d.lines = bufio.NewScanner(out)
	d.lines.Buffer(nil, 1<<20)
	return d
}

func devEnv(home string) []string {
	return append(os.Environ(), "HOLDFAST_TEST_RUN=1", "XDG_DATA_HOME="+home, "XDG_CONFIG_HOME="+home)
}

// next waits for the next event, which has to be this one.
func (d *devRun) next(event string) devLine {
	d.t.Helper()
	late := time.AfterFunc(forever, func() { _ = d.cmd.Process.Kill() })
	defer late.Stop()
	var l devLine
	if !d.lines.Scan() || json.Unmarshal(d.lines.Bytes(), &l) != nil || l.Event != event {
		d.t.Fatalf("want %q, got %q\n%s", event, d.lines.Text(), d.err.String())
	}
	return l
}

// stop ends it as Ctrl-C does.
func (d *devRun) stop() {
	d.t.Helper()
	if err := d.cmd.Process.Signal(os.Interrupt); err != nil {
		d.t.Fatal(err)
	}
	d.next("stopped")
	if err := d.cmd.Wait(); err != nil {
		d.t.Errorf("%v\n%s", err, d.err.String())
	}
}

// dev starts three processes that are one cluster, says which one was
// killed and with what command it comes back, sees it come back, and leaves none of
// its own behind.
func TestDev_ThreeBrokersDieAndComeBack(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	home := t.TempDir()
	dev := startDev(t, home)
	ready := dev.next("ready")
	if len(ready.Brokers) != 3 {
		t.Fatalf("%d brokers: %+v", len(ready.Brokers), ready)
	}
	for i, b := range ready.Brokers {
		if b.ID != i+1 || b.PID == 0 || b.Listener == "" || b.Admin == "" || filepath.Dir(b.Dir) != filepath.Join(home, "holdfast") {
			t.Errorf("%+v", b)
		}
	}
	hf(t, "", "dev", "--data-dir", t.TempDir(), "--listeners", "PLAINTEXT://"+ready.Brokers[0].Listener, "--admin-listen", "none").want(t, 1, ready.Brokers[0].Listener+" is in use", "already running")
	addresses := ready.Brokers[0].Listener + "," + ready.Brokers[1].Listener + "," + ready.Brokers[2].Listener
	hf(t, "", "topic", "create", "t", "-p", "3", "-b", addresses).want(t, 0, "replication factor 3")
	hf(t, "a\nb\nc\n", "produce", "t", "-b", addresses).want(t, 0, "acknowledged=3")
	hf(t, "", "topic", "describe", "t", "-b", addresses).want(t, 0, "Durable end on each broker", "BROKER 3")
	for _, partition := range []string{"0", "1", "2"} {
		hf(t, "w\n", "produce", "t", "-p", partition, "--acks", "1", "-b", addresses).want(t, 0)
	}
	for _, as := range []string{ready.Brokers[0].Admin, strings.Replace(ready.Brokers[0].Admin, "127.0.0.1", "localhost", 1)} {
		hf(t, "", "topic", "describe", "t", "-b", addresses, "--admin", as).
			want(t, 0, "3 batches with acks=1", "3 with acks=1 from client id") // each leader counts its own
	}
	hf(t, "", "cluster", "health", "--wait", "5m", "-b", addresses).want(t, 0, "healthy: 3 brokers")
	hf(t, "", "cluster", "controllers", "-b", addresses).want(t, 0, "leads", "votes", ready.Brokers[2].Listener)
	for set, why := range map[string]string{"1,2": "2 voters", "1,2,9": "no such broker", "2,2,2": "listed twice"} {
		hf(t, "", "cluster", "controllers", "--set", set, "-b", addresses).want(t, 1, why)
	}
	hf(t, "", "cluster", "controllers", "--set", "x", "-b", addresses).want(t, 2, "expected ids")
	hf(t, "", "cluster", "controllers", "--set", "2", "-b", addresses).want(t, 0, "2  "+ready.Brokers[1].Listener+"  leads")
	hf(t, "", "cluster", "controllers", "--set", "3,2,1", "-b", addresses).want(t, 0, "1  "+ready.Brokers[0].Listener)
	hf(t, "", "cluster", "controllers", "--set", "auto", "-b", addresses).want(t, 0, "leads")
	hf(t, "", "cluster", "unregister", "2", "-b", addresses).want(t, 1, "is running: stop it first")
	hf(t, "", "cluster", "decommission", "3", "-b", addresses).want(t, 1, "has 3 replicas, and only 2 brokers would stay")
	hf(t, "", "cluster", "decommission", "9", "-b", addresses).want(t, 1, "has no broker 9")
	hf(t, "", "cluster", "unregister", "two", "-b", addresses).want(t, 2, "not a broker id")

	if err := syscall.Kill(ready.Brokers[1].PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	died := dev.next("died")
	if died.Broker != 2 || died.PID != ready.Brokers[1].PID || died.Status != "signal: killed" || died.Command != ready.Brokers[1].Command {
		t.Errorf("%+v", died)
	}
	hf(t, "", "cluster", "health", "-b", ready.Brokers[0].Listener).want(t, 10, "NOT healthy", "broker 2", "is down")
	hf(t, "d\n", "produce", "t", "-p", "1", "-b", addresses).want(t, 0, "acknowledged=1")

	again := exec.CommandContext(t.Context(), "sh", "-c", "exec "+died.Command)
	again.Env = devEnv(home)
	if err := again.Start(); err != nil {
		t.Fatal(err)
	}
	if back := dev.next("back"); back.Broker != 2 {
		t.Errorf("%+v", back)
	}
	hf(t, "", "cluster", "health", "--wait", "5m", "-b", addresses).want(t, 0, "healthy: 3 brokers")
	r := hf(t, "", "consume", "t", "-o", ":end", "-f", `%v\n`, "-b", addresses).want(t, 0)
	if n := strings.Count(r.out, "\n"); n != 7 {
		t.Errorf("%d records, want 7: %q", n, r.out)
	}
	// A broker that somebody else started is somebody else's to stop.
	if err := again.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := again.Wait(); err != nil {
		t.Errorf("the broker that was brought back: %v", err)
	}
	dev.next("died")
	dev.stop()
	for _, b := range ready.Brokers {
		if err := syscall.Kill(b.PID, 0); err != syscall.ESRCH {
			t.Errorf("process %d of broker %d is still there: %v", b.PID, b.ID, err)
		}
	}
}

// What one broker kept is there when three are started in its place, a group's
// position too; nothing of it is refused while they grow together.
func TestDev_GrowsFromOneBroker(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	home := t.TempDir()
	partitions := sizetest.Pick(6, 50)
	one := startDev(t, home, "--brokers", "1", "--listeners", "PLAINTEXT://127.0.0.1:0",
		"--set", fmt.Sprint("offsets.topic.num.partitions=", partitions))
	at := one.next("ready").Brokers[0].Listener
	hf(t, "", "topic", "create", "old", "-b", at).want(t, 0, "replication factor 1")
	hf(t, "a\nb\nc\n", "produce", "old", "-b", at).want(t, 0, "acknowledged=3")
	hf(t, "", "consume", "old", "-g", "g", "-n", "2", "-f", `%v\n`, "-b", at).want(t, 0, "b")
	one.stop()

	three := startDev(t, home, "--set", "leader.imbalance.check.interval.seconds=1")
	ready := three.next("ready")
	if len(ready.Brokers) != 3 || strings.Join(ready.Single, ",") != "old" {
		t.Errorf("%+v", ready)
	}
	at = ready.Brokers[0].Listener
	hf(t, "d\n", "produce", "old", "-b", at).want(t, 0, "acknowledged=1")
	thinnest := func() int { // in-sync replicas of the groups' positions
		r := hf(t, "", "topic", "describe", "__consumer_offsets", "-O", "jsonl", "-b", at) // offsets may be unknown while leaders move
		var d struct{ Partitions []struct{ ISR []int } }
		if err := json.Unmarshal([]byte(r.out), &d); err != nil || len(d.Partitions) != partitions {
			t.Fatalf("%v: %s", err, r.out)
		}
		least := 3
		for _, p := range d.Partitions {
			least = min(least, len(p.ISR))
		}
		return least
	}
	await(t, "the positions of groups have three copies", func() bool {
		if h := hf(t, "", "cluster", "health", "-b", at); strings.Contains(h.out, "refused") || strings.Contains(h.out, "no leader") {
			t.Errorf("less available while it grows: %s", h.out)
		}
		return thinnest() == 3
	})
	// A user's topic gets its copies when somebody asks for them.
	hf(t, "", "topic", "alter", "old", "--replicas", "4", "-b", at).want(t, 2, "the cluster has only 3 brokers")
	hf(t, "", "topic", "alter", "old", "-r", "3", "--dry-run", "-b", at).want(t, 0, "would-alter")
	hf(t, "", "topic", "alter", "old", "-r", "3", "-b", at).want(t, 0, "replicas: 1 -> 3")
	hf(t, "", "cluster", "health", "--wait", "5m", "-b", at).want(t, 0, "healthy: 3 brokers")
	hf(t, "", "topic", "describe", "old", "-b", at).want(t, 0, "1,2,3")
	hf(t, "", "topic", "alter", "old", "-r", "3", "-b", at).want(t, 0, "nothing-to-do")
	if err := syscall.Kill(ready.Brokers[2].PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	three.next("died")
	if r := hf(t, "", "consume", "old", "-g", "g", "-n", "2", "-f", `%v\n`, "-b", at).want(t, 0); r.out != "c\nd\n" {
		t.Errorf("the group goes on with %q\n%s", r.out, r.err)
	}
	three.stop()
}

// What cannot work is said before anything starts.
func TestDev_RefusesWhatCannotWork(t *testing.T) {
	for _, c := range []struct{ args, says string }{
		{"--brokers 0", "at least one is needed"},
		{"--brokers 10", "at most 9 brokers"},
		{"-O yaml", "text or json"},
		{"--log-format json", "use --brokers 1"},
		{"--listeners PLAINTEXT://:0", "several brokers must listen on the address that clients connect to"},
		{"--advertised-listeners PLAINTEXT://h:1", "several brokers must listen on the address that clients connect to"},
		{"--brokers 3 --listeners PLAINTEXT://127.0.0.1:1,INTERNAL://127.0.0.1:2 --set listener.security.protocol.map=INTERNAL:PLAINTEXT,PLAINTEXT:PLAINTEXT --set inter.broker.listener.name=PLAINTEXT", "one listener each"},
	} {
		hf(t, "", append([]string{"dev", "--data-dir", fmt.Sprint(t.TempDir(), "/d")}, strings.Fields(c.args)...)...).want(t, 2, c.says)
	}
}
