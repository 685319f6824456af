//go:build rig

package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/manual/pages"
)

const (
	guide     = "kubernetes.md"
	chartPath = "deploy/helm/holdfast"
)

// rigValues are added to every installation. The requests let many brokers share a small machine, and the setting
// allows reassignments although the machine's disk may be nearly full.
const rigValues = `--set 'resources.requests.cpu=50m,resources.requests.memory=128Mi,settings.move\.disk\.max\.percent=98'`

// release is the guide's Helm release "logs", in a Kubernetes namespace of its own. Commands and addresses are written
// for the guide's namespace "logs", and the release puts in its own namespace.
type release struct {
	*node
	t         *testing.T // t is the group of tests that the release belongs to.
	namespace string
	workDir   string // workDir is the working directory of the commands. It has the chart at chartPath.
	functions string // functions are shell functions that the commands can use.
	began     time.Time
	steps     []string // steps names the steps that have run.

	seed    uint64
	topics  []rig.Topic
	ledger  *rig.Ledger
	address string // address is the bootstrap address of the load.
	load    *rig.Load
	clients *clientScope
}

// newRelease prepares a release, and removes everything of it when the test ends.
func (n *node) newRelease(t *testing.T, namespace string) *release {
	r := &release{node: n, t: t, namespace: namespace, workDir: n.path("work/" + namespace), began: time.Now(),
		functions: pages.Blocks(t, guide+"#secure-a-running-cluster", "sh")[0], seed: rig.Seed(t), ledger: rig.NewLedger(),
		topics: []rig.Topic{{Name: "orders", Partitions: 6, Replicas: rig.DefaultReplicas}}}
	r.useCurrentChart(t)
	t.Cleanup(func() {
		r.stopClients()
		if t.Failed() {
			said, _ := r.try("set +e; kubectl -n logs get pods,jobs,pvc -o wide; kubectl -n logs events --types=Warning | tail -20\n" +
				"kubectl -n logs logs -l app.kubernetes.io/instance=logs --prefix --tail=15")
			t.Log(said) // The output has any error.
		}
		r.sh(t, "helm uninstall logs -n logs --ignore-not-found; kubectl -n logs delete pvc,secrets --all --wait=false")
	})
	return r
}

func (r *release) useCurrentChart(t *testing.T) {
	chart := filepath.Join(r.workDir, chartPath)
	must(t, os.RemoveAll(chart))
	must(t, os.CopyFS(chart, os.DirFS(filepath.Join(rig.Root(), chartPath))))
}

var guideNamespace = regexp.MustCompile(`(-n |namespace |\.)logs( |\.svc|\n|;|$)`)

// own replaces the guide's namespace in a command or an address by the release's namespace.
func (r *release) own(text string) string {
	return guideNamespace.ReplaceAllString(text, "${1}"+r.namespace+"${2}")
}

// try runs shell commands until the first one fails, and returns their output.
func (r *release) try(commands string) (string, error) {
	script := strings.ReplaceAll(r.own(r.functions+commands), "REGISTRY/holdfast", registry+"/holdfast "+rigValues)
	return output(r.workDir, "bash", "-o", "pipefail", "-ec", script)
}

// sh runs shell commands, which must succeed and must print each of the texts in `want`.
func (r *release) sh(t *testing.T, commands string, want ...string) string {
	t.Helper()
	said, err := r.try(commands)
	must(t, err)
	must(t, contains(commands, said, want...))
	return said
}

// fails runs shell commands, which must fail and must print each of the texts in `want`.
func (r *release) fails(t *testing.T, commands string, want ...string) string {
	t.Helper()
	said, err := r.try(commands)
	if err == nil {
		t.Fatalf("%s succeeds:\n%s", commands, said)
	}
	must(t, contains(commands, said, want...))
	return said
}

// awaitOutput repeats shell commands until they succeed and print each of the texts in `want`.
func (r *release) awaitOutput(t *testing.T, commands string, want ...string) (said string) {
	t.Helper()
	await(t, "a command has the expected result", func() (err error) {
		if said, err = r.try(commands); err != nil {
			return err
		}
		return contains(commands, said, want...)
	})
	return said
}

func contains(commands, said string, want ...string) error {
	for _, text := range want {
		if !strings.Contains(said, text) {
			return fmt.Errorf("%s does not print %q:\n%s", commands, text, said)
		}
	}
	return nil
}

// recipe returns all shell commands of a section of the guide.
func recipe(t *testing.T, anchor string) string {
	t.Helper()
	return strings.Join(pages.Blocks(t, guide+"#"+anchor, "sh"), "")
}

// quoted returns a command or value that the page has in its running text.
func quoted(t *testing.T, page, text string) string {
	t.Helper()
	if !strings.Contains(pages.Guide(t, page), "`"+text+"`") {
		t.Fatalf("%s does not have `%s`", page, text)
	}
	return text
}

// replace adapts a text of a guide to the rig. It fails the test if the text has changed.
func replace(t *testing.T, text, old, replacement string) string {
	t.Helper()
	if !strings.Contains(text, old) {
		t.Fatalf("the guide does not have %q in:\n%s", old, text)
	}
	return strings.ReplaceAll(text, old, replacement)
}

// installation returns the guide's first two commands, with more flags for Helm.
func installation(t *testing.T, flags string) string {
	t.Helper()
	commands := pages.Blocks(t, guide+" before #upgrade-or-change-a-setting", "sh")[0]
	return replace(t, commands, "REGISTRY/holdfast", "REGISTRY/holdfast "+flags)
}

// install installs the chart as the guide does, and starts the load.
func (r *release) install(t *testing.T, flags string) {
	t.Helper()
	r.sh(t, installation(t, flags), "healthy")
	r.startLoad(t, plaintextAddress, true)
}

// plaintextAddress is the bootstrap address that the guide gives.
const plaintextAddress = "logs-holdfast.logs.svc.cluster.local:9092"

// clientScope collects the cleanup functions of Kafka clients, so that the clients can end before their test.
type clientScope struct {
	testing.TB
	cleanups []func()
}

func (s *clientScope) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

// startLoad starts a producer and a consumer, which report to the release's ledger.
func (r *release) startLoad(t *testing.T, address string, createTopics bool) {
	t.Helper()
	r.address, r.clients = r.own(address), &clientScope{TB: t}
	if createTopics {
		rig.CreateTopics(t, rig.NewClient(r.clients, r.address), r.topics...)
	}
	r.load = rig.StartLoad(r.clients, r.address, r.ledger, r.seed,
		[]rig.WriterSpec{{Name: "writer", Topics: r.topics, SizeMin: 64, SizeMax: 500, Window: 100, Rate: 40}})
	r.load.StopAskingForEnds()
	r.awaitWrites(t)
}

func (r *release) awaitWrites(t *testing.T) {
	t.Helper()
	must(t, r.load.WaitAcks(110, waitLimit)) // More than the writer's window, so that every partition has to accept records.
}

// stopLoad waits until every record is acknowledged, and ends the clients. No write may have failed.
func (r *release) stopLoad(t *testing.T) {
	t.Helper()
	must(t, r.load.Pause(waitLimit))
	if complaints := r.load.Complaints(); len(complaints) > 0 {
		t.Errorf("writes have failed: %q", complaints)
	}
	r.stopClients()
}

func (r *release) stopClients() {
	if r.load == nil {
		return
	}
	r.load.Stop()
	for _, cleanup := range slices.Backward(r.clients.cleanups) {
		cleanup()
	}
	r.load = nil
}

// step runs a subtest, after which the cluster must accept writes. Each step also works without the steps before it.
func (r *release) step(name string, run func(*testing.T, *release)) {
	r.t.Run(name, func(t *testing.T) {
		r.steps = append(r.steps, name)
		run(t, r)
		r.awaitWrites(t)
	})
}

// audit stops the load, checks that every acknowledged record is stored exactly once, and records the result.
func (r *release) audit(t *testing.T, what string) {
	t.Helper()
	r.stopLoad(t)
	must(t, rig.Audit(r.address, r.ledger, r.topics, waitLimit))
	report := r.ledger.Report()
	if !report.OK() {
		t.Error(report)
	}
	result := rig.Outcome{Rounds: max(1, len(r.steps)), Report: report, Seconds: time.Since(r.began).Seconds()}.
		Result(what+", on one node of Kubernetes "+kubernetesVersion, r.seed)
	result.Figures = strings.Join(r.steps, ", ")
	rig.Record(t, result)
}

// awaitHealth waits until the StatefulSet has the given number of ready pods, and the cluster is healthy with them.
func (r *release) awaitHealth(t *testing.T, brokers int) {
	t.Helper()
	r.sh(t, "kubectl -n logs rollout status sts/logs-holdfast")
	r.awaitOutput(t, "hf cluster health --wait 1m", fmt.Sprintf("healthy: %d broker", brokers))
}

// containers returns the ids of the containers of brokers 0, 1 and 2. An id changes when its broker restarts.
func (r *release) containers(t *testing.T) []string {
	t.Helper()
	return strings.Fields(r.sh(t, "kubectl -n logs get pods logs-holdfast-{0,1,2} -o jsonpath={..containerStatuses[0].containerID}"))
}

// withoutRestart runs `change`, which must not restart any of the brokers 0, 1 and 2.
func (r *release) withoutRestart(t *testing.T, change func()) {
	t.Helper()
	before := r.containers(t)
	change()
	if after := r.containers(t); len(before) != 3 || !slices.Equal(before, after) {
		t.Errorf("brokers have restarted: the containers were %v, and are %v", before, after)
	}
}
