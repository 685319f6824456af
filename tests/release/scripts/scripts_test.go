package scripts_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// unpack copies the compat image's scripts into a temporary directory, and rewrites their paths to point there.
func unpack(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	moved := strings.NewReplacer("/etc/confluent/docker", dir, "/etc/kafka/docker", dir, "/usr/bin", dir)
	files := map[string]string{"holdfast": "#!/bin/sh\necho \"$$ $HOLDFAST_SERVER_PROPERTIES $*\"\n"}
	for to, from := range map[string]string{"run": "run", "launch": "launch", "bash-config": "bash-config", "configure": "step",
		"ensure": "step", "entrypoint": "entrypoint", "kafka-server-start": "kafka-server-start"} {
		text, err := os.ReadFile("../../../tools/dist/files/compat/" + from)
		if err != nil {
			t.Fatal(err)
		}
		files[to] = moved.Replace(string(text))
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// The scripts must exec the broker, so that it keeps the started pid. Otherwise every `docker stop` would be a
// crash.
func TestStartScripts(t *testing.T) {
	const server = " server --config /etc/holdfast/server.properties"
	for line, want := range map[string]string{
		"exec ./run":                     server,
		"exec ./entrypoint":              server,
		"echo '' > ensure; exec ./run":   server,
		". ./bash-config; exec ./launch": server,
		"exec ./kafka-server-start own --override a=b --override=c=d": "own" + server + " --set a=b --set c=d",

		"echo false >> configure; echo true >> configure; exec ./run":     "",
		". ./bash-config; echo false >> configure; ./configure; ./launch": "",
		"exec ./kafka-server-start own --fast":                            "",
		"exec ./kafka-server-start -daemon own":                           "",
	} {
		cmd := exec.Command("sh", "-c", line)
		cmd.Dir = unpack(t)
		said, err := cmd.Output()
		switch {
		case want == "" && (err == nil || len(said) > 0):
			t.Errorf("%s: a broker was started: %s", line, said)
		case want != "" && (err != nil || string(said) != fmt.Sprintf("%d %s\n", cmd.Process.Pid, want)):
			t.Errorf("%s: %q, %v; want process %d with %q", line, said, err, cmd.Process.Pid, want)
		}
	}
}
