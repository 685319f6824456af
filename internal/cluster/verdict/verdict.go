package verdict

import (
	"fmt"
	"strings"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
)

// Severity is what a reason means for the cluster.
type Severity int

const (
	// Warning: it stops nothing yet, or a broker of an older version could not be asked.
	Warning Severity = iota
	// Unknown: an answer is missing, so the cluster is not known to be healthy.
	Unknown
	// Problem: the cluster is not healthy.
	Problem
)

// Reason is something that an operator should know.
type Reason struct {
	Severity Severity
	Text     string
}

// Check is something that a broker has looked at in itself.
type Check struct {
	Name   string
	OK     bool   // it is no reason to send nobody here
	Reason string // why not; with OK, a warning or empty
	Damage bool   // with OK: the broker serves, and the cluster is not healthy
	Cause  Cause  // rules read it through Found
	// Subject is what it is about, where several brokers can find the same. Health says that once.
	Subject string
}

// Cluster is what a verdict goes by. Partitions of one topic stand together.
type Cluster struct {
	Brokers     []Broker
	Controllers []Controller // those that vote; none: the cluster does not say which, or nobody leads
	// NoController: the cluster names none to its clients.
	NoController bool
	Partitions   []Partition
	// Unanswered says what the cluster was asked and has not told, each as a sentence.
	Unanswered []string
	// Foreign: the brokers are not Holdfast's, and tell only of their partitions.
	Foreign bool
}

// Broker is a broker from outside, and what it says of itself.
type Broker struct {
	ID      kafka.BrokerID
	Address string // empty: it has never been here
	Fenced  bool   // the controller does not count on it
	Silent  string // why it does not say how it is; empty: it does
	Listens bool   // somebody takes connections at its address; asked of those that are fenced or silent
	Older   bool   // it runs a version that may be out of reach for no fault of its own
	// Unlisted: clients are not told of it, so that only other brokers can reach it.
	Unlisted bool
	// LacksListener: it is unlisted because it does not have the listener where the cluster was asked.
	LacksListener bool
	// Impostor is who else answers at its address; empty: nobody.
	Impostor string
	// Access has the settings on access in its file; none: it does not tell.
	Access map[string]string
	// Peer is where other brokers reach it; empty: nobody tells.
	Peer string
	// Rack is its broker.rack; empty: it has none, or nobody tells.
	Rack string
	// NeverVotes: it runs with process.roles=broker.
	NeverVotes bool
	// OnlyController: it holds no partitions.
	OnlyController bool
	// Instead is an address where somebody answers that no broker names; asked where nobody
	// listens at its own.
	Instead string
	Checks  []Check
	LeftOut LeftOut // in the partitions that it leads
	// Links are its own that are not sound, and those to fenced members.
	Links []reach.Link
	// ScrubAgeSeconds is the longest time for which one of its closed segments may not have been checked; nil: it does not tell.
	ScrubAgeSeconds *float64
	// NoController: it knows nobody who leads the metadata quorum, which has so many voters.
	NoController bool
	Voters       int
}

// name is what a reason calls it.
func (b Broker) name() string {
	if b.OnlyController {
		return fmt.Sprintf("controller %d", b.ID)
	}
	return fmt.Sprintf("broker %d", b.ID)
}

// Paused is why a broker is silent that takes connections, if at all, and does not answer.
const Paused = "it does not answer"

// Controller is a member that votes on metadata.
type Controller struct {
	ID      kafka.BrokerID
	Address string // empty: it was removed
	Up      bool
	Behind  bool // it has not caught up
	// Stranded: it was removed, and no other member can take its vote.
	Stranded bool
}

// Partition is what is known of a partition. Where nobody tells, fields stay empty.
type Partition struct {
	kafka.TopicPartition
	Leader        kafka.BrokerID // kafka.NoBroker: none
	Replicas, ISR []kafka.BrokerID
	Arriving      []kafka.BrokerID // a move adds them in the place of others
	MinISR        int              // 0: not known
	Electable     []kafka.BrokerID // may lead besides those in sync
	RefusesFor    string           // the group of retention.groups for which the leader refuses producers, in words
	Suspended     bool             // the leader takes no writes: it hears no controller, and another may lead
	Waiting       int              // writes that wait for replicas
	States        []Replica
	Deleted       bool // its topic is, and can still come back
}

// Replica is what is known of one replica of a partition.
type Replica struct {
	Broker kafka.BrokerID
	InSync bool
	Lacks  int64  // records of the leader's; 0: none, or not known
	Down   bool   // its broker does not run
	Silent string // why its broker does not tell
	Fault  string // why it does not serve
}

// partitionsShown is how many partitions one line names.
const partitionsShown = 8

// line says something of some partitions of a topic.
func line(topic string, partitions []kafka.PartitionIndex, text string) string {
	which := joined(partitions[:min(partitionsShown, len(partitions))], ",")
	if more := len(partitions) - partitionsShown; more > 0 {
		which += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("topic %s, partition %s: %s", topic, which, text)
}

func joined[T ~int32](list []T, separator string) string {
	text := make([]string, len(list))
	for i, id := range list {
		text[i] = fmt.Sprint(id)
	}
	return strings.Join(text, separator)
}
