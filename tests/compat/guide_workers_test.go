//go:build rig

package compat_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// guideWorker is an example share consumer in docs/guide/queues.md. The test takes the source from the guide, so
// the guide shows tested code.
type guideWorker struct {
	language string // language tag of the guide's code block
	file     string
	database string // file name in testdata/database
	// The source text `output` is replaced by toDatabase to make the program write to the test database.
	output, toDatabase string
	// commands returns the command that builds the files in dir (nil if none is needed) and the command that runs
	// the program.
	commands func(t *testing.T, dir string, files []string) (build, run []string)
}

var guideWorkers = []guideWorker{
	{language: "java", file: "Worker.java", database: "Database.java",
		output: "new FileOutputStream(FileDescriptor.out)", toDatabase: "new Database()",
		commands: func(t *testing.T, dir string, files []string) (build, run []string) {
			path := dir + ":" + filepath.Join(install(t, clientCalled("Apache Kafka Java client")).dir, "libs", "*")
			return append([]string{"javac", "-cp", path}, files...),
				[]string{"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx128m", "-cp", path, "Worker"}
		}},
	{language: "python", file: "worker.py", database: "database.py",
		output: "worker.subscribe(", toDatabase: "import database, sys; sys.stdout = database.Database(); worker.subscribe(",
		commands: func(t *testing.T, _ string, files []string) (build, run []string) {
			return nil, []string{filepath.Join(install(t, clientCalled("confluent-kafka (Python)")).dir, "venv/bin/python"), files[0]}
		}},
	{language: "go", file: "main.go", database: "database.go", output: "os.Stdout", toDatabase: "database{}",
		commands: func(_ *testing.T, dir string, files []string) (build, run []string) {
			return append([]string{"go", "build", "-o", filepath.Join(dir, "worker")}, files...), []string{filepath.Join(dir, "worker")}
		}},
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func textOf(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(text)
}

func (g guideWorker) replace(t *testing.T, text, old, with string) string {
	t.Helper()
	if n := strings.Count(text, old); n != 1 {
		t.Fatalf("the guide's worker in %s has %q %d times, want once", g.language, old, n)
	}
	return strings.Replace(text, old, with, 1)
}

// text returns the program's source from the guide, with the broker address replaced by addr.
func (g guideWorker) text(t *testing.T, addr string) string {
	_, rest, _ := strings.Cut(textOf(t, rig.Root(), "docs/guide/queues.md"), "```"+g.language+"\n")
	text, _, _ := strings.Cut(rest, "```")
	return g.replace(t, text, "127.0.0.1:9092", addr)
}

// build compiles the source `text` with the files `others` of testdata/database, and returns the command that runs
// the program.
func (g guideWorker) build(t *testing.T, text string, others ...string) rig.Command {
	dir := rig.TempDir(t)
	files := []string{filepath.Join(dir, g.file)}
	must(t, os.WriteFile(files[0], []byte(text), 0o644))
	for _, name := range others {
		files = append(files, filepath.Join(dir, name))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(textOf(t, rig.Root(), "tests/compat/testdata/database", name)), 0o644))
	}
	build, run := g.commands(t, dir, files)
	if build != nil {
		cmd := exec.Command(build[0], build[1:]...)
		cmd.Dir = rig.Root() // The Go build takes franz-go from this module.
		if said, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("the guide's worker in %s does not build: %v\n%s", g.language, err, said)
		}
	}
	return rig.Command{Path: run[0], Args: run[1:], Log: filepath.Join(dir, "worker.log")}
}

// supervisor restarts a share consumer process whenever it exits.
type supervisor struct {
	kills chan struct{}
	stop  func()
}

func supervise(t *testing.T, c rig.Command) *supervisor {
	ctx, cancel := context.WithCancel(context.Background())
	var runs sync.WaitGroup
	s := &supervisor{kills: make(chan struct{}, 1), stop: func() {
		cancel()
		runs.Wait()
	}}
	t.Cleanup(s.stop)
	runs.Go(func() {
		for ctx.Err() == nil {
			p, err := rig.Start(c)
			if err != nil {
				t.Error(err)
				return
			}
			select {
			case <-p.Done():
			case <-s.kills:
			case <-ctx.Done():
			}
			p.Kill()
			time.Sleep(100 * time.Millisecond) // systemd's default restart delay
		}
	})
	return s
}

// Each example share consumer of the guide runs unchanged and must process the guide's first records.
func TestGuideWorkersDoTheirJobs(t *testing.T) {
	for _, g := range guideWorkers {
		t.Run(g.language, func(t *testing.T) {
			q := startGuideQueue(t, 1)
			defer q.watch.End()
			must(t, q.send("2", "seven", "3"))
			worker := g.build(t, g.text(t, q.Nodes[0].Place.Addr))
			supervise(t, worker)
			q.awaitFinished(3, time.Minute)
			if said := strings.Fields(textOf(t, worker.Log)); !slices.Contains(said, "4") || !slices.Contains(said, "9") {
				t.Errorf("the worker has printed %q, want 4 and 9", said)
			}
			if got := q.letters(); !slices.Equal(got, []string{"seven"}) {
				t.Errorf("the dead letters are %q", got)
			}
		})
	}
}
