package statelog

import (
	"fmt"
	"iter"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// examplesMax is how many partitions a line names.
const examplesMax = 3

// Event is what has happened to a broker, or to some of its partitions.
type Event struct {
	Message   string
	Broker    kafka.BrokerID
	Reason    string
	Unplanned bool
}

// Line is an event with the partitions that it has affected, if any.
type Line struct {
	Event
	Partitions int
	Examples   []string // Examples names the first partitions, as in "orders/3".
}

// Summary collects lines until they are taken. The zero value is ready to use. It is not safe for concurrent use.
type Summary struct {
	lines []Line
	index map[Event]int
}

// Take returns the lines in the order in which their events first happened, and empties the summary.
func (s *Summary) Take() []Line {
	lines := s.lines
	*s = Summary{}
	return lines
}

// Add adds the changes of one metadata entry.
func (s *Summary) Add(d meta.Delta) {
	for _, id := range d.Brokers() {
		if message := brokerMessage(d.From().Broker(id), d.To().Broker(id)); message != "" {
			s.lineOf(Event{Message: message, Broker: id})
		}
	}
	for was, is := range changedPartitions(d) {
		for _, e := range partitionEvents(d, was, is) {
			line := s.lineOf(e)
			if line.Partitions++; len(line.Examples) < examplesMax {
				line.Examples = append(line.Examples, fmt.Sprintf("%s/%d", d.To().TopicByID(is.TopicID).PlainName(), is.Index))
			}
		}
	}
}

func (s *Summary) lineOf(e Event) *Line {
	if s.index == nil {
		s.index = map[Event]int{}
	}
	if _, known := s.index[e]; !known {
		s.index[e] = len(s.lines)
		s.lines = append(s.lines, Line{Event: e})
	}
	return &s.lines[s.index[e]]
}

// CountISRChanges returns how many ISRs have lost a replica, and how many have gained one, among the partitions that
// `leader` leads after the change. The removal of a replica by a reassignment does not count.
func CountISRChanges(d meta.Delta, leader kafka.BrokerID) (shrinks, expansions int64) {
	for was, is := range changedPartitions(d) {
		if is.Leader != leader {
			continue
		}
		if slices.ContainsFunc(was.ISR, func(id kafka.BrokerID) bool { return !is.InSync(id) && is.HasReplica(id) }) {
			shrinks++
		}
		if slices.ContainsFunc(is.ISR, func(id kafka.BrokerID) bool { return !was.InSync(id) }) {
			expansions++
		}
	}
	return shrinks, expansions
}

// changedPartitions yields the old and the new state of each partition that was neither created nor removed.
func changedPartitions(d meta.Delta) iter.Seq2[meta.Partition, meta.Partition] {
	return func(yield func(was, is meta.Partition) bool) {
		for _, id := range d.Partitions() {
			was, existed := d.From().Partition(id)
			if is, exists := d.To().Partition(id); existed && exists && !yield(was, is) {
				return
			}
		}
	}
}

func brokerMessage(was, is *meta.Broker) string {
	switch {
	case is == nil || is.IsExpected():
		return ""
	case was == nil || was.IsExpected():
		return "broker has registered for the first time"
	case was.Incarnation != is.Incarnation:
		return "broker has registered after a restart"
	case is.ShuttingDown && !was.ShuttingDown:
		return "broker begins a controlled shutdown"
	case was.Fenced && !is.Fenced:
		return "broker is live: it may join ISRs and lead partitions"
	}
	return ""
}

func partitionEvents(d meta.Delta, was, is meta.Partition) (events []Event) {
	for _, id := range was.ISR {
		if !is.InSync(id) {
			reason, unplanned := whyRemoved(d, is, id)
			events = append(events, Event{"ISR shrunk", id, reason, unplanned})
			if len(is.ISR) < is.MinISR && len(was.ISR) >= was.MinISR && is.Leader != kafka.NoBroker {
				events = append(events, Event{"ISR is below min.insync.replicas: writes are refused", id, reason, true})
			}
		}
	}
	for _, id := range is.ISR {
		if !was.InSync(id) {
			events = append(events, Event{Message: "ISR expanded", Broker: id})
		}
	}
	switch is.Leader {
	case was.Leader:
	case kafka.NoBroker:
		reason, unplanned := whyRemoved(d, is, was.Leader)
		events = append(events, Event{"partitions have lost their leader and are offline", was.Leader, reason, unplanned})
	default:
		events = append(events, Event{Message: "leader elected", Broker: is.Leader})
	}
	return events
}

// whyRemoved says what the metadata shows about why a broker has left the ISR of `p`, or has stopped leading it.
func whyRemoved(d meta.Delta, p meta.Partition, id kafka.BrokerID) (reason string, unplanned bool) {
	was, is := d.From().Broker(id), d.To().Broker(id)
	switch {
	case !p.HasReplica(id) || was == nil || is == nil:
		return "the replica was reassigned", false
	case slices.Contains(p.Lost, id):
		return "the replica may have lost records", true
	case was.ShuttingDown || is.ShuttingDown:
		return "controlled shutdown", false
	case was.Incarnation != is.Incarnation:
		return "the broker has restarted", true
	case is.Fenced:
		return "the broker is fenced", true
	case d.To().IsDemoted(id):
		return "the broker is demoted", true
	}
	return "the replica lags or cannot write; see that broker's log", true
}
