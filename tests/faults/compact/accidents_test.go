//go:build rig

package compact_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sys/unix"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/faults/compact"
	"holdfast/tests/harness/rig"
)

// accident injects a fault into a cluster under load. Brokers may be down when it returns.
type accident func(*stage) error

func (s *stage) upTo(d time.Duration) time.Duration { return time.Duration(s.rng.Int64N(int64(d))) }

// some returns count brokers, chosen at random.
func (s *stage) some(count int) (nodes []*cluster.Node) {
	for _, i := range s.rng.Perm(len(s.Nodes))[:count] {
		nodes = append(nodes, s.Nodes[i])
	}
	return nodes
}

// aim returns shortly after the broker's log cleaner has created an output file, or after a second without such a
// file. The delay is 50 µs to 25 ms, so that faults hit every step of a cleaner run on both fast and slow disks.
func (s *stage) aim(n *cluster.Node) error {
	moment := 50 * time.Microsecond << s.rng.IntN(9)
	moment += s.upTo(moment)
	if err := s.load.Go(0, waitTimeout); err != nil { // Resume the writers, or the cleaner has nothing to compact.
		return err
	}
	watch, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return err
	}
	events := os.NewFile(uintptr(watch), "events")
	defer func() { go events.Close() }() // Closing the inotify descriptor takes longer than a cleaner run.
	for tp := range s.load.Ledgers {
		// A replica that is being recreated may have no directory at the moment.
		if _, err := unix.InotifyAddWatch(watch, dirOf(n, tp), unix.IN_CREATE); err != nil && !errors.Is(err, unix.ENOENT) {
			return err
		}
	}
	if err := events.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	for buffer := make([]byte, 4096); ; {
		size, err := events.Read(buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return nil
		}
		if err != nil {
			return err
		}
		// In inotify events, each file name has zero bytes on both sides.
		if slices.ContainsFunc(bytes.Split(buffer[:size], []byte{0}), func(name []byte) bool { return compact.IsCleaned(string(name)) }) {
			time.Sleep(moment)
			return nil
		}
	}
}

// examine counts a crashed broker if it was in the middle of a cleaner run. Full runs also check its data
// directory, which small runs do only after clean shutdowns.
func (s *stage) examine(n *cluster.Node) error {
	for tp := range s.load.Ledgers {
		if _, _, err := compact.ReadCleaned(dirOf(n, tp)); errors.Is(err, compact.ErrOverlap) {
			s.found.midRound++
			break
		}
	}
	if !rig.Full() {
		return nil
	}
	return s.check(n)
}

// kill returns a fault that kills count brokers, each during compaction. One time in four, the first broker is
// killed again during startup.
func kill(count int) accident {
	return func(s *stage) error {
		victims := s.some(count)
		for _, n := range victims {
			s.count(n)
		}
		for i, n := range victims {
			if i < 2 { // The last of three brokers gets no new records to compact.
				if err := s.aim(n); err != nil {
					return err
				}
			}
			n.Kill()
		}
		for _, n := range victims {
			if err := s.examine(n); err != nil {
				return err
			}
		}
		if s.rng.IntN(4) == 0 {
			if err := victims[0].Launch(); err != nil {
				return err
			}
			time.Sleep(s.upTo(150 * time.Millisecond))
			victims[0].Kill()
		}
		return nil
	}
}

// cutPower returns a fault that cuts the power of count brokers while the first of them compacts.
func cutPower(count int) accident {
	return func(s *stage) error {
		victims := s.some(count)
		for _, n := range victims {
			s.count(n)
		}
		err := s.aim(victims[0])
		for _, n := range victims {
			err = errors.Join(err, s.disks[n.ID-1].Cut())
		}
		time.Sleep(s.upTo(100 * time.Millisecond)) // The brokers keep running without a disk for a moment.
		for _, n := range victims {
			n.Kill()
		}
		for _, n := range victims {
			err = errors.Join(err, s.disks[n.ID-1].Restore(), s.examine(n))
		}
		return err
	}
}

// replicaWait is the log.cleaner.replica.wait.ms of the clusters that do not use the default of one day.
const replicaWait = 500 * time.Millisecond

// staysAway extends the fault `first` by keeping the broker down while its keys are deleted. The downtime is long
// enough for the other replicas to remove the tombstones, unless they wait for the broker.
func staysAway(first accident) accident {
	return func(s *stage) error {
		if err := first(s); err != nil {
			return err
		}
		for range 3 {
			if err := s.load.Go(600, waitTimeout); err != nil {
				return err
			}
			time.Sleep(replicaWait)
		}
		return nil
	}
}

// moveLeaders gives every partition a new leader through the admin API.
func moveLeaders(s *stage) error {
	client := rig.NewClient(s.t, s.Addr())
	defer client.Close()
	admin, err := kadm.NewClient(client), s.aim(s.some(1)[0])
	for _, t := range s.topics {
		for p := range t.Partitions {
			err = errors.Join(err, s.moveLeader(admin, kafka.TopicPartition{Topic: t.Name, Partition: kafka.PartitionIndex(p)}))
		}
	}
	return err
}

func (s *stage) moveLeader(admin *kadm.Client, tp kafka.TopicPartition) error {
	old, err := s.WaitPartition(waitTimeout, tp, "a leader", func(p cluster.Partition) bool { return p.Leader > 0 })
	if err != nil {
		return err
	}
	others := s.Others(old.Leader)
	first := s.rng.IntN(2)
	var order kadm.AlterPartitionAssignmentsReq
	order.Assign(tp.Topic, int32(tp.Partition), []int32{int32(others[first].ID), int32(others[1-first].ID), int32(old.Leader)})
	return s.Await(waitTimeout, func(ctx context.Context) error {
		_, err := admin.AlterPartitionAssignments(ctx, order)
		if err == nil {
			_, err = admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{tp.Topic: {int32(tp.Partition): {}}})
		}
		if now, _ := s.Partition(ctx, tp); now.Leader <= 0 || now.Leader == old.Leader {
			return errors.Join(err, fmt.Errorf("%s has no new leader: %s", tp, now))
		}
		return nil
	})
}

// stopOne shuts a broker down cleanly during compaction.
func stopOne(s *stage) error {
	n := s.some(1)[0]
	s.count(n)
	return errors.Join(s.aim(n), n.Stop(waitTimeout), s.check(n))
}

// wipeOne wipes a broker's data, so that it must replicate everything from logs that are being compacted.
func wipeOne(s *stage) error {
	n := s.some(1)[0]
	s.count(n)
	n.Kill()
	return n.Wipe()
}

// fillDisk fills a broker's disk with a foreign file during a cleaner run. It also takes any space that is freed,
// until the broker logs that the disk is nearly full.
func fillDisk(s *stage) error {
	n := s.some(1)[0]
	ballast, err := os.Create(filepath.Join(s.disks[n.ID-1].Path(), "ballast"))
	if err != nil {
		return err
	}
	defer ballast.Close()
	const full = "disk is nearly full"
	before := len(n.Said(full))
	if err := s.aim(n); err != nil {
		return err
	}
	size := int64(0)
	err = s.Await(waitTimeout, func(context.Context) error {
		for step := int64(256 << 20); step >= 1024; step /= 4 {
			for unix.Fallocate(int(ballast.Fd()), 0, size, step) == nil {
				size += step
			}
		}
		if n.Alive() && len(n.Said(full)) == before {
			return fmt.Errorf("broker %d does not say that its disk is full", n.ID)
		}
		return nil
	})
	if err == nil && !n.Alive() {
		err = fmt.Errorf("broker %d ended on a full disk:\n%s", n.ID, n.Process().Tail(3000))
	}
	return errors.Join(err, s.load.Go(600, waitTimeout), os.Remove(ballast.Name()))
}
