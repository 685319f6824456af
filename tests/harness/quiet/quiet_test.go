//go:build rig

package quiet_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// verdict is a test that collects its errors instead of failing.
type verdict struct {
	testing.TB
	mu     sync.Mutex
	errors []string
}

func (v *verdict) Errorf(format string, args ...any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.errors = append(v.errors, fmt.Sprintf(format, args...))
}

// want checks that each text is in an error, and that there are no errors if there are no texts.
func (v *verdict) want(texts ...string) {
	v.Helper()
	for _, text := range texts {
		if !slices.ContainsFunc(v.errors, func(e string) bool { return strings.Contains(e, text) }) {
			v.TB.Errorf("no error says %q: %q", text, v.errors)
		}
	}
	if len(texts) == 0 && len(v.errors) > 0 {
		v.TB.Errorf("the check has failed: %q", v.errors)
	}
}

// broker is one broker with the topic orders, which has three records.
type broker struct {
	t       *testing.T
	place   rig.Place
	process *rig.Process
	admin   *kadm.Client
}

func startBroker(t *testing.T) *broker {
	b := &broker{t: t, place: rig.NewPlace(t, rig.TempDir(t))}
	b.place.Shared, b.place.Set = t.TempDir(), []string{"offsets.topic.num.partitions=1"}
	b.process = rig.RunBroker(t, rig.Holdfast{}, b.place)
	cl := rig.NewClient(t, b.place.Addr, kgo.DefaultProduceTopic("orders"))
	b.admin = kadm.NewClient(cl)
	rig.CreateTopics(t, cl, rig.Topic{Name: "orders", Partitions: 1})
	b.must(cl.ProduceSync(t.Context(), kgo.StringRecord("a"), kgo.StringRecord("b"), kgo.StringRecord("c")).FirstErr())
	return b
}

func (b *broker) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *broker) commit(offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, offset, -1)
	b.must(b.admin.CommitAllOffsets(b.t.Context(), "billing", offsets))
}

func (b *broker) watch(allowed ...quiet.Allowance) (*quiet.Watcher, *verdict) {
	v := &verdict{TB: b.t}
	return quiet.Watch(v, []rig.Place{b.place}, allowed...), v
}

// The test makes each command show an alarm that it has not named. To the check, that is a false alarm.
func TestPlantedAlarmsFailTheCheck(t *testing.T) {
	b := startBroker(t)
	b.commit(3)
	w, v := b.watch()
	w.End()
	v.want()

	w, v = b.watch(quiet.Allowance{Source: quiet.Groups, Codes: []string{"beyond the end"}, Matching: "^other:", Reason: "a test"})
	b.must(w.Outage(func() error { // An outage excuses no alarm about a client.
		b.commit(100)
		w.Check(quiet.Groups)
		b.commit(3) // The alarm is gone before the end.
		return nil
	}))
	rig.CreateTopics(t, rig.NewClient(t, b.place.Addr),
		rig.Topic{Name: "small", Partitions: 1, Configs: map[string]string{"max.message.bytes": "100"}})
	careless := rig.NewClient(t, b.place.Addr, kgo.ClientID("careless"), kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	b.must(careless.ProduceSync(t.Context(), &kgo.Record{Topic: "small", Value: make([]byte, 1000)}).FirstErr())
	polling.Until(t, "health reports the dropped record", func() bool {
		out, _ := b.place.Tool(t.Context(), rig.Binary(t), "cluster", "health").Output()
		return strings.Contains(string(out), "dropped records")
	})
	w.End()
	v.want("group describe: beyond the end billing", "cluster health: dropped-records", "doctor: dropped-records", " careless: first at")
}

func TestOnlyNamedAlarmsAreAllowed(t *testing.T) {
	b := startBroker(t)
	b.commit(100)
	w, v := b.watch(quiet.Allowance{Source: quiet.Groups, Codes: []string{"beyond the end"}, Matching: "^billing:", Reason: "a test"})
	w.End()
	v.want()

	w, v = b.watch(quiet.Allowance{Source: quiet.Groups, Codes: []string{"beyond the end"}})
	w.End()
	v.want("needs a reason", "beyond the end billing")

	b.commit(1)
	w, v = b.watch()
	w.End()
	v.want()
	w, v = b.watch()
	w.Forbid("billing", "no members")
	w.End()
	v.want("no members billing: first at")
}

func TestMissingAnswersFailTheCheck(t *testing.T) {
	b := startBroker(t)
	w, v := b.watch()
	b.must(w.Outage(func() error {
		b.process.Kill()
		w.Check(quiet.Health)
		b.process = rig.RunBroker(t, rig.Holdfast{}, b.place)
		return nil
	}))
	w.End()
	v.want()

	w, v = b.watch()
	b.process.Kill()
	w.End()
	v.want("cluster health: unanswered", "doctor: unanswered", "group describe: unanswered", "producer list: unanswered")
}
