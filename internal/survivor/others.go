package survivor

import (
	"fmt"

	"holdfast/internal/kafka"
)

// State is what a broker of the old metadata has turned out to be.
type State uint8

// The states, in the order of their weight: a broker with several addresses has the last one that any of them shows.
const (
	// Silent: nothing of this cluster answers. That proves nothing.
	Silent State = iota
	// Leaderless: it runs, and knows no controller that leads.
	Leaderless
	// Locked: it runs, and cannot be asked without its secret.
	Locked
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
}

// Needless refuses a recovery while the cluster works, or may: it would end the brokers that have newer records.
func Needless(answers []Answer) error {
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
		return refuse("the cluster may work: %s says that broker %d leads its controllers. %s. If broker %d is lost for good, stop %s first",
			at, most.Leader, rejoin, most.Leader, at)
	case Locked:
		return refuse("the cluster may work: %s runs, and cannot be asked without the brokers' secret. "+
			"Name its file with --broker-secret-file, or stop that broker first", at)
	}
	return nil
}
