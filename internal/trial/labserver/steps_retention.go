package labserver

import (
	"fmt"
	"time"

	"holdfast/internal/platform/units"
	"holdfast/internal/trial/labcluster"
)

const (
	readerGroup = "billing"
	// retention is the topic's retention time in the lab. It stands in for the seven days of a real topic.
	retention = 5 * time.Second
	// absence is how long the consumer stays stopped. It is long enough for several retention checks.
	absence = 3 * retention
)

func writeAndCommit(s *labSession) (string, error) {
	// Wait for the consumer before writing. The first group in a cluster has to wait for its coordinator, and
	// records must not expire meanwhile.
	if err := s.await(fastPace, "the reader has found its group", isRead); err != nil {
		return "", err
	}
	err := writeAndRead(s, 3, relaxedPace)
	return fmt.Sprintf("The reader has %s. It is a consumer of the group %s: it commits how far it has come, and goes on from there.",
		recordsText(numbersOf(s.now.Reader.Records)), readerGroup), err
}

func leaveAndWrite(s *labSession) (string, error) {
	if err := s.do(labcluster.Action{Verb: labcluster.StopReader}); err != nil {
		return "", err
	}
	if err := s.await(normal, "the reader has stopped", func(p *labcluster.Snapshot) bool { return p.Reader.Away }); err != nil {
		return "", err
	}
	if err := s.write(3); err != nil {
		return "", err
	}
	err := s.await(relaxedPace, "all brokers have the records", func(p *labcluster.Snapshot) bool { return p.Writer.Idle && allInSync(p) })
	return fmt.Sprintf("The reader has stopped after record %d. The writer goes on, and %d records are acknowledged.",
		lastOf(s.now.Reader.Records), s.now.Count.Acknowledged), err
}

// outwaitRetention advances simulated time until no broker has a record, or until the duration `absence` has
// passed. It returns the elapsed time and the numbers of the records that the leader still has.
func outwaitRetention(s *labSession) (took time.Duration, left []int, err error) {
	began := s.now.At
	err = s.await(fastPace, "the retention is over", func(p *labcluster.Snapshot) bool {
		return p.At-began >= absence || p.All(func(b labcluster.Broker) bool { return len(b.Records) == 0 })
	})
	return s.now.At - began, numbersOf(s.now.Broker(s.now.Partition.Leader).Records), err
}

func stayAway(s *labSession) (string, error) {
	took, left, err := outwaitRetention(s)
	text := fmt.Sprintf("The topic keeps records for %s, and %s have passed. ", units.Duration(retention), units.Duration(took))
	if len(left) == 0 {
		return text + "Retention has deleted them all. Like Apache Kafka's, it does not ask whether anybody has read them.", err
	}
	return text + fmt.Sprintf("The leader still has %s: retention waits until the group has committed them.", recordsText(left)), err
}

func returnAndWrite(s *labSession) (string, error) {
	if err := s.do(labcluster.Action{Verb: labcluster.StartReader}); err != nil {
		return "", err
	}
	err := writeAndRead(s, 1, relaxedPace)
	text := fmt.Sprintf("The reader has asked for what follows its last commit. In all, it has got %s.",
		recordsText(numbersOf(s.now.Reader.Records)))
	if lost := s.now.Count.Lost; len(lost) > 0 {
		return text + fmt.Sprintf(" Acknowledged and never read: %s.", recordsText(lost)), err
	}
	return text + " It has missed nothing.", err
}

func awaitDeletion(s *labSession) (string, error) {
	_, left, err := outwaitRetention(s)
	if len(left) > 0 {
		return fmt.Sprintf("The leader still has %s.", recordsText(left)), err
	}
	return "The group has committed every record, so retention has deleted them, and the disks are free again.", err
}
