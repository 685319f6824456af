package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
)

// What describe prints makes the same topic elsewhere, and changes nothing where it is.
func TestTopicApply_TakesWhatDescribePrints(t *testing.T) {
	_, from := fake(t)
	_, to := fake(t)
	hf(t, "", "topic", "create", "t", "-p", "2", "-c", "retention.ms=5000", "-b", from).want(t, 0)
	hf(t, "", "topic", "create", "123", "-p", "1", "-b", from).want(t, 0)
	for _, format := range []string{"yaml", "json"} {
		r := hf(t, "", "topic", "describe", "t", "123", "-a", "-O", format, "-b", from).want(t, 0)
		file := filepath.Join(t.TempDir(), "topics")
		if err := os.WriteFile(file, []byte(r.out), 0o600); err != nil {
			t.Fatal(err)
		}
		hf(t, "", "topic", "apply", "-f", file, "-b", from).want(t, 0, "t: unchanged\n", "123: unchanged\n")
		hf(t, "", "topic", "apply", "-f", file, "--dry-run", "-b", to).want(t, 0, "t: would-create (partitions: 2; replicas: 1; retention.ms: 5000)\n")
		hf(t, r.out, "topic", "apply", "-f", "-", "-b", to).want(t, 0, "t: created (partitions: 2; replicas: 1; retention.ms: 5000)\n", "123: created (partitions: 1; replicas: 1)\n")
		hf(t, r.out, "topic", "apply", "-f", "-", "-b", to).want(t, 0, "t: unchanged\n")
		hf(t, "", "topic", "delete", "t", "123", "--yes", "-b", to).want(t, 0)
	}
}

func TestTopicApply_ChangesWhatDiffers(t *testing.T) {
	_, addr := fake(t, "t")
	apply := func(text string, more ...string) result {
		return hf(t, text, append([]string{"topic", "apply", "-f", "-", "-b", addr}, more...)...)
	}
	const more = "name: t\npartitions: 5\nconfigs:\n  retention.ms: 9000\n  min.insync.replicas: 1\n"
	apply(more, "--dry-run").want(t, 0, "t: would-alter (", "retention.ms: 604800000 -> 9000", "partitions: 3 -> 5", "records older than 9s are permanently deleted")
	apply(more, "--dry-run").want(t, 0, "t: would-alter")
	apply(more).want(t, 0, "t: altered (", "partitions: 3 -> 5")
	if r := apply(more).want(t, 0); r.out != "t: unchanged\n" || r.err != "" {
		t.Errorf("the second time: %s%s", r.out, r.err)
	}
	apply("name: t\n").want(t, 0, "t: unchanged")

	// One topic that cannot be so keeps the others from being changed.
	apply("- name: other\n- name: t\n  partitions: 2\n").want(t, 1, "t: it has 5 partitions, and the file says 2: the number of partitions cannot be reduced", "nothing was changed")
	apply("- name: other\n- name: t\n  replicas: 2\n").want(t, 1, "2 replicas, but the cluster has only 1 broker that runs")
	apply("- name: other\n- name: more\n  replicas: 2\n").want(t, 1, "INVALID_REPLICATION_FACTOR", "nothing was changed")
	if r := hf(t, "", "topic", "list", "-b", addr); strings.Contains(r.out, "other") {
		t.Errorf("a topic was made: %s", r.out)
	}
}

func TestTopicApply_ReadsWhatPeopleWrite(t *testing.T) {
	_, addr := fake(t)
	const resource = "{apiVersion: v1, kind: KafkaTopic, metadata: {name: 010}, spec: {partitions: 010}}"
	const quoted = "name: t\npartitions: \"2\"\nreplicas: '1'\n"
	for text, says := range map[string]string{
		quoted: "t: would-create (partitions: 2; replicas: 1)",
		"name: t\nconfigs: {cleanup.policy: [compact, delete]}":               "(cleanup.policy: compact,delete)",
		"topics:\n- name: t\n  partitions: 010\n":                             "t: would-create (partitions: 10)",
		"topics:\n  007: {partitions: '010'}\n  u:\n":                         "007: would-create (partitions: 10)\nu: would-create",
		"- name: 010\n- name: 2024-01-31\n":                                   "010: would-create\n2024-01-31: would-create",
		"name: t\nconfigs: {retention.ms: 0100, segment.bytes: 1.048576e+06}": "(retention.ms: 100; segment.bytes: 1048576)",
		"- &a {name: a, partitions: 4}\n- {<<: *a, name: b}\n":                "b: would-create (partitions: 4)",
		"topics: [{name: t}]\nusers: [{name: u}]\n":                           "`holdfast user apply` does that",
		resource: "010: would-create (partitions: 10)",
	} {
		hf(t, text, "topic", "apply", "-f", "-", "--dry-run", "-b", addr).want(t, 0, says)
	}
	hf(t, "topics: [{name: t}]\ndefaults: {replicas: 3}", "topic", "apply", "-f", "-", "-b", addr).want(t, 2, "line 2: unknown field")
}

func TestTopicApply_ChangesReplicas(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	addr := strings.Join(c.ListenAddrs(), ",")
	hf(t, "", "topic", "create", "t", "-p", "1", "-r", "2", "-b", addr).want(t, 0)
	hf(t, "name: t\nreplicas: 3\nconfigs: {min.insync.replicas: 2}\n", "topic", "apply", "-f", "-", "-b", addr).want(t, 0, "t: altered (min.insync.replicas: 1 -> 2; replicas: 2 -> 3)")
	hf(t, "name: t\nreplicas: 1\nconfigs: {min.insync.replicas: 1}\n", "topic", "apply", "-f", "-", "-b", addr).want(t, 0, "t: altered (min.insync.replicas: 2 -> 1; replicas: 2 -> 1)")

	// More than the topic has replicas now: the broker takes it only afterwards.
	hf(t, "", "topic", "create", "one", "-p", "1", "-r", "1", "-b", addr).want(t, 0)
	hf(t, "name: one\nreplicas: 3\nconfigs: {min.insync.replicas: 2}\n", "topic", "apply", "-f", "-", "-b", addr).want(t, 0, "one: altered (replicas: 1 -> 3; min.insync.replicas: 1 -> 2)")
}

func TestTopicApply_RefusesWhatItDoesNotUnderstand(t *testing.T) {
	for text, says := range map[string]string{
		"":                                  "the file lists no topic",
		"name: t\nreplica: 3\n":             `unknown field "replica"`,
		"partitions: 3\n":                   "has no name",
		"- name: t\n- name: t\n":            "listed twice",
		"name: t\npartitions: many\n":       "expected a number",
		"name: t\npartitions: -1\n":         "expected a number",
		"name: t\nreplicas: -1\n":           "expected a number",
		"name: t\nconfigs: 3\n":             "expected KEY: VALUE",
		"name: t\nconfigs: {a: [[1]]}\n":    "expected a single value",
		"name: t\nname: u\n":                "already defined",
		"just text\n":                       "is not allowed here",
		"- name: t\n  configs:\n  - wrong:": "expected KEY: VALUE",
	} {
		hf(t, text, "topic", "apply", "-f", "-", "-b", "127.0.0.1:1").want(t, 2, says)
	}
	hf(t, "", "topic", "apply", "-f", "/nonexistent").want(t, 1, "no such file")
}

func TestTopicApply_KeepRecordsRefusesADeletion(t *testing.T) {
	_, addr := fake(t, "t")
	hf(t, "a\nb\n", "produce", "t", "-k", "key", "-b", addr).want(t, 0)
	apply := func(configs string) result {
		return hf(t, "[{name: new}, {name: t, configs: {"+configs+"}}]", "topic", "apply", "-f", "-", "--keep-records", "-b", addr)
	}
	apply("retention.bytes: 1, retention.ms: 1").want(t, 1, "nothing was changed", "would permanently delete")
	apply("cleanup.policy: compact").want(t, 1, "nothing was changed", "would permanently delete")
	apply("retention.ms: 1d").want(t, 0, "new: created", "retention.ms: 604800000 -> 86400000")
}
