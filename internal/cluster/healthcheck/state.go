package healthcheck

import (
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
)

// State is what a command or the console has concluded about a broker or a controller.
type State int

// These are the states. In those before Fenced, the broker is unfenced and may be serving other clients.
const (
	Serving State = iota
	RefusesClient
	WrongAddress
	Unreachable
	Unresolved
	Unknown
	Fenced
	FencedUnresolved
	Unresponsive
	Down
)

// wordings has a row for each state. A line follows the broker's name, and takes its address and the evidence. The advice is
// for brokers that are out, and takes their names.
var wordings = [...]struct {
	word, advice string
	kind         *finding.Kind
	line         string
}{
	Serving: {word: "serving"},
	RefusesClient: {"refusing this client", "", finding.ClientRefused, "(%[1]s) answers the other brokers, but not this client. " +
		"Test TLS and the login with `holdfast doctor connect`. Also check max.connections.per.ip, the quota " +
		"connection_creation_rate, and any proxy"},
	WrongAddress: {"not at its address", "", finding.AddressTaken, "tells clients to connect to %s, but %s answers there, so they cannot " +
		"reach the partitions that it leads. Correct its advertised.listeners, or the port mapping"},
	Unreachable: {"unreachable", "", finding.AddressUnreachable, "tells clients to connect to %s, but nothing answers there. %s"},
	Unresolved: {"unresolved", "", finding.NameUnresolved, "tells clients to connect to %s, but the DNS lookup of that name fails here " +
		"(%s). Connected clients may still work. Check the DNS; if the name has never resolved for clients, correct advertised.listeners"},
	Unknown: {"unknown", "", finding.NotChecked, "has not reported its state: %[2]s"},
	Fenced: {"fenced", "read the log of %s; restart a broker that is frozen or stays fenced", finding.BrokerFenced,
		"(%s) %s. Read its log before you replace its disk"},
	FencedUnresolved: {"unresolved", "check the DNS, and whether the process of %s runs", finding.NameUnresolved, "(%s) is fenced, and " +
		"the DNS lookup of that name fails here (%s). Check the DNS, and whether its process runs"},
	Unresponsive: {"unresponsive", "restart %s if that lasts", finding.BrokerUnresponsive,
		"(%[1]s) accepts connections but does not answer: it is paused, overloaded, or down behind a load balancer"},
	Down: {risk.Stopped.Word, risk.Stopped.Advice, finding.BrokerDown, "(%s) is down: %s"},
}

// IsOut reports whether the broker is known to store no records and to cast no vote now.
func (s State) IsOut() bool { return s >= Fenced }

// String returns the word for the state, which can follow "broker 1 is".
func (s State) String() string { return wordings[s].word }

// Outage returns the word and the advice for a state that is out.
func (s State) Outage() risk.Outage { return risk.Outage{Word: s.String(), Advice: wordings[s].advice} }

// StateOf returns the state of a broker, and the evidence that its description quotes. The first case that applies wins.
func StateOf(b Broker) (_ State, evidence string) {
	isGone := b.Silent != nil && !b.Listens
	switch {
	case b.Unlisted && b.Listens && !b.Counts():
		return Unresponsive, ""
	case b.Fenced && b.Unlisted:
		return Down, "the others do not hear from it"
	case b.Fenced && !b.Listens && b.LookupError != "":
		return FencedUnresolved, b.LookupError
	case b.Fenced && !b.Listens && b.Impostor != "":
		return Down, "it is fenced, and " + b.Impostor + " answers at its address. Check its advertised.listeners before you start it"
	case b.Fenced && !b.Listens:
		return Down, "nothing answers there"
	case b.Fenced && b.IsRunning:
		return Fenced, "is running, but fenced: it has not caught up yet, or the controller does not hear from it"
	case b.Fenced && b.PassedLastProbe:
		return Fenced, "is fenced and has not answered, but passed another broker's last probe: it may be starting, or have just stopped"
	case b.Fenced:
		return Unresponsive, ""
	case b.Unlisted && b.Silent != nil: // A failed connection says nothing, because only other brokers need to reach it.
		return Unknown, b.Silent.Error()
	case b.Impostor != "" && !isGone:
		return WrongAddress, b.Impostor
	case b.LookupError != "" && !b.Listens:
		return Unresolved, b.LookupError
	case isGone && b.UnadvertisedAddress != "":
		return Unreachable, "If it is the broker at " + b.UnadvertisedAddress +
			", set its advertised.listeners to an address that clients can reach; if not, it is down"
	case isGone:
		return Down, "nothing answers there"
	case errors.Is(b.Silent, ErrNoAnswer):
		return Unresponsive, ""
	case b.Silent != nil:
		return Unknown, b.Silent.Error()
	case b.Relayed && b.Listens:
		return RefusesClient, ""
	case b.Relayed:
		return Unreachable, "The broker is running: check its advertised.listeners and the firewall"
	}
	return Serving, ""
}

// State returns the broker's state.
func (b Broker) State() State {
	state, _ := StateOf(b)
	return state
}

// StateWithoutProbe returns the state of a broker to whose address the caller has made no test connection.
func StateWithoutProbe(fenced bool, silent error) State {
	return Broker{Fenced: fenced, Silent: silent, Listens: !fenced}.State()
}

// Counts reports whether the broker may count for an ISR or a majority: it is unfenced, and has reported its status,
// possibly through another broker. Nothing is known of a broker that neither counts nor is out.
func (b Broker) Counts() bool { return !b.Fenced && b.Silent == nil }

// isUnavailable reports whether the broker is out, or no request has reached it because of its name or its address.
func (b Broker) isUnavailable() bool {
	state := b.State()
	return state.IsOut() || !b.Counts() && (state == Unresolved || state == Unreachable) ||
		state == WrongAddress && errors.Is(b.Silent, ErrNoAnswer)
}

// isOutOfReach reports whether the broker may be running, but no request has reached it because of its name or its address.
func (b Broker) isOutOfReach() bool { return b.isUnavailable() && !b.State().IsOut() }

// IsOutOfReach reports whether no broker was reached at its advertised address, although all may be running. Further
// requests would only fail for the same reason.
func (c *Cluster) IsOutOfReach() bool {
	return len(c.Brokers) > 0 && !slices.ContainsFunc(c.Brokers, func(b Broker) bool { return !b.isOutOfReach() })
}

// describe returns the finding about a broker that is not serving, with `who` as its subject.
func (b Broker) describe(who string) finding.Finding {
	state, evidence := StateOf(b)
	return wordings[state].kind.New(who + " " + fmt.Sprintf(wordings[state].line, b.Address, evidence))
}
