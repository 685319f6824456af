package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	model "holdfast/internal/sim/operator"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// What a campaign can find.
var (
	ErrGone        = errors.New("an acknowledged record or offset is gone")
	ErrBack        = errors.New("a trimmed record is back")
	ErrEnded       = errors.New("a broker has ended by itself")
	ErrNotServing  = errors.New("the cluster was called healthy and does not serve")
	ErrNeverHealth = errors.New("the cluster does not become healthy")
)

// Campaign says what the operator does.
type Campaign struct {
	Seed uint64
	// Binary is the broker and its tools; Before is the release to go back to. With Before the
	// cluster is founded by that release and upgraded, and the last round finalises the upgrade.
	Binary, Before string
	// Retentions are log.retention.ms in the first file of each broker; none: four brokers keep everything.
	Retentions []string
	Actions    []Action // each once in a drawn order, then again
	Rounds     int
	Deadline   time.Time // ends it between two rounds; zero: never
	// Patience is how long a healthy cluster may take to serve; 0: a minute, and longer in a small run.
	Patience time.Duration
}

// Action is something that the operator or the world does. It leaves every broker running.
type Action struct {
	Name string
	Do   func(*Run) error
}

// Outcome sums up a campaign.
type Outcome struct {
	Rounds       int
	Acknowledged int64
	Kept         int64 // how often a record that had to be on a replica was found there
	Actions      map[string]int
}

// Run is a campaign under way.
type Run struct {
	Campaign
	tb       testing.TB
	rng      *rand.Rand
	cluster  *cluster.Cluster
	load     *load
	settings model.Settings
	commit   commit
	outcome  Outcome
}

// These limits only guard against hangs.
var (
	healthLimit = rig.Limit(2 * time.Minute)
	stopLimit   = rig.Limit(time.Minute)
)

const (
	brokers = 4 // so that one can be removed, and partitions have somewhere to go
	// dwell is how long the result of an action stands before it is judged: several passes of
	// retention and compaction.
	dwell = time.Second
)

// everyFile has the brokers act on their settings at once, and keep everything unless told otherwise.
var everyFile = model.Values{"log.retention.ms": "-1", "log.retention.check.interval.ms": "200", "log.cleaner.backoff.ms": "200",
	"log.segment.bytes": "4096", "offsets.topic.num.partitions": "4", "group.initial.rebalance.delay.ms": "0"}

var topics = []rig.Topic{
	{Name: "events", Partitions: brokers, Replicas: 3},
	{Name: "pairs", Partitions: 1, Replicas: 2, Configs: map[string]string{"retention.ms": "-1"}},
	{Name: "table", Partitions: 1, Replicas: 3, Configs: map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": "3000"}},
}

// Go runs the campaign until its end or its first finding.
func (c Campaign) Go(tb testing.TB) (Outcome, error) {
	r := &Run{Campaign: c, tb: tb, rng: rand.New(rand.NewPCG(c.Seed, 0x6f70)), outcome: Outcome{Actions: map[string]int{}}}
	r.Patience = cmp.Or(r.Patience, rig.Limit(time.Minute))
	err := r.begin()
	if r.load != nil {
		defer r.load.stop()
	}
	var due []int
	for err == nil && r.outcome.Rounds < c.Rounds && (c.Deadline.IsZero() || time.Now().Before(c.Deadline)) {
		if len(due) == 0 {
			due = r.rng.Perm(len(c.Actions))
		}
		err = r.round(c.Actions[due[0]])
		due = due[1:]
	}
	if err == nil && !r.settings.IsFinal() {
		err = r.round(FinaliseLevel)
	}
	if r.load != nil {
		r.outcome.Acknowledged = r.load.acknowledged()
	}
	return r.outcome, err
}

func (r *Run) begin() error {
	r.cluster = cluster.New(r.tb, cluster.Options{Brokers: cmp.Or(len(r.Retentions), brokers), Dir: rig.TempDir(r.tb), Binary: r.Binary})
	r.settings = model.Settings{Topics: map[string]model.Values{}, Cluster: model.Values{}, Brokers: map[kafka.BrokerID]model.Values{},
		Files: map[kafka.BrokerID]model.Values{}}
	for i, n := range r.cluster.Nodes {
		file := maps.Clone(everyFile)
		if r.Retentions != nil {
			file["log.retention.ms"] = r.Retentions[i]
		}
		r.settings.Files[n.ID], n.Place.Set = file, lines(file)
		if r.Before != "" {
			n.Place.Binary = r.Before
		}
	}
	if err := r.cluster.Start(); err != nil {
		return err
	}
	rig.CreateTopics(r.tb, rig.NewClient(r.tb, r.cluster.Addr()), topics...)
	for _, t := range topics {
		r.settings.Topics[t.Name] = model.Values{}
		maps.Copy(r.settings.Topics[t.Name], t.Configs)
	}
	r.load = startLoad(r.tb, r.cluster.Addr())
	if r.Before == "" {
		r.settings.Finalise()
	} else if err := r.upgradeAll(); err != nil {
		return err
	}
	if err := r.cluster.WaitVoters(healthLimit); err != nil {
		return err
	}
	return r.check()
}

func (r *Run) round(a Action) error {
	r.outcome.Rounds++
	r.outcome.Actions[a.Name]++
	r.say("round %d: %s", r.outcome.Rounds, a.Name)
	err := a.Do(r)
	if err == nil {
		err = r.check()
	}
	if err == nil {
		err = r.endShredding()
	}
	if err != nil {
		return fmt.Errorf("round %d, %s: %w", r.outcome.Rounds, a.Name, err)
	}
	return nil
}

// check makes both checks, and half of the time the second with a broker killed.
func (r *Run) check() error {
	if err := r.awaitHealth(); err != nil {
		return err
	}
	if err := r.probe(kafka.NoBroker); err != nil {
		return err
	}
	if err := r.balanceLeaders(); err != nil {
		return err
	}
	time.Sleep(dwell)
	if err := r.audit(); err != nil || r.rng.IntN(2) == 0 {
		return err
	}
	return r.probeWithout(r.someBroker())
}

// awaitHealth returns as soon as `cluster health` returns 0.
func (r *Run) awaitHealth() error {
	_, err := r.awaitHealthOr("")
	return err
}

// awaitHealthOr returns also when it fails with some advice, unless that is empty.
func (r *Run) awaitHealthOr(advice string) (said bool, err error) {
	for deadline := time.Now().Add(healthLimit); ; {
		out, err := r.Tool("cluster", "health", "--wait", "5s")
		for _, n := range r.members() {
			if !n.Alive() {
				return false, fmt.Errorf("%w: broker %d\n%s", ErrEnded, n.ID, n.Process().Tail(2000))
			}
		}
		if err == nil {
			return false, nil
		}
		if advice != "" && strings.Contains(out, advice) {
			return true, nil
		}
		if time.Now().After(deadline) {
			return false, fmt.Errorf("%w within %s:\n%s\n%s", ErrNeverHealth, healthLimit, out, r.cluster.Tails(1500))
		}
	}
}

// balanceLeaders has every broker lead again: only a leader deletes by age.
func (r *Run) balanceLeaders() error {
	return r.ask(healthLimit, func(ctx context.Context, admin *kadm.Client) error {
		_, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
		return err
	})
}

// ask repeats a question until its answer is nil, each time with a client that has not heard of
// brokers that are gone.
func (r *Run) ask(limit time.Duration, question func(context.Context, *kadm.Client) error) error {
	return r.cluster.Await(limit, func(ctx context.Context) error {
		client, err := kgo.NewClient(rig.Options(r.cluster.Addr(), kgo.RequestRetries(5))...)
		if err != nil {
			return err
		}
		defer client.Close()
		return question(ctx, kadm.NewClient(client))
	})
}

// Tool runs a command of the product, and returns what it printed.
func (r *Run) Tool(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), healthLimit)
	defer cancel()
	args = append(args, "-b", r.cluster.Addr())
	out, err := r.cluster.Nodes[0].Place.Tool(ctx, r.Binary, args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("holdfast %q: %w: %s", args, err, out)
	}
	return string(out), err
}

// members are the brokers that have not been removed.
func (r *Run) members() []*cluster.Node {
	return slices.DeleteFunc(slices.Clone(r.cluster.Nodes), func(n *cluster.Node) bool { return r.settings.Files[n.ID] == nil })
}

func (r *Run) someBroker() *cluster.Node { return oneOf(r.rng, r.members()) }

func oneOf[T any](rng *rand.Rand, list []T) T { return list[rng.IntN(len(list))] }

func (r *Run) say(format string, args ...any) {
	r.tb.Logf(time.Now().Format("15:04:05.000 ")+format, args...)
}
