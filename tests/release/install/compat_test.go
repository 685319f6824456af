//go:build rig

package install_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"holdfast/tests/harness/engine"
	"holdfast/tests/harness/rig"
)

// program is the x-program section of a test's Compose file. testdata/README.md explains its fields.
type program struct {
	Host, Network, Fails string
	Creates              bool
	Brokers              int
	Topics               map[string]int
}

// setUp is a Compose file that runs on the container engine.
type setUp struct {
	t             *testing.T
	engine        *engine.Engine
	file          string
	program       program
	brokers, jobs []string // Compose service names
}

// newSetUp rewrites a Compose file to use the compat image. It drops the services with other images, which would
// need a registry, and all bind mounts.
func newSetUp(t *testing.T, e *engine.Engine, file []byte) *setUp {
	t.Helper()
	var parsed struct {
		Program  program `yaml:"x-program"`
		Services map[string]map[string]any
		Rest     map[string]any `yaml:",inline"`
	}
	must(t, yaml.Unmarshal(file, &parsed))
	s := &setUp{t: t, engine: e, file: filepath.Join(t.TempDir(), "compose.yaml"), program: parsed.Program}
	maps.DeleteFunc(parsed.Services, func(_ string, service map[string]any) bool { return service["image"] != "compat" })
	for name, service := range parsed.Services {
		service["image"] = compatImage
		if others, ok := service["depends_on"].([]any); ok {
			service["depends_on"] = slices.DeleteFunc(others, func(other any) bool { return parsed.Services[fmt.Sprint(other)] == nil })
		}
		if mounts, ok := service["volumes"].([]any); ok {
			service["volumes"] = slices.DeleteFunc(mounts, func(mount any) bool { return !namedVolume.MatchString(fmt.Sprint(mount)) })
		}
		if service["restart"] == "no" || service["restart"] == "on-failure" {
			s.jobs = append(s.jobs, name)
		} else {
			s.brokers = append(s.brokers, name)
		}
	}
	text, err := yaml.Marshal(parsed)
	must(t, err)
	must(t, os.WriteFile(s.file, text, 0o644))
	return s
}

var namedVolume = regexp.MustCompile(`^[\w-]+:`)

func (s *setUp) compose(line string, services ...string) {
	s.t.Helper()
	_, err := s.engine.Compose(s.t, secret, slices.Concat([]string{"-p", "sample", "-f", s.file}, strings.Fields(line), services)...)
	must(s.t, err)
}

// await waits until a service's container and log meet a condition, and returns the container.
func (s *setUp) await(service, what string, met func(c engine.Container, log string) bool) engine.Container {
	s.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(300 * time.Millisecond) {
		if c := s.engine.Services(s.t)[service]; met(c, s.engine.Log(c.Name)) {
			return c
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("%s does not %s", service, what)
		}
	}
}

// up returns when every health check has passed, and every job has ended with status 0.
func (s *setUp) up() {
	s.t.Helper()
	if len(s.jobs) > 0 {
		s.compose("up --detach") // --wait would treat a job's exit as a failure.
	}
	s.compose("up --wait --no-recreate", s.brokers...)
	for _, name := range s.jobs {
		if c := s.await(name, "end", func(c engine.Container, _ string) bool { return !c.State.Running }); c.State.ExitCode != 0 {
			s.t.Fatalf("%s ended with status %d", name, c.State.ExitCode)
		}
	}
}

// job runs a script in a new container and returns its output.
func (s *setUp) job(script string) string {
	s.t.Helper()
	return s.engine.Podman(s.t, "run", "--rm", "--timeout", "120", "--network", "sample_default", compatImage, "bash", "-ec", script)
}

func (s *setUp) kcat(input string, args ...string) string {
	s.t.Helper()
	return kcat(s.t, s.engine, s.program.Host, input, args...)
}

// write produces a first record from a container and from the host, as far as the Compose file has an address for
// each.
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

// awaitReady waits until each broker has exited or has logged its ready line the given number of times.
func (s *setUp) awaitReady(times int) {
	s.t.Helper()
	for _, name := range s.brokers {
		s.await(name, "get ready", func(c engine.Container, log string) bool {
			return !c.State.Running || strings.Count(log, "Kafka Server started") >= times
		})
	}
}

// restart stops and starts the brokers. A broker that receives the stop signal must exit with status 0.
func (s *setUp) restart() {
	s.t.Helper()
	s.compose("stop --timeout 120", s.brokers...)
	for name, c := range s.engine.Services(s.t) {
		if c.State.ExitCode != 0 {
			s.t.Errorf("%s ended with status %d", name, c.State.ExitCode)
		}
	}
	s.compose("start", s.brokers...)
	s.awaitReady(2)
}

// try reports whether the Compose file works. `earlier` are the records that its volumes already hold.
func (s *setUp) try(earlier ...string) bool {
	if want := s.program.Fails; want != "" {
		s.compose("up --detach")
		s.await(s.jobs[0], "say "+want, func(_ engine.Container, log string) bool { return strings.Contains(log, want) })
		return false
	}
	s.up()
	written := append(earlier, s.write()...)
	s.read(written)
	s.awaitReady(1)
	s.checkCluster()
	s.restart()
	s.read(written)
	return !s.t.Failed()
}

// Compose files that were written for Kafka's images must work with the compat image instead.
func TestComposeFiles(t *testing.T) {
	e, began := engineWith(t, compatImage), time.Now()
	files, err := filepath.Glob("testdata/*/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	tried, worked := map[string]int{}, map[string]int{}
	for _, name := range files {
		kind := filepath.Base(filepath.Dir(name))
		t.Run(kind+"-"+strings.TrimSuffix(filepath.Base(name), ".yaml"), func(t *testing.T) {
			defer e.Clear(t)
			tried[kind]++
			if newSetUp(t, e, readFile(t, name)).try() {
				worked[kind]++
			}
		})
	}
	if 20*worked["one"] < 18*tried["one"] {
		t.Errorf("%d of %d set-ups with one broker work, want 18 of 20", worked["one"], tried["one"])
	}
	rig.Record(t, rig.Result{What: "Compose files for Kafka's images, with the compat image, on " + e.Version(t),
		Rounds: len(files), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("%d of %d sampled Compose files for a single Kafka broker work unchanged with Holdfast's image on "+
			"%s", worked["one"], tried["one"], e.Version(t))})
}

// Without the broker secret, a Compose file with three brokers starts at most one, and the others must print which
// lines to add. Records written to that one broker must survive once all three form a cluster.
func TestComposeFilesWithoutASecret(t *testing.T) {
	e, began := engineWith(t, compatImage), time.Now()
	for name, running := range map[string]int{"three-voters": 0, "three-and-three": 0, "three-of-zookeeper": 1} {
		t.Run(name, func(t *testing.T) {
			defer e.Clear(t)
			whole := readFile(t, "testdata/more/"+name+".yaml")
			s := newSetUp(t, e, regexp.MustCompile(`(?m)^ +HOLDFAST_.*\n`).ReplaceAll(whole, nil))
			s.compose("up --detach")
			s.awaitReady(1)
			alive := 0
			for service, c := range e.Services(t) {
				if log := e.Log(c.Name); c.State.Running {
					alive++
				} else if strings.Count(log, "HOLDFAST_BROKER_SECRET: ") != 1 || strings.Count(log, "error:") != 1 {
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
			s.compose("down")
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
