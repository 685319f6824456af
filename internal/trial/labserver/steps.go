package labserver

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/labcluster"
)

// failuresShown is how many failed produce attempts a step waits for when it demonstrates failing writes.
const failuresShown = 3

// writeAndRead writes records and waits until the consumer has read them.
func writeAndRead(s *labSession, records int, p pace) error {
	if err := s.write(records); err != nil {
		return err
	}
	return s.await(p, "the records are acknowledged and read", isRead)
}

func writeThree(s *labSession) (string, error) {
	if err := writeAndRead(s, 3, relaxedPace); err != nil {
		return "", err
	}
	if err := s.await(relaxedPace, "all brokers have the records", allInSync); err != nil {
		return "", err
	}
	return fmt.Sprintf("The writer sends each record to the leader, broker %d, and the two followers copy it from there. "+
		"The leader has acknowledged %d records: it has promised the writer that they are safe.",
		s.now.Partition.Leader, s.now.Count.Acknowledged), nil
}

func isolateLeader(s *labSession) (string, error) {
	leader := s.now.Partition.Leader
	return fmt.Sprintf("Nothing gets from broker %d to its followers any more, and nobody has noticed yet. "+
		"A busy network does the same for a moment.", leader), s.do(labcluster.Action{Verb: labcluster.Isolate, Broker: leader})
}

// writeAlone writes a record to the isolated leader. It returns once the leader has either acknowledged the record
// or is holding the response back.
func writeAlone(s *labSession) (string, error) {
	leader, number := s.now.Partition.Leader, s.now.Count.Acknowledged+1
	if err := s.write(1); err != nil {
		return "", err
	}
	err := s.await(slow, "the leader has the record on its disk", func(p *labcluster.Snapshot) bool {
		b := p.Broker(leader)
		return lastOnDisk(b) == number && (p.Writer.Idle || b.Waiting > 0)
	})
	if s.now.Writer.Idle {
		return fmt.Sprintf("Record %d is acknowledged, although only broker %d has it. The writer has asked for no more (acks=1), "+
			"and the topic allows that, as Apache Kafka does. The writer now forgets the record.", number, leader), err
	}
	return fmt.Sprintf("Broker %d has record %d on its disk, and does not acknowledge it: it waits for its followers, "+
		"even for a writer that asks for less (acks=1). So the writer keeps the record.", leader, number), err
}

func killLeader(s *labSession) (string, error) {
	old, pending := s.now.Partition.Leader, s.now.Writer.Pending
	if err := s.do(labcluster.Action{Verb: labcluster.Kill, Broker: old}); err != nil {
		return "", err
	}
	err := s.await(normal, "another broker leads", func(p *labcluster.Snapshot) bool {
		return p.Broker(p.Partition.Leader).Role == labcluster.Leader && p.Writer.Idle
	})
	next := s.now.Broker(s.now.Partition.Leader)
	text := fmt.Sprintf("The followers have noticed that broker %d is silent, and broker %d leads now.", old, next.ID)
	if pending > 0 {
		return text + fmt.Sprintf(" Record %d had no acknowledgement, so the writer has sent it again, with success.", pending), err
	}
	return text + fmt.Sprintf(" Its log ends with record %d. The writer was told that record %d is safe, and does not send it again.",
		lastOf(next.Records), s.now.Count.Acknowledged), err
}

// writeLast writes one more record to reveal any loss: the consumer then finds a later record where a lost one
// should be.
func writeLast(s *labSession) (string, error) {
	err := writeAndRead(s, 1, relaxedPace)
	text := fmt.Sprintf("The reader has read the log again from its start, and finds %s.", recordsText(numbersOf(s.now.Reader.Records)))
	if lost := s.now.Count.Lost; len(lost) > 0 {
		return text + fmt.Sprintf(" Acknowledged and lost: %s.", recordsText(lost)), err
	}
	return text + " Every acknowledged record is there.", err
}

func bringBack(s *labSession) (string, error) {
	i := slices.IndexFunc(s.now.Brokers, func(b labcluster.Broker) bool { return b.State == labcluster.Killed })
	if i < 0 {
		return "", fmt.Errorf("%w: no broker is dead", errStuck)
	}
	before := s.now.Brokers[i]
	if err := s.do(labcluster.Action{Verb: labcluster.Repair}); err != nil {
		return "", err
	}
	err := s.await(normal, "all brokers are in sync", allInSync)
	if gone := goneFrom(before, s.now.Brokers[i]); len(gone) > 0 {
		return fmt.Sprintf("Broker %d still had %s. But a follower's log must be the same as the leader's, "+
			"so it has removed the last copy.", before.ID, recordsText(gone)), err
	}
	return fmt.Sprintf("Broker %d has made its log the same as the new leader's, and is in sync again.", before.ID), err
}

func killFollower(s *labSession) (kafka.BrokerID, error) {
	i := slices.IndexFunc(s.now.Brokers, func(b labcluster.Broker) bool { return b.Role == labcluster.Follower })
	if i < 0 {
		return kafka.NoBroker, fmt.Errorf("%w: no broker follows", errStuck)
	}
	id := s.now.Brokers[i].ID
	return id, s.do(labcluster.Action{Verb: labcluster.Kill, Broker: id})
}

func killOneAndWrite(s *labSession) (string, error) {
	id, err := killFollower(s)
	if err != nil {
		return "", err
	}
	err = writeAndRead(s, 1, normal)
	return fmt.Sprintf("Broker %d no longer counts as in sync, so the leader does not wait for it. "+
		"There are %d replicas and %d are needed, so record %d is acknowledged.",
		id, len(s.now.Partition.InSync), s.now.Partition.MinInSync, s.now.Count.Acknowledged), err
}

func killOtherAndWrite(s *labSession) (string, error) {
	if _, err := killFollower(s); err != nil {
		return "", err
	}
	if err := s.write(1); err != nil {
		return "", err
	}
	err := s.await(normal, "the write has an end", func(p *labcluster.Snapshot) bool {
		return p.Writer.Idle || p.Writer.Attempts > failuresShown
	})
	if s.now.Writer.Idle {
		return fmt.Sprintf("Record %d is acknowledged with a single replica.", s.now.Count.Acknowledged), err
	}
	w := s.now.Writer
	return fmt.Sprintf("With only one replica in sync, the leader refuses writes. The writer has failed %d times with record %d, "+
		"last because %s. It keeps the record, and tries again.", w.Attempts-1, w.Pending, w.Failure), err
}

func bringBackForWriter(s *labSession) (string, error) {
	if err := s.do(labcluster.Action{Verb: labcluster.Repair}); err != nil {
		return "", err
	}
	err := s.await(normal, "the writer has its acknowledgement", func(p *labcluster.Snapshot) bool { return isRead(p) && allInSync(p) })
	return fmt.Sprintf("Record %d is acknowledged at attempt %d. The brokers recognise a record that is sent again, "+
		"and the reader finds %s. The outage has cost time, and no record.",
		s.now.Count.Acknowledged, s.now.Writer.Attempts, recordsText(numbersOf(s.now.Reader.Records))), err
}

func writeAndBlackOut(s *labSession) (string, error) {
	if err := s.write(1); err != nil {
		return "", err
	}
	if err := s.await(slow, "the record is acknowledged", func(p *labcluster.Snapshot) bool { return p.Writer.Idle }); err != nil {
		return "", err
	}
	number := s.now.Count.Acknowledged
	var synced []kafka.BrokerID
	for _, b := range s.now.Brokers {
		if lastOnDisk(b) == number {
			synced = append(synced, b.ID)
		}
	}
	had := "No broker had it on its disk yet: they had left that to the operating system, for later."
	if len(synced) > 0 {
		had = fmt.Sprintf("Before that, %s had waited until their disks had it (fsync).", brokersText(synced))
	}
	return fmt.Sprintf("Record %d is acknowledged. %s Now all that was only in memory is gone.", number, had),
		s.do(labcluster.Action{Verb: labcluster.Blackout})
}

func powerOn(s *labSession) (string, error) {
	epoch := s.now.Partition.Epoch
	if err := s.do(labcluster.Action{Verb: labcluster.Repair}); err != nil {
		return "", err
	}
	err := s.await(normal, "the brokers are back", func(p *labcluster.Snapshot) bool {
		return p.IsStranded() || p.Partition.Epoch > epoch && allInSync(p)
	})
	if s.now.IsStranded() {
		return "The brokers are back, and know that they may have lost records. Holdfast does not hide that: " +
			"it elects no leader until an operator decides.", err
	}
	leader := s.now.Broker(s.now.Partition.Leader)
	return fmt.Sprintf("The brokers have read their disks. Broker %d leads, with %s. Nobody had to help.",
		leader.ID, recordsText(numbersOf(leader.Records))), err
}

func force(s *labSession) (string, error) {
	if !s.now.IsStranded() {
		return "There is a leader, and nothing to decide.", nil
	}
	if err := s.do(labcluster.Action{Verb: labcluster.Recover}); err != nil {
		return "", err
	}
	err := s.await(normal, "there is a leader", allInSync)
	leader := s.now.Broker(s.now.Partition.Leader)
	return fmt.Sprintf("An operator does this with `holdfast topic recover`. Broker %d leads, with %s.",
		leader.ID, recordsText(numbersOf(leader.Records))), err
}
