//go:build rig

package streams_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// These names must match testdata/Counter.java.
const (
	group                = "shop.count"
	words, known, counts = "shop.words", "shop.known", "shop.counts"
	repartition          = group + "-words-repartition"
)

const streamsProtocol = "group.protocol=streams"

// fewPartitions makes the coordinators of a Holdfast cluster as cheap as those of sites.Kafka.
var fewPartitions = []string{"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2"}

// exitTimeout limits the wait for a Java program's end, and only guards against hangs.
const exitTimeout = 3 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// compile compiles a Java file, and returns the classpath that runs it.
func compile(t *testing.T, jars, file string) string {
	classes := rig.TempDir(t)
	out, err := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", jars, "-d", classes, file).CombinedOutput()
	if err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	return classes + ":" + jars
}

func compileCounter(t *testing.T) string {
	return compile(t, sites.Kafka44.Classpath(t), "testdata/Counter.java")
}

// instance is a process of Counter.java. It keeps its state directory, port and log when it restarts.
type instance struct {
	t              *testing.T
	classpath, dir string
	port           int
	settings       []string
	process        *rig.Process
}

func startInstance(t *testing.T, classpath string, settings ...string) *instance {
	in := &instance{t: t, classpath: classpath, dir: rig.TempDir(t), port: rig.FreePort(t), settings: settings}
	in.start()
	return in
}

// start starts the process. `more` overrides its settings for this run.
func (in *instance) start(more ...string) {
	own := []string{"state.dir=" + in.dir, fmt.Sprint("application.server=127.0.0.1:", in.port)}
	file := sites.WriteProperties(in.t, in.dir, slices.Concat(own, in.settings, more))
	// RocksDB unpacks its library into the temporary directory, and a killed process leaves it there.
	flags := append(slices.Clone(sites.Small), "-Djava.io.tmpdir="+in.dir)
	in.process = sites.Run(in.t, sites.Java(flags, in.classpath, filepath.Join(in.dir, "log"), "Counter", file))
}

func (in *instance) stop() {
	in.process.Signal(syscall.SIGTERM)
	_, err := in.process.WaitExit(exitTimeout)
	must(in.t, err)
}

func (in *instance) requireAlive() {
	if !in.process.Alive() {
		in.t.Fatalf("the application has ended; %s has:\n%s", in.process.Log(), in.process.Tail(4000))
	}
}

// startedTasks returns the tasks that the instance has begun to run as their active owner, in order, over all its runs.
func (in *instance) startedTasks() (tasks []string) {
	log, err := os.ReadFile(in.process.Log())
	must(in.t, err)
	for line := range strings.Lines(string(log)) {
		if task, ok := strings.CutPrefix(line, "active "); ok {
			tasks = append(tasks, strings.TrimSpace(task))
		}
	}
	return tasks
}

// answer is what an instance knows about a word. Instances are named by their ports.
type answer struct {
	Active   int   `json:"active"`
	Standbys []int `json:"standbys"`
	Count    int   `json:"count"` // Count is 0 if no active store of the instance has the word.
}

func (in *instance) query(word string) (a answer, _ error) {
	in.requireAlive()
	resp, err := (&http.Client{Timeout: time.Minute}).Get(fmt.Sprintf("http://127.0.0.1:%d/%s", in.port, word))
	if err != nil {
		return a, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || json.Unmarshal(body, &a) != nil {
		return a, fmt.Errorf("the instance at %d answers %q: %v", in.port, body, err)
	}
	return a, nil
}

// awaitHosts waits until all instances name the same host for each word, that host alone has the word, and every other
// instance is its standby. Each instance must host some word. It returns the counts in the hosts' stores.
func awaitHosts(t *testing.T, instances ...*instance) map[string]int {
	t.Helper()
	stored := map[string]int{}
	sites.Await(t, "queryMetadataForKey finds every word", func() error {
		hosts := map[int]bool{}
		for _, word := range vocabulary {
			a, err := locate(word, instances)
			if err != nil {
				time.Sleep(time.Second)
				return err
			}
			stored[word], hosts[a.Active] = a.Count, true
		}
		if len(hosts) != len(instances) {
			return fmt.Errorf("only the instances %v host words", hosts)
		}
		return nil
	})
	return stored
}

// locate returns the answer of the word's host, or an error if the instances' answers do not fit together.
func locate(word string, instances []*instance) (host answer, _ error) {
	var answers []answer
	var others []int
	for _, in := range instances {
		a, err := in.query(word)
		if err != nil {
			return host, err
		}
		answers = append(answers, a)
		if a.Count > 0 && a.Active == in.port {
			host = a
		} else if a.Count == 0 {
			others = append(others, in.port)
		}
	}
	differs := func(a answer) bool { return a.Active != host.Active || !slices.Equal(a.Standbys, others) }
	if host.Count == 0 || len(others) != len(instances)-1 || slices.ContainsFunc(answers, differs) {
		return host, fmt.Errorf("the answers for %s are %+v, want one host with the word, and the standbys %v", word, answers, others)
	}
	return host, nil
}
