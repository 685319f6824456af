// Package session is a fetch session (KIP-227) as the broker that answers keeps it: what
// the client asks for, what it was told last, and so what is news to it. The session of a
// follower is kept in the same way as that of a consumer.
//
// It also decides how long a fetch is kept that finds too little, and what is worth an answer.
//
// What it is not: it reads no log, has no lock and does not know how many sessions there
// may be.
//
// # What a fetch looks at
//
// A session may have thousands of partitions of which a few change. So it has a list of those
// that are due: each of which there may be something to say, once. A fetch looks at these only.
// Four rules keep a partition from being forgotten:
//
//  1. It leaves the list before it is read. What changes from then on puts it there again.
//  2. It stays on the list until the client knows everything. After records or an error, that is
//     when the client has named its next position.
//  3. What a client names is on the list.
//  4. In a new session everything is.
//
// due.go lists the partitions that may have news; sample.go looks at the others, slowly.
package session

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Key names a partition within a session: by id, or by name for versions of the
// protocol without topic ids.
type Key struct {
	Name string
	ID   kafka.TopicIDPartition
}

// byID reports whether a version of Fetch names topics by their ids.
func byID(version int16) bool { return version >= 13 }

// KeyOf is the key of a partition that a request of some version names.
func KeyOf(version int16, name string, id kafka.TopicID, p int32) Key {
	k := Key{ID: kafka.TopicIDPartition{Partition: kafka.PartitionIndex(p)}}
	if byID(version) {
		k.ID.TopicID = id
	} else {
		k.Name = name
	}
	return k
}

// Wanted flattens the partitions that a request asks for.
func Wanted(q *wire.FetchRequest, version int16) []Want {
	n := 0
	for i := range q.Topics {
		n += len(q.Topics[i].Partitions)
	}
	out := make([]Want, 0, n)
	for i := range q.Topics {
		t := &q.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			out = append(out, Want{
				Key: KeyOf(version, t.Topic, t.TopicID, p.Partition), From: kafka.Offset(p.FetchOffset), LogStart: kafka.Offset(p.LogStartOffset), MaxBytes: int(p.PartitionMaxBytes),
				CurrentEpoch: kafka.LeaderEpoch(p.CurrentLeaderEpoch), LastFetchedEpoch: kafka.LeaderEpoch(p.LastFetchedEpoch),
			})
		}
	}
	return out
}

// forgotten lists the partitions that the session shall not have any more.
func forgotten(q *wire.FetchRequest, version int16) (list []Key) {
	for _, t := range q.ForgottenTopics {
		for _, p := range t.Partitions {
			list = append(list, KeyOf(version, t.Topic, t.TopicID, p))
		}
	}
	return list
}

// Want is one partition that a client asks for.
type Want struct {
	Key              Key
	From             kafka.Offset
	LogStart         kafka.Offset // of a follower
	MaxBytes         int
	CurrentEpoch     kafka.LeaderEpoch
	LastFetchedEpoch kafka.LeaderEpoch
}

// Answer is what there is to say of a partition.
type Answer struct {
	HighWatermark, LogStart kafka.Offset
	LastStable              kafka.Offset
	Everywhere, Wanted      kafka.Offset // for a follower of a compacted partition: see compaction.PeerState
	Code                    kafka.ErrorCode
	Bytes                   int  // of records
	Special                 bool // there is more to say than the above: it is always told
	// More: there may be another answer later though nobody tells of a change, because there
	// are records that found no room, or some that are not committed yet.
	More bool
	// Pushed: the follower learns everything in another way, and the other fields mean nothing.
	Pushed bool
}

// Partition is what a session remembers of one.
type Partition struct {
	Want Want
	told bool // the client has been told the last answer
	last Answer
	// given is the offset from which the last answer had its records.
	given kafka.Offset

	// Source is where the owner hears of changes, nil where he does not yet.
	Source    Source
	at        int  // its place in Session.all
	due       bool // on the session's list
	forgotten bool // not in the session any more
	mailed    bool // in the mailbox, and guarded with it
}

// Source tells of the changes of one partition.
type Source interface {
	// Close ends that: the partition is not in the session any more.
	Close()
}

// Knows reports whether the client knows an answer already; but for the high watermark: or
// all of it except a high watermark that has moved.
func (p *Partition) Knows(a Answer) (all, butHighWatermark bool) {
	if a.Pushed {
		return true, true
	}
	known := p.told && a.Bytes == 0 && a.Code == kafka.ErrNone && !a.Special && p.last.Code == kafka.ErrNone && p.last.LogStart == a.LogStart
	marks := p.last.HighWatermark == a.HighWatermark && p.last.LastStable == a.LastStable
	return known && marks && p.last.Everywhere == a.Everywhere && p.last.Wanted == a.Wanted, known
}

// IsSettled reports whether the client has had an answer without an error to where it is, or to an earlier position.
func (p *Partition) IsSettled() bool { return p.told && p.last.Code == kafka.ErrNone }

// LastAnswer returns what the client was told last.
func (p *Partition) LastAnswer() Answer { return p.last }

// AsksAgain reports whether the last answer had the records that are asked for. Who asks for
// them again could perhaps not use them.
func (p *Partition) AsksAgain() bool { return p.last.Bytes > 0 && p.given == p.Want.From }

// Session is the memory of one session: the client names its partitions once and then
// only what changes.
type Session struct {
	epoch   int32 // expected in the next request; 0 until the first answer
	byID    bool  // made by a version with topic ids
	index   map[Key]*Partition
	all     []*Partition // in no order that means anything
	due     []*Partition // in the order in which they are read
	looking []*Partition // what due was when the last look began; its room is used again

	sampled time.Time // when Sample returned some last
	next    int       // in all, before the next one to be sampled
	suspect *Partition
}

// New makes a session for the partitions that a request of some version asks for.
func New(version int16, wanted []Want) *Session {
	s := &Session{byID: byID(version), index: make(map[Key]*Partition, len(wanted))}
	for _, w := range wanted {
		s.set(w)
	}
	return s
}

// Len is the number of partitions.
func (s *Session) Len() int { return len(s.index) }

// Continue takes the next request of the session, which says what has changed. A request
// out of turn changes nothing.
func (s *Session) Continue(q *wire.FetchRequest, version int16) kafka.ErrorCode {
	switch {
	case s.epoch != q.SessionEpoch:
		return kafka.ErrInvalidFetchSessionEpoch
	case s.byID != byID(version):
		return kafka.ErrFetchSessionTopicIDError
	}
	for _, w := range Wanted(q, version) {
		s.set(w)
	}
	s.forget(forgotten(q, version))
	return kafka.ErrNone
}

func (s *Session) forget(keys []Key) {
	for _, k := range keys {
		p := s.index[k]
		if p == nil {
			continue
		}
		last := len(s.all) - 1
		s.all[p.at] = s.all[last]
		s.all[p.at].at = p.at
		s.all[last] = nil
		s.all = s.all[:last]
		delete(s.index, k)
		if p.end(); p == s.suspect {
			s.suspect = nil
		}
	}
	if len(keys) > 0 {
		s.due = slices.DeleteFunc(s.due, func(p *Partition) bool { return p.forgotten })
	}
}

func (p *Partition) end() {
	p.forgotten = true
	if p.Source != nil {
		p.Source.Close()
	}
}

// Close ends the session: nobody tells it of changes any more.
func (s *Session) Close() {
	for _, p := range s.all {
		p.end()
	}
}

// set adds or changes a partition. One that is asked for in another epoch, or from
// further back, is told everything again: a follower waits for the answer to its
// position, also where there is nothing new.
func (s *Session) set(w Want) {
	p := s.index[w.Key]
	if p == nil {
		p = &Partition{Want: w, at: len(s.all)}
		s.index[w.Key] = p
		s.all = append(s.all, p)
	}
	p.told = p.told && p.Want.CurrentEpoch == w.CurrentEpoch && p.Want.From <= w.From
	p.Want = w
	s.addDue(p)
}
