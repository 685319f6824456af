//go:build rig

package streams_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// kafkaSuites are Kafka's test classes for streams groups that need only a running broker. Those of
// GroupCoordinatorIntegrationTest open its log, and the integration tests of Kafka Streams are not published.
var kafkaSuites = []string{
	"kafka.api.PlaintextAdminIntegrationTest",
	"kafka.server.StreamsGroupHeartbeatRequestTest",
	"kafka.server.StreamsGroupDescribeRequestTest",
	"kafka.server.StreamsGroupTopologyDescriptionNoPluginRequestTest",
	"org.apache.kafka.tools.streams.ListStreamsGroupTest",
	"org.apache.kafka.tools.streams.DescribeStreamsGroupTest",
	"org.apache.kafka.tools.streams.ResetStreamsGroupOffsetTest",
	"org.apache.kafka.tools.streams.DeleteStreamsGroupOffsetTest",
	"org.apache.kafka.tools.streams.DeleteStreamsGroupTest",
}

// runner is the process of testdata/KafkaTests.java, which describes the requests that it prints.
type runner struct {
	requests *bufio.Scanner
	replies  io.Writer
	log      string
}

func startRunner(t *testing.T) runner {
	dir := rig.TempDir(t)
	classpath := compile(t, rig.KafkaOf(t, kafkaArtifacts), "testdata/KafkaTests.java")
	java := sites.Java(append(slices.Clone(sites.Small), "-Djava.io.tmpdir="+dir), classpath, filepath.Join(dir, "log"), "KafkaTests")
	log, err := os.Create(java.Log)
	must(t, err)
	defer log.Close()
	cmd := exec.CommandContext(t.Context(), java.Path, slices.Concat(java.Args, kafkaSuites)...)
	cmd.Stderr = log
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	return runner{bufio.NewScanner(out), in, java.Log}
}

// next replies to the last request, if there was one, and returns the next.
func (r runner) next(t *testing.T, reply ...string) (verb, rest string) {
	for _, line := range reply {
		_, err := fmt.Fprintln(r.replies, line)
		must(t, err)
	}
	if !r.requests.Scan() {
		t.Fatalf("the Java process has ended: %v; see %s", r.requests.Err(), r.log)
	}
	verb, rest, _ = strings.Cut(r.requests.Text(), " ")
	return verb, rest
}

// run runs one test on a new broker, and returns its failure, which is empty if it has passed.
func (r runner) run(t *testing.T, settings []string) (failure string) {
	h := sites.StartHoldfast(t, 1, append(settings, "auto.create.topics.enable=true")...) // as is Kafka's default
	for verb, rest := r.next(t, h.Addr()); ; verb, rest = r.next(t, "") {
		switch verb {
		case "stop":
			must(t, h.Processes()[0].Terminate(exitTimeout))
		case "start":
			h.Start()
		default:
			return rest
		}
	}
}

// Kafka's own tests run unchanged, from the jars that Apache publishes. Each passes, or fails as `differences` says.
func TestKafkasOwnTests(t *testing.T) {
	began, r, passed, differed := time.Now(), startRunner(t), 0, 0
	for verb, rest := r.next(t); verb != "done"; verb, rest = r.next(t, "") {
		if verb != "test" {
			t.Fatalf("the last test has not ended, and asks for %q; see %s", verb, r.log)
		}
		fields := strings.Fields(rest)
		t.Run(fields[0], func(t *testing.T) {
			failure := r.run(t, fields[1:])
			d, isListed := differences[fields[0]]
			switch {
			case !isListed && failure == "":
				passed++
			case !isListed:
				t.Errorf("%s\nsee %s", failure, r.log)
			case !strings.HasPrefix(failure, fmt.Sprint(d.line, ":")) || !strings.Contains(failure, d.says):
				t.Errorf("the test ends with %q, want the listed difference %+v; see %s", failure, d, r.log)
			default:
				differed++
			}
		})
	}
	rig.Record(t, rig.Result{What: "Apache Kafka's own tests of streams groups", Rounds: passed + differed,
		Figures: fmt.Sprintf("%d passed, and %d failed as listed differences", passed, differed), Seconds: time.Since(began).Seconds()})
}
