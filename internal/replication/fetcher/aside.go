package fetcher

import (
	"cmp"
	"slices"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

// What a fetch beside the session asks for at most: the connection has more to
// carry.
const (
	asidePartitionBytes = 256 << 10
	asideResponseBytes  = 1 << 20
	asidePartitions     = 1000
)

// aside fetches, outside of the session, what must not wait until the parked fetch
// of the session comes back: partitions that have entered an epoch, or whose time
// after an error has come. Whoever drives its lane owns it.
type aside struct {
	l        *leader
	ask      Ask
	list     []wanted
	asked    map[*follower]partition.FetchPosition
	request  wire.FetchRequest
	response wire.FetchResponse
	answers  []answer
}

// next implements steps.
func (s *aside) next(now time.Time) (*Ask, time.Duration) {
	if wait, ok := s.compose(now); !ok {
		return nil, wait
	}
	s.ask = Ask{Call: peer.Call{Key: wire.KeyFetch, Version: fetchVersion, Request: &s.request, Response: &s.response}, Limit: callMax,
		Bytes: int(s.request.MaxBytes)}
	return &s.ask, 0
}

// compose makes a request of the followers that wait, if the session cannot take
// them.
func (s *aside) compose(now time.Time) (wait time.Duration, ok bool) {
	l := s.l
	broker := l.f.o.Epoch()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.mu.parked || broker < 0 {
		return noHurry, false // compose of the session pokes
	}
	ready := l.takeLocked(now, false)
	s.list = s.list[:0]
	clear(s.asked)
	for i, n := range ready {
		if i >= asidePartitions {
			l.waitLocked(n, now, n.calm)
		} else if pos, ok := l.positionLocked(n, now); ok {
			s.list = append(s.list, wanted{n, pos, kafka.NoOffset})
			s.asked[n] = pos
		}
	}
	if len(s.list) == 0 {
		return l.nextLocked(now), false
	}
	l.mu.beside = true
	slices.SortFunc(s.list, byID)
	topics := s.request.Topics[:0]
	s.request.Default() // no session, and no wait
	s.request.ReplicaState = wire.FetchRequestReplicaState{ID: int32(l.f.o.Self), Epoch: int64(broker)}
	l.f.o.describeSelf(&s.request)
	s.request.MaxBytes = int32(min(asideResponseBytes, l.f.budget.baseShare()))
	each := min(asidePartitionBytes, cmp.Or(l.f.o.PartitionBytes, asidePartitionBytes))
	s.request.Topics = appendTopics(topics, s.list, partitionLimits{usual: each, busy: each})
	return 0, true
}

// take implements steps.
func (s *aside) take(err error) time.Duration {
	l := s.l
	if err == nil && s.response.ErrorCode != 0 {
		err = kafka.ErrorCode(s.response.ErrorCode)
	}
	s.answers = s.answers[:0]
	if err == nil {
		l.f.stats.Fetches.Add(1)
		s.answers = l.resolve(s.answers, &s.response, s.asked)
		for i := range s.answers {
			l.apply(&s.request, &s.answers[i], false)
		}
	} else {
		l.f.stats.Lost.Add(1)
	}
	l.noteAside(s.answers)
	s.giveBack()
	clear(s.answers)
	dropRecords(&s.response)
	l.session.wake()
	return 0
}

// giveBack lets those wait that got no answer.
func (s *aside) giveBack() {
	l, now := s.l, s.l.clock().Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.beside = false
	for _, w := range s.list {
		if w.n.place == beside {
			l.punishLocked(w.n, now)
		}
	}
}
