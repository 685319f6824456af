//go:build rig

package compact_test

import (
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"holdfast/internal/trial/history"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/faults/compact"
	"holdfast/tests/harness/rig"
)

// One, two or all brokers are killed in the middle of a log cleaner run.
func TestKillWhileCleaning(t *testing.T) {
	t.Parallel()
	campaign{
		what:   "kill -9 of one, two or three brokers",
		rounds: rig.Rounds(t, 8, 200), accidents: []accident{kill(1), kill(3), staysAway(kill(1)), kill(2), kill(1), kill(1), kill(1)},
	}.mustHold(t)
}

// One, two or all brokers lose power in the middle of a log cleaner run.
func TestPowerCutWhileCleaning(t *testing.T) {
	t.Parallel()
	campaign{
		what: "power cut of one, two or three brokers", disks: true,
		rounds: rig.Rounds(t, 4, 50), accidents: []accident{cutPower(3), staysAway(cutPower(1)), cutPower(3), cutPower(2), cutPower(1)},
	}.mustHold(t)
}

// During compaction, leaders change, brokers restart cleanly and disks are wiped.
func TestLeadersChangeWhileCleaning(t *testing.T) {
	t.Parallel()
	campaign{
		what:   "leaders are moved, brokers restarted and disks wiped",
		rounds: rig.Rounds(t, 4, 40), accidents: []accident{moveLeaders, wipeOne, moveLeaders, staysAway(stopOne)},
	}.mustHold(t)
}

// A broker's disk fills up completely while its log cleaner is writing.
func TestFullDiskWhileCleaning(t *testing.T) {
	t.Parallel()
	campaign{
		what: "a stranger fills the disk of one broker", disks: true,
		rounds: rig.Rounds(t, 1, 10), accidents: []accident{fillDisk},
	}.mustHold(t)
}

// The test's checks must detect brokers that have a deliberately planted compaction bug.
func TestCleaningCatchesPlantedFaults(t *testing.T) {
	t.Parallel()
	for fault, kind := range map[string]history.Kind{"forget-reaped": compact.KeyResurrected, "clean-drops-latest": history.LostWrite} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			began, seed := time.Now(), rig.Seed(t)
			c := campaign{fault: fault, accidents: []accident{staysAway(kill(1))}}
			var found tally
			for number := uint64(0); number < 5 && found.Counts[kind] == 0; number++ {
				one, err := c.live(t, seed+number, 1, true)
				if err != nil {
					t.Fatal(err)
				}
				found.add(one)
			}
			if found.Counts[kind] == 0 {
				t.Fatalf("no %s in %d rounds; found %v", kind, found.accidents, found.Counts)
			}
			t.Logf("caught: %v, such as %s", found.Counts, found.Examples[0])
			rig.Record(t, found.result("planted fault "+fault+" in the cleaner: caught by the same rig", seed, began))
		})
	}
}

// campaign is a series of rounds of load, fault and recovery, with an audit after every few rounds.
type campaign struct {
	what      string
	rounds    int
	accidents []accident // used round-robin
	disks     bool       // disks gives each broker its own simulated disk.
	fault     string
}

const (
	roundsPerCluster = 25
	roundsPerAudit   = 9
)

// mustHold spreads the rounds over two or more clusters and fails the test on any anomaly. In every second cluster,
// the log cleaner waits the default of one day for an offline replica.
func (c campaign) mustHold(t *testing.T) {
	began, seed := time.Now(), rig.Seed(t)
	var mu sync.Mutex
	var sum tally
	t.Cleanup(func() { // This runs after all parallel subtests have ended.
		sum.mustHold(t)
		if !t.Failed() && (sum.Reaped == 0 || sum.tombstones == 0) {
			t.Errorf("no tombstone went: the brokers count %d, and their files lack %d", sum.tombstones, sum.Reaped)
		}
		rig.Record(t, sum.result("three brokers clean without pause while keys are updated and deleted: "+c.what, seed, began))
	})
	each := min(roundsPerCluster, (c.rounds+1)/2)
	for number := 0; number*each < c.rounds; number++ {
		t.Run(fmt.Sprint("cluster ", number+1), func(t *testing.T) {
			t.Parallel()
			found, err := c.live(t, seed+uint64(number), min(each, c.rounds-number*each), number%2 == 0)
			if err != nil || found.Anomalies() > 0 {
				t.Errorf("after %d accidents: %v; found %v", found.accidents, err, found.Counts)
			}
			mu.Lock()
			defer mu.Unlock()
			sum.add(found)
		})
	}
}

// live runs the rounds on one cluster. It stops at the first audit that finds an anomaly.
func (c campaign) live(t *testing.T, seed uint64, rounds int, impatient bool) (tally, error) {
	o := cluster.Options{Fault: c.fault, Set: []string{withoutPause}}
	if impatient {
		o.Set = append(o.Set, fmt.Sprint("log.cleaner.replica.wait.ms=", replicaWait.Milliseconds()))
	}
	var disks []*rig.Disk
	for c.disks && len(disks) < 3 {
		disks = append(disks, rig.NewDisk(t, 512))
	}
	topics := eager()
	if !c.disks && c.fault == "" { // A page-cache topic may lose acknowledged records in a power cut.
		cached := rig.Topic{Name: "cached", Partitions: 1, Replicas: 3, Configs: maps.Clone(topics[0].Configs)}
		cached.Configs["durability"] = "page-cache"
		topics = append(topics, cached)
	}
	s := newStage(t, o, disks, topics)
	s.write(seed, writerProfiles()...)
	defer s.load.Stop()
	s.load.LimitAhead(1000)
	s.load.KeepReading(500 * time.Millisecond)
	for i := 0; i < rounds && s.found.Anomalies() == 0; i++ {
		if err := s.round(c.accidents[i%len(c.accidents)], i == rounds-1 || (i+1)%roundsPerAudit == 0); err != nil {
			return s.found, err
		}
	}
	return s.found, nil
}

func (s *stage) round(happen accident, audit bool) error {
	if err := s.heal(); err != nil {
		return err
	}
	if err := s.load.Go(300, waitTimeout); err != nil {
		return fmt.Errorf("%w\n%s", err, s.Tails(2000))
	}
	if err := happen(s); err != nil {
		return err
	}
	s.found.accidents++
	if !audit {
		return nil
	}
	if err := s.heal(); err != nil {
		return err
	}
	// Write enough for every replica to roll new segments, so that its active segment is above all compacted
	// offsets.
	if err := s.load.Go(2000, waitTimeout); err != nil {
		return fmt.Errorf("%w\n%s", err, s.Tails(2000))
	}
	return s.audit()
}
