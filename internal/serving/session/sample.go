package session

import "time"

// A fetch session slowly samples the partitions for which no change was signalled. This is a safety net: if a bug
// lost a notification, the partition would otherwise never be fetched again.

const (
	sampleEvery = time.Second
	// samplePass is the largest number of samples that it takes to cover all partitions of a session. At one sample
	// per second, that is about a quarter of an hour.
	samplePass = 1000
)

// Sample returns a few partitions for which no change was signalled, in rotation and at most once per sampleEvery.
// It must be called during a scan. The result `unheard` is a partition that was passed to Suspect and for which no
// notification has arrived since.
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

// Suspect records that a sampled partition had changed without a notification. Usually the notification is just
// about to arrive. Otherwise the next Sample reports the partition.
func (s *Session) Suspect(p *Partition) { s.suspect = p }
