package cli_test

import (
	"encoding/json"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
)

// cliCluster is a running test cluster against which CLI commands are run.
type cliCluster struct {
	*brokertest.Loopback
	t *testing.T
}

func startCluster(t *testing.T, o brokertest.LoopbackOptions) cliCluster {
	t.Helper()
	return cliCluster{brokertest.StartLoopback(t, o), t}
}

func (p cliCluster) run(line string) result {
	p.t.Helper()
	return hf(p.t, "", append(strings.Fields(line), "-b", strings.Join(p.Addresses, ","))...)
}

type doctorsFinding struct {
	Cause    string
	Commands []string
}

// findings returns the doctor's findings and advice for a topic, except those caused by the test setup (a single host,
// temporary directories, no idempotence).
func (p cliCluster) findings(topic string) (list []doctorsFinding, ok bool) {
	var report struct {
		Unknown []string
		Topics  []struct {
			Findings, Advice []doctorsFinding
			Unknown          []string
		}
	}
	r := p.run("doctor -O json -t " + topic)
	if json.Unmarshal([]byte(r.out), &report) != nil || len(report.Topics) != 1 || len(report.Unknown)+len(report.Topics[0].Unknown) > 0 {
		p.t.Logf("%s%s", r.out, r.err)
		return nil, false
	}
	return slices.DeleteFunc(append(report.Topics[0].Findings, report.Topics[0].Advice...), func(f doctorsFinding) bool {
		return f.Cause == "same-host" || f.Cause == "temporary-directories" || f.Cause == "no-idempotence"
	}), true
}

// applyFixes waits until the doctor reports exactly these causes, and then runs the commands that the doctor
// suggests.
func (p cliCluster) applyFixes(topic string, causes ...string) {
	p.t.Helper()
	var found []doctorsFinding
	p.Await(topic+" has the findings "+strings.Join(causes, ", "), func() (ok bool) {
		found, ok = p.findings(topic)
		return ok && slices.EqualFunc(found, causes, func(f doctorsFinding, cause string) bool { return f.Cause == cause })
	})
	for _, f := range found {
		for _, line := range f.Commands {
			if strings.Contains(line, "group accept") { // this command asks for confirmation
				line += " --yes"
			}
			p.run(strings.TrimPrefix(line, "holdfast ")).want(p.t, 0)
		}
	}
}

// fixAndVerify calls applyFixes, and then waits until the doctor has no findings for the topic.
func (p cliCluster) fixAndVerify(topic string, causes ...string) {
	p.t.Helper()
	p.applyFixes(topic, causes...)
	p.applyFixes(topic)
}

// write produces ten records of the given age to partition 0. Unless `committed` is negative, it commits that
// offset for the group "g-" + topic.
func (p cliCluster) write(topic string, age time.Duration, committed int64, opts ...kgo.Opt) {
	p.t.Helper()
	must := func(err error) {
		p.t.Helper()
		if err != nil {
			p.t.Fatal(err)
		}
	}
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(p.Addresses...), kgo.MetadataMinAge(10*time.Millisecond))...)
	must(err)
	defer cl.Close()
	transactional := cl.OptValues(kgo.TransactionalID)[1] == true
	if transactional {
		must(cl.BeginTransaction())
	}
	var records []*kgo.Record
	for range 10 {
		records = append(records, &kgo.Record{Topic: topic, Value: make([]byte, 100), Timestamp: time.Now().Add(-age)})
	}
	must(cl.ProduceSync(p.t.Context(), records...).FirstErr())
	if transactional {
		must(cl.EndTransaction(p.t.Context(), kgo.TryCommit))
	}
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, committed, -1)
	p.Await("the group has committed", func() bool {
		return committed < 0 || p.Admin.CommitAllOffsets(p.t.Context(), "g-"+topic, offsets) == nil
	})
}

func TestDoctor_ItsCommandsFix(t *testing.T) {
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 3,
		Set: []string{"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"}})
	p.run("topic create weak -r 1 -c min.insync.replicas=1 -c durability=page-cache").want(t, 0)
	p.run("topic create strict -r 3 -c min.insync.replicas=3 -c acks.policy=allow").want(t, 0)
	p.Await("the doctor sees both", func() bool { return strings.Contains(p.run("doctor").out, "can lose: 2 topics; 2 can lose") })
	p.run("doctor").want(t, 10, "All brokers run on one machine", "CAN STOP: topic strict", "fix:  holdfast topic alter weak -r 3")
	p.run("doctor -t nothing").want(t, 1, "topic nothing")

	p.run("topic move strict --to 1,2").want(t, 2, "has 3 replicas")
	p.run("topic move weak --to 9").want(t, 2, "9 is down, unknown or only a controller")
	p.run("topic move weak --to 1,1").want(t, 2, "different brokers")
	p.run("topic move weak -p 1 --to 1").want(t, 2, "has 1 partition")
	p.run("topic move strict --to 3,2,1 --dry-run").want(t, 0, "would-move")
	for _, to := range []string{"1", "2"} {
		p.run("topic move weak -p 0 --to "+to).want(t, 0)
		p.Await("it has moved", func() bool { return strings.Contains(p.run("doctor -t weak").out, "broker "+to+" loses power") })
	}
	p.fixAndVerify("weak", "few-copies", "page-cache")
	p.fixAndVerify("strict", "weak-acks", "high-min-isr")
	if out := p.run("doctor").out; strings.Count(out, "one machine") != 1 || strings.Contains(out, "host localhost") {
		t.Errorf("want the shared machine named once:\n%s", out)
	}

	p.run("topic create old trimmed careless read").want(t, 0)
	p.run("topic create large -c retention.bytes=100").want(t, 0)
	p.write("old", 6*24*time.Hour, 9)
	p.fixAndVerify("old", "near-retention")
	p.write("read", 6*24*time.Hour, 10)
	p.write("read", 0, 10)
	p.fixAndVerify("read")
	p.write("large", 0, 0, kgo.ProducerBatchCompression(kgo.NoCompression()))
	p.fixAndVerify("large", "near-retention")
	p.write("trimmed", 0, 2)
	p.run("topic trim trimmed --offset 5 --yes").want(t, 0)
	p.applyFixes("trimmed", "behind-retention") // The doctor only points to `group describe`, which has the seek.
	const seek = "group seek g-trimmed --topic trimmed -p 0 --to start"
	p.run("group describe g-trimmed").want(t, 0, "holdfast "+seek+"\n")
	p.run(seek+" --yes").want(t, 0)
	p.fixAndVerify("trimmed", "missed-records")
	p.write("careless", 0, -1, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
	p.fixAndVerify("careless", "no-acks")
}

func TestDoctor_EstimatesAReplacement(t *testing.T) {
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 3})
	p.run("topic create orders").want(t, 0)
	lines := strings.Repeat(strings.Repeat("x", 999)+"\n", 720)
	hf(t, lines, "produce", "orders", "-z", "none", "-b", p.Addresses[0]).want(t, 0)
	p.run("cluster config set move.bytes.per.second=1024").want(t, 0)
	const fix = "cluster config set move.bytes.per.second=2MiB"
	p.Await("the doctor suggests a higher rate", func() bool { return strings.Contains(p.run("doctor").out, fix) })
	p.run("doctor").want(t, 10, "KiB to a broker that you add takes about 12m") // The status is that of brokers on one machine.
	p.run(fix).want(t, 0)
	p.Await("the estimate is short, and needs no advice", func() bool {
		out := p.run("doctor").out
		return strings.Contains(out, "takes a few seconds") && !strings.Contains(out, "raise the rate")
	})
}

// A group has committed the offset just before the final transaction marker. The aging marker must not be reported
// as an unread record.
func TestDoctor_AMarkerIsNoUnreadRecord(t *testing.T) {
	p := startCluster(t, brokertest.LoopbackOptions{Set: []string{"offsets.topic.num.partitions=1",
		"transaction.state.log.num.partitions=1", "log.retention.check.interval.ms=3600000"}})
	p.run("topic create behind done -c retention.ms=1").want(t, 0)
	p.write("done", 0, 10, kgo.TransactionalID("a"))
	p.write("behind", 0, 9, kgo.TransactionalID("b"))
	p.Await("the group is behind", func() bool { return strings.Contains(p.run("doctor").out, `group "g-behind" has not read`) })
	r := p.run("doctor")
	if strings.Contains(r.out, "g-done") || strings.Contains(r.out, "temporary directory") != config.Temporary(p.Dir(0)) {
		t.Error(r.out)
	}
}

func TestDoctor_OtherBrokersAreNotCalledSafe(t *testing.T) {
	_, addr := fake(t, "t")
	hf(t, "", "doctor", "-b", addr).want(t, 10, "UNKNOWN", "not Holdfast's", "its setting durability is not known",
		"The time to replace a lost broker is not known")
}

// If a __consumer_offsets partition has no leader, ListGroups omits its groups without an error. The doctor must
// report the list as incomplete.
func TestDoctor_GroupsWithoutACoordinatorAreUnknown(t *testing.T) {
	const unknown = "not all groups were listed: there is no leader for 1 partition of __consumer_offsets"
	for leader, want := range map[int32]bool{0: false, -1: true} {
		c, addr := fake(t, "t")
		_, port, err := net.SplitHostPort(addr)
		number, bad := strconv.Atoi(port)
		if err != nil || bad != nil {
			t.Fatal(err, bad)
		}
		c.ControlKey(int16(kmsg.Metadata), func(request kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			q := request.(*kmsg.MetadataRequest)
			if len(q.Topics) != 1 || q.Topics[0].Topic == nil || *q.Topics[0].Topic != kafka.OffsetsTopic {
				return nil, nil, false
			}
			answer := q.ResponseKind().(*kmsg.MetadataResponse)
			answer.Brokers = []kmsg.MetadataResponseBroker{{Host: "127.0.0.1", Port: int32(number)}}
			answer.Topics = []kmsg.MetadataResponseTopic{{Topic: q.Topics[0].Topic, IsInternal: true,
				Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: leader}}}}
			return answer, nil, true
		})
		if r := hf(t, "", "doctor", "-b", addr); strings.Contains(r.out, unknown) != want {
			t.Errorf("with the leader %d: %s%s", leader, r.out, r.err)
		}
	}
}
