package labcluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/internal/serving/drop"
	"holdfast/internal/trial/history"
)

const (
	// Brokers is the number of brokers in the lab cluster. Their IDs begin at 1.
	Brokers = 3
	// Preferred is the ID of the partition's preferred leader, which is also its first leader.
	Preferred = 1
	// Topic is the name of the lab's topic. It has one partition, with a replica on every broker.
	Topic = "orders"
	// Step is the simulated time that one Tick advances. A network message and an fsync each take one Step, so that
	// every hop is visible.
	Step = 10 * time.Millisecond

	writerHost   = "writer"
	readerHost   = "reader"
	operatorHost = "operator"
)

// Options configures a lab Cluster.
type Options struct {
	// Clock is the real clock, not the simulated one.
	Clock   clock.Clock
	Version string
	// Settings holds the topic's non-default settings.
	Settings map[string]string
	// Acks is the producer's acks setting: 1, or -1 for all. With acks=all the producer is idempotent.
	Acks int16
	// Group, if not empty, is the consumer's group. The consumer then commits offsets and never rereads a record.
	Group string
	// Brokers holds the brokers' non-default settings.
	Brokers map[string]string
	// TrackDrops makes the brokers track the producer's refused records, and fills in Snapshot.SeenWriter.
	TrackDrops bool
}

// Cluster is a simulated three-broker cluster with one producer and one consumer.
type Cluster struct {
	o        Options
	time     steppedClock // time is the simulated clock of the network and the clients.
	began    time.Time
	network  *vnet.Mem
	machines []*machine
	cut      map[Direction]bool
	output   *output
	tally    *tally
	// partition is the newest partition state that any broker has reported.
	partition      Partition
	metadataOffset kafka.Offset
	recovering     atomic.Bool
	// largeRecords is set while a broker loses large packets. The producer then writes large records, because small
	// ones would get through.
	largeRecords atomic.Bool
	seenWriter   atomic.Pointer[drop.Producer]

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// New starts the brokers and their clients, which make progress only as Tick is called. The caller must call Close.
func New(ctx context.Context, o Options) *Cluster {
	began := o.Clock.Now()
	t := &Cluster{o: o, time: steppedClock{clock.NewSim(began)}, cut: map[Direction]bool{}, tally: newTally()}
	t.began = t.time.Now()
	t.partition = Partition{Leader: kafka.NoBroker, Demoted: kafka.NoBroker}
	t.ctx, t.cancel = context.WithCancel(ctx)
	t.network = vnet.NewMem(t.time, 0)
	t.network.SetUsualLink(vnet.Link{Latency: Step})
	t.output = &output{}
	secret := auth.NewSecret(env.SystemRand{})
	for id := kafka.BrokerID(1); id <= Brokers; id++ {
		m := newMachine(t, id, secret)
		t.machines = append(t.machines, m)
		m.start()
	}
	w := &writer{client: t.client(writerHost), tally: t.tally, acks: o.Acks, settings: o.Settings, large: &t.largeRecords}
	r := reader{client: t.client(readerHost), tally: t.tally}
	read := r.run
	if o.Group != "" {
		read = (&member{reader: r, group: o.Group}).run
	}
	if o.TrackDrops {
		w.software = "holdfast-lab" // Brokers track the retries of refused records only for clients that send a software name.
		t.running.Go(func() { t.watchDrops(t.ctx) })
	}
	t.running.Go(func() { w.run(t.ctx) })
	t.running.Go(func() { read(t.ctx) })
	return t
}

// Tick advances simulated time by one Step.
func (t *Cluster) Tick() {
	for _, m := range t.machines {
		m.catchUp(t.time.Now().Add(Step))
	}
	t.time.Advance(Step)
}

// Write queues one more record for the producer. It fails after RecordsMax records.
func (t *Cluster) Write() error { return t.tally.want() }

// DropPending makes the producer drop its unacknowledged record at the next failure. A later Write sends that
// record again.
func (t *Cluster) DropPending() { t.tally.with(func() { t.tally.toDrop = t.tally.writer.Pending }) }

// Verify checks the records with the checker of `holdfast verify`, which also detects changed offsets and
// reordering. Call it after the consumer has read the last record.
func (t *Cluster) Verify() history.Report { return t.tally.verify(t.o.Acks == AcksAll) }

// Close stops the brokers and clients, and returns when all their goroutines have exited.
func (t *Cluster) Close() {
	t.cancel()
	for _, m := range t.machines {
		m.kill()
		m.setDisk(Healthy)
	}
	ended := make(chan struct{})
	go func() {
		t.running.Wait()
		close(ended)
	}()
	for {
		select {
		case <-ended:
			return
		default:
			// Keep advancing time, because some goroutines wait for a simulated timeout.
			for range 10 {
				t.Tick()
			}
			t.o.Clock.Sleep(time.Millisecond)
		}
	}
}

// steppedClock is a manually advanced clock that suits code with goroutines.
type steppedClock struct{ *clock.Sim }

// AfterFunc implements clock.Clock. It runs f in a new goroutine, because f may block and must not hold up Advance.
func (c steppedClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	return c.Sim.AfterFunc(d, func() { go f() })
}

func hostOf(id kafka.BrokerID) string { return fmt.Sprintf("broker%d", id) }

func addressOf(id kafka.BrokerID) string { return hostOf(id) + ":9092" }
