package logins

import "holdfast/internal/protocol/kafka"

const (
	// loginShare is the part of the processor that passwords may take, one in so many: after a
	// restart all clients come back at once, and heartbeats must not wait.
	loginShare = 4
	// turnsMax is the most of either kind at once. What is being looked at counts as a wrong
	// password, and an address has ten of these for a user: its programs log in as one, all at once.
	turnsMax = 4
)

// turns bound how many logins compute at once. There is one in it for each that does.
type turns chan struct{}

// turnsOf is what a login with a mechanism has to wait for; nil: nothing. Looking at a token costs
// little, and may wait for the keys.
func (l *Logins) turnsOf(mechanism string) turns {
	switch mechanism {
	case kafka.Plain:
		return l.plain
	case kafka.ScramSHA256, kafka.ScramSHA512:
		return l.scram
	}
	return nil
}

// Enter waits for a turn to compute a step of a login, which Leave ends. It is false when the client has gone meanwhile.
func (l *Logins) Enter(mechanism string, gone <-chan struct{}) bool {
	t := l.turnsOf(mechanism)
	if t == nil {
		return true
	}
	select {
	case t <- struct{}{}:
		return true
	case <-gone:
		return false
	}
}

// Leave ends a turn.
func (l *Logins) Leave(mechanism string) {
	if t := l.turnsOf(mechanism); t != nil {
		<-t
	}
}
