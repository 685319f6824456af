package reach

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// State is how a link is. The numbers travel between brokers.
type State int8

// The states.
const (
	Sound State = 0
	// Doubtful: it has not been tried yet, or its last probe has failed or is overdue.
	Doubtful State = 1
	// NoConnection: From cannot make a new connection to To.
	NoConnection State = 2
	// LosesLargePackets: small messages pass, and large ones from From do not arrive at To.
	LosesLargePackets State = 3
	// otherFault is one that only a newer version knows.
	otherFault State = 4
)

// Programs read these words.
var stateNames = [...]string{"sound", "doubtful", "no-connection", "loses-large-packets", "broken"}

// IsBroken is also true for a state that this version does not know.
func (s State) IsBroken() bool { return s != Sound && s != Doubtful }

// String is the state's name in JSON and in metrics.
func (s State) String() string {
	if s < Sound || s > otherFault {
		s = otherFault
	}
	return stateNames[s]
}

// MarshalText implements encoding.TextMarshaler.
func (s State) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *State) UnmarshalText(text []byte) error {
	*s = otherFault
	if at := slices.Index(stateNames[:], string(text)); at >= 0 {
		*s = State(at)
	}
	return nil
}

// Link is the way between two brokers. If it is broken, From and To are the direction that was seen to fail.
type Link struct {
	From  kafka.BrokerID `json:"from"`
	To    kafka.BrokerID `json:"to"`
	State State          `json:"state"`
}

// Pair is its ends.
func (l Link) Pair() Pair { return PairOf(l.From, l.To) }

// ShowsLife reports whether both ends have answered its last probe, at least with small messages.
func (l Link) ShowsLife() bool { return l.State == Sound || l.State == LosesLargePackets }

// Other is the end that is not this one.
func (l Link) Other(end kafka.BrokerID) kafka.BrokerID {
	if l.From == end {
		return l.To
	}
	return l.From
}

// String is a clause that names both ends.
func (l Link) String() string {
	switch l.State {
	case NoConnection:
		return fmt.Sprintf("broker %d cannot connect to broker %d", l.From, l.To)
	case LosesLargePackets:
		return fmt.Sprintf("large packets from broker %d do not arrive at broker %d", l.From, l.To)
	}
	return fmt.Sprintf("the link between %s is %s", l.Pair(), l.State)
}

// Advice is where to look for the cause.
func (l Link) Advice() string {
	if l.State == LosesLargePackets {
		return "check the MTU on the way between them"
	}
	return "check the firewall and the route between them, and their logs"
}
