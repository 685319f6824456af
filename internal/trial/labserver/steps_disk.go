package labserver

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/platform/units"
	"holdfast/internal/trial/labcluster"
)

// slowFollower is the broker whose disk is slow in the scenario.
const slowFollower = labcluster.Brokers

// timedWrite writes one record and returns the simulated time until its acknowledgement.
func timedWrite(s *labSession) (time.Duration, error) {
	began := s.now.At
	if err := s.write(1); err != nil {
		return 0, err
	}
	err := s.await(relaxedPace, "the record is acknowledged", func(p *labcluster.Snapshot) bool { return p.Writer.Idle })
	return s.now.At - began, err
}

func slowDownAndWrite(s *labSession) (string, error) {
	if err := s.do(labcluster.Action{Verb: labcluster.SlowDisk, Broker: slowFollower}); err != nil {
		return "", err
	}
	took, err := timedWrite(s)
	return fmt.Sprintf("Record %d has waited %s for its acknowledgement. Broker %d is in sync, so every write waits for its disk.",
		s.now.Count.Acknowledged, units.Duration(took), slowFollower), err
}

func awaitDemotion(s *labSession) (string, error) {
	began := s.now.At
	err := s.await(normal, "the slow broker is demoted", func(p *labcluster.Snapshot) bool {
		return p.Partition.Demoted == slowFollower && !slices.Contains(p.Partition.InSync, slowFollower)
	})
	return fmt.Sprintf("After %s the cluster has demoted broker %d, and it is no longer in sync. That is allowed because %s stay.",
		units.Duration(s.now.At-began), slowFollower, brokersText(s.now.Partition.InSync)), err
}

func writePastIt(s *labSession) (string, error) {
	took, err := timedWrite(s)
	return fmt.Sprintf("Record %d is acknowledged after %s. Broker %d goes on copying, and its disk is at record %d. "+
		"It cannot be elected while it is out of sync.", s.now.Count.Acknowledged, units.Duration(took), slowFollower,
		lastOnDisk(s.now.Broker(slowFollower))), err
}

func repairDisk(s *labSession) (string, error) {
	began := s.now.At
	if err := s.do(labcluster.Action{Verb: labcluster.RepairDisk, Broker: slowFollower}); err != nil {
		return "", err
	}
	err := s.await(fastPace, "all brokers are in sync", allInSync)
	return fmt.Sprintf("The disk has been fast for %s, and broker %d is in sync again. Nobody had to help.",
		units.Duration(s.now.At-began), slowFollower), err
}
