//go:build rig

package compat_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

const keysToDelete = 100

// The recipe "Delete a key" deletes every key that a real client has placed with its own partitioner.
func TestGuideDeletesKeysOfEveryClient(t *testing.T) {
	b := start(t)
	withProgram := func(name string) func(*testing.T, string) {
		return func(t *testing.T, topic string) {
			q := request{Verb: "produce", Addr: b.addr, Topic: topic, Partition: -1, Count: keysToDelete, Compression: "none",
				Mode: "ordinary", Time: time.Now().UnixMilli() - 1000*keysToDelete}
			if _, err := install(t, clientCalled(name)).open(t).ask(q, rig.Limit(2*time.Minute)); err != nil {
				t.Fatal(err)
			}
		}
	}
	withKcat := func(flags ...string) func(*testing.T, string) {
		return func(t *testing.T, topic string) {
			if _, err := exec.LookPath("kcat"); err != nil {
				rig.Missing(t, "kcat", "kcat is not installed (apt-get install kcat)")
			}
			kcat(t, keyLines(":value"), append(flags, "-P", "-b", b.addr, "-t", topic, "-K:")...)
		}
	}
	for partitioner, fill := range map[string]func(*testing.T, string){
		"java": withProgram("Apache Kafka Java client"), "sarama": withProgram("sarama"), "librdkafka": withKcat(),
		"fnv1a_random": withKcat("-X", "partitioner=fnv1a_random"), "murmur2_random": withKcat("-X", "partitioner=murmur2_random"),
	} {
		t.Run(partitioner, func(t *testing.T) {
			topic := topicName("prices")
			rig.CreateTopics(t, rig.NewClient(t, b.addr), rig.Topic{Name: topic, Partitions: 6, Replicas: rig.DefaultReplicas,
				Configs: map[string]string{"cleanup.policy": "compact"}})
			fill(t, topic)
			deleteByGuide(t, b.addr, topic, partitioner)
		})
	}
}

func keyLines(suffix string) string {
	var lines strings.Builder
	for i := range keysToDelete {
		fmt.Fprintf(&lines, "k%d%s\n", i, suffix)
	}
	return lines.String()
}

// deleteByGuide runs the guide's command for all keys, and checks that compaction then leaves no value.
func deleteByGuide(t *testing.T, addr, topic, partitioner string) {
	guide, err := os.ReadFile(filepath.Join(rig.Root(), "docs", "guide", "retention.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, recipe, _ := strings.Cut(string(guide), "### Delete a key")
	_, recipe, _ = strings.Cut(recipe, "| holdfast ")
	recipe, _, _ = strings.Cut(recipe, "\n")
	run := func(line string) string {
		cmd := exec.CommandContext(t.Context(), rig.Binary(t), append(strings.Fields(line), "-b", addr)...)
		cmd.Env, cmd.Stdin = []string{"HOME=" + t.TempDir()}, strings.NewReader(keyLines(""))
		out, err := cmd.CombinedOutput()
		if err != nil || strings.Contains(string(out), "warning") {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		return string(out)
	}
	values := func() int { return strings.Count(run("consume -o :end -f <%v> "+topic), "<value") }
	before := values()
	run(strings.NewReplacer("prices", topic, "java", partitioner, "'", "").Replace(recipe))
	run("topic compact " + topic)
	if after := values(); before != keysToDelete || after != 0 {
		t.Errorf("%d of %d keys keep their value", after, before)
	}
}
