//go:build rig

package install_test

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

// modules are the programs of testdata/testcontainers, with the number of containers that each starts.
var modules = []struct {
	name, needs, install, run string
	containers                int
}{
	{"java", "mvn", "mvn -q -B dependency:copy-dependencies -DoutputDirectory=libs",
		`java -XX:TieredStopAtLevel=1 -cp 'libs/*' Main.java`, 3},
	{"go", "go", "go build -o main .", "./main", 1},
	{"python", "python3", "python3 -m venv venv && venv/bin/pip install -q -r requirements.txt", "venv/bin/python main.py", 1},
	{"node", "npm", "npm install --no-audit --no-fund --no-package-lock --silent && npx tsc", "node main.js", 1},
}

// The real Kafka modules of Testcontainers must work with the compat image.
func TestTestcontainers(t *testing.T) {
	e, began := engineWith(t, compatImage), time.Now()
	for _, m := range modules {
		t.Run(m.name, func(t *testing.T) {
			if _, err := exec.LookPath(m.needs); err != nil {
				rig.Missing(t, m.needs, "it fetches the module")
			}
			dir := rig.TempDir(t)
			if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata/testcontainers", m.name))); err != nil {
				t.Fatal(err)
			}
			install := exec.Command("sh", "-ec", m.install)
			install.Dir = dir
			if said, err := install.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", m.install, err, said)
			}
			defer e.Clear(t)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			run := e.OnHost(ctx, "sh", "-c", "exec "+m.run+" "+compatImage)
			run.Dir = dir
			// Ryuk's image would have to be pulled from a registry.
			run.Env = append(run.Env, "TESTCONTAINERS_RYUK_DISABLED=true",
				"TESTCONTAINERS_HOST_OVERRIDE=127.0.0.1", "TESTCONTAINERS_CONNECTION_MODE=docker_host")
			said, err := run.CombinedOutput()
			if err != nil || strings.Count(string(said), "read: hello\n") != m.containers {
				t.Errorf("%v; want a record from each of %d containers:\n%s", err, m.containers, said)
			}
		})
	}
	rig.Record(t, rig.Result{What: "the Kafka modules of Testcontainers for Java, Go, Python and Node, on " + e.Version(t),
		Rounds: len(modules), Seconds: time.Since(began).Seconds()})
}
