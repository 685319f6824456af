//go:build rig

package groups_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// TestKillNoCommitIsLost is the promise to a group under kill -9.
func TestKillNoCommitIsLost(t *testing.T) {
	t.Parallel()
	holds(t, 1, "kill -9 while a group of three consumes and commits: offsets kept, nothing skipped")
}

// TestKillOfThreeNoCommitIsLost is the same with three brokers, of which a random
// one is killed each time.
func TestKillOfThreeNoCommitIsLost(t *testing.T) {
	t.Parallel()
	holds(t, 3, "three brokers: kill -9 of a random one while a group of three consumes and commits: offsets kept, nothing skipped")
}

func holds(t *testing.T, brokers int, what string) {
	c := campaign{brokers: brokers, rounds: rig.Rounds(t, 10, 100), seed: rig.Seed(t)}
	began := time.Now()
	found, err := c.run(t)
	if err != nil {
		t.Error(err)
	}
	for _, f := range found {
		t.Error(f)
	}
	rig.Record(t, c.result(what, began, len(found)))
}

// TestKillCatchesACommitAnsweredTooEarly proves the rig on brokers that lie: one that
// answers before it writes, and three that answer before the high watermark.
func TestKillCatchesACommitAnsweredTooEarly(t *testing.T) {
	for _, x := range []struct {
		brokers int
		fault   string
	}{{1, rig.FaultCommitEarly}, {3, rig.FaultCommitAtLeader}} {
		t.Run(fmt.Sprintf("%s %d", x.fault, x.brokers), func(t *testing.T) {
			t.Parallel()
			c := campaign{brokers: x.brokers, rounds: 30, seed: rig.Seed(t), fault: x.fault}
			began := time.Now()
			found, err := c.run(t)
			if len(found) == 0 {
				t.Errorf("%d rounds found nothing (the run itself: %v)", c.made, err)
			} else {
				t.Logf("caught in round %d: %s", c.made, found[0])
			}
			rig.Record(t, c.result(fmt.Sprintf("planted fault %s, brokers: %d: caught by the same rig", x.fault, x.brokers), began, len(found)))
		})
	}
}

// campaign is a number of kills of one broker of several.
type campaign struct {
	brokers int
	rounds  int
	seed    uint64
	fault   string

	made   int // rounds
	ledger *ledger
}

func (c *campaign) result(what string, began time.Time, found int) rig.Result {
	r := rig.Result{What: what, Seed: c.seed, Rounds: c.made, Other: int64(found), Seconds: time.Since(began).Seconds()}
	if c.ledger != nil {
		produced, consumed, commits := c.ledger.counts()
		r.Sent = produced
		r.Figures = fmt.Sprintf("%d-broker cluster: %d offset commits were acknowledged and %d records read", c.brokers, commits, consumed)
	}
	return r
}

const partitions = 6

// run makes the rounds and returns what broke the promise. With a planted fault
// it stops at the first finding. The error is one of the run itself.
func (c *campaign) run(t *testing.T) (found []string, err error) {
	set := []string{"group.initial.rebalance.delay.ms=100", "group.min.session.timeout.ms=1000", "offsets.topic.num.partitions=4"}
	if c.fault != "" { // A commit that is pushed to a paused follower waits in its socket, and would survive the kill.
		set = append(set, "replica.push.enable=false")
	}
	brokers := cluster.Run(t, cluster.Options{Brokers: c.brokers, Dir: rig.TempDir(t), Fault: c.fault, Set: set})
	if err := brokers.CreateTopics(rig.Topic{Name: topic, Partitions: partitions, Replicas: rig.DefaultReplicas}); err != nil {
		return nil, err
	}
	dice := rand.New(rand.NewPCG(c.seed, 1))
	c.ledger = newLedger()
	crew := newCrew(brokers.Addr(), c.ledger)
	defer crew.stop()
	for c.made < c.rounds {
		c.made++
		if err := c.ledger.awaitCommits(30, time.Minute); err != nil {
			return found, fmt.Errorf("round %d: %w\n%s", c.made, err, brokers.Tails(3000))
		}
		time.Sleep(time.Duration(dice.IntN(200)) * time.Millisecond)
		if dice.IntN(3) == 0 {
			crew.replaceOne(dice.IntN(members))
			time.Sleep(time.Duration(dice.IntN(100)) * time.Millisecond)
		}
		victim := brokers.Nodes[dice.IntN(len(brokers.Nodes))]
		if c.fault != "" { // it is the coordinator that lies
			if victim, err = coordinator(brokers); err != nil {
				return found, err
			}
		}
		// One time in four the others stop just before, so that the victim alone has
		// what comes last.
		var stopped []*cluster.Node
		if dice.IntN(4) == 0 || c.fault != "" {
			stopped = brokers.Others(victim.ID)
		}
		for _, n := range stopped {
			err = errors.Join(err, n.Pause())
		}
		if len(stopped) > 0 {
			time.Sleep(300 * time.Millisecond)
		}
		crew.quiet.Store(true) // what is asked below must not be hidden by a later commit
		victim.Kill()
		for _, n := range stopped {
			n.Resume()
		}
		if len(brokers.Nodes) == 1 {
			err = victim.Start()
		}
		f := ""
		if err == nil {
			f, err = c.look(brokers)
		}
		crew.quiet.Store(false)
		if f != "" {
			found = append(found, fmt.Sprintf("round %d (seed %d): %s", c.made, c.seed, f))
			if c.fault != "" {
				return found, nil
			}
		}
		if err = errors.Join(err, brokers.Start()); err != nil {
			return found, fmt.Errorf("round %d: %w\n%s", c.made, err, brokers.Tails(3000))
		}
	}
	crew.stop()
	f, err := c.look(brokers)
	if f != "" {
		found = append(found, "in the end: "+f)
	}
	return append(found, c.ledger.skipped()...), err
}

// coordinator is the broker that holds the group's offsets.
func coordinator(c *cluster.Cluster) (found *cluster.Node, err error) {
	client, err := newClient(c.Addr())
	if err != nil {
		return nil, err
	}
	defer client.Close()
	err = c.Await(time.Minute, func(ctx context.Context) error {
		got := kadm.NewClient(client).FindGroupCoordinators(ctx, group)
		if got.Error() == nil {
			found = c.Node(kafka.BrokerID(got[group].NodeID))
		}
		return got.Error()
	})
	return found, err
}

// offsetsMax is how long the committed offsets may be out of reach after a kill.
const offsetsMax = 20 * time.Second

// look compares the committed offsets with those that were acknowledged before. Offsets that cannot be fetched are
// an error and no finding, so that they do not count as catching a planted fault.
func (c *campaign) look(brokers *cluster.Cluster) (finding string, err error) {
	floor := c.ledger.floors()
	ctx, cancel := context.WithTimeout(context.Background(), offsetsMax)
	defer cancel()
	got, err := fetchOffsets(ctx, brokers.Addr())
	for last := err; err != nil; last = err { // nobody may hold them yet
		time.Sleep(10 * time.Millisecond)
		if got, err = fetchOffsets(ctx, brokers.Addr()); err != nil && ctx.Err() != nil {
			return "", fmt.Errorf("the offsets cannot be fetched within %v: %w\n%s", offsetsMax, last, c.offsetsTopic(brokers))
		}
	}
	for p, least := range floor {
		at := int64(-1)
		if o, ok := got.Lookup(topic, int32(p)); ok {
			at = o.At
		}
		if at < least {
			return fmt.Sprintf("partition %d: %d was committed and acknowledged, the broker says %d", p, least, at), nil
		}
		c.ledger.noteFetched(p, at)
	}
	return "", nil
}

// fetchOffsets asks with a new client: one that was told of the dead coordinator just
// before the others took its place goes on dialling it.
func fetchOffsets(ctx context.Context, addr string) (kadm.OffsetResponses, error) {
	client, err := newClient(addr, kgo.RequestRetries(0))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	got, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	if err == nil {
		err = got.Error() // such as a topic whose name the client did not find out
	}
	return got, err
}

// offsetsTopic is what the brokers say of the internal topic.
func (c *campaign) offsetsTopic(brokers *cluster.Cluster) string {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	list, err := brokers.Partitions(ctx, "__consumer_offsets")
	text := fmt.Sprintln("__consumer_offsets:", err)
	for _, p := range list {
		text += fmt.Sprintf("partition %d: %s\n", p.Index, p)
	}
	return text + brokers.Tails(2000)
}
