package session

import "holdfast/internal/protocol/kafka"

// News says what has changed of a partition, as far as a fetch that waits is concerned.
type News uint8

const (
	// Urgent is worth an answer at once: records, another leader, an end of something.
	Urgent News = 1 << iota
	// Mark is a high watermark that has moved. It may wait for records, see Wait.
	Mark
)

// Mailbox has the partitions of a session that have changed since it was emptied, each once.
// Those who change them fill it, from anywhere: its owner guards it, with a lock of its own.
type Mailbox struct {
	list    []*Partition
	news    News // of all that is in the list
	awaited News // what a fetch waits for; 0: none does
}

// Put notes that a partition has changed. It is called after the change can be seen, and reports
// whether to wake the fetch that waits.
func (m *Mailbox) Put(p *Partition, n News) (wake bool) {
	if !p.mailed {
		p.mailed = true
		m.list = append(m.list, p)
	}
	m.news |= n
	if wake = m.awaited&n != 0; wake {
		m.awaited = 0
	}
	return wake
}

// Empty appends the list to dst and begins another one.
func (m *Mailbox) Empty(dst []*Partition) []*Partition {
	for _, p := range m.list {
		p.mailed = false
	}
	dst = append(dst, m.list...)
	clear(m.list)
	m.list, m.news, m.awaited = m.list[:0], 0, 0
	return dst
}

// Await has Put tell of such news. It is false where there are some already.
func (m *Mailbox) Await(n News) bool {
	if m.news&n != 0 {
		return false
	}
	m.awaited = n
	return true
}

// Begin begins a look at what may have changed: the partitions that are due, and those that were
// in the mailbox. They are read in this order, and Looked ends the look.
func (s *Session) Begin(mail []*Partition) []*Partition {
	for _, p := range mail {
		if s.addDue(p); p == s.suspect {
			s.suspect = nil
		}
	}
	s.due, s.looking = s.looking[:0], s.due
	return s.looking
}

func (s *Session) addDue(p *Partition) {
	if !p.due && !p.forgotten {
		p.due = true
		s.due = append(s.due, p)
	}
}

// Seen is what a look has found at one partition.
type Seen struct {
	Partition *Partition
	Answer    Answer
	Told      bool // in the reply, if there is one
}

// Looked ends a look, and the request if it is answered now: the client will know what it is told.
// A partition stays due until there is nothing more to say of it. Those of which there are records
// in the reply come last the next time, so that a full reply does not starve the others.
func (s *Session) Looked(seen []Seen, answered bool) {
	for _, p := range s.looking {
		p.due = false
	}
	if answered {
		s.epoch = kafka.NextSessionEpoch(s.epoch)
		for i := range seen {
			if x := &seen[i]; x.Told {
				p := x.Partition
				p.told, p.last, p.given = true, x.Answer, p.Want.From
			}
		}
	}
	for _, served := range []bool{false, true} {
		for i := range seen {
			x := &seen[i]
			if known, _ := x.Partition.Knows(x.Answer); (!known || x.Answer.More) && served == (answered && x.Answer.Bytes > 0) {
				s.addDue(x.Partition)
			}
		}
	}
	clear(s.looking)
}

// Renew makes every partition due: something has changed that no partition tells of.
func (s *Session) Renew() {
	for _, p := range s.all {
		s.addDue(p)
	}
}
