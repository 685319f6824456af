package labserver

import (
	"fmt"
	"time"

	"holdfast/internal/platform/units"
	"holdfast/internal/serving/drop"
	"holdfast/internal/trial/labcluster"
)

// dropTimeout is how long the lab's brokers wait for the retry of a refused record before they report it as
// dropped. A real broker waits two minutes.
const dropTimeout = 5 * time.Second

func killBothAndWrite(s *labSession) (string, error) {
	leader := s.now.Partition.Leader
	for range labcluster.Brokers - 1 {
		if _, err := killFollower(s); err != nil {
			return "", err
		}
	}
	// Wait until the leader refuses writes. Before that it would append the record, and the followers would copy it
	// when they return.
	err := s.await(normal, "the leader takes no writes",
		func(p *labcluster.Snapshot) bool { return p.Broker(leader).Role != labcluster.Leader })
	if err != nil {
		return "", err
	}
	if err := s.write(1); err != nil {
		return "", err
	}
	err = s.await(relaxedPace, "the write has failed", func(p *labcluster.Snapshot) bool { return p.Writer.Attempts > failuresShown })
	w := s.now.Writer
	return fmt.Sprintf("The writer has failed %d times with record %d, last because %s. That error means: try again later.",
		w.Attempts-1, w.Pending, w.Failure), err
}

func dropRecord(s *labSession) (string, error) {
	s.cluster.DropPending()
	if err := s.await(relaxedPace, "the writer has given up",
		func(p *labcluster.Snapshot) bool { return p.Writer.Dropped > 0 }); err != nil {
		return "", err
	}
	s.events.add(&s.now, bad, "The writer has given record %d up.", s.now.Writer.Dropped)
	return fmt.Sprintf("The writer drops record %d, as Java's client does after two minutes. Its application ignores the error. "+
		"The record was never acknowledged, so the counter does not call it lost.", s.now.Writer.Dropped), nil
}

func bringBackForNobody(s *labSession) (string, error) {
	if err := s.do(labcluster.Action{Verb: labcluster.Repair}); err != nil {
		return "", err
	}
	err := s.await(normal, "all brokers are back", func(p *labcluster.Snapshot) bool {
		return allInSync(p) && isRead(p) &&
			p.SeenWriter != nil
	})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("The cluster takes writes again, and the reader finds %s. The brokers remember what they have refused, "+
		"and wait for the retry of %s.",
		recordsText(numbersOf(s.now.Reader.Records)), units.Plural(s.now.SeenWriter.Waiting, "record")), nil
}

func awaitDropReport(s *labSession) (string, error) {
	err := s.await(fastPace, "the brokers have evidence", func(p *labcluster.Snapshot) bool {
		return p.SeenWriter != nil && p.SeenWriter.Records(drop.NotRetried) > 0
	})
	if err != nil {
		return "", err
	}
	seen := s.now.SeenWriter
	evidence := fmt.Sprintf("client %q has %s %s of topic %s", seen.ClientID, drop.NotRetried.Words(),
		units.Plural(seen.Records(drop.NotRetried), "record"), seen.Topic)
	s.events.add(&s.now, warning, "The brokers report that %s.", evidence)
	return fmt.Sprintf("No retry has come for %s. The brokers now report that %s. "+
		"In a cluster of yours, health warns, and `holdfast producer list` names the client.", units.Duration(dropTimeout), evidence), nil
}
