package labserver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/trial/labcluster"
)

// pace is the real time that one tick of the simulated cluster takes.
type pace time.Duration

const (
	fastPace    = pace(labcluster.Step / 5)
	normal      = pace(labcluster.Step)
	relaxedPace = pace(labcluster.Step * 6)
	// slow is slow enough to show every network hop of a write. It is also used for steps that must finish before
	// any broker timeout: at this pace the shortest timeout, 2 s, takes half a minute.
	slow = pace(labcluster.Step * 15)

	// stepTimeout is how much simulated time a scenario may wait for one condition. It must cover a broker's
	// demotion, which lasts a minute.
	stepTimeout = 2 * time.Minute
)

// errStuck ends a scenario that cannot continue, without a verdict.
var errStuck = errors.New("the scenario cannot go on")

// labSession holds a simulated cluster, its latest snapshot and its event log.
type labSession struct {
	setup   setup
	cluster *labcluster.Cluster
	now     labcluster.Snapshot
	events  eventLog
	// wait lets real time pass. If it returns an error, the current scenario or free play ends.
	wait func(time.Duration) error
}

// newLabSession starts a simulated cluster with the given configuration. The caller must close the cluster.
func newLabSession(ctx context.Context, wall clock.Clock, version string, with setup) *labSession {
	s := &labSession{setup: with, events: eventLog{risk: with.risk}}
	s.cluster = labcluster.New(ctx, labcluster.Options{Clock: wall, Version: version, Settings: with.settings, Acks: with.acks,
		Group: with.Group, Brokers: with.brokers, TrackDrops: with.GivesUp})
	s.wait = func(d time.Duration) error {
		clock.Wait(ctx, wall, d, nil)
		return ctx.Err()
	}
	s.now = s.cluster.Snapshot()
	return s
}

// begin waits until the topic exists and all brokers are in sync, and then starts the event log.
func (s *labSession) begin() error {
	err := s.await(fastPace, "the cluster is complete", func(p *labcluster.Snapshot) bool { return p.Ready && allInSync(p) })
	if err == nil {
		s.events.begin(&s.now)
	}
	return err
}

// tick advances simulated time by one step, gives the brokers real time to react, and takes a new snapshot.
func (s *labSession) tick(p pace) error {
	s.cluster.Tick()
	if err := s.wait(time.Duration(p)); err != nil {
		return err
	}
	s.refresh()
	return nil
}

func (s *labSession) refresh() {
	before := s.now
	s.now = s.cluster.Snapshot()
	s.events.compare(&before, &s.now)
}

// await advances simulated time until `holds` returns true. It fails with errStuck after stepTimeout.
func (s *labSession) await(p pace, what string, holds func(*labcluster.Snapshot) bool) error {
	for began := s.now.At; !holds(&s.now); {
		if s.now.At-began > stepTimeout {
			return fmt.Errorf("%w: it has waited in vain until %s", errStuck, what)
		}
		if err := s.tick(p); err != nil {
			return err
		}
	}
	return nil
}

func (s *labSession) do(a labcluster.Action) error {
	if err := s.cluster.Do(a); err != nil {
		return err
	}
	s.events.noteAction(a, &s.now)
	s.refresh()
	return nil
}

// write asks the producer to send the given number of additional records.
func (s *labSession) write(records int) error {
	for range records {
		if err := s.cluster.Write(); err != nil {
			return err
		}
	}
	s.refresh()
	return nil
}

// allInSync reports whether all brokers are running, are in the ISR and have the same log end offset.
func allInSync(p *labcluster.Snapshot) bool {
	leader := p.Broker(p.Partition.Leader)
	return leader.Role == labcluster.Leader && len(p.Partition.InSync) == labcluster.Brokers && p.All(func(b labcluster.Broker) bool {
		return b.State == labcluster.Running && b.End == leader.End && (b.ID == leader.ID || b.Role == labcluster.Follower)
	})
}

// isRead reports whether every record is acknowledged and the consumer has read the last one from the current
// leader.
func isRead(p *labcluster.Snapshot) bool {
	return p.Writer.Idle && lastOf(p.Reader.Records) == p.Count.Acknowledged && p.Reader.From == p.Partition.Leader
}

// lastOf returns the number of the last record, or 0 if there is none.
func lastOf(records []labcluster.LogRecord) int {
	if len(records) == 0 {
		return 0
	}
	return records[len(records)-1].Number
}

// lastOnDisk returns the number of the last record that the broker has fsynced, or 0 if none is known.
func lastOnDisk(b labcluster.Broker) (number int) {
	for _, c := range b.Records {
		if c.Offset < b.Durable {
			number = c.Number
		}
	}
	return number
}
