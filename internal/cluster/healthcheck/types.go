package healthcheck

import (
	"errors"
	"fmt"
	"strings"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// Cluster is the observed cluster state on which health checks are based. The partitions of a topic must be
// adjacent in Partitions.
type Cluster struct {
	Brokers []Broker
	// Controllers lists the voters. It is empty if the cluster does not report them or has no active controller.
	Controllers []Controller
	// NoController is true if the cluster's metadata response names no controller.
	NoController bool
	Partitions   []Partition
	// Unanswered lists, as sentences, the information that was requested from the cluster but not received.
	Unanswered []string
	// Foreign is true if the brokers are not Holdfast brokers, so that only partition information is available.
	Foreign bool
}

// Broker describes a broker as seen from outside, together with the status that it reports. StateOf interprets it.
type Broker struct {
	ID      kafka.BrokerID
	Address string // Address is empty if the broker has never registered.
	Fenced  bool   // Fenced is true if the controller has fenced the broker.
	// Silent explains why the broker's status could not be obtained. It is nil if the broker reported its status.
	Silent error
	// Listens is true if something that may be the broker accepts connections at its address. It is tested only for
	// brokers that are fenced, are relayed or report no status. For an unlisted one, it is true only if the
	// connection was left in silence.
	Listens bool
	// IsRunning is true if a fenced broker that listens has answered this command, directly or through another member.
	IsRunning bool
	// PassedLastProbe is true if a fenced broker has passed another member's last probe, which may be seconds old. It
	// is false if the broker has left this command's connection open in silence.
	PassedLastProbe bool
	// LookupError is the error with which the DNS lookup of the broker's host name has failed, or "". It is set only
	// where Listens is tested.
	LookupError string
	// Relayed is true if the broker did not answer at its address, but reported its status through another broker.
	Relayed bool
	// Unlisted is true if the broker is not advertised to clients, so that only other brokers can reach it.
	Unlisted bool
	// LacksListener is true if the broker is not advertised because it lacks the listener through which the cluster
	// was queried.
	LacksListener bool
	// Impostor names the other server that replies at this broker's advertised address, or is empty if there is
	// none.
	Impostor string
	// Facts is what the broker states about itself.
	brokerfacts.Facts
	// Peer is the address at which other brokers reach this broker, or "" if unknown.
	Peer string
	// Rack is the broker's broker.rack, or "" if it is unset or unknown.
	Rack string
	// NeverVotes is true if the broker runs with process.roles=broker.
	NeverVotes bool
	// OnlyController is true if the member is only a controller and holds no partitions.
	OnlyController bool
	// UnadvertisedAddress is an address at which a server replies although no broker advertises it. It is looked up
	// only if nothing listens at this broker's advertised address.
	UnadvertisedAddress string
	// Checks holds the findings that the broker reports, without the checks that have passed.
	Checks []finding.Finding
	// NoController is true if the broker knows of no active controller. Voters is the number of voters in the
	// metadata quorum.
	NoController bool
	Voters       int
}

// name returns how messages refer to the member, such as "broker 1" or "controller 1".
func (b Broker) name() string {
	if b.OnlyController {
		return fmt.Sprintf("controller %d", b.ID)
	}
	return fmt.Sprintf("broker %d", b.ID)
}

// ErrNoAnswer means that a broker may accept connections but does not reply to requests.
var ErrNoAnswer = errors.New("it does not answer")

// ControllerLagMax is how many metadata entries a voter may lag and still count as caught up.
const ControllerLagMax = 100

// Controller describes a voter of the metadata quorum.
type Controller struct {
	ID      kafka.BrokerID
	Address string // Address is empty if the member was removed from the cluster.
	Up      bool
	Behind  bool // Behind is true if the voter has not caught up with the metadata log.
	// Stranded is true if the voter was removed from the cluster, and no other member can take over its vote.
	Stranded bool
}

// Partition holds the observed state of a partition. Fields that no broker has reported keep their zero values.
type Partition struct {
	kafka.TopicPartition
	Leader        kafka.BrokerID    // Leader is kafka.NoBroker if there is none.
	Epoch         kafka.LeaderEpoch // Epoch is the leader epoch, or -1 if it is unknown.
	Replicas, ISR []kafka.BrokerID
	Arriving      []kafka.BrokerID // Arriving lists the replicas that a reassignment is adding as replacements for others.
	MinISR        int              // MinISR is 0 if unknown.
	Electable     []kafka.BrokerID // Electable lists the replicas outside the ISR that may become leader.
	// Misplaced lists, while there is no leader, the replicas that could be elected if their brokers ran on their own data directories.
	Misplaced []kafka.BrokerID
	// Refused names the error with which the leader answers a write with acks=all, or is empty.
	Refused string
	// RefusesFor describes the group in retention.groups whose unread records make the leader reject producers. It
	// is empty otherwise.
	RefusesFor string
	FullDisks  []kafka.BrokerID // FullDisks are the brokers whose disks cause that refusal.
	// Suspended is true if the leader refuses writes because it has lost contact with the controller and may have
	// been replaced.
	Suspended bool
	Waiting   int // Waiting counts the writes that are waiting for replication.
	States    []Replica
	Deleted   bool // Deleted is true if the topic is deleted but can still be undeleted.
}

// Replica holds the observed state of one replica of a partition.
type Replica struct {
	Broker kafka.BrokerID
	InSync bool
	Lacks  int64  // Lacks is the replica's lag behind the leader in records. It is 0 if there is none or it is unknown.
	Silent error  // Silent explains why the broker did not report the replica's state.
	Fault  string // Fault explains why the broker does not serve the replica.
	// DiskFull is true if the broker has less free space than its reserve.
	DiskFull    bool
	BrokerState State
	HasReported bool // HasReported is true if the broker's report includes this replica.
}

// partitionsShown is the maximum number of partitions that one message lists.
const partitionsShown = 8

// partitionMessage formats a message about some partitions of a topic, as in "topic orders, partition 0,1: text".
func partitionMessage(topic string, partitions []kafka.PartitionIndex, text string) string {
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
