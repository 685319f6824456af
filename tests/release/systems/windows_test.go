//go:build rig

package systems

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// wine is a Windows installation in a temporary directory, which is also the working directory of its commands.
type wine struct{ dir string }

func startWine(t *testing.T) wine {
	require(t, "wine", "wine")
	w := wine{rig.TempDir(t)}
	t.Cleanup(func() { w.run(t, "", "wineserver", "--kill") }) // This ends only the processes of this installation.
	if err := os.Mkdir(filepath.Join(w.dir, "wine"), 0o700); err != nil {
		t.Fatal(err)
	}
	w.must(t, "wineserver", "--persistent=300")
	w.must(t, "wine", "wineboot", "--init")
	// Go's runtime gets random bytes from ProcessPrng, which Debian 12's Wine lacks. This library forwards it to RtlGenRandom.
	const library, linker = "wine/drive_c/windows/system32/bcryptprimitives.dll", "x86_64-w64-mingw32-ld"
	if _, err := os.Stat(filepath.Join(w.dir, library)); err != nil {
		require(t, "wine", linker)
		w.write(t, "random.def", "LIBRARY bcryptprimitives\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n")
		w.must(t, linker, "--shared", "--entry=0", "-o", library, "random.def")
	}
	return w
}

// run returns the output and the exit status of a program.
func (w wine) run(t *testing.T, input, program string, args ...string) (string, int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 10*time.Minute)
	defer cancel()
	out, err := os.CreateTemp(w.dir, "output") // Wine's services would keep a pipe open.
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = w.dir, strings.NewReader(input), out, out
	// The overrides keep Wine from downloading Mono and Gecko, and from creating menu entries.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "WINEPREFIX=" + filepath.Join(w.dir, "wine"), "WINEDEBUG=-all",
		"WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe="}
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return w.read(t, filepath.Base(out.Name())), cmd.ProcessState.ExitCode()
}

func (w wine) must(t *testing.T, program string, args ...string) {
	t.Helper()
	if said, status := w.run(t, "", program, args...); status != 0 {
		t.Fatalf("%s %s: exit status %d: %s", program, args, status, said)
	}
}

func (w wine) read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(w.dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (w wine) write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// The commands must work against a broker with TLS and a login, and those that Windows cannot run must say so.
func TestCommandsOnWindows(t *testing.T) {
	w, program := startWine(t), os.Getenv("HOLDFAST_RIG_WINDOWS_BINARY")
	if program == "" {
		program = filepath.Join(w.dir, "holdfast.exe")
		crossGo(t, "windows/amd64", "build", "-o", program, "./cmd/holdfast")
	}
	broker := rig.NewPlace(t, rig.TempDir(t)).Secured(t)
	broker.Set = append(broker.Set, "super.users=User:"+rig.User)
	rig.RunBroker(t, rig.Holdfast{}, broker)
	w.write(t, "users.yaml", "apiVersion: kafka.strimzi.io/v1beta2\r\nkind: KafkaUser\r\nmetadata: {name: ann}\r\n"+
		"spec: {authentication: {type: scram-sha-512}}\r\n")
	const unsupported = "needs Linux or macOS"
	for _, c := range []struct {
		line, input, want string
		status            int
	}{
		{line: "version", want: "windows/amd64"},
		{line: "profile create test -b " + broker.Addr + " " + strings.Join(rig.LoginArgs(broker.Addr), " "), want: "is in use"},
		{line: "cluster health --wait 2m", want: "healthy"},
		{line: "topic create orders -p 1", want: "created"},
		{line: "produce orders", input: "tea\nmilk\n", want: "acknowledged=2"},
		{line: "consume orders -g billing -o start -n 2 -f %v,", want: "tea,milk,"},
		{line: "group describe billing", want: "orders"},
		{line: "schema register orders-value - --type avro", input: `"string"`, want: "orders-value"},
		{line: "schema export schemas.json", want: "schemas.json"},
		{line: "user apply -f users.yaml --secrets secrets", want: "ann"},
		{line: "verify --duration 2s --rate 50", want: "OK: all"},
		{line: "dev", want: unsupported, status: 1},
		{line: "server --data-dir data", want: unsupported, status: 1},
		{line: "cluster recover data", want: unsupported, status: 1},
		{line: "produce orders --unacked-file unacked", want: unsupported, status: 1},
		{line: "consume orders --share-group workers --exec more", want: unsupported, status: 1},
	} {
		said, status := w.run(t, c.input, "wine", append([]string{program}, strings.Fields(c.line)...)...)
		if status != c.status || !strings.Contains(said, c.want) {
			t.Errorf("%s: exit status %d, want %d and %q: %s", c.line, status, c.status, c.want, said)
		}
	}
	if !strings.Contains(w.read(t, "schemas.json"), "orders-value") || w.read(t, "secrets/ann/password") == "" {
		t.Error("the exported schema or the generated password is missing from its file")
	}
}
