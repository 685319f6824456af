//go:build rig

package install_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"holdfast/tests/harness/engine"
	"holdfast/tests/harness/rig"
)

func compatImage(t *testing.T) *engine.Image {
	t.Helper()
	return engine.Build(t, find(t, release(t), "_compat.Dockerfile"))
}

// program is x-program of a set-up; testdata/README.md has its meaning.
type program struct {
	Host, Network, Fails string
	Creates              bool
	Brokers              int
	Topics               map[string]int
}

// setUp is a Compose file whose containers exist.
type setUp struct {
	*engine.Project
	t       *testing.T
	ctx     context.Context
	engine  *engine.Engine
	program program
}

func newSetUp(t *testing.T, e *engine.Engine, file []byte) *setUp {
	t.Helper()
	var parsed struct {
		Program program `yaml:"x-program"`
	}
	if err := yaml.Unmarshal(file, &parsed); err != nil {
		t.Fatal(err)
	}
	project, err := e.Compose(file, "compat", map[string]string{"HOLDFAST_SECRET": strings.Repeat("5e", 32)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return &setUp{Project: project, t: t, ctx: ctx, engine: e, program: parsed.Program}
}

// job runs a script in a new container, and returns what it prints.
func (s *setUp) job(script string) string {
	s.t.Helper()
	c, err := s.engine.Create(engine.Spec{Cmd: []string{"bash", "-ec", script}})
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	if status, ended := c.Wait(2 * time.Minute); !ended || status != 0 {
		s.t.Fatalf("%s: status %d, ended %v:\n%s", script, status, ended, c.Log())
	}
	return c.Log()
}

// kcat is a program on the host. With -E it tries again while the broker starts, as programs do.
func (s *setUp) kcat(input string, args ...string) string {
	s.t.Helper()
	cmd := s.engine.OnHost(s.ctx, append([]string{"kcat", "-E", "-b", s.program.Host, "-X", "broker.address.family=v4"}, args...)...)
	var talk strings.Builder
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &talk
	said, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("kcat %v: %v\n%s", args, err, &talk)
	}
	return string(said)
}

// write is a program's first write, from each place that the set-up has an address for.
func (s *setUp) write() (want []string) {
	s.t.Helper()
	tools := " --bootstrap-server " + s.program.Network + " --topic events"
	if s.program.Creates {
		s.job("kafka-topics --create" + tools)
	}
	if s.program.Network != "" {
		s.job("echo from-a-container | kafka-console-producer" + tools)
		want = append(want, "from-a-container")
	}
	if s.program.Host != "" {
		s.kcat("from-the-host\n", "-P", "-t", "events")
		want = append(want, "from-the-host")
	}
	return want
}

func (s *setUp) read(want []string) {
	s.t.Helper()
	var got []string
	if s.program.Network != "" {
		got = append(got, s.job(fmt.Sprintf(
			"kafka-console-consumer --bootstrap-server %s --topic events --from-beginning --max-messages %d",
			s.program.Network, len(want))))
	}
	if s.program.Host != "" {
		got = append(got, s.kcat("", "-C", "-t", "events", "-c", fmt.Sprint(len(want))))
	}
	for _, text := range got {
		for _, record := range want {
			if !strings.Contains(text, record+"\n") {
				s.t.Errorf("%s was not read: %q", record, text)
			}
		}
	}
}

func (s *setUp) checkCluster() {
	s.t.Helper()
	if s.program.Host == "" {
		return
	}
	listed := s.kcat("", "-L")
	wants := []string{fmt.Sprintf(" %d brokers:", max(s.program.Brokers, 1))}
	for topic, partitions := range s.program.Topics {
		wants = append(wants, fmt.Sprintf("topic %q with %d partitions", topic, partitions))
	}
	for _, want := range wants {
		if !strings.Contains(listed, want) {
			s.t.Errorf("%q is missing in:\n%s", want, listed)
		}
	}
}

// awaitReady waits until each broker has printed its ready lines so many times.
func (s *setUp) awaitReady(times int) {
	s.t.Helper()
	for name, c := range s.Containers {
		for c.Running() && strings.Count(c.Log(), "Kafka Server started") < times {
			if c.Wait(50 * time.Millisecond); s.ctx.Err() != nil {
				s.t.Fatalf("%s is not ready", name)
			}
		}
	}
}

// restart is `docker compose restart`: a broker that gets its signal ends with status 0.
func (s *setUp) restart() {
	s.t.Helper()
	var brokers []*engine.Container
	for name, c := range s.Containers {
		if !c.Running() {
			continue
		}
		brokers = append(brokers, c)
		if status := c.Stop(2 * time.Minute); status != 0 {
			s.t.Errorf("%s ended with status %d", name, status)
		}
	}
	for _, c := range brokers {
		if err := c.Start(); err != nil {
			s.t.Fatal(err)
		}
	}
	s.awaitReady(2)
}

// try reports whether the set-up works. earlier are records that its volumes have.
func (s *setUp) try(earlier ...string) bool {
	err := s.Up(s.ctx)
	if s.program.Fails != "" {
		if err == nil || !strings.Contains(err.Error(), s.program.Fails) {
			s.t.Errorf("got %v, want a failure that names %s", err, s.program.Fails)
		}
		return false
	}
	if err != nil {
		s.t.Fatal(err)
	}
	written := append(earlier, s.write()...)
	s.read(written)
	s.awaitReady(1)
	s.checkCluster()
	s.restart()
	s.read(written)
	return !s.t.Failed()
}

// TestComposeFiles brings up set-ups that were written for Kafka's images, with the compat image in their place.
func TestComposeFiles(t *testing.T) {
	image, began := compatImage(t), time.Now()
	files, err := filepath.Glob("testdata/*/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	tried, worked := map[string]int{}, map[string]int{}
	for _, name := range files {
		kind := filepath.Base(filepath.Dir(name))
		t.Run(kind+"-"+strings.TrimSuffix(filepath.Base(name), ".yaml"), func(t *testing.T) {
			tried[kind]++
			if newSetUp(t, engine.New(t, image), readFile(t, name)).try() {
				worked[kind]++
			}
		})
	}
	if 20*worked["one"] < 18*tried["one"] {
		t.Errorf("%d of %d set-ups with one broker work, want 18 of 20", worked["one"], tried["one"])
	}
	rig.Record(t, rig.Result{What: "Compose files for Kafka's images, with the compat image, on a stand-in for the engine",
		Rounds: len(files), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("%d of %d sampled ones with one broker work unchanged", worked["one"], tried["one"])})
}

// TestComposeFilesWithoutASecret: files with three brokers start at most one until they get the lines that the others name.
// What was written to that one is then in the cluster of all three.
func TestComposeFilesWithoutASecret(t *testing.T) {
	image, began := compatImage(t), time.Now()
	for name, running := range map[string]int{"three-voters": 0, "three-and-three": 0, "three-of-zookeeper": 1} {
		t.Run(name, func(t *testing.T) {
			e, whole := engine.New(t, image), readFile(t, "testdata/more/"+name+".yaml")
			s := newSetUp(t, e, regexp.MustCompile(`(?m)^ +HOLDFAST_.*\n`).ReplaceAll(whole, nil))
			_ = s.Up(s.ctx) // it sees a broker stop, or is quicker
			s.awaitReady(1)
			alive := 0
			for service, c := range s.Containers {
				if c.Running() {
					alive++
				} else if strings.Count(c.Log(), "HOLDFAST_BROKER_SECRET: ") != 1 || strings.Count(c.Log(), "error:") != 1 {
					t.Errorf("%s does not say once what to add", service)
				}
			}
			if alive != running {
				t.Fatalf("%d brokers run, want %d", alive, running)
			}
			if alive == 0 {
				return
			}
			s.kcat("early\n", "-P", "-t", "events")
			s.Down()
			newSetUp(t, e, whole).try("early")
		})
	}
	rig.Record(t, rig.Result{What: "Compose files with three brokers and no secret never make three clusters", Rounds: 3,
		Seconds: time.Since(began).Seconds()})
}

func readFile(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return content
}
