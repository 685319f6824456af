//go:build rig

package install_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cli"
	"holdfast/tests/harness/rig"
)

// The test starts the systemd unit's command from the unpacked .deb, with only paths and ports changed. It needs no
// root, so CI runs it.
func TestPackageServes(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		rig.Missing(t, "dpkg", "dpkg-deb unpacks the package")
	}
	began, root := time.Now(), rig.TempDir(t)
	deb := find(t, release(t), "_"+runtime.GOARCH+".deb")
	if said, err := exec.Command("dpkg-deb", "--extract", deb, root).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v\n%s", deb, err, said)
	}
	address := fmt.Sprint("127.0.0.1:", rig.FreePort(t))
	replaceIn(t, root+settings, map[string]string{
		"\nlog.dirs=" + data:                     "\nlog.dirs=" + root + data,
		"\nlisteners=PLAINTEXT://127.0.0.1:9092": "\nlisteners=PLAINTEXT://" + address,
		"\nadmin.listen=127.0.0.1:9644":          fmt.Sprint("\nadmin.listen=127.0.0.1:", rig.FreePort(t)),
	})
	words := commandOfUnit(t, root)
	if said, err := exec.Command(words[0], "version").Output(); !strings.HasPrefix(string(said), "holdfast "+cli.Version+" (") {
		t.Errorf("the program says %q (%v), want version %s", said, err, cli.Version)
	}
	broker, err := rig.Start(rig.Command{Path: words[0], Args: words[1:], Log: filepath.Join(root, "broker.log")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.KillGroup)

	client := exec.CommandContext(t.Context(), "bash", "-ec", `{
		holdfast cluster health --wait 2m
		holdfast topic create first
		echo packed | holdfast produce first
	} >&2
	holdfast consume first -o :end -f '%v'`)
	client.Env = []string{"PATH=" + root + "/usr/bin", "HOME=" + root, "HOLDFAST_BROKERS=" + address}
	var complaints strings.Builder
	client.Stderr = &complaints
	if got, err := client.Output(); err != nil || string(got) != "packed" {
		t.Fatalf("read %q, %v\n%s\n%s", got, err, &complaints, broker.Tail(2000))
	}
	if err := broker.Terminate(time.Minute); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(root + "/usr/share/man/man1/holdfast-server.1.gz"); err != nil {
		t.Errorf("the man page that the unit names: %v", err)
	}
	rig.Record(t, rig.Result{What: "make dist, and a record through the broker of the unpacked .deb", Rounds: 1,
		Seconds: time.Since(began).Seconds()})
}

// replaceIn applies text replacements to a file, and fails the test if a text is missing.
func replaceIn(t *testing.T, name string, changes map[string]string) {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	text := string(content)
	for from, to := range changes {
		if !strings.Contains(text, from) {
			t.Fatalf("%s lacks %s:\n%s", name, from, text)
		}
		text = strings.Replace(text, from, to, 1)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// commandOfUnit returns the systemd unit's ExecStart command, with root prepended to every absolute path.
func commandOfUnit(t *testing.T, root string) []string {
	t.Helper()
	unit, err := os.ReadFile(root + "/usr/lib/systemd/system/holdfast.service")
	found := regexp.MustCompile(`(?m)^ExecStart=(.*)$`).FindSubmatch(unit)
	if found == nil {
		t.Fatalf("the unit has no ExecStart (%v):\n%s", err, unit)
	}
	words := strings.Fields(string(found[1]))
	for i, word := range words {
		if filepath.IsAbs(word) {
			words[i] = root + word
		}
	}
	return words
}
