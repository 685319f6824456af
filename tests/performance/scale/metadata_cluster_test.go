//go:build rig

package scale_test

import (
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

const (
	paperBrokers = 100
	paperRacks   = 3
	paperMemory  = 4 << 30
	paperBatch   = 1000 // changes per command
)

func paperPartitions() int { return sizetest.Pick(20_000, 1_000_000) }

// decider executes controller commands. It is either a bare controller or a quorum.
type decider interface {
	// submit executes a command and also returns how long that took.
	submit(controller.Command) (controller.Reply, time.Duration, error)
	image() *meta.Image
}

// bareController decides, encodes, decodes and applies commands as the quorum's leader does, but without a quorum.
type bareController struct {
	now    *meta.Image
	inputs controller.Inputs
}

func newBareController(t testing.TB) *bareController {
	image, _, err := meta.Empty().Apply(1, controller.Found(kafka.ClusterID{1}, meta.FeatureLevelMax))
	if err != nil {
		t.Fatal(err)
	}
	random := env.NewSeededRand(1)
	return &bareController{image, controller.Inputs{Config: config.Default(), NewID: func() kafka.UUID { return kafka.NewUUID(random) }}}
}

func (c *bareController) image() *meta.Image { return c.now }

func (c *bareController) submit(command controller.Command) (reply controller.Reply, took time.Duration, err error) {
	took = goroutineTime(func() {
		var records []meta.Record
		records, reply, err = controller.Decide(c.now, c.inputs, command)
		if err == nil && len(records) > 0 {
			records, err = meta.DecodeRecords(meta.AppendRecords(nil, records))
		}
		if err == nil && len(records) > 0 {
			c.now, _, err = c.now.Apply(c.now.Offset()+1, records)
		}
	})
	return reply, took, err
}

// goroutineTime returns the CPU time of f, including GC assists. Unlike wall time, it does not grow on a busy
// machine.
func goroutineTime(f func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before) // This cannot fail, because Linux and macOS have this clock.
	f()
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after)
	return time.Duration(after.Nano() - before.Nano())
}

// paperCluster is a cluster whose brokers are simulated by the controller commands that they would send.
type paperCluster struct {
	decider
	t     testing.TB
	times map[string][]time.Duration // by kind of command
}

// newPaperCluster creates topics of `width` partitions, each with three replicas in three racks.
func newPaperCluster(t testing.TB, d decider, width int) *paperCluster {
	before := debug.SetMemoryLimit(paperMemory)
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
	c := &paperCluster{decider: d, t: t, times: map[string][]time.Duration{}}
	for id := range kafka.BrokerID(paperBrokers) {
		c.start(id)
	}
	width = min(width, paperPartitions())
	var topics []controller.NewTopic
	for n := range paperPartitions() / width {
		name := fmt.Sprintf("topic-%06d", n)
		topics = append(topics, controller.NewTopic{Name: name, Partitions: min(width, paperBatch), ReplicationFactor: 3})
		if len(topics)*width >= paperBatch {
			c.must("create", controller.CreateTopics{Topics: topics})
			topics = nil
		}
		for count := 2 * paperBatch; count <= width; count += paperBatch {
			c.must("create", controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: name, Count: count}}})
		}
	}
	if got := c.image().PartitionCount(); got != paperPartitions() {
		t.Fatalf("%d partitions, want %d", got, paperPartitions())
	}
	return c
}

func (c *paperCluster) must(kind string, command controller.Command) controller.Reply {
	c.t.Helper()
	reply, took, err := c.submit(command)
	if err != nil {
		c.t.Fatalf("%s: %v", kind, err)
	}
	c.times[kind] = append(c.times[kind], took)
	return reply
}

func (c *paperCluster) epoch(id kafka.BrokerID) kafka.BrokerEpoch { return c.image().Broker(id).Epoch }

func (c *paperCluster) registration(id kafka.BrokerID) controller.RegisterBroker {
	starts := uint64(1)
	if old := c.image().Broker(id); old != nil {
		starts += old.Starts
	}
	return controller.RegisterBroker{ID: id, Incarnation: kafka.UUID{byte(id), byte(starts)}, Starts: starts, PreviousEpoch: -1,
		Directories: []kafka.DirectoryID{{1, byte(id)}}, Rack: fmt.Sprint("rack-", id%paperRacks), Features: meta.FeatureLevelMax,
		Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: fmt.Sprint("broker-", id), Port: 9092}}}
}

func (c *paperCluster) start(id kafka.BrokerID) {
	c.must("register", c.registration(id))
	c.must("unfence", controller.Heartbeat{Broker: id, Epoch: c.epoch(id), Applied: c.image().Offset()})
}

func (c *paperCluster) loseRack() {
	for id := kafka.BrokerID(0); id < paperBrokers; id += paperRacks {
		c.must("fence", controller.FenceBroker{Broker: id, Epoch: c.epoch(id)})
	}
}

func (c *paperCluster) startRack() {
	for id := kafka.BrokerID(0); id < paperBrokers; id += paperRacks {
		c.start(id)
	}
}

// rejoins returns the AlterISR commands with which the leaders add every replica back to the ISR.
func (c *paperCluster) rejoins() (commands []controller.AlterISR) {
	changes := map[kafka.BrokerID][]controller.ISRChange{}
	for t, p := range c.image().Unsettled() {
		change := controller.ISRChange{TopicID: t.ID, Partition: p.Index, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch}
		for _, id := range p.Replicas {
			change.ISR = append(change.ISR, controller.Member{ID: id, Epoch: c.epoch(id)})
		}
		changes[p.Leader] = append(changes[p.Leader], change)
	}
	for _, id := range slices.Sorted(maps.Keys(changes)) {
		for batch := range slices.Chunk(changes[id], paperBatch) {
			commands = append(commands, controller.AlterISR{Broker: id, Epoch: c.epoch(id), Changes: batch})
		}
	}
	return commands
}

// evenOut requests preferred leader elections the way lifecycle.LeaderBalancer does.
func (c *paperCluster) evenOut() {
	var away []kafka.TopicPartition
	image := c.image()
	for t, p := range image.Unsettled() {
		if controller.CanReturn(image, p) {
			away = append(away, kafka.TopicPartition{Topic: t.Name, Partition: p.Index})
		}
	}
	for step := range slices.Chunk(away, 400) {
		c.must("elect", controller.ElectLeaders{Partitions: step, Kind: controller.ElectPreferred})
	}
}

// offers returns the commands that give every partition its next archive manifest. It first claims an archive if
// there is none.
func (c *paperCluster) offers() (commands []controller.OfferManifests) {
	if c.image().Archive() == nil {
		c.must("claim", controller.TakeArchive{Claim: controller.Claim{Archive: "paper", Generation: 1}})
	}
	image := c.image()
	manifests := make([][]meta.Manifest, paperBrokers)
	for t := range image.EachTopic() {
		for _, p := range t.Partitions {
			id := kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}
			version := image.Archive().NextVersion(image.Manifest(id))
			manifests[p.Leader] = append(manifests[p.Leader], meta.Manifest{ID: id, Version: version, Random: 1 << 47, Size: 900,
				Sum: 1 << 31, State: meta.Following, End: 1 << 30, Bytes: 1 << 36, Epoch: p.LeaderEpoch, Whole: version, WholeAt: 1 << 40})
		}
	}
	for _, ofLeader := range manifests {
		for batch := range slices.Chunk(ofLeader, paperBatch) {
			commands = append(commands, controller.OfferManifests{Claim: controller.ClaimOf(image.Archive()), Manifests: batch})
		}
	}
	return commands
}

func (c *paperCluster) archive() {
	for _, command := range c.offers() {
		c.must("manifests", command)
		if id := command.Manifests[0].ID; c.image().Manifest(id) == nil {
			c.t.Fatalf("the manifest of %v was not accepted", id)
		}
	}
}

// count returns the number of unsettled partitions, and how many of them have no leader.
func (c *paperCluster) count() (unsettled, leaderless int) {
	for _, p := range c.image().Unsettled() {
		unsettled++
		if p.Leader == kafka.NoBroker {
			leaderless++
		}
	}
	return unsettled, leaderless
}

// median returns the median duration of one kind of command, in milliseconds.
func (c *paperCluster) median(kind string) float64 {
	times := slices.Sorted(slices.Values(c.times[kind]))
	return times[len(times)/2].Seconds() * 1000
}

// report logs the command durations since the last report.
func (c *paperCluster) report(phase string) {
	for _, kind := range slices.Sorted(maps.Keys(c.times)) {
		times := c.times[kind]
		c.t.Logf("%-12s %-10s %5d commands, median %7.1f ms, longest %7.1f ms", phase, kind, len(times), c.median(kind),
			slices.Max(times).Seconds()*1000)
	}
	clear(c.times)
}
