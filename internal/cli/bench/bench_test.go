package bench

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/platform/clock"
	"holdfast/internal/trial/benchload"
)

// benchCluster is a fake cluster of three brokers with the topic orders.
type benchCluster struct {
	*kfake.Cluster
	t          *testing.T
	interrupts chan os.Signal
}

func newBenchCluster(t *testing.T) *benchCluster {
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(1, "orders"), kfake.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &benchCluster{Cluster: c, t: t, interrupts: make(chan os.Signal, 1)}
}

// untilCtrlC has the flags for a light load that runs until it is interrupted.
const untilCtrlC = " --warm-up 0 --duration 1h --pending 1 --linger 0"

// lockedBuffer captures stderr. It needs a lock because a timer may write concurrently.
type lockedBuffer struct {
	sync.Mutex
	text bytes.Buffer
}

func (t *lockedBuffer) Write(b []byte) (int, error) {
	t.Lock()
	defer t.Unlock()
	return t.text.Write(b)
}

// bench runs the command and returns its stdout. The command must exit with `status` and print each of `parts`.
func (s *benchCluster) bench(args string, status int, parts ...string) string {
	s.t.Helper()
	var out bytes.Buffer
	var said lockedBuffer
	streams := command.Streams{Out: &out, Err: &said, Clock: clock.Real{}, Interrupts: func() <-chan os.Signal { return s.interrupts }}
	cmd := Commands(connect.New(command.Program{Streams: streams}))[0]
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(strings.Fields(args + " -b " + s.ListenAddrs()[0]))
	err := cmd.ExecuteContext(s.t.Context())
	if ran, ok := errors.AsType[*command.RunError](err); ok {
		err = ran.Err
	}
	got := command.Report(streams, err)
	said.Lock()
	defer said.Unlock()
	for _, part := range append(parts, "") {
		if got != status || !strings.Contains(out.String()+said.text.String(), part) {
			s.t.Fatalf("%s: status %d, want %d and %q\n%s%s", args, got, status, part, &said.text, &out)
		}
	}
	return out.String()
}

// onProduce calls f with the number of each Produce request, starting at 1. If f returns a nonzero error code, the
// request fails with that code.
func (s *benchCluster) onProduce(f func(n int64) int16) {
	var count atomic.Int64
	s.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		s.KeepControl()
		code := f(count.Add(1))
		answer := r.ResponseKind().(*kmsg.ProduceResponse)
		for _, t := range r.(*kmsg.ProduceRequest).Topics {
			answer.Topics = append(answer.Topics, kmsg.ProduceResponseTopic{Topic: t.Topic, TopicID: t.TopicID,
				Partitions: []kmsg.ProduceResponseTopicPartition{{Partition: t.Partitions[0].Partition, ErrorCode: code}}})
		}
		return answer, nil, code != 0
	})
}

// interruptAt sends Ctrl-C when the Produce request with the given number arrives.
func (s *benchCluster) interruptAt(request int64) {
	s.onProduce(func(n int64) int16 {
		if n == request {
			s.interrupts <- os.Interrupt
		}
		return 0
	})
}

func TestCtrlCGivesTheResultAndRemovesTheTopic(t *testing.T) {
	s := newBenchCluster(t)
	s.interruptAt(20)
	var r result
	if err := json.Unmarshal([]byte(s.bench("--end-to-end -O json"+untilCtrlC, 0, "deleted topic holdfast-bench-")), &r); err != nil {
		t.Fatal(err)
	}
	if r.Records < 19 || r.Latency == nil || r.EndToEnd == nil || r.Load.Partitions != 6 || r.Load.Replicas != 3 || !r.Load.Idempotent {
		t.Errorf("%+v", r)
	}
	if s.TopicInfo(r.Load.Topic) != nil || s.TopicInfo("orders") == nil {
		t.Error("the wrong topics are left")
	}
}

func TestCtrlCDuringTheCreationLeavesNoTopic(t *testing.T) {
	s := newBenchCluster(t)
	s.ControlKey(int16(kmsg.CreateTopics), func(kmsg.Request) (kmsg.Response, error, bool) {
		s.DropControl()
		s.interrupts <- os.Interrupt
		return nil, nil, false
	})
	s.bench("--topic mine --warm-up 1h --pending 1", 11, "deleted topic mine")
	if s.TopicInfo("mine") != nil {
		t.Error("the topic is left")
	}
}

func TestSuggestedCommandsKeepTheClientFile(t *testing.T) {
	s, file := newBenchCluster(t), filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("client.id=test\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := " -b " + s.ListenAddrs()[0] + " -F " + file + "\n"
	s.interruptAt(3)
	s.bench("--keep -X client.id=hidden -F "+file+untilCtrlC, 0, "--now"+flags)
}

func TestADeniedCreationNamesAllPermissions(t *testing.T) {
	s := newBenchCluster(t)
	s.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.TopicAuthorizationFailed, Count: -1})
	s.bench("", 1, "acl create USER --allow create,write,read,delete,describe-configs --topic 'holdfast-bench-*'`")
	s.bench("--topic mine", 1, "--topic mine`")
}

func TestTheDurationEndsARun(t *testing.T) {
	s := newBenchCluster(t)
	out := s.bench("--topic mine --keep -p 1 --warm-up 0 --duration 50ms --rate 100 --producers 2 --record-size 20000 "+
		"-X linger.ms=0 -O json", 0, `"linger_ms": 0`, "topic delete mine")
	var r result
	if err := json.Unmarshal([]byte(out), &r); err != nil || s.PartitionInfo("mine", 0).HighWatermark+r.Unsent != 5 {
		t.Errorf("not 5 records in 50 ms at 100 a second: %v\n%s", err, out)
	}
}

func TestATopicOfOthersIsWrittenToOnlyWhenToldSoAndStays(t *testing.T) {
	s := newBenchCluster(t)
	s.bench("--topic orders", 1, "only to a topic of its own", "--existing-topic orders")
	s.bench("--existing-topic missing", 1, "UNKNOWN_TOPIC")
	if s.PartitionInfo("orders", 0).HighWatermark != 0 || s.TopicInfo("missing") != nil {
		t.Fatal("a run that was refused has left records or a topic")
	}
	s.interruptAt(3)
	s.bench("--existing-topic orders --acks 1 --end-to-end"+untilCtrlC, 0, "acks=1, not idempotent", "end to end")
	if s.TopicInfo("orders") == nil {
		t.Error("the topic is gone")
	}
}

func TestATopicThatHasTakenTheNameStays(t *testing.T) {
	s := newBenchCluster(t)
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	with := connect.New(command.Program{})
	with.Client = cl
	ours := &topic{app: &app{App: with, topic: command.LoadTopic{New: "mine"}, partitions: 1}, adm: adm}
	ours.app.Streams.Clock = clock.Real{}
	if err := ours.create(t.Context()); err != nil {
		t.Fatal(err)
	}
	_, errDelete := adm.DeleteTopic(t.Context(), "mine")
	_, errCreate := adm.CreateTopic(t.Context(), 1, 1, nil, "mine")
	if err := errors.Join(errDelete, errCreate, ours.remove(t.Context())); err != nil || s.TopicInfo("mine") == nil {
		t.Errorf("the other topic is gone, or: %v", err)
	}
}

func TestFailedWritesAreCounted(t *testing.T) {
	s := newBenchCluster(t)
	s.onProduce(func(n int64) int16 {
		if n == 3 {
			return kerr.InvalidRecord.Code
		}
		if n == 5 {
			s.interrupts <- os.Interrupt
		}
		return 0
	})
	s.bench("--no-idempotence"+untilCtrlC, 10, "; 1 failed", "1 write was refused, the first with: INVALID_RECORD", "deleted topic")
}

func TestWritesWithoutAnAnswerFail(t *testing.T) {
	r := result{Figures: benchload.Figures{Failed: 2, Unanswered: 2}}
	if statusOf[r.Outcome()] != command.ExitBad || !strings.Contains(r.text(), "FAILED: 2 writes were not acknowledged") {
		t.Errorf("status %d\n%s", statusOf[r.Outcome()], r.text())
	}
}

func TestASecondCtrlCBlamesNobody(t *testing.T) {
	s := newBenchCluster(t)
	s.onProduce(func(int64) int16 { return kerr.NotEnoughReplicas.Code })
	s.ControlKey(int16(kmsg.InitProducerID), func(kmsg.Request) (kmsg.Response, error, bool) {
		s.DropControl()
		go func() {
			for ; s.t.Context().Err() == nil; (clock.Real{}).Sleep(benchload.PollInterval) {
				select {
				case s.interrupts <- os.Interrupt:
				default:
				}
			}
		}()
		return nil, nil, false
	})
	s.bench("--warm-up 0 --duration 1h --pending 1", 11, "0 failed", "Ctrl-C has ended the wait for the answers to 1", "deleted topic")
}

func TestARefusalEndsTheRun(t *testing.T) {
	s := newBenchCluster(t)
	s.onProduce(func(int64) int16 { return kerr.MessageTooLarge.Code })
	s.bench(untilCtrlC, 1, "refuses the first records", "max.message.bytes", "deleted topic")
}

func TestATopicThatCannotBeRemovedIsNamed(t *testing.T) {
	s := newBenchCluster(t)
	s.ControlKey(int16(kmsg.DeleteTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
		answer := r.ResponseKind().(*kmsg.DeleteTopicsResponse)
		answer.Topics = []kmsg.DeleteTopicsResponseTopic{{ErrorCode: kerr.TopicDeletionDisabled.Code}}
		return answer, nil, true
	})
	s.interruptAt(3)
	s.bench("--topic mine"+untilCtrlC, 1, "records/s", "TOPIC_DELETION_DISABLED", "topic delete mine --now -b ")
}

func TestWrongFlags(t *testing.T) {
	s := newBenchCluster(t)
	for _, args := range []string{"--duration 0", "--warm-up -1s", "--wait 0", "--rate -1", "--producers 0", "--record-size 0",
		"--record-size 15 --end-to-end", "--batch-size 511", "--pending -1", "--pending 9223372036854775807", "--linger 2m",
		"--producers 1000 --record-size 1000000", "--acks 0", "-X acks=0", "--acks 2", "-z rar", "-p 0", "-r -2", "-s x", "--topic __x",
		"--existing-topic=", "--existing-topic __consumer_offsets", "--existing-topic orders -p 3", "--existing-topic orders --keep"} {
		s.bench(args, 2)
	}
}
