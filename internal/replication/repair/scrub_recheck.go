package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

const (
	// suspectsPerTick is read however slow the scrub is, and while it is off: health reports such a segment until it is read.
	suspectsPerTick = 8 << 20
	// suspectsRetry is the pause when none of them can be read.
	suspectsRetry = 10 * time.Second
)

// rotSpot has the topic's id in the place of its name, which changes when it is deleted and may then be another topic's.
func rotSpot(p *partition.Partition, place log.ScrubPlace) datadir.ScrubSpot {
	id := kafka.TopicPartition{Topic: p.ID().TopicID.String(), Partition: p.ID().Partition}
	return datadir.ScrubSpot{TopicPartition: id, ScrubPlace: place}
}

// partitionOf finds that of a rotSpot; nil: it is not open here.
func (b *Repairer) partitionOf(spot datadir.ScrubSpot) (*partition.Partition, kafka.ErrorCode) {
	id, err := kafka.ParseUUID(spot.Topic)
	if err != nil {
		return nil, kafka.ErrUnknownTopicID
	}
	return b.host.ByID(kafka.TopicID(id), spot.Partition)
}

// again has the scrub look at a segment once more, from a place on: there may be more that is wrong.
func (s *scrub) again(p *partition.Partition, place log.ScrubPlace) {
	if spot := rotSpot(p, place); !slices.Contains(s.rechecks, spot) {
		s.rechecks = append(s.rechecks, spot)
	}
}

// recheck reads a little of the first of the rechecks, and returns how much.
func (s *scrub) recheck(maxBytes int64) (read int64) {
	at := &s.rechecks[0]
	p, _ := s.b.partitionOf(*at)
	segment := at.Segment
	if p != nil {
		read, _ = s.compare(p, p.Log().Recheck, &at.ScrubPlace, maxBytes)
	}
	if p == nil || at.Segment != segment {
		s.rechecks = s.rechecks[1:]
	}
	return read
}

// suspects are what the run before knew to be corrupt, and this one has not read again.
func (b *Repairer) suspects() []datadir.ScrubSpot {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.suspect
}

// setSuspects takes a list that nobody changes.
func (b *Repairer) setSuspects(list []datadir.ScrubSpot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.suspect = list
}

// recheckSuspects reads on in them. One that cannot be read stays, behind the others.
func (s *scrub) recheckSuspects(ctx context.Context) {
	now := s.b.o.Env.Clock.Now()
	for read := int64(0); read < suspectsPerTick && ctx.Err() == nil && !now.Before(s.suspectsDue); {
		list := s.b.suspects()
		if len(list) == 0 {
			return
		}
		at, rest := list[0], list[1:]
		n, found := s.recheckSuspect(&at)
		read += n
		switch {
		case found == readFailed:
			s.b.setSuspects(slices.Concat(rest, list[:1]))
			s.failures++
		case found == compared && at.Segment == list[0].Segment:
			s.b.setSuspects(slices.Concat([]datadir.ScrubSpot{at}, rest))
		default:
			s.b.setSuspects(rest)
		}
		if s.failures >= len(list) {
			s.failures, s.suspectsDue = 0, now.Add(suspectsRetry)
		}
	}
}

// recheckSuspect reads a step of one. A log that belongs here and is not open has not been read.
func (s *scrub) recheckSuspect(at *datadir.ScrubSpot) (read int64, found finding) {
	switch p, code := s.b.partitionOf(*at); {
	case p != nil:
		return s.compare(p, p.Log().Recheck, &at.ScrubPlace, ScrubStep)
	case code == kafka.ErrKafkaStorageError:
		return 0, readFailed
	}
	return 0, logEnded
}

// recheckNow reads the suspect segments of a partition for somebody who has to know what that lacks.
func (b *Repairer) recheckNow(ctx context.Context, p *partition.Partition) error {
	for _, spot := range b.suspects() {
		of, _ := b.partitionOf(spot)
		for at := spot.ScrubPlace; at.Segment == spot.Segment && of == p; {
			var err error
			at, _, err = p.Log().Recheck(at, ScrubStep)
			if rot, is := errors.AsType[*log.CorruptionError](err); is {
				b.noteCorrupt(p, rot)
			} else if err = cmp.Or(err, ctx.Err()); err != nil {
				return fmt.Errorf("segment %d was corrupt before the restart, and is not read again yet; ask again later: %w",
					spot.Segment, err)
			}
		}
	}
	return nil
}

// Suspect lists the segments that were corrupt before the start and are not read again yet, except those that Corrupt has.
func (b *Repairer) Suspect() (spots []datadir.ScrubSpot) {
	former := b.suspects() // first: a recheck notes what it finds before it counts
	if len(former) == 0 {
		return nil
	}
	counted := b.knownRot()
	for _, spot := range former {
		spot.Block = 0
		p, _ := b.partitionOf(spot)
		if p == nil || slices.Contains(counted, spot) {
			continue
		}
		if served, _ := b.host.ServedByID(p.ID().TopicID, p.ID().Partition); served != nil {
			counted = append(counted, spot)
			spots = append(spots, datadir.ScrubSpot{TopicPartition: topicPartition(p), ScrubPlace: spot.ScrubPlace})
		}
	}
	return spots
}

// knownRot are the segments in which this run has found rot that is not mended.
func (b *Repairer) knownRot() (spots []datadir.ScrubSpot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key := range b.mu.corrupt {
		name, _, ok := logfile.ParseName(path.Base(key.file))
		if p, _ := b.host.ByID(key.id.TopicID, key.id.Partition); p != nil && ok {
			spots = append(spots, rotSpot(p, log.ScrubPlace{Segment: name.Base}))
		}
	}
	return spots
}

// rotSpots are the places of the rot that is known, and of what is still to be looked at again.
func (s *scrub) rotSpots() []datadir.ScrubSpot {
	spots := slices.Concat(s.b.knownRot(), s.b.suspects(), s.rechecks)
	slices.SortFunc(spots, compareSpots)
	spots = slices.Compact(spots)
	return spots[:min(len(spots), datadir.ScrubSpotsMax)]
}

// storeChangedRot does not wait for the next stock: a crash would forget new rot, and bring back what has ended.
func (s *scrub) storeChangedRot() {
	isSameSegment := func(a, b datadir.ScrubSpot) bool {
		return a.TopicPartition == b.TopicPartition && a.Segment == b.Segment
	}
	if !slices.EqualFunc(s.rotSpots(), s.offered, isSameSegment) {
		s.store()
	}
}
