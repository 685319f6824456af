package loginsvc

import "holdfast/internal/protocol/kafka"

const (
	// cpuDivisor limits password hashing to one in this many CPUs. All clients reconnect at once after a restart,
	// and their authentication must not delay heartbeats.
	cpuDivisor = 4
	// slotsMax is the maximum number of concurrent PLAIN checks, and of concurrent SCRAM checks. A check in
	// progress counts as a failed attempt, and a host may have only 50 of those per user. The limit keeps many
	// clients on one host that authenticate at once from being locked out.
	slotsMax = 4
)

// slots is a semaphore that limits concurrent authentication steps. The channel holds one element for each running
// step.
type slots chan struct{}

// slotsFor returns the semaphore for a SASL mechanism, or nil if the mechanism is not limited. OAUTHBEARER is not
// limited, because verifying a token is cheap and may block on fetching keys.
func (l *Logins) slotsFor(mechanism string) slots {
	switch mechanism {
	case kafka.Plain:
		return l.plain
	case kafka.ScramSHA256, kafka.ScramSHA512, kafka.GSSAPI:
		return l.scram
	}
	return nil
}

// Enter waits for a free slot to compute one authentication step. It returns false if the client disconnects first.
// Otherwise the caller must call Leave.
func (l *Logins) Enter(mechanism string, gone <-chan struct{}) bool {
	t := l.slotsFor(mechanism)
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

// Leave releases the slot that Enter acquired.
func (l *Logins) Leave(mechanism string) {
	if t := l.slotsFor(mechanism); t != nil {
		<-t
	}
}
