package labserver

import (
	"fmt"
	"slices"

	"holdfast/internal/platform/units"
	"holdfast/internal/trial/labcluster"
)

// firstLeader is the broker that loses large packets in the scenario.
const firstLeader = labcluster.Preferred

func loseLargeAndWrite(s *labSession) (string, error) {
	number := s.now.Count.Acknowledged + 1
	if err := s.do(labcluster.Action{Verb: labcluster.LoseLarge, Broker: firstLeader}); err != nil {
		return "", err
	}
	if err := s.write(1); err != nil {
		return "", err
	}
	err := s.await(normal, "the writer has waited in vain", func(p *labcluster.Snapshot) bool {
		return lastOnDisk(p.Broker(firstLeader)) == number && p.Writer.Failure != ""
	})
	return fmt.Sprintf("Small packets from broker %d still arrive, as after a wrong MTU, so the others see that it is alive. "+
		"Record %d is large, and reaches no follower. It is not acknowledged: %s.", firstLeader, number, s.now.Writer.Failure), err
}

func awaitNewLeader(s *labSession) (string, error) {
	err := s.await(normal, "another broker leads", func(p *labcluster.Snapshot) bool {
		return p.Partition.Leader != firstLeader &&
			isRead(p)
	})
	return fmt.Sprintf("The brokers probe each other with large messages, and have found %s broken. Broker %d has every acknowledged "+
		"record, and leads now. It has acknowledged record %d, %s after the fault.", linksText(s.now.Partition.Broken),
		s.now.Partition.Leader, s.now.Count.Acknowledged, units.Duration(s.now.At-s.events.lastAction)), err
}

func awaitCutOff(s *labSession) (string, error) {
	err := s.await(normal, "the old leader is demoted", func(p *labcluster.Snapshot) bool {
		return p.Partition.Demoted == firstLeader && p.Partition.CutOff && !slices.Contains(p.Partition.InSync, firstLeader)
	})
	return fmt.Sprintf("Broker %d is demoted, because its links to most others are broken. It gets no new leadership, "+
		"and writes wait only for %s.", firstLeader, brokersText(s.now.Partition.InSync)), err
}

func repairNetwork(s *labSession) (string, error) {
	began := s.now.At
	if err := s.do(labcluster.Action{Verb: labcluster.PassLarge, Broker: firstLeader}); err != nil {
		return "", err
	}
	err := s.await(fastPace, "all brokers are in sync", func(p *labcluster.Snapshot) bool {
		return allInSync(p) && p.Partition.Demoted != firstLeader
	})
	return fmt.Sprintf("Its links have worked for %s, so broker %d is no longer demoted, and is in sync again. Nobody had to help.",
		units.Duration(s.now.At-began), firstLeader), err
}

// linksText formats broker-to-broker links as "link 1-2" or "links 1-2 and 1-3".
func linksText(links []labcluster.PeerLink) string {
	var parts []string
	for _, l := range links {
		parts = append(parts, fmt.Sprintf("%d-%d", l[0], l[1]))
	}
	return listed("link", len(links), parts)
}
