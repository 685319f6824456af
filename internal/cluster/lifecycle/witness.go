package lifecycle

import (
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Witness is what one broker has seen of the ends of others, and what follows from it:
// what the quorum's member here is told, what is reported to whoever leads, and whom to
// ask whether it lives after all. It decides and does nothing itself. It has no lock.
type Witness struct {
	seen   map[kafka.BrokerID]*sighting
	number uint64
}

// sighting is a connection that ended, and the next one that was refused.
type sighting struct {
	number uint64            // an answer to a question about an earlier one says nothing
	epoch  kafka.BrokerEpoch // the incarnation that is gone, or an earlier one
	// told: the member here was told that this node does not lead any more.
	told bool
	// answered: some process of the node has answered since; it may lead.
	answered bool
	// alive: it is the same incarnation, or whoever leads has found it alive.
	alive bool
}

// Question asks a broker whether it lives.
type Question struct {
	Broker kafka.BrokerID
	Number uint64 // of what was seen
}

// Report is a death to be told to whoever leads the quorum.
type Report struct {
	Broker kafka.BrokerID
	Epoch  kafka.BrokerEpoch
}

// CanGo reports whether a death can be told to who leads the quorum now. Where this node does,
// the word of another broker is missing, or the end of the session.
func (r Report) CanGo(self, leader kafka.BrokerID) bool {
	return leader != kafka.NoBroker && leader != r.Broker && leader != self
}

// ErrAlive answers a report: the broker's listener is there.
const ErrAlive = kafka.ErrDuplicateBrokerRegistration

// Examine finds the broker of whose death another one has told this one, which leads the
// quorum. It then has to be refused a connection here, too. An error answers the report.
func (r Report) Examine(image *meta.Image, self, reporter kafka.BrokerID) (*meta.Broker, error) {
	b := image.Broker(r.Broker)
	switch {
	case b == nil || b.Epoch != r.Epoch || b.Fenced:
		return nil, kafka.ErrStaleBrokerEpoch // it is known, or was another incarnation
	case image.Broker(reporter) == nil || reporter == r.Broker || r.Broker == self:
		return nil, kafka.ErrInvalidRequest
	}
	return b, nil
}

const (
	// reportPause is how soon a report or a question is repeated.
	reportPause = 25 * time.Millisecond
	// watchPause is how often one looks without a reason, also after connections to the other
	// brokers.
	watchPause = time.Second
)

// Pause is how soon one looks again at what a witness has to say, where so much of it has to be
// said again.
func Pause(left int) time.Duration {
	if left > 0 {
		return reportPause
	}
	return watchPause
}

// Saw notes that nobody listens where the broker was, and that its connection has ended.
func (w *Witness) Saw(id kafka.BrokerID, epoch kafka.BrokerEpoch) {
	if w.seen == nil {
		w.seen = make(map[kafka.BrokerID]*sighting)
	}
	w.number++
	next := &sighting{number: w.number, epoch: epoch}
	if old := w.seen[id]; old != nil {
		next.epoch, next.told = max(epoch, old.epoch), old.told
	}
	w.seen[id] = next
}

// Questions are to be asked until each is answered: a broker that answers a question
// which was asked after its end was seen has not ended. Whatever else comes from it may
// have been under way when it died.
func (w *Witness) Questions() (list []Question) {
	for _, id := range w.ids() {
		if s := w.seen[id]; !s.answered {
			list = append(list, Question{id, s.number})
		}
	}
	return list
}

// Answered notes that a process of the broker's node has answered, and which incarnation
// it is.
func (w *Witness) Answered(q Question, epoch kafka.BrokerEpoch) {
	if s := w.seen[q.Broker]; s != nil && s.number == q.Number {
		s.answered, s.alive = true, s.alive || epoch == s.epoch
	}
}

// Reported takes the answer to a report. False: it has to be said again.
func (w *Witness) Reported(r Report, answer kafka.ErrorCode) bool {
	switch answer {
	case kafka.ErrNone, kafka.ErrStaleBrokerEpoch:
		return true
	case ErrAlive:
		if s := w.seen[r.Broker]; s != nil && s.epoch == r.Epoch {
			s.alive = true
		}
		return true
	}
	return false
}

// Tell says of whom the member of the quorum here has to be told that it is gone, and of
// whom that it is there again. leader is who leads as far as that member knows.
func (w *Witness) Tell(leader kafka.BrokerID) (gone, back []kafka.BrokerID) {
	for _, id := range w.ids() {
		switch s := w.seen[id]; {
		case s.answered && s.told:
			s.told = false
			back = append(back, id)
		case !s.answered && leader == id:
			s.told = true
			gone = append(gone, id)
		}
	}
	return gone, back
}

// Reports are the deaths that the metadata does not show. They are repeated until it does,
// or the broker is found alive. What is settled is forgotten.
func (w *Witness) Reports(image *meta.Image, leader kafka.BrokerID) (list []Report) {
	for _, id := range w.ids() {
		s, b := w.seen[id], image.Broker(id)
		if b != nil && b.Epoch == s.epoch && !b.Fenced && !s.alive {
			list = append(list, Report{id, s.epoch})
			continue
		}
		// While nobody else leads, the member here may wait for the broker's answer.
		if s.answered && !s.told || leader != kafka.NoBroker && leader != id {
			delete(w.seen, id)
		}
	}
	return list
}

func (w *Witness) ids() []kafka.BrokerID { return slices.Sorted(maps.Keys(w.seen)) }
