package survivor

import (
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// State is what a broker of the old metadata has turned out to be.
type State uint8

// The states, in the order of their weight: a broker with several addresses has the last one that any of them shows.
const (
	// Silent: nothing of this cluster answers. That proves nothing.
	Silent State = iota
	// Waiting: it runs and takes no part, like an older copy that waits for a cluster that works without it.
	Waiting
	// Leaderless: it runs, and knows no controller that leads.
	Leaderless
	// Locked: it runs, and cannot be asked without its secret.
	Locked
	// Refuses: it belongs to another founding of the cluster, which cannot be shown to be a later one.
	Refuses
	// Follows: it names another broker as the one that leads.
	Follows
	// Recovered: it belongs to a later founding of the cluster.
	Recovered
	// Leads: it has confirmed that a majority follows it.
	Leads
)

// Answer is what was found at the address of a broker.
type Answer struct {
	Broker   kafka.BrokerID // whose address it was
	Address  string
	State    State
	Leader   kafka.BrokerID // of Follows and Leads
	Founding kafka.Founding // of Recovered
	Reason   string         // of Refuses, in its own words
	// Vote is the directory that a Leaderless broker runs on, if that has a vote. A broker on a new disk has none.
	Vote kafka.DirectoryID
}

// Needless refuses a recovery while the cluster works, or may: it would end the brokers that have newer records.
// Voters is how many directories have a vote. With zero it is not known, and one that runs may be a majority.
func Needless(answers []Answer, voters int) error {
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

// votersAt has one address for each voter that runs.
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
