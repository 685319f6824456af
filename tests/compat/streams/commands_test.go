//go:build rig

package streams_test

import (
	_ "embed" // for the list of artifacts
	"fmt"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/ops/lag"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

//go:embed testdata/kafka-tests.xml
var kafkaArtifacts []byte

// commands runs Kafka's tool and the holdfast command against the group. In their arguments and in the patterns for
// their output, $G is the group, $W its input topic and $R its repartition topic.
type commands struct {
	*shop
	cluster sites.Holdfast
	jars    string
}

var names = strings.NewReplacer("$G", group, "$W", words, "$R", repartition)

// wantIn checks output, with single spaces between its words, against regular expressions.
func (c commands) wantIn(command, out string, patterns ...string) {
	c.t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(names.Replace(p)).MatchString(strings.Join(strings.Fields(out), " ")) {
			c.t.Errorf("%s says:\n%s\nwant %s", command, out, p)
		}
	}
}

// tool runs kafka-streams-groups. Its exit status does not tell whether a request was refused.
func (c commands) tool(args string, patterns ...string) {
	c.t.Helper()
	command := []string{"-cp", c.jars, "org.apache.kafka.tools.streams.StreamsGroupCommand", "--bootstrap-server", c.cluster.Addr(),
		"--timeout", "60000"}
	java := slices.Concat(sites.Small, []string{"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"}, command,
		strings.Fields(names.Replace(args)))
	out, err := exec.CommandContext(c.within(), "java", java...).CombinedOutput()
	c.t.Logf("$ kafka-streams-groups %s: %v\n%s", args, err, out)
	c.wantIn(args, string(out), patterns...)
}

func (c commands) holdfast(args string, patterns ...string) {
	c.t.Helper()
	c.wantIn(args, c.cluster.Do(strings.Fields(names.Replace(args))...), patterns...)
}

// One instance runs with the streams protocol, the classic one, and the streams protocol again. Commands see its group
// while it runs, and change the group after it has stopped.
func TestProtocolsAndCommands(t *testing.T) {
	began, h := time.Now(), sites.StartHoldfast(t, 1, fewPartitions...)
	c := commands{newShop(t, h.Addr()), h, rig.KafkaOf(t, kafkaArtifacts)}
	in := startInstance(t, compileCounter(t), streamsProtocol, "bootstrap.servers="+h.Addr())
	must(t, c.writeRound(c.within()))
	c.requireExact(in)
	c.switchTo("classic", in)
	c.switchTo("streams", in)
	c.checkRunningGroup()
	in.stop()
	c.awaitGroup("streams", "Empty")
	must(t, c.writeRound(c.within()))
	c.checkLag()
	c.changeEmptyGroup()
	rig.Record(t, rig.Result{What: "a group changed between the streams and the classic protocol, and kafka-streams-groups.sh managed it",
		Seconds: time.Since(began).Seconds()})
}

// switchTo restarts the instance with another protocol. A lost offset would also make it count a word twice.
func (c commands) switchTo(protocol string, in *instance) {
	in.stop()
	before := c.offsets()
	in.start("group.protocol=" + protocol)
	c.awaitGroup(protocol, "Stable")
	after := c.offsets()
	// The consumer of the repartition topic may since have committed its position after a transaction marker.
	kept := func(was, is int64) bool { return is >= was }
	if len(before) != 3*partitions || !maps.EqualFunc(before, after, kept) {
		c.t.Fatalf("the offsets with the protocol %s are %v, want %v in %d partitions", protocol, after, before, 3*partitions)
	}
	must(c.t, c.writeRound(c.within()))
	c.requireExact(in)
}

func (c commands) checkRunningGroup() {
	c.tool("--list --state", "GROUP STATE $G Stable")
	c.tool("--describe --group $G --state", `$G \S+ \(1\) sticky Stable 2`)
	c.tool("--describe --group $G --members", `(ACTIVE: [01]:\[\d,\d\]; [01]:\[\d,\d\];.*){2}`)
	offsets := c.offsets()
	at := offsets[sites.Partition{Topic: words, Partition: 3}]
	c.tool("--describe --group $G --offsets --verbose", fmt.Sprintf(`$G $W 3 %d \S+ %d 0`, at, at), `$G $R 3 \d+`, "$G "+known+" 3")
	c.tool("--delete --group $G", "not EMPTY|GroupNotEmpty")

	c.holdfast("group list", "$G Stable")
	c.cluster.Refuses("member", "group", "seek", group, "--to", "start", "--yes")
	c.holdfast("group describe $G", "Protocol: streams", `$W 3 `, `$R 3 `)
	g := c.describe()
	if len(g.Members) != 2 || g.Members[0].Partitions+g.Members[1].Partitions != len(offsets) || len(g.Offsets) != len(offsets) {
		c.t.Errorf("group describe has the members %+v and %d offsets, want two that share %d partitions",
			g.Members, len(g.Offsets), len(offsets))
	}
	for _, o := range g.Offsets {
		if _, isRead := offsets[sites.Partition{Topic: o.Topic, Partition: o.Partition}]; !isRead || o.Member == "" {
			c.t.Errorf("group describe has %+v, want one of the partitions %v with its member", o, offsets)
		}
	}
}

func (c commands) describe() lag.Group {
	out, err := c.cluster.Try("group", "describe", group, "-O", "json")
	var groups []lag.Group
	if err != nil || sites.DecodeFirst(out, &groups) != nil {
		c.t.Fatalf("group describe: %v\n%s", err, out)
	}
	return groups[0]
}

// checkLag compares the lag in the input topic that group describe and the metrics show with that of the offsets.
func (c commands) checkLag() {
	ends, err := c.admin.ListEndOffsets(c.within(), words)
	must(c.t, err)
	offsets, described := c.offsets(), c.describe()
	for p, end := range ends[words] {
		want := end.Offset - offsets[sites.Partition{Topic: words, Partition: p}]
		matches := func(o lag.PartitionLag) bool { return o.Topic == words && o.Partition == p && o.Lag == want }
		if want == 0 || !slices.ContainsFunc(described.Offsets, matches) {
			c.t.Errorf("group describe has %+v, want the lag %d, above 0, in %s-%d", described.Offsets, want, words, p)
		}
		series := fmt.Sprintf("kafka_consumergroup_lag{consumergroup=%q,partition=\"%d\",topic=%q} %d\n", group, p, words, want)
		sites.Await(c.t, "the metrics have "+series, func() error { return c.hasSeries(series) })
	}
}

func (c commands) hasSeries(series string) error {
	resp, err := (&http.Client{Timeout: time.Minute}).Get("http://" + c.cluster.Places[0].Admin + "/metrics")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err != nil || !strings.Contains(string(page), series) {
		return fmt.Errorf("they have %q: %v", regexp.MustCompile(`kafka_consumergroup_lag\{.*`).FindAll(page, -1), err)
	}
	return nil
}

func (c commands) changeEmptyGroup() {
	wantOffsets := func(after string, want ...int64) {
		c.t.Helper()
		var got []int64
		for at, offset := range c.offsets() {
			if at.Topic == words {
				got = append(got, offset)
			}
		}
		if !slices.Equal(got, want) {
			c.t.Errorf("the offsets in %s after %s are %v, want %v", words, after, got, want)
		}
	}
	c.holdfast("group seek $G --topic $W --to 2 --yes", `$W 3 `)
	wantOffsets("group seek", 2, 2, 2, 2)
	c.awaitGroup("streams", "Empty")
	c.tool("--reset-offsets --group $G --input-topic $W --to-offset 1 --execute", "$G $W 3 1")
	wantOffsets("the reset", 1, 1, 1, 1)
	c.tool("--delete-offsets --group $G --input-topic $W", "$W 3 Successful")
	wantOffsets("their deletion")
	c.tool("--delete --group $G --delete-all-internal-topics", "was successful")
	left := c.cluster.Do("topic", "list") + c.cluster.Do("group", "list")
	if len(c.offsets()) > 0 || strings.Contains(left, group+"-") || strings.Contains(left, group+" ") {
		c.t.Errorf("the deletion of the group has left the offsets %v, and:\n%s", c.offsets(), left)
	}
}
