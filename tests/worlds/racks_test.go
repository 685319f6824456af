package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/doctor"
	"holdfast/internal/protocol/kafka"
)

const (
	// In a world with racks, a voter or a replica is replaced after replacedAfter. A controller that loses its vote
	// resigns, and its successor waits anew, so longOutage is more than twice as long.
	replacedAfter = 12 * time.Second
	longOutage    = 3 * replacedAfter
	// quietPeriod is the time that the cluster gets to spread its votes and replicas, once all of them are in sync.
	quietPeriod = 10 * time.Second
	// stopsWithin is the time after which writes that cannot go on must have stopped.
	stopsWithin = 8 * time.Second
	// rackProbes is the topic, and the group, with which the cluster is tried while a rack is down.
	rackProbes = "rack-probes"
)

// inRack returns the members that fail together with b: its rack, or b alone if it has none.
func (s *site) inRack(b *broker) []*broker {
	return slices.DeleteFunc(s.members(), func(other *broker) bool { return other != b && (b.rack == "" || other.rack != b.rack) })
}

func (s *site) outside(rack []*broker) []*broker {
	return slices.DeleteFunc(s.members(), func(b *broker) bool { return slices.Contains(rack, b) })
}

// killRack kills the members of a rack, or cuts their power.
func killRack(w *world, b faultTarget) func() {
	rack, end := w.main.inRack(b.broker), oneOf(b.dice, (*broker).Kill, (*broker).PowerCut)
	w.note("%v go down", hostsOf(rack...))
	var all sync.WaitGroup
	for _, each := range rack {
		seed := b.dice.Uint64()
		all.Go(func() { end(each, seed) })
	}
	all.Wait()
	return nothing
}

// cutRack cuts a rack off from the other members. Clients can still reach it.
func cutRack(w *world, b faultTarget) func() {
	rack := w.main.inRack(b.broker)
	w.note("%v are cut off", hostsOf(rack...))
	return w.cut(hostsOf(rack...), hostsOf(w.main.outside(rack)...))
}

// withNewTopic returns a fault that also creates a topic, which cannot get a replica in the failed rack yet.
func withNewTopic(strike func(*world, faultTarget) func()) func(*world, faultTarget) func() {
	return func(w *world, b faultTarget) func() {
		heal, name := strike(w, b), fmt.Sprintf("during-outage-%x", b.dice.Uint32())
		w.creations.Go(func() {
			<-time.After(time.Until(b.until) / 2)
			w.main.createTopic(name, replicasEach)
		})
		return heal
	}
}

// rackTrial tries what happens when each rack fails, and compares that with the promise and with the doctor's verdict.
type rackTrial struct {
	w      *world
	dice   *rand.Rand
	probes *stream
}

// beginRackTrial creates the trial's topic, with more partitions than there are brokers.
func (w *world) beginRackTrial() *rackTrial {
	return &rackTrial{w: w, dice: w.dice("rack trial"), probes: w.main.newStream(rackProbes, brokersMax+1)}
}

// run needs a cluster without a fault. The loads go on, so their judges see what the trial has done to them.
func (t *rackTrial) run() {
	w, s := t.w, t.w.plan.shape
	if s.unnamed > 0 {
		t.nameRack(w.main.broker(s.unnamed - 1))
	}
	for _, rack := range s.racks() {
		w.main.awaitInSync()
		<-time.After(quietPeriod)
		w.main.awaitInSync()
		members := w.main.members()
		t.try(members[slices.IndexFunc(members, func(b *broker) bool { return b.rack == rack })])
	}
	w.main.awaitInSync()
	t.probes.judge()
}

// nameRack restarts the broker that lacked broker.rack with that setting, once health has named it.
func (t *rackTrial) nameRack(b *broker) {
	t.w.insist("health names the broker without a rack", func(ctx context.Context) error {
		h, err := t.w.judgeHealth(ctx, t.dice)
		if want := fmt.Sprintf("broker.rack is not set on broker %d,", b.id); !strings.Contains(strings.Join(h.Warnings, "\n"), want) {
			return errors.Join(fmt.Errorf("the warnings are %q", h.Warnings), err)
		}
		return nil
	})
	t.w.note("operator: %s gets broker.rack=%s; it has stopped: %v", b.Host, b.rack, b.Stop())
	b.configure(t.w, "broker.rack", b.rack)
}

// try lets the rack of member b fail.
func (t *rackTrial) try(b *broker) {
	w := t.w
	verdict := t.askDoctor(w.main.inRack(b))
	if w.plan.shape.survivesAnyRack() && len(verdict) > 0 {
		w.fail("after a quiet period, the doctor says that the failure of rack %s stops the writes to %v", b.rack, verdict)
	}
	w.setCalm(time.Time{})
	strike, stopped := oneOf(t.dice, killRack, cutRack), verdict[rackProbes]
	if len(stopped) > 0 {
		strike = killRack // A rack that is only cut off goes on alone if it has most votes and replicas.
	}
	heal := strike(w, faultTarget{broker: b, dice: t.dice})
	if len(verdict) > 0 {
		<-time.After(stopsWithin)
	}
	for partition := range t.probes.partitions {
		if !slices.Contains(stopped, kafka.PartitionIndex(partition)) {
			t.demandWriteAndRead(b.rack, partition)
		}
	}
	if len(verdict[kafka.OffsetsTopic]) == 0 {
		t.demandCommit(b.rack)
	}
	if len(stopped) > 0 {
		t.demandRefusal(b.rack, stopped)
		w.tried("a rack stops writes")
	} else {
		w.tried("writes survive a rack")
	}
	heal()
	w.main.startMissing()
	w.setCalm(time.Now())
}

// askDoctor returns, for each topic, the partitions whose writes the failure of these members would stop.
func (t *rackTrial) askDoctor(failing []*broker) (stopped map[string][]kafka.PartitionIndex) {
	t.w.main.run("doctor", t.dice, func(ctx context.Context, c *ops.Conn) error {
		admin := kadm.NewClient(c.Client)
		if _, err := admin.FetchOffsets(ctx, rackProbes); err != nil { // This creates __consumer_offsets.
			return err
		}
		facts, err := doctor.SurveyWithoutGroups(ctx, c, admin, nil)
		if err != nil {
			return err
		}
		stopped = map[string][]kafka.PartitionIndex{}
		for _, topic := range risk.Assess(facts).Topics {
			if !isTried(topic.Name) {
				continue
			}
			if topic.Margin.ToStop < 2 {
				return fmt.Errorf("%s is not in sync, or not known: %v", topic.Name, topic.Unknown)
			}
			for _, f := range topic.Stops {
				hit := slices.DeleteFunc(slices.Clone(failing), func(b *broker) bool { return !slices.Contains(f.Of, b.id) })
				if len(hit) >= f.Count {
					stopped[topic.Name] = append(stopped[topic.Name], f.Partitions...)
				}
			}
		}
		return nil
	})
	return stopped
}

// isTried reports whether the topic has three replicas and no feature changes it, so that the doctor's verdict lasts.
func isTried(topic string) bool {
	return topic == rackProbes || topic == probes || topic == kafka.OffsetsTopic || strings.HasPrefix(topic, "during-outage-")
}

// demand fails the world unless `try` succeeds within resumesWithin. Each attempt has a new client, which may
// bootstrap from a broker in the failed rack.
func (t *rackTrial) demand(rack, what string, try func(context.Context, *kgo.Client) error, opts ...kgo.Opt) {
	for began := time.Now(); ; <-time.After(250 * time.Millisecond) {
		c := t.w.main.client(opts...)
		ctx, cancel := context.WithTimeout(context.Background(), resumesWithin/4)
		err := try(ctx, c)
		cancel()
		c.Close()
		if err == nil {
			return
		}
		if time.Since(began) > resumesWithin {
			t.w.fail("without rack %s, no %s succeeds within %v, although the doctor saw no risk: %v", rack, what, resumesWithin, err)
		}
	}
}

// write sends one record, and returns its offset once it is acknowledged.
func (t *rackTrial) write(ctx context.Context, c *kgo.Client, partition int32) (offset int64, _ error) {
	e, r := t.probes.next(t.probes.newWriter(), partition, t.dice)
	written := make(chan error, 1)
	c.Produce(ctx, r, func(_ *kgo.Record, err error) { written <- err })
	select {
	case err := <-written:
		if err == nil {
			t.probes.acknowledge(e, r.Offset)
		}
		return r.Offset, err
	case <-ctx.Done(): // The client does not abandon a record in flight when ctx ends.
		return 0, ctx.Err()
	}
}

// sendsOnce makes a client send each record once, so that a record without a response is not stored twice.
var sendsOnce = []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RecordRetries(0)}

func (t *rackTrial) demandWriteAndRead(rack string, partition int32) {
	var offset int64
	t.demand(rack, fmt.Sprintf("write to partition %d", partition), func(ctx context.Context, c *kgo.Client) (err error) {
		offset, err = t.write(ctx, c, partition)
		return err
	}, sendsOnce...)
	t.demand(rack, fmt.Sprintf("read of partition %d", partition), func(ctx context.Context, c *kgo.Client) error {
		if len(t.probes.poll(ctx, c)) == 0 {
			return errors.New("the record does not come")
		}
		return nil
	}, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{rackProbes: {partition: kgo.NewOffset().At(offset)}}))
}

func (t *rackTrial) demandCommit(rack string) {
	t.demand(rack, "commit", func(ctx context.Context, c *kgo.Client) error {
		return kadm.NewClient(c).CommitAllOffsets(ctx, rackProbes, kadm.Offsets{rackProbes: {0: {Topic: rackProbes, LeaderEpoch: -1}}})
	})
}

// demandRefusal checks that one of the partitions, which the doctor has said would stop, takes no write.
func (t *rackTrial) demandRefusal(rack string, stopped []kafka.PartitionIndex) {
	c := t.w.main.client(sendsOnce...)
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), stopsWithin/4)
	defer cancel()
	partition := oneOf(t.dice, stopped...)
	if _, err := t.write(ctx, c, int32(partition)); err == nil {
		t.w.fail("the doctor said that the failure of rack %s stops the writes to partition %d, but it takes one", rack, partition)
	}
}

// rackSettings returns the broker settings of a world with racks.
func rackSettings() []string {
	return []string{config.ReplaceAfterKey, fmt.Sprint(replacedAfter.Milliseconds())}
}
