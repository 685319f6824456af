package session

import "holdfast/internal/protocol/kafka"

// ChangeKind is a bit set that classifies a partition's change by how soon a waiting fetch must report it.
type ChangeKind uint8

const (
	// Urgent is a change that completes a waiting fetch at once, such as new records or a leader change.
	Urgent ChangeKind = 1 << iota
	// HighWatermarkMoved means that only the high watermark has advanced. The response may briefly wait for
	// records; see Wait.
	HighWatermarkMoved
)

// Mailbox holds the partitions of a fetch session that have changed since the last Drain, each at most once. Many
// goroutines add to it, so its owner must guard it with a lock.
type Mailbox struct {
	list    []*Partition
	kinds   ChangeKind // The union of the change kinds in the list.
	awaited ChangeKind // The change kinds that a fetch is waiting for, or 0 if none is waiting.
}

// Put records that a partition has changed, and reports whether the waiting fetch must be woken. It must be called
// after the change has become visible to readers.
func (m *Mailbox) Put(p *Partition, n ChangeKind) (wake bool) {
	if !p.mailed {
		p.mailed = true
		m.list = append(m.list, p)
	}
	m.kinds |= n
	if wake = m.awaited&n != 0; wake {
		m.awaited = 0
	}
	return wake
}

// Drain appends the changed partitions to dst, and empties the mailbox.
func (m *Mailbox) Drain(dst []*Partition) []*Partition {
	for _, p := range m.list {
		p.mailed = false
	}
	dst = append(dst, m.list...)
	clear(m.list)
	m.list, m.kinds, m.awaited = m.list[:0], 0, 0
	return dst
}

// Await registers that a fetch waits for the change kinds in n. It returns false if such a change is already
// pending.
func (m *Mailbox) Await(n ChangeKind) bool {
	if m.kinds&n != 0 {
		return false
	}
	m.awaited = n
	return true
}

// BeginScan returns the partitions that a fetch has to read, in order: those that were already due, and then those
// in `mail`, which come from the Mailbox. The caller must call EndScan afterwards.
func (s *Session) BeginScan(mail []*Partition) []*Partition {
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

// ReadResult is the result of reading one partition for a fetch.
type ReadResult struct {
	Partition *Partition
	Answer    Answer
	Included  bool // True if the partition is included in the response, should one be sent.
}

// EndScan finishes the scan that BeginScan started. If `answered` is true, it advances the session epoch and
// records what the response told the client. A partition stays due for the next scan while it has more to report.
// Partitions that returned records move to the end, so that a full response does not starve the others.
func (s *Session) EndScan(seen []ReadResult, answered bool) {
	for _, p := range s.looking {
		p.due = false
	}
	if answered {
		s.epoch = kafka.NextSessionEpoch(s.epoch)
		for i := range seen {
			if x := &seen[i]; x.Included {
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

// MarkAllDue makes the next fetch read every partition of the session. It is used after a change for which
// partitions send no notification, such as a change of ACLs.
func (s *Session) MarkAllDue() {
	for _, p := range s.all {
		s.addDue(p)
	}
}
