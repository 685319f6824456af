//go:build rig

package accident_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestTwoDisksOfThreeLost kills two of three brokers under load and deletes their
// directories. The cluster is founded anew from the third: every acknowledged record is
// there, the same producers and groups go on, one of the lost brokers comes back with its
// old directory and is refused, and new brokers get their copies. Then the next two go.
func TestTwoDisksOfThreeLost(t *testing.T) {
	t.Parallel()
	seed, rounds := rig.Seed(t), rig.Rounds(t, 2, 20)
	d := &disks{dice: rand.New(rand.NewPCG(seed, 5)), topics: cluster.Topics()[:2]} // each broker has copies of these
	d.scene = &scene{t: t, began: time.Now(), c: cluster.Run(t, cluster.Options{Dir: rig.TempDir(t)}), ledger: rig.NewLedger()}
	d.must(d.c.CreateTopics(d.topics...))
	writers := cluster.Writers()
	for i := range writers {
		writers[i].Topics = d.topics
	}
	d.load = rig.StartLoad(t, d.c.Addr(), d.ledger, seed, writers)
	t.Cleanup(d.load.Stop)
	for round := range rounds {
		d.round(round)
	}
	err := errors.Join(d.load.Pause(60*time.Second), rig.Audit(d.c.Addr(), d.ledger, d.topics, 60*time.Second))
	if report := d.ledger.Report(); err != nil || !report.OK() {
		t.Errorf("%v\nthe ledger says: %s\n%s", err, report, d.c.Tails(3000))
	}
	out := rig.Outcome{Report: d.ledger.Report(), Rounds: rounds, Seconds: time.Since(d.began).Seconds()}
	r := out.Result("two disks of three lost under load; the cluster is founded anew from the third", seed)
	r.Figures = fmt.Sprintf("writes go on %v after the command, at the longest", d.slowest.Round(10*time.Millisecond))
	rig.Record(t, r)
}

type disks struct {
	*scene
	dice    *rand.Rand
	topics  []rig.Topic
	slowest time.Duration
}

func (d *disks) round(round int) {
	t := d.t
	t.Helper()
	d.must(d.c.WaitISR(120*time.Second, "one", "six"))
	d.mustFlow(60*time.Second, "before the accident")
	d.commit(int64(round) + 1)
	order := d.dice.Perm(len(d.c.Nodes))
	left, lost, other := d.c.Nodes[order[0]], d.c.Nodes[order[1]], d.c.Nodes[order[2]]
	lost.Kill()
	time.Sleep(time.Duration(d.dice.Int64N(int64(time.Second))))
	other.Kill()
	old := lost.Place.DataDir + ".old"
	d.must(errors.Join(os.RemoveAll(old), os.Rename(lost.Place.DataDir, old), other.Wipe()))
	if d.dice.IntN(2) == 0 {
		left.Kill()
	} else {
		d.must(left.Stop(30 * time.Second))
	}

	out, err := exec.Command(rig.Binary(t), "cluster", "recover", left.Place.DataDir, "--yes").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "with every record") || strings.Contains(string(out), "not in sync") {
		t.Fatalf("round %d: recover: %v\n%s", round, err, out)
	}
	began := time.Now()
	d.must(left.Start())
	d.mustFlow(60*time.Second, "from one surviving disk")
	d.slowest = max(d.slowest, time.Since(began))
	if at := d.committed(); at != int64(round)+1 {
		t.Errorf("round %d: the group is at %d, and had committed %d", round, at, round+1)
	}

	d.must(os.Rename(old, lost.Place.DataDir))
	d.must(lost.Launch())
	if status, err := lost.Process().WaitExit(60 * time.Second); err != nil || status == 0 || len(lost.Said("was recovered without the data directory")) == 0 {
		t.Fatalf("round %d: a lost broker that comes back is not refused: status %d, %v\n%s", round, status, err, d.c.Tails(3000))
	}
	d.must(lost.Wipe())
	d.must(d.c.Start())
	for _, topic := range d.topics {
		d.must(d.c.Await(120*time.Second, func(ctx context.Context) error { return d.regrown(ctx, topic.Name) }))
	}
	d.must(d.c.Await(60*time.Second, d.threeVote))
}

// threeVote is nil when each broker has a vote again: until then the survivor needs nobody.
func (d *disks) threeVote(ctx context.Context) error {
	q := kmsg.NewPtrDescribeQuorumRequest()
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	cl := rig.NewClient(d.t, d.c.Addr(), kgo.RetryTimeout(5*time.Second))
	defer cl.Close()
	got, err := q.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	if len(got.Topics) != 1 || len(got.Topics[0].Partitions) != 1 || len(got.Topics[0].Partitions[0].CurrentVoters) != 3 {
		return fmt.Errorf("who votes: %+v", got.Topics)
	}
	return nil
}

// TestSurvivorWasCutOff founds nothing: it looks at the directory of a broker that was cut
// off for a while before the others were lost. Its own metadata calls it in sync; the plan
// says until when that is worth something.
func TestSurvivorWasCutOff(t *testing.T) {
	t.Parallel()
	s := newScene(t, cluster.Options{Links: true})
	s.load.AllowOldEnds()
	cut := s.c.Others(s.leader())[0]
	s.must(s.c.Isolate(cut.ID))
	at := time.Now()
	s.mustFlow(30*time.Second, "without the one that is cut off")
	time.Sleep(15 * time.Second)
	s.mustFlow(30*time.Second, "without the one that is cut off")
	for _, n := range s.c.Nodes {
		n.Kill()
	}
	out, err := exec.Command(rig.Binary(t), "cluster", "recover", cut.Place.DataDir, "--dry-run", "-O", "json").Output()
	s.must(err)
	var plan struct {
		Heard int64 `json:"heard_ms"`
	}
	s.must(json.Unmarshal(out, &plan))
	early := at.Sub(time.UnixMilli(plan.Heard))
	if early < -2*time.Second || early > 15*time.Second {
		t.Errorf("it was cut off at %v, and says that it heard the others until %v", at, time.UnixMilli(plan.Heard))
	}
	text, err := exec.Command(rig.Binary(t), "cluster", "recover", cut.Place.DataDir, "--dry-run").Output()
	if err != nil || !strings.Contains(string(text), "Records that were acknowledged later may be missing") {
		t.Errorf("%v: %s", err, text)
	}
	rig.Record(t, rig.Result{What: "a survivor that was cut off before says until when it heard the others", Rounds: 1, Seconds: time.Since(s.began).Seconds(),
		Figures: fmt.Sprintf("%v before it was cut off", early.Round(10*time.Millisecond))})
}

// regrown is nil when each partition has three copies again.
func (d *disks) regrown(ctx context.Context, topic string) error {
	list, err := d.c.Partitions(ctx, topic)
	if err != nil {
		return err
	}
	for _, p := range list {
		if len(p.Replicas) < 3 {
			return fmt.Errorf("%s-%d has the replicas %v", topic, p.Index, p.Replicas)
		}
	}
	return nil
}

// commit stores where a group is, committed what it has.
func (d *disks) commit(at int64) {
	d.t.Helper()
	d.must(d.c.Await(30*time.Second, func(ctx context.Context) error {
		return d.group(func(adm *kadm.Client) error {
			offsets := kadm.Offsets{}
			offsets.AddOffset(watched.Topic, int32(watched.Partition), at, -1)
			return adm.CommitAllOffsets(ctx, "workers", offsets)
		})
	}))
}

func (d *disks) committed() (at int64) {
	d.t.Helper()
	d.must(d.c.Await(30*time.Second, func(ctx context.Context) error {
		return d.group(func(adm *kadm.Client) error {
			offsets, err := adm.FetchOffsets(ctx, "workers")
			o, _ := offsets.Lookup(watched.Topic, int32(watched.Partition))
			at = o.At
			return errors.Join(err, o.Err)
		})
	}))
	return at
}

func (d *disks) group(do func(*kadm.Client) error) error {
	cl := rig.NewClient(d.t, d.c.Addr(), kgo.RetryTimeout(5*time.Second))
	defer cl.Close()
	return do(kadm.NewClient(cl))
}
