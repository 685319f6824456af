//go:build rig

package settings_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/goldentest"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

func TestKafkaAnswersAsRecorded(t *testing.T) {
	began := time.Now()
	c := startKafka(t)
	described := describeAll(t, c)
	for _, fields := range described {
		if fields[2] == "STATIC_BROKER_CONFIG" {
			fields[0] = "*" // Ports and paths differ in each run.
		}
	}
	goldentest.Text(t, describedFile, described.String())
	goldentest.Text(t, acceptedFile, acceptedByKafka(t, c).String())
	rig.Record(t, rig.Result{What: "Apache Kafka " + string(sites.Kafka44) + " describes and accepts settings as recorded",
		Rounds: len(described), Seconds: time.Since(began).Seconds()})
}

// startKafka sets only what Kafka needs for a start. The settings of sites.NewKafka would hide some defaults.
func startKafka(t *testing.T) *kgo.Client {
	dir, jars := rig.TempDir(t), sites.Kafka44.Classpath(t)
	addr, controller := fmt.Sprint("127.0.0.1:", rig.FreePort(t)), fmt.Sprint("127.0.0.1:", rig.FreePort(t))
	file := sites.WriteProperties(t, dir, []string{"node.id=1", "process.roles=broker,controller", "log.dirs=" + filepath.Join(dir, "data"),
		"listeners=PLAINTEXT://" + addr + ",CONTROLLER://" + controller, "controller.quorum.voters=1@" + controller,
		"controller.listener.names=CONTROLLER"})
	java(t, "kafka.tools.StorageTool", "format", "-t", "AAAAAAAAQACAAAAAAAAAAA", "-c", file)
	sites.Run(t, sites.Java(sites.Small, jars, filepath.Join(dir, "kafka.log"), "kafka.Kafka", file))
	c, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	polling.Within(4*time.Minute).Until(t, "Kafka's start", func() bool { return c.Ping(t.Context()) == nil })
	return c
}

// java runs a program with Kafka's jars, and returns its output.
func java(t *testing.T, args ...string) string {
	command := sites.Java(sites.Small, sites.Kafka44.Classpath(t), "", args...)
	cmd := exec.CommandContext(t.Context(), command.Path, command.Args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", args[0], err, out)
	}
	return string(out)
}

// acceptedByKafka returns the documented values of the file, and those that the running broker accepts for its resources.
func acceptedByKafka(t *testing.T, c *kgo.Client) table {
	rows := table{}
	for key, values := range parseTable(java(t, "testdata/Ranges.java")) {
		if name, isFile := strings.CutPrefix(key, "file "); isFile {
			rows[key] = slices.Clone(values)
			key = "cluster " + name
		}
		if values = slices.DeleteFunc(values, func(value string) bool { return alter(t, c, key, value, true) != nil }); len(values) > 0 {
			rows[key] = values
		}
	}
	return rows
}
