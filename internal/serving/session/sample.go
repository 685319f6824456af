package session

import "time"

// A slow look at partitions that are not due. There is nothing new to say of them, unless somebody
// has changed one and told nobody. Without this look such a partition would be forgotten for good.

const (
	sampleEvery = time.Second
	// samplePass is how many samples there are until every partition has had its turn: about a
	// quarter of an hour.
	samplePass = 1000
)

// Sample returns a few partitions that are not due, in turn, and seldom more than none. It is called
// during a look. unheard is one that Suspect was called for, and of which nobody has told since.
func (s *Session) Sample(now time.Time) (list []*Partition, unheard *Partition) {
	if now.Sub(s.sampled) < sampleEvery {
		return nil, nil
	}
	s.sampled = now
	for range min(len(s.all), 1+len(s.all)/samplePass) {
		s.next = (s.next + 1) % len(s.all)
		if p := s.all[s.next]; !p.due {
			list = append(list, p)
		}
	}
	unheard, s.suspect = s.suspect, nil
	return list, unheard
}

// Suspect notes that there was something to say of a partition that was not due. As a rule it is
// being told at this moment.
func (s *Session) Suspect(p *Partition) { s.suspect = p }
