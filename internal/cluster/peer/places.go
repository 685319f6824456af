package peer

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

const (
	// toldMax bounds the addresses that other brokers have named, guessesMax how many of all
	// are tried in one attempt to connect.
	toldMax    = 100
	guessesMax = 8
)

// places is what is known of where brokers are. A broker is known by its proof: an address
// says only where to ask. Peers.mu guards it.
type places struct {
	// registered is what the metadata says, proven where a broker has proved itself last.
	registered, proven map[kafka.BrokerID]string
	// moved: the broker was not where the metadata has it, and proved itself elsewhere.
	moved map[kafka.BrokerID]bool
	// named is what the operator wrote, in order; told is what other members were started
	// with, the newest first.
	named, told []string
	// own are addresses at which this broker found itself.
	own map[string]bool
	met map[kafka.BrokerID]bool // that there is a connection, as told to the log
}

func newPlaces() places {
	return places{registered: make(map[kafka.BrokerID]string), proven: make(map[kafka.BrokerID]string),
		moved: make(map[kafka.BrokerID]bool), own: make(map[string]bool), met: make(map[kafka.BrokerID]bool)}
}

// register takes what the metadata says; empty: nothing any more.
func (p *places) register(broker kafka.BrokerID, address string) {
	if p.registered[broker] == address {
		return
	}
	delete(p.moved, broker)
	delete(p.registered, broker)
	if address != "" {
		p.registered[broker] = address
	}
}

// prove notes where a broker has proved itself. It reports whether that is news worth a line.
func (p *places) prove(broker kafka.BrokerID, address string) (news bool) {
	for b, a := range p.proven {
		if a == address && b != broker {
			p.forget(b)
		}
	}
	p.proven[broker] = address
	news = !p.met[broker]
	p.met[broker] = true
	return news
}

// forget notes that a broker is not where it was proven.
func (p *places) forget(broker kafka.BrokerID) {
	delete(p.proven, broker)
	delete(p.moved, broker)
}

// best is where the broker is, as far as is known; empty: nothing is.
func (p *places) best(broker kafka.BrokerID) string {
	if a := p.registered[broker]; a != "" && !p.moved[broker] {
		return a
	}
	return p.proven[broker]
}

// guesses are the addresses at which a broker may be that is not at the best one. Where
// another broker is connected, it is not. Of long lists each turn gives others.
func (p *places) guesses(broker kafka.BrokerID, turn int) []string {
	var list []string
	best := p.best(broker)
	add := func(a string) {
		if a != "" && a != best && !p.own[a] && !slices.Contains(list, a) && !p.taken(a, broker) {
			list = append(list, a)
		}
	}
	add(p.proven[broker])
	add(p.registered[broker])
	for _, a := range slices.Concat(p.named, p.told) {
		add(a)
	}
	if len(list) <= guessesMax {
		return list
	}
	from := turn * guessesMax % len(list)
	return slices.Concat(list[from:], list[:from])[:guessesMax]
}

func (p *places) taken(address string, broker kafka.BrokerID) bool {
	for b, a := range p.proven {
		if a == address && b != broker && p.met[b] {
			return true
		}
	}
	return false
}

// hear takes the addresses that another member was started with: a broker that has moved
// knows the new ones before anybody else does.
func (p *places) hear(addresses []string) {
	all := slices.Clone(addresses)
	for _, a := range p.told {
		if !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	p.told = all[:min(len(all), toldMax)]
}
