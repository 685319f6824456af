//go:build rig

package compat_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

const toolsVersion = "4.4.0" // see tests/harness/rig/testdata/kafka.xml

// tools stands for Apache Kafka's tools in the table.
var tools = client{name: "Apache Kafka's tools"}

// toolRun is one command, given to both brokers in this order. $B is the
// broker, $D a file that names records to delete.
type toolRun struct {
	name, args, stdin string
	fails             bool   // the tool exits with an error
	unordered         bool   // the lines have no order
	differs           string // the first line of ours that differs begins so; later lines are not compared
	reason            string // why it differs
}

// acls is how Apache Kafka manages access rules.
const acls = "org.apache.kafka.tools.AclCommand --bootstrap-server $B "

// configs is how it manages settings, users and quotas.
const configs = "org.apache.kafka.tools.ConfigCommand --bootstrap-server $B "

var toolRuns = []toolRun{
	{name: "topics create", args: "org.apache.kafka.tools.TopicCommand --bootstrap-server $B --create --topic t --partitions 3 --config retention.ms=3600000"},
	{name: "topics create again", fails: true,
		args:    "org.apache.kafka.tools.TopicCommand --bootstrap-server $B --create --topic t",
		differs: "Error while executing topic command : topic t already exists",
		reason:  "Holdfast returns the same error code as Kafka, with a different message"},
	{name: "topics list", args: "org.apache.kafka.tools.TopicCommand --bootstrap-server $B --list"},
	{name: "topics describe",
		args:    "org.apache.kafka.tools.TopicCommand --bootstrap-server $B --describe --topic t",
		differs: "Topic: t TopicId: ID PartitionCount: 3 ReplicationFactor: 1 Configs: retention.ms=3600000",
		reason: "Kafka with eligible leader replicas (ELR) lists min.insync.replicas as a cluster-wide dynamic default, and " +
			"Holdfast stores no such default"},
	{name: "topics alter", args: "org.apache.kafka.tools.TopicCommand --bootstrap-server $B --alter --topic t --partitions 4"},
	{name: "topics unknown", fails: true,
		args: "org.apache.kafka.tools.TopicCommand --bootstrap-server $B --describe --topic nosuch"},
	{name: "configs alter topic",
		args: configs + "--alter --entity-type topics --entity-name t --add-config max.message.bytes=2000000"},
	{name: "configs alter invalid", fails: true,
		args: configs + "--alter --entity-type topics --entity-name t --add-config " +
			"retention.ms=abc",
		differs: "java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.InvalidConfigurationException: " +
			"retention.ms=abc",
		reason: "Holdfast returns the same error code as Kafka, with a different message"},
	{name: "configs describe topic",
		args: configs + "--describe --entity-type topics --entity-name t",
		differs: " retention.ms=3600000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=3600000, " +
			"DEFAULT_CONFIG:log.retention.hours=168}",
		reason: "one more synonym: the default log.retention.hours, which Kafka leaves out"},
	{name: "configs describe topic all",
		args: configs + "--describe --all --entity-type topics --entity-name t", unordered: true,
		differs: " acks.policy=upgrade",
		reason: "Holdfast adds the settings acks.policy and durability, and shows flush.messages=1 and flush.ms=0 because it " +
			"fsyncs every write; defaults in other units (log.retention.hours, log.roll.hours) are listed as synonyms too"},
	{name: "console-producer", args: "org.apache.kafka.tools.ConsoleProducer --bootstrap-server $B --topic t --sync --property parse.key=true --property key.separator=:", stdin: "a:one\nb:two\nc:three\nd:four\n"},
	{name: "console-consumer", args: "org.apache.kafka.tools.consumer.ConsoleConsumer --bootstrap-server $B --topic t --from-beginning --max-messages 4 --group g --property print.key=true", unordered: true},
	{name: "get-offsets", args: "org.apache.kafka.tools.GetOffsetShell --bootstrap-server $B --topic t"},
	{name: "get-offsets earliest", args: "org.apache.kafka.tools.GetOffsetShell --bootstrap-server $B --topic t --time earliest"},
	{name: "get-offsets max-timestamp", args: "org.apache.kafka.tools.GetOffsetShell --bootstrap-server $B --topic t --time max-timestamp"},
	{name: "consumer-groups list", args: "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server $B --list"},
	{name: "consumer-groups list state", args: "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server $B --list --state"},
	{name: "consumer-groups describe", args: "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server $B --describe --group g", unordered: true},
	{name: "consumer-groups describe state", args: "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server $B --describe --group g --state"},
	{name: "consumer-groups reset", args: "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server $B --group g --topic t --reset-offsets --to-earliest --execute", unordered: true},
	{name: "consumer-groups delete-offsets", args: "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server $B --group g --topic t --delete-offsets", unordered: true},
	{name: "consumer-groups delete", args: "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server $B --group g --delete"},
	{name: "topics create one partition", args: "org.apache.kafka.tools.TopicCommand --bootstrap-server $B --create --topic w --partitions 1"},
	{name: "verifiable-producer", args: "org.apache.kafka.tools.VerifiableProducer --bootstrap-server $B --topic w --max-messages 5"},
	{name: "verifiable-consumer", args: "org.apache.kafka.tools.VerifiableConsumer --bootstrap-server $B --topic w --group-id vg --max-messages 5 --reset-policy earliest"},
	{name: "delete-records", args: "org.apache.kafka.tools.DeleteRecordsCommand --bootstrap-server $B --offset-json-file $D"},
	{name: "producer-perf-test", args: "org.apache.kafka.tools.ProducerPerformance --topic w --num-records 2000 --record-size 100 --throughput -1 --producer-props bootstrap.servers=$B"},
	{name: "consumer-perf-test", args: "org.apache.kafka.tools.ConsumerPerformance --bootstrap-server $B --topic w --messages 2000 --timeout 20000"},
	{name: "log-dirs", args: "org.apache.kafka.tools.LogDirsCommand --bootstrap-server $B --describe --topic-list t", unordered: true},
	{name: "features describe",
		args:    "org.apache.kafka.tools.FeatureCommand --bootstrap-server $B describe",
		differs: "Feature: group.version",
		reason:  "Holdfast lists its own data format level and, for clients that need it, metadata.version 4.0"},
	{name: "metadata-quorum status", args: "org.apache.kafka.tools.MetadataQuorumCommand --bootstrap-server $B describe " +
		"--status", differs: `CurrentVoters: [{"id": 1, "directoryId": "ID", "endpoints": ["PLAINTEXT://BROKER"]}`,
		reason: "Holdfast shows a directory id for the quorum voter, and uses one listener for both controller and broker"},
	{name: "metadata-quorum replication", args: "org.apache.kafka.tools.MetadataQuorumCommand --bootstrap-server $B describe --replication"},
	{name: "broker-api-versions", args: "org.apache.kafka.tools.BrokerApiVersionsCommand --bootstrap-server $B",
		differs: " ListOffsets(2): 0 to 11", reason: "Holdfast still offers ListOffsets version 0 for clients of 2018, and " +
			"lacks the APIs for share group state between brokers (keys 83-87) and changing quorum voters (80, 81)"},
	{name: "acls add", args: acls + "--add --allow-principal User:ann --operation Read --operation Write --topic t- " +
		"--resource-pattern-type prefixed", unordered: true},
	{name: "acls add consumer", args: acls + "--add --consumer --allow-principal User:CN=bob,O=b --topic t --group g", unordered: true},
	{name: "acls add again", args: acls + "--add --consumer --allow-principal User:CN=bob,O=b --topic t --group g", unordered: true},
	{name: "acls add deny", args: acls + "--add --deny-principal User:ann --deny-host 10.0.0.7 --operation All --cluster", unordered: true},
	{name: "acls list", args: acls + "--list", unordered: true},
	{name: "acls list of a topic", args: acls + "--list --topic t-1 --resource-pattern-type match", unordered: true},
	{name: "acls list of a user", args: acls + "--list --principal User:ann", unordered: true},
	{name: "acls remove", args: acls + "--remove --force --topic t- --resource-pattern-type prefixed", unordered: true},
	{name: "acls list rest", args: acls + "--list", unordered: true},
	{name: "configs add a user", args: configs + "--alter --entity-type users --entity-name ann --add-config " +
		"SCRAM-SHA-512=[password=pencil]"},
	{name: "configs add a password", args: configs + "--alter --entity-type users --entity-name ann --add-config " +
		"SCRAM-SHA-256=[iterations=8192,password=pencil]"},
	{name: "configs too few iterations", fails: true, args: configs + "--alter --entity-type users --entity-name eve --add-config " +
		"SCRAM-SHA-512=[iterations=100,password=pencil]"},
	{name: "configs describe a user", args: configs + "--describe --entity-type users --entity-name ann"},
	{name: "configs quota of a user", args: configs + "--alter --entity-type users --entity-name ann --add-config " +
		"producer_byte_rate=1048576,consumer_byte_rate=2097152"},
	{name: "configs quota of a client", args: configs + "--alter --entity-type users --entity-default --entity-type clients " +
		"--entity-name app --add-config request_percentage=50"},
	{name: "configs quota of addresses", args: configs + "--alter --entity-type ips --entity-default --add-config " +
		"connection_creation_rate=100"},
	{name: "configs describe users", args: configs + "--describe --entity-type users", unordered: true},
	{name: "configs describe clients of users", args: configs + "--describe --entity-type users --entity-type clients", unordered: true},
	{name: "configs describe addresses", args: configs + "--describe --entity-type ips", unordered: true},
	{name: "configs remove a quota", args: configs + "--alter --entity-type users --entity-name ann --delete-config producer_byte_rate"},
	{name: "configs remove a password", args: configs + "--alter --entity-type users --entity-name ann --delete-config SCRAM-SHA-512"},
	{name: "configs describe the rest", args: configs + "--describe --entity-type users", unordered: true},
	{name: "topics delete", args: "org.apache.kafka.tools.TopicCommand --bootstrap-server $B --delete --topic t"},
}

// TestKafkaTools gives the same commands to Apache Kafka and to the product and
// compares what the tools say. It belongs to the full runs.
func TestKafkaTools(t *testing.T) {
	if !tools.chosen() {
		t.Skip("belongs to full runs (HOLDFAST_RIG_FULL=1)")
	}
	if _, err := rig.KafkaClasspath(); err != nil {
		report(t, tools.name, "", "everything", "not run", err.Error())
	}
	rig.Kafka(t)
	began := time.Now()
	theirs := outputs(t, rig.ApacheKafka{Rules: true})
	ours := outputs(t, rig.Holdfast{})
	same := 0
	for i, run := range toolRuns {
		t.Run(run.name, func(t *testing.T) {
			diff, line := difference(theirs[i], ours[i])
			verdict, why := "passed", ""
			switch {
			case strings.Contains("\n"+ours[i], toolFailed) != run.fails: // A wrong command line fails alike with both brokers.
				verdict, why = "failed", "the tool has an unexpected exit status"
				t.Errorf("%s: %s\n%s", run.args, why, ours[i])
			case diff == "":
				same++
			case run.reason != "" && strings.HasPrefix(line, anyBroker(run.differs)):
				verdict, why = "differs", run.reason
			default:
				verdict, why = "failed", diff
				t.Errorf("%s\n--- Apache Kafka\n%s\n--- the product\n%s", run.args, theirs[i], ours[i])
			}
			report(t, tools.name, toolsVersion, "tool "+run.name, verdict, why)
		})
	}
	rig.Record(t, rig.Result{
		What:    "Apache Kafka's own tools say the same of the product as of Apache Kafka" + onBrokers(),
		Figures: fmt.Sprintf("%d of %d commands alike, the others with a reason", same, len(toolRuns)), Seconds: time.Since(began).Seconds(),
	})
}

// outputs runs every command against new brokers.
func outputs(t *testing.T, target rig.Target) []string {
	t.Helper()
	dir := rig.TempDir(t)
	places, end := stand(t, target, dir)
	defer end()
	file := filepath.Join(dir, "delete.json")
	if err := os.WriteFile(file, []byte(`{"version":1,"partitions":[{"topic":"w","partition":0,"offset":3}]}`), 0o644); err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, run := range toolRuns {
		args := strings.NewReplacer("$B", places[0].Addr, "$D", file).Replace(run.args)
		out := normal(tool(t, run.stdin, strings.Fields(args)), places)
		if run.unordered {
			lines := strings.Split(out, "\n")
			slices.Sort(lines)
			out = strings.Join(lines, "\n")
		}
		all = append(all, out)
	}
	return all
}

// stand starts as many brokers as the clients of this run meet.
func stand(t *testing.T, target rig.Target, dir string) (places []rig.Place, end func()) {
	t.Helper()
	var set []string
	if _, ours := target.(rig.Holdfast); ours { // as Kafka has it here: its tools manage access rules
		set = []string{"super.users=User:ANONYMOUS"}
	}
	if brokers() == 1 {
		place := rig.NewPlace(t, dir)
		place.Set = set
		return []rig.Place{place}, rig.RunBroker(t, target, place).Kill
	}
	c := cluster.Run(t, cluster.Options{Target: target, Brokers: brokers(), Dir: dir, Set: set})
	if err := c.WaitVoters(time.Minute); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		places = append(places, n.Place)
	}
	return places, func() {
		for _, n := range c.Nodes {
			n.Kill()
		}
	}
}

// toolFailed begins the line that `tool` adds to the output if the exit status is not 0.
const toolFailed = "\nexit: "

func tool(t *testing.T, stdin string, args []string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	cmd := rig.KafkaTool(ctx, t, args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if strings.Contains(string(out), "Could not find or load main class") { // it would say the same of every broker
		t.Fatalf("the tool has not run: %s", out)
	}
	if err != nil {
		return string(out) + toolFailed + err.Error()
	}
	return string(out)
}

// normals take out what differs between two runs against the same broker.
var normals = []struct {
	what *regexp.Regexp
	with string
}{
	{regexp.MustCompile(`(?m)^(SLF4J|WARN|\d{4}-\d\d-\d\d .*|\s+at |OpenJDK|.*StatusLogger).*\n`), ""},
	// What the producer's tool says every five seconds, where a run takes that long.
	{regexp.MustCompile(`(?m)^\d+ records sent, .* max latency\.\n`), ""},
	{regexp.MustCompile(`\d+\.\d+ (records/sec|MB/sec|ms)`), "N $1"},
	{regexp.MustCompile(`\d+ ms\b`), "N ms"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d[.:,]\d+`), "TIME"},
	{regexp.MustCompile(`"(timestamp|avg_throughput)":[0-9.]+`), `"$1":N`},
	{regexp.MustCompile(`TopicId: \S+`), "TopicId: ID"},
	{regexp.MustCompile(`ClusterId:\s+\S+`), "ClusterId: ID"},
	{regexp.MustCompile(`"directoryId": "[^"]+"`), `"directoryId": "ID"`},
	{regexp.MustCompile(`(?m)^1\s+\S{22}\s+\d+\s+0\s+\d+\s+\d+`), "1 ID N 0 N N"},
	{regexp.MustCompile(`(LeaderEpoch|HighWatermark|Epoch):\s+\d+`), "$1: N"},
	{regexp.MustCompile(`(?m)^\d\d:\d\d:\d\d\.\d+ `), "TIME "},
	{regexp.MustCompile(`\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b`), "ID"},
	{regexp.MustCompile(`"size":\d+`), `"size":N`},
	// Apache Kafka lists both passwords of a user in an order that changes with each start.
	{regexp.MustCompile(`(SCRAM-SHA-512=iterations=\d+), (SCRAM-SHA-256=iterations=\d+)`), "$2, $1"},
	{regexp.MustCompile(`(?m)[ \t]+`), " "},
}

// choices are what several brokers settle among themselves: who leads, and the order
// of the replicas.
var choices = []struct {
	what *regexp.Regexp
	with string
}{
	{regexp.MustCompile(`(Leader|Replicas|Isr|ReplicationFactor|LeaderId|MaxFollowerLag|MaxFollowerLagTimeMs): [-\d,]+`), "$1: N"},
	{regexp.MustCompile(`("id"|\bid|"broker"):( ?)\d+`), "$1:${2}N"},
	{regexp.MustCompile(`BROKER \(\d+\)`), "BROKER (N)"},
	{regexp.MustCompile(`(?m)^\d (ID|\S{22}) .* (Leader|Follower|Observer)`), "N ID $2"},
}

// anyBroker takes the choices out of what several brokers say.
func anyBroker(out string) string {
	if brokers() == 1 {
		return out
	}
	for _, c := range choices {
		out = c.what.ReplaceAllString(out, c.with)
	}
	return out
}

func normal(out string, places []rig.Place) string {
	for _, place := range places {
		out = strings.NewReplacer(place.Addr, "BROKER", place.Admin, "CONTROLLER", place.DataDir, "DATA").Replace(out)
		_, port, _ := strings.Cut(place.Addr, ":")
		out = regexp.MustCompile(`\b`+port+`\b`).ReplaceAllString(out, "PORT") // not in 2000000
	}
	for _, n := range normals {
		out = n.what.ReplaceAllString(out, n.with)
	}
	return strings.TrimSpace(anyBroker(out))
}

// difference is the first line that differs, and ours of it.
func difference(theirs, ours string) (text, line string) {
	a, b := strings.Split(theirs, "\n"), strings.Split(ours, "\n")
	for i := range max(len(a), len(b)) {
		x, y := "(nothing)", "(nothing)"
		if i < len(a) {
			x = a[i]
		}
		if i < len(b) {
			y = b[i]
		}
		if x != y {
			return fmt.Sprintf("Kafka: %q, here: %q", x, y), y
		}
	}
	return "", ""
}
