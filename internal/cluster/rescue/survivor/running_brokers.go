package survivor

import (
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// State is the result of querying a broker from the old metadata before a cluster recovery.
type State uint8

// These are the values of State, in increasing order of significance. A broker with several addresses gets the
// highest state found at any of them.
const (
	// Silent means that no broker of this cluster replies at the address. It does not prove that the broker is
	// down.
	Silent State = iota
	// Waiting means that the broker runs but does not take part in the quorum, such as one on an outdated data
	// directory that waits for the cluster to work without it.
	Waiting
	// Leaderless means that the broker runs and knows of no active controller.
	Leaderless
	// Locked means that the broker runs, but cannot be queried without the brokers' shared secret.
	Locked
	// Refuses means that the broker belongs to a different founding (recovery generation) of the cluster, which
	// cannot be shown to be a later one, or that it refuses the connection for an unknown reason.
	Refuses
	// Follows means that the broker names another node as the active controller, or that it seems to be the active
	// controller itself but has not confirmed that with a majority.
	Follows
	// Recovered means that the broker belongs to a later founding: the cluster has already been recovered.
	Recovered
	// Leads means that the broker is the active controller, and has confirmed that a majority of the voters follows
	// it.
	Leads
)

// Answer is the result of querying one broker address before a cluster recovery.
type Answer struct {
	Broker   kafka.BrokerID // Broker is the broker to which the address belonged.
	Address  string
	State    State
	Leader   kafka.BrokerID // Leader is the active controller. It is set for the states Follows and Leads.
	Founding kafka.Founding // Founding identifies the later recovery. It is set for the state Recovered.
	Reason   string         // Reason is the broker's error message. It is set for the state Refuses.
	// Vote is the id of the broker's data directory, if that directory belongs to a voter. It is used for the state
	// Leaderless. A broker on a new disk has no vote.
	Vote kafka.DirectoryID
}

// CheckClusterDown returns an error if the cluster works or might work, because a recovery would then exclude
// brokers that have newer records. `voters` is the number of voters. With 0 the number is unknown, and a single
// running voter is treated as a possible majority.
func CheckClusterDown(answers []Answer, voters int) error {
	var most Answer
	for _, a := range answers {
		if a.State > most.State {
			most = a
		}
	}
	const rejoin = "Start this broker with --bootstrap instead, and it copies what it lacks. " +
		"To read a backup beside the cluster, use --as-copy"
	at := fmt.Sprintf("the broker at %s", most.Address)
	switch most.State {
	case Leads:
		return refuse("the cluster works: broker %d at %s leads a majority of its controllers, and a recovery would exclude them. %s",
			most.Leader, most.Address, rejoin)
	case Recovered:
		return refuse("the cluster was already recovered from another directory, and %s runs it: add this one with --join %s",
			at, most.Founding)
	case Follows:
		return refuse("the cluster may work: %s says that broker %d leads its controllers. %s. "+
			"If broker %d is lost for good, stop %s first",
			at, most.Leader, rejoin, most.Leader, at)
	case Refuses:
		return refuse("the cluster may have been recovered from another directory, and a second recovery would end it: %s answers %q. "+
			"Add this directory to it with --join, name the brokers' secret with --broker-secret-file, or stop that broker first",
			at, most.Reason)
	case Locked:
		return refuse("the cluster may work: %s runs, and cannot be asked without the brokers' secret. "+
			"Name its file with --broker-secret-file, or stop that broker first", at)
	}
	if running := votersAt(answers); len(running) > voters/2 {
		return refuse("the cluster may work soon: the controllers at %s run, are a majority, and have no leader yet. "+
			"Wait for their election, and check that they reach each other. If they can never elect one, stop them first",
			strings.Join(running, " and "))
	}
	return nil
}

// votersAt returns one address for each voter that is running without an active controller.
func votersAt(answers []Answer) (addresses []string) {
	counted := map[kafka.DirectoryID]bool{}
	for _, a := range answers {
		if a.State == Leaderless && !a.Vote.IsZero() && !counted[a.Vote] {
			counted[a.Vote] = true
			addresses = append(addresses, a.Address)
		}
	}
	return addresses
}
