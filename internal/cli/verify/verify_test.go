package verify

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/platform/clock"
	"holdfast/internal/trial/verifier"
)

// verifyCluster is a fake cluster of three brokers with the topic orders, and the path of an acknowledgment file.
type verifyCluster struct {
	*kfake.Cluster
	t          *testing.T
	file       string
	interrupts chan os.Signal
}

func newVerifyCluster(t *testing.T) *verifyCluster {
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(1, "orders"), kfake.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &verifyCluster{Cluster: c, t: t, file: filepath.Join(t.TempDir(), "run.acks"), interrupts: make(chan os.Signal, 1)}
}

// verify runs the command and returns its stdout. The command must exit with `status` and print each of `parts`.
func (s *verifyCluster) verify(args string, status int, parts ...string) string {
	s.t.Helper()
	var out, talk bytes.Buffer
	streams := command.Streams{Out: &out, Err: &talk, Clock: clock.Real{}, Interrupts: func() <-chan os.Signal { return s.interrupts }}
	cmd := Commands(connect.New(command.Program{Streams: streams}))[0]
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(strings.Fields(strings.ReplaceAll(args, "FILE", s.file) + " -b " + s.ListenAddrs()[0]))
	err := cmd.ExecuteContext(s.t.Context())
	if ran, ok := errors.AsType[*command.RunError](err); ok {
		err = ran.Err
	}
	got := command.Report(streams, err)
	for _, part := range append(parts, "") {
		if got != status || !strings.Contains(out.String()+talk.String(), part) {
			s.t.Fatalf("%s: status %d, want %d and %q\n%s%s", args, got, status, part, &talk, &out)
		}
	}
	return out.String()
}

// interruptWhenWritten sends Ctrl-C once every partition of the topic has an acknowledged record.
func (s *verifyCluster) interruptWhenWritten(topic string) {
	written := func() bool {
		text, _ := os.ReadFile(s.file) // the file may not exist yet
		partitions := s.PartitionInfos(topic)
		for p := range partitions {
			if !bytes.Contains(text, fmt.Appendf(nil, " ack %d ", p)) {
				return false
			}
		}
		return len(partitions) > 0 && bytes.Contains(text, []byte(" ack "))
	}
	go func() {
		for s.t.Context().Err() == nil && !written() {
			time.Sleep(20 * time.Millisecond)
		}
		s.interrupts <- os.Interrupt
	}()
}

func TestARunIsCheckedAgainUntilItsRecordsAreDeleted(t *testing.T) {
	s := newVerifyCluster(t)
	s.interruptWhenWritten("mine")
	out := s.verify("--duration 0 --rate 100 --topic mine --file FILE -O json", 0, "verify --check "+s.file, "topic delete mine")
	var v verifier.Verdict
	if err := json.Unmarshal([]byte(out), &v); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	stored, leaders := int64(0), map[int32]bool{}
	for _, p := range s.PartitionInfos("mine") {
		stored += p.HighWatermark
		leaders[p.Leader] = true
	}
	if v.Result != verifier.OK || v.Present != stored || v.Acknowledged != stored || !v.Idempotent || len(leaders) != 3 {
		t.Errorf("%d records are stored, with the leaders %v: %+v", stored, leaders, v)
	}
	s.verify("--check FILE", 0, fmt.Sprintf("OK: all %d acknowledged records are there", stored))
	s.verify("--topic other --file FILE", 1, "exists already", "verify --check "+s.file+" -b ")
	if err := s.DeleteRecords("mine", 1, 1); err != nil {
		t.Fatal(err)
	}
	s.verify("--check FILE", 11, "UNDECIDED", "undecided          1  0\n", "partition 1 now starts at offset 1")
	if s.TopicInfo("other") != nil {
		t.Error("a run that was refused has left a topic")
	}
}

func TestSuggestedCommandsKeepTheClientFile(t *testing.T) {
	s, file := newVerifyCluster(t), filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("client.id=test\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := " -b " + s.ListenAddrs()[0] + " -F " + file + "\n"
	s.verify("--duration 1ns --rate 1 -p 30 --file FILE -X client.id=hidden -F "+file, 11, "--check "+s.file+flags, "--now"+flags)
}

func TestADeniedCreationNamesAllPermissions(t *testing.T) {
	s := newVerifyCluster(t)
	s.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.TopicAuthorizationFailed, Count: -1})
	s.verify("--file FILE", 1, "acl create USER --allow create,write,read,describe-configs --topic 'holdfast-verify-*'`")
	s.verify("--topic mine --file FILE", 1, "--topic mine`")
}

func TestTheDurationEndsARun(t *testing.T) {
	newVerifyCluster(t).verify("--duration 1ns --rate 1 -p 30 --file FILE", 11, "nothing was tested there")
}

func TestATopicOfOthersIsWrittenToOnlyWhenToldSo(t *testing.T) {
	s := newVerifyCluster(t)
	s.verify("--topic orders --file FILE", 1, "only to a topic of its own", "--existing-topic orders")
	s.verify("--existing-topic missing --file FILE", 1, "UNKNOWN_TOPIC")
	if _, err := os.Stat(s.file); err == nil || s.PartitionInfo("orders", 0).HighWatermark != 0 || s.TopicInfo("missing") != nil {
		t.Fatal("a run that was refused has left a file, records or a topic")
	}
	s.interruptWhenWritten("orders")
	s.verify("--existing-topic orders --duration 0 --rate 100 --acks 1 --file FILE", 0, "(acks=1)", "hardly tested")
	if n := len(s.PartitionInfos("orders")); n != 1 {
		t.Errorf("the topic has %d partitions now", n)
	}
}

func TestARunWithoutTheRightToWriteEndsAtOnce(t *testing.T) {
	s := newVerifyCluster(t)
	s.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.TopicAuthorizationFailed, Count: -1})
	s.verify("--duration 0 --rate 100 --file FILE", 1, "TOPIC_AUTHORIZATION_FAILED", "needs permission")
}

func TestBatchesStayWithinTheLimitOfTheTopic(t *testing.T) {
	s := newVerifyCluster(t)
	const load = " --duration 0 --rate 2000 --record-size 1000" // only one record fits into a batch
	for _, topic := range []string{"--topic small -p 1 --set max.message.bytes=2000 --file FILE", "--existing-topic small --file FILE"} {
		s.file += ".next"
		s.interruptWhenWritten("small")
		if out := s.verify(topic+load, 0, "OK: all"); strings.Contains(out, "refused") {
			t.Errorf("%s:\n%s", topic, out)
		}
	}
	s.verify("--existing-topic small --duration 0 --record-size 3000 --file FILE.large", 1, "MESSAGE_TOO_LARGE", "lower --record-size")
}

func TestWrongCommandLines(t *testing.T) {
	s := newVerifyCluster(t)
	for args, says := range map[string]string{
		"--check FILE --duration 1s": "no effect with --check", "--existing-topic orders -p 3": "is for a new topic",
		"--existing-topic __consumer_offsets": "belong to the brokers", "--existing-topic=": "name of a topic",
		"--acks 0": "nothing to verify", "-X acks=0": "nothing to verify", "--acks 2": "expected all", "--rate 0": "expected 1 to",
		"--record-size 15": "expected 16 to", "--duration -1s": "expected a time", "--wait 0s": "expected a time",
		"-p 513": "at most 512", "--set x": "KEY=VALUE",
	} {
		s.verify(args, command.ExitUsage, says)
	}
	s.verify("--check FILE", 1, "no such file")
	s.verify("--check verify.go", 1, "not a file of holdfast verify")
	s.verify("--file FILE/below", 1, "--file names another place")
}

func TestAddedPartitionsSpanRacks(t *testing.T) {
	var brokers kadm.BrokerDetails
	for i, rack := range []string{"a", "a", "b", "b"} {
		brokers = append(brokers, kadm.BrokerDetail{NodeID: int32(i + 1), Rack: &rack})
	}
	for factor, want := range map[int][][]int32{1: {{1}, {3}, {4}}, 3: {{1, 3, 2}, {3, 1, 4}, {4, 1, 2}}, 5: nil} {
		topic := kadm.TopicDetail{Partitions: kadm.PartitionDetails{0: {Leader: 2, Replicas: make([]int32, factor)}}}
		if got := assignments(brokers, topic); !reflect.DeepEqual(got, want) {
			t.Errorf("%d replicas: %v, want %v", factor, got, want)
		}
	}
}

var aLoss = verifier.Verdict{Result: verifier.Broken, Topic: "holdfast-verify-20270115-080000-5eed01", Acks: "all", Idempotent: true,
	Acknowledged: 52_310, Present: 52_273, Lost: 37,
	Offsets:      []verifier.Range{{What: "lost", First: 6120, Last: 6155}, {What: "lost", Partition: 2, First: 6131, Last: 6131}},
	LongestPause: verifier.Pause{Millis: 7690, Partition: 2, Ended: time.Date(2027, 1, 15, 8, 0, 26, 0, time.UTC)}}

func TestTheGuideShowsAVerdictAsItIsPrinted(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/guide/verify.md")
	if text := verdictText(aLoss, false); err != nil || !strings.Contains(string(guide), "```text\n"+text+"```") {
		t.Errorf("the guide lacks (%v)\n%s", err, text)
	}
}

func TestALossHasItsStatusWhenNobodyReadsTheOutput(t *testing.T) {
	r, w := io.Pipe()
	r.Close()
	streams := command.Streams{Out: w, Err: io.Discard}
	a := &app{App: connect.New(command.Program{Streams: streams})}
	if got := command.Report(streams, a.report(aLoss)); got != command.ExitBad {
		t.Errorf("status %d", got)
	}
}

func TestOutOfSync_NamesBrokersThatAreDownOrBehind(t *testing.T) {
	topic := kadm.TopicDetail{Partitions: kadm.PartitionDetails{
		0: {Replicas: []int32{1, 4, 3}, ISR: []int32{1, 4}},
		1: {Replicas: []int32{2, 3, 1}, ISR: []int32{1, 2}},
	}}
	got := outOfSync(kadm.BrokerDetails{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}}, topic)
	if want := []int32{3, 4}; !reflect.DeepEqual(got, want) {
		t.Errorf("got brokers %v, want %v", got, want)
	}
}
