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

// accident happens to a stage under load. Brokers may be down when it returns.
type accident func(*stage) error

func (s *stage) upTo(d time.Duration) time.Duration { return time.Duration(s.rng.Int64N(int64(d))) }

// some are so many brokers, drawn at random.
func (s *stage) some(count int) (nodes []*cluster.Node) {
	for _, i := range s.rng.Perm(len(s.Nodes))[:count] {
		nodes = append(nodes, s.Nodes[i])
	}
	return nodes
}

// aim returns a moment after the broker's cleaner has begun a file, or after a second without one.
// The moment is 50 µs to 25 ms long, so that every step of a round is hit on fast disks and slow ones.
func (s *stage) aim(n *cluster.Node) error {
	moment := 50 * time.Microsecond << s.rng.IntN(9)
	moment += s.upTo(moment)
	if err := s.load.Go(0, patience); err != nil { // writers that wait give it nothing to clean
		return err
	}
	watch, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return err
	}
	events := os.NewFile(uintptr(watch), "events")
	defer func() { go events.Close() }() // closing takes longer than a round
	for tp := range s.load.Ledgers {
		// A replica that begins anew may have no directory just now.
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
		// Zeroes stand on both sides of each name.
		if slices.ContainsFunc(bytes.Split(buffer[:size], []byte{0}), func(name []byte) bool { return compact.IsCleaned(string(name)) }) {
			time.Sleep(moment)
			return nil
		}
	}
}

// examine counts a broker that has ended without warning in the middle of a round. Full runs also
// check what it has left; small ones do that only after orderly stops.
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

// kill kills so many brokers, each while it cleans. One time in four, the first dies again as it starts.
func kill(count int) accident {
	return func(s *stage) error {
		victims := s.some(count)
		for _, n := range victims {
			s.count(n)
		}
		for i, n := range victims {
			if i < 2 { // the last of three has nothing new to clean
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

// cutPower takes the power from so many brokers while the first of them cleans.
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
		time.Sleep(s.upTo(100 * time.Millisecond)) // they run on without a disk
		for _, n := range victims {
			n.Kill()
		}
		for _, n := range victims {
			err = errors.Join(err, s.disks[n.ID-1].Restore(), s.examine(n))
		}
		return err
	}
}

// replicaWait is log.cleaner.replica.wait.ms of the clusters that do not wait for a day.
const replicaWait = 500 * time.Millisecond

// staysAway leaves a broker down while keys that it holds are deleted, and for long enough that the
// others remove the tombstones, if they do not wait for it.
func staysAway(first accident) accident {
	return func(s *stage) error {
		if err := first(s); err != nil {
			return err
		}
		for range 3 {
			if err := s.load.Go(600, patience); err != nil {
				return err
			}
			time.Sleep(replicaWait)
		}
		return nil
	}
}

// moveLeaders gives every partition another leader, as an operator does.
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
	old, err := s.WaitPartition(patience, tp, "a leader", func(p cluster.Partition) bool { return p.Leader > 0 })
	if err != nil {
		return err
	}
	others := s.Others(old.Leader)
	first := s.rng.IntN(2)
	var order kadm.AlterPartitionAssignmentsReq
	order.Assign(tp.Topic, int32(tp.Partition), []int32{int32(others[first].ID), int32(others[1-first].ID), int32(old.Leader)})
	return s.Await(patience, func(ctx context.Context) error {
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

// stopOne stops a broker in order while it cleans.
func stopOne(s *stage) error {
	n := s.some(1)[0]
	s.count(n)
	return errors.Join(s.aim(n), n.Stop(patience), s.check(n))
}

// wipeOne has a broker copy everything from logs that are being cleaned.
func wipeOne(s *stage) error {
	n := s.some(1)[0]
	s.count(n)
	n.Kill()
	return n.Wipe()
}

// fillDisk lets a stranger take every byte of a broker's disk in the middle of a round, and every
// byte that is freed, until the broker has said that it is full.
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
	err = s.Await(patience, func(context.Context) error {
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
	return errors.Join(err, s.load.Go(600, patience), os.Remove(ballast.Name()))
}
