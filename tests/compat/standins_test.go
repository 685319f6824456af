//go:build rig

package compat_test

import (
	"context"
	_ "embed" // for the list of jars
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// standIn is a command line that is run with both Apache Kafka's tool and `holdfast compat`. $B is the option that
// names the broker, $A is the broker's address, $NOBODY is an address without a listener, and $D is the directory
// of standInFiles.
type standIn struct {
	line, stdin string
	changes     bool   // changes is true if the command modifies the broker, so that each tool needs its own broker.
	prepares    bool   // prepares is true for a setup command, which only Holdfast's tool runs, on both brokers.
	stays       bool   // stays is like prepares, but the command keeps consuming until the test ends.
	unordered   bool   // unordered is true if the order of the output lines does not matter.
	differs     string // differs is the reason why the two tools disagree. The reference page gives it too.
}

// otherWords marks a command whose output differs between the tools while the exit status is the same.
const otherWords = "other words"

// accepts reports whether the two tools' results differ exactly as s.differs declares.
func (s standIn) accepts(theirs, ours toolAnswer) bool {
	sameStatus, sameText := theirs.status == ours.status, theirs.out == ours.out
	switch s.differs {
	case "":
		return sameStatus && sameText
	case otherWords:
		return sameStatus && !sameText
	}
	return !sameStatus
}

var toolClasses = map[string]string{
	"kafka-topics":              "org.apache.kafka.tools.TopicCommand",
	"kafka-broker-api-versions": "org.apache.kafka.tools.BrokerApiVersionsCommand",
	"kafka-console-producer":    "org.apache.kafka.tools.ConsoleProducer",
	"kafka-console-consumer":    "org.apache.kafka.tools.consumer.ConsoleConsumer",
	"kafka-cluster":             "org.apache.kafka.tools.ClusterTool",
	"kafka-configs":             "org.apache.kafka.tools.ConfigCommand",
	"kafka-consumer-groups":     "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
	"kafka-get-offsets":         "org.apache.kafka.tools.GetOffsetShell",
	"kafka-storage":             "kafka.tools.StorageTool",
}

var standInFiles = map[string]string{
	"impatient": "default.api.timeout.ms=1500\nrequest.timeout.ms=1000\n",
	"settings":  "log.retention.ms=999999999\n",
	"reader":    "parse.key=true\nkey.separator=|\n",
	"group":     "group.id=filed\nauto.offset.reset=earliest\n",
	// As in Kafka's distribution, the tools log to standard error.
	"log4j2.properties": "appender.e.type=Console\nappender.e.name=e\nappender.e.target=SYSTEM_ERR\n" +
		"rootLogger.level=WARN\nrootLogger.appenderRef.e.ref=e\n",
}

const (
	topicsTool   = "kafka-topics $B "
	producerTool = "kafka-console-producer $B "
	consumerTool = "kafka-console-consumer $B "
	everything   = " --from-beginning --formatter-property print.key=true --formatter-property print.headers=true " +
		"--formatter-property print.partition=true --formatter-property print.offset=true"
)

// standInScripts are sequences of commands. Each sequence starts with empty brokers.
var standInScripts = []struct {
	name  string
	lines []standIn
}{{"health", healthStandIns}, {"topics", topicStandIns}, {"groups", groupStandIns}, {"configs", configStandIns}}

var healthStandIns = []standIn{
	{line: "kafka-broker-api-versions $B"},
	{line: "kafka-broker-api-versions --bootstrap-server $NOBODY"},
	{line: "kafka-cluster cluster-id -b $A"},
	{line: "kafka-storage random-uuid"},
}

var topicStandIns = []standIn{
	{line: topicsTool + "--list"},
	{line: topicsTool + "--create --topic one", changes: true},
	{line: topicsTool + "--create --topic one", changes: true, differs: otherWords},
	{line: topicsTool + "--create --topic one --if-not-exists --partitions 5", changes: true},
	{line: "kafka-topics -bootstrap-server=PLAINTEXT://$A -create -topic=a.b --partitions=3 --replication-factor 1 " +
		"--config retention.ms=-1 --config cleanup.policy=compact,delete --config segment.bytes=10000000 " +
		"--config min.insync.replicas=1 --config max.message.bytes=50000 --config delete.retention.ms=5", changes: true},
	{line: topicsTool + "--create --topic placed --replica-assignment 1,1 stray", changes: true},
	{line: topicsTool + "--create --topic bad --replication-factor 3"},
	{line: topicsTool + "--create --topic bad --partitions 0"},
	{line: topicsTool + "--create --topic bad --replication-factor -1"},
	{line: topicsTool + "--create --topic bad --partitions many", differs: otherWords},
	{line: topicsTool + "--create --topic bad --config retention.ms"},
	{line: topicsTool + "--create --topic bad --config no.such=1", differs: otherWords},
	{line: topicsTool + "--create --topic bad --config retention.ms=", differs: otherWords},
	{line: topicsTool + "--create --topic bad --replica-assignment 1:1"},
	{line: topicsTool + "--create --topic bad --replica-assignment 1 --partitions 1"},
	{line: topicsTool + "--create --topic b/d"},
	{line: topicsTool + "--create --topic bad --if-exists"},
	{line: topicsTool + "--list --if-not-exists"},
	{line: topicsTool + "--create"},
	{line: topicsTool + "--create --list --topic bad"},
	{line: topicsTool + "--create --topic bad --frobnicate"},
	{line: "kafka-topics --zookeeper $A --list"},
	{line: "kafka-topics --list"},
	{line: "kafka-topics --help"},
	{line: "kafka-topics --version", differs: otherWords},
	{line: topicsTool + "--list=false", differs: "ours refuses a value that Kafka's ignores"},
	{line: "kafka-topics --bootstrap $A --list", differs: "ours takes abbreviations, as Kafka's once did"},
	{line: "kafka-topics --bootstrap-server nowhere --list"},
	{line: "kafka-topics --bootstrap-server $NOBODY --list --command-config $D/impatient"},
	{line: topicsTool + "--list --command-config $D/missing"},
	{line: topicsTool + "--alter --topic placed --partitions 3 --replica-assignment 1,1,1", changes: true},
	{line: topicsTool + "--alter --topic placed --partitions 2"},
	{line: topicsTool + "--alter --topic one --partitions 2 --config retention.ms=1"},
	{line: topicsTool + "--alter --topic nosuch --partitions 2 --if-exists"},
	{line: topicsTool + "--describe --topic a.b"},
	{line: topicsTool + "--describe --partition-size-limit-per-response 2", unordered: true},
	{line: topicsTool + "--describe --topic nosuch"},
	{line: topicsTool + "--describe --topic nosuch --if-exists"},
	{line: topicsTool + "--describe --topic-id AAAAAAAAAAAAAAAAAAAABw"},
	{line: topicsTool + "--describe --topics-with-overrides"},
	{line: topicsTool + "--describe --at-min-isr-partitions --topic one"},
	{line: topicsTool + "--describe --under-replicated-partitions --unavailable-partitions --under-min-isr-partitions"},
	{line: topicsTool + "--list --topic on,pl.*,a.b"},
	{line: topicsTool + "--list --topic *"},

	{line: producerTool + "--topic one", stdin: "first\n\ncr lf\r\ncr\rgrüße\tlast", changes: true},
	{line: producerTool + "--topic a.b --reader-config $D/reader --compression-codec --sync", changes: true,
		stdin: "a|1\nb|2|2\nc|\n|4\nd|5\ne|6\n"},
	{line: producerTool + "--topic made --reader-property parse.key=true --reader-property parse.headers=true " +
		"--reader-property null.marker=NULL --reader-property ignore.error=true --request-required-acks 1", changes: true,
		stdin: "h:1,i:NULL,j\tk\tv\nNULL\tNULL\tNULL\nh:1,\tonly\nplain\n"},
	{line: producerTool + "--topic made --property parse.key=true --producer-property acks=all", changes: true,
		stdin: "good\tline\nbad line\nnever\tsent\n"},
	{line: producerTool + "--topic a.b", stdin: strings.Repeat("x", 60_000) + "\n", differs: "ours fails if a record is refused"},
	{line: producerTool + "--topic one --compression-codec brotli", stdin: "never\n"},
	{line: producerTool, stdin: "never\n"},
	{line: "kafka-console-producer --bootstrap-server $NOBODY --topic one"},

	{line: consumerTool + "--topic one --from-beginning --max-messages 5"},
	{line: consumerTool + "--topic a.b --max-messages 6" + everything, unordered: true},
	{line: consumerTool + "--topic made --partition 0 --timeout-ms 9000 --formatter-property null.literal=-" + everything},
	{line: consumerTool + "--topic one --partition 0 --offset 2 --max-messages 2 --property print.timestamp=true " +
		"--property print.epoch=true --property print.delivery=true --property key.separator=; --property line.separator=/"},
	{line: consumerTool + "--include on.|mad --from-beginning --max-messages 5 --isolation-level read_committed"},
	{line: consumerTool + "--topic one --partition 0 --timeout-ms 1000"},
	{line: consumerTool + "--topic one --group g --from-beginning --max-messages 2", changes: true},
	{line: consumerTool + "--topic one --group g --from-beginning --max-messages 2", changes: true},
	{line: consumerTool + "--topic one --consumer.config $D/group --consumer-property group.protocol=consumer --max-messages 1",
		changes: true},
	{line: consumerTool + "--topic one --group late --timeout-ms 8000", changes: true},
	{line: producerTool + "--topic one", stdin: "12345678\n", changes: true},
	{line: consumerTool + "--topic one --group late --max-messages 1 " +
		"--value-deserializer org.apache.kafka.common.serialization.DoubleDeserializer", changes: true},
	{line: consumerTool + "--topic one --from-beginning --value-deserializer org.apache.kafka.common.serialization.LongDeserializer"},
	{line: consumerTool + "--topic one --from-beginning --max-messages 6 --skip-message-on-error " +
		"--value-deserializer org.apache.kafka.common.serialization.LongDeserializer"},
	{line: consumerTool + "--topic b/d --timeout-ms 3000"},
	{line: "kafka-console-consumer --bootstrap-server $NOBODY --topic one --timeout-ms 500"},
	{line: consumerTool + "--topic one --offset 1"},
	{line: consumerTool + "--topic one --include one"},
	{line: consumerTool + "--topic one --partition 0 --group g"},
	{line: consumerTool + "--topic one --from-beginning --command-property auto.offset.reset=latest"},

	{line: topicsTool + "--list"},
	{line: topicsTool + "--delete --topic nosuch"},
	{line: topicsTool + "--delete --topic nosuch --if-exists"},
	{line: topicsTool + "--delete --topic one,pl.*", changes: true},
	{line: topicsTool + "--create --topic one", changes: true},
	{line: topicsTool + "--list --exclude-internal"},
}

// Apache Kafka's tools and the tools of the compat image get the same command lines, and must agree in standard
// output and exit status. Kafka's tools modify one broker and Holdfast's tools another. Holdfast's tool runs
// read-only commands against both brokers, which shows that the brokers have the same state.
func TestStandIns(t *testing.T) {
	if !tools.chosen() {
		t.Skip("belongs to full runs (HOLDFAST_RIG_FULL=1)")
	}
	rig.KafkaOf(t, standInRelease)
	began := time.Now()
	same, compared := 0, 0
	for _, script := range standInScripts {
		t.Run(script.name, func(t *testing.T) {
			theirs, ours := newStandInBroker(t), newStandInBroker(t)
			for _, run := range script.lines {
				if run.prepares || run.stays {
					theirs.prepare(t, run)
					ours.prepare(t, run)
					continue
				}
				compared++
				if run.compare(t, theirs, ours) && run.differs == "" {
					same++
				}
			}
		})
	}
	rig.Record(t, rig.Result{
		What: "the tools of the compat image have the output and the exit status of Apache Kafka's",
		Figures: fmt.Sprintf("%d of %d tested commands behave like Apache Kafka's tools, and each remaining difference has a "+
			"known reason", same, compared),
		Seconds: time.Since(began).Seconds(),
	})
}

func (s standIn) compare(t *testing.T, theirs, ours standInBroker) (isAccepted bool) {
	want := theirs.answer(t, s, kafkasTool)
	brokers := []standInBroker{theirs, ours}
	if s.changes {
		brokers = brokers[1:]
	}
	for _, b := range brokers {
		if got := b.answer(t, s, ourTool); !s.accepts(want, got) {
			t.Errorf("%s\nknown difference: %q\n--- Apache Kafka's\n%s\n--- ours\n%s", s.line, s.differs, want, got)
			return false
		}
	}
	return true
}

type standInBroker struct{ address, nobody, dir string }

func newStandInBroker(t *testing.T) standInBroker {
	t.Helper()
	dir := rig.TempDir(t)
	place := rig.NewPlace(t, dir)
	place.Set = []string{"auto.create.topics.enable=true", "group.initial.rebalance.delay.ms=0", "super.users=User:ANONYMOUS"}
	t.Cleanup(rig.RunBroker(t, rig.Holdfast{}, place).Kill)
	for name, text := range standInFiles {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return standInBroker{address: place.Addr, nobody: rig.NewPlace(t, rig.TempDir(t)).Addr, dir: dir}
}

func (b standInBroker) words(run standIn) []string {
	fill := strings.NewReplacer("$B", "--bootstrap-server "+b.address, "$A", b.address, "$NOBODY", b.nobody, "$D", b.dir)
	return strings.Fields(fill.Replace(run.line))
}

func (b standInBroker) prepare(t *testing.T, run standIn) {
	t.Helper()
	if !run.stays {
		if got := b.answer(t, run, ourTool); got.status != 0 {
			t.Fatalf("%s: %s", run.line, got)
		}
		return
	}
	consumer, err := rig.Start(rig.Command{Path: rig.Binary(t), Args: append([]string{"compat"}, b.words(run)...),
		Log: filepath.Join(t.TempDir(), "log")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(consumer.Kill)
	for began := time.Now(); consumer.Tail(100) == ""; time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatalf("%s reads nothing", run.line)
		}
	}
}

// standInRelease pins the jars of Kafka's tools, because their output changes between releases.
//
//go:embed testdata/standins.xml
var standInRelease []byte

func kafkasTool(ctx context.Context, t *testing.T, args []string) *exec.Cmd {
	java := []string{"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp", rig.KafkaOf(t, standInRelease), toolClasses[args[0]]}
	return exec.CommandContext(ctx, "java", append(java, args[1:]...)...)
}

func ourTool(ctx context.Context, t *testing.T, args []string) *exec.Cmd {
	return exec.CommandContext(ctx, rig.Binary(t), append([]string{"compat"}, args...)...)
}

type toolAnswer struct {
	status   int
	out, err string
}

func (a toolAnswer) String() string {
	return fmt.Sprintf("status %d\nstdout %q\nstderr %q", a.status, a.out, a.err[:min(len(a.err), 300)])
}

var (
	idsAndTimes = regexp.MustCompile(`(?m)(TopicId: |Cluster ID: |^)[\w-]{22}(\t|$)|(CreateTime:)\d{13}`)
	memberIDs   = regexp.MustCompile(`[0-9a-f-]{36} |[\w+/=-]{22,24} +/`)
	// deprecations matches the warnings of Kafka's newest tools about old options that scripts still use.
	// Holdfast's tools print no such warnings.
	deprecations = regexp.MustCompile(`(?m)^(Warning:|Option) --\S+ is deprecated .*\n`)
)

func (b standInBroker) answer(t *testing.T, run standIn, tool func(context.Context, *testing.T, []string) *exec.Cmd) toolAnswer {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := tool(ctx, t, b.words(run))
	var stdout, stderr strings.Builder
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(run.stdin), &stdout, &stderr
	cmd.Env = append(os.Environ(), "LOG4J_CONFIGURATION_FILE="+filepath.Join(b.dir, "log4j2.properties"))
	if err := cmd.Run(); cmd.ProcessState == nil || ctx.Err() != nil {
		t.Fatalf("%s: %v\n%s", run.line, err, &stderr)
	}
	out := strings.ReplaceAll(stdout.String(), b.address, "BROKER")
	out = idsAndTimes.ReplaceAllString(deprecations.ReplaceAllString(out, ""), "$1${3}MASKED$2")
	out = memberIDs.ReplaceAllStringFunc(out, func(id string) string { return strings.Repeat("?", len(id)) })
	if run.unordered {
		out = strings.Join(slices.Sorted(strings.Lines(out)), "")
	}
	return toolAnswer{cmd.ProcessState.ExitCode(), out, stderr.String()}
}
