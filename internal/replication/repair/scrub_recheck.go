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
	// suspectsPerTick is the number of bytes read per tick from segments that were corrupt before the restart. It
	// applies even if the scrub is slow or disabled, because health checks report such a segment until it is
	// verified.
	suspectsPerTick = 8 << 20
	// suspectsRetry is the delay before the next attempt when none of the suspect segments can be read.
	suspectsRetry = 10 * time.Second
)

// corruptSpot returns the ScrubSpot for a position in a partition's log, with the topic id in place of the topic
// name. The name changes when the topic is deleted, and another topic may then reuse it.
func corruptSpot(p *partition.Partition, place log.ScrubPlace) datadir.ScrubSpot {
	id := kafka.TopicPartition{Topic: p.ID().TopicID.String(), Partition: p.ID().Partition}
	return datadir.ScrubSpot{TopicPartition: id, ScrubPlace: place}
}

// partitionOf returns the partition of a spot that corruptSpot made, or nil and an error code if that partition is
// not open on this broker.
func (b *Repairer) partitionOf(spot datadir.ScrubSpot) (*partition.Partition, kafka.ErrorCode) {
	id, err := kafka.ParseUUID(spot.Topic)
	if err != nil {
		return nil, kafka.ErrUnknownTopicID
	}
	return b.host.ByID(kafka.TopicID(id), spot.Partition)
}

// scheduleRecheck makes the scrub verify a repaired segment again from the given position, because the segment may
// have more corruption.
func (s *scrub) scheduleRecheck(p *partition.Partition, place log.ScrubPlace) {
	if spot := corruptSpot(p, place); !slices.Contains(s.rechecks, spot) {
		s.rechecks = append(s.rechecks, spot)
	}
}

// recheck verifies about maxBytes of the first segment that is scheduled for a recheck, and returns the number of
// bytes read.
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

// suspects returns the segments that the previous process knew to be corrupt and that this process has not verified
// again yet.
func (b *Repairer) suspects() []datadir.ScrubSpot {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.suspect
}

// setSuspects replaces the list of suspect segments. The list must not be modified afterwards.
func (b *Repairer) setSuspects(list []datadir.ScrubSpot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.suspect = list
}

// recheckSuspects continues to verify the segments that were corrupt before the restart. A segment that cannot be
// read moves to the end of the list.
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

// recheckSuspect verifies the next part of one suspect segment. If the log is assigned to this broker but is not
// open, the result is readFailed, so the segment stays suspect.
func (s *scrub) recheckSuspect(at *datadir.ScrubSpot) (read int64, found finding) {
	switch p, code := s.b.partitionOf(*at); {
	case p != nil:
		return s.compare(p, p.Log().Recheck, &at.ScrubPlace, ScrubStep)
	case code == kafka.ErrKafkaStorageError:
		return 0, readFailed
	}
	return 0, logEnded
}

// recheckNow immediately verifies those segments of a partition that were corrupt before the restart. It is for
// callers that need to know all of the partition's corrupt ranges.
func (b *Repairer) recheckNow(ctx context.Context, p *partition.Partition) error {
	for _, spot := range b.suspects() {
		of, _ := b.partitionOf(spot)
		for at := spot.ScrubPlace; at.Segment == spot.Segment && of == p; {
			var err error
			at, _, err = p.Log().Recheck(at, ScrubStep)
			if corruptErr, is := errors.AsType[*log.CorruptionError](err); is {
				b.noteCorrupt(p, corruptErr)
			} else if err = cmp.Or(err, ctx.Err()); err != nil {
				return fmt.Errorf("segment %d was corrupt before the restart, and is not read again yet; ask again later: %w",
					spot.Segment, err)
			}
		}
	}
	return nil
}

// Suspect returns the segments that were corrupt before the last restart and have not been verified again yet. It
// omits segments that Corrupt returns.
func (b *Repairer) Suspect() (spots []datadir.ScrubSpot) {
	// Read the suspects first. A recheck records corruption before it removes the suspect, so this order misses no
	// segment.
	former := b.suspects()
	if len(former) == 0 {
		return nil
	}
	counted := b.corruptSegments()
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

// corruptSegments returns the segments in which this process has found corruption that is not repaired yet.
func (b *Repairer) corruptSegments() (spots []datadir.ScrubSpot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key := range b.mu.corrupt {
		name, _, ok := logfile.ParseName(path.Base(key.file))
		if p, _ := b.host.ByID(key.id.TopicID, key.id.Partition); p != nil && ok {
			spots = append(spots, corruptSpot(p, log.ScrubPlace{Segment: name.Base}))
		}
	}
	return spots
}

// spotsToStore returns the positions to verify again after a restart: known corruption, suspect segments and
// scheduled rechecks. The list is sorted and has at most datadir.ScrubSpotsMax entries.
func (s *scrub) spotsToStore() []datadir.ScrubSpot {
	spots := slices.Concat(s.b.corruptSegments(), s.b.suspects(), s.rechecks)
	slices.SortFunc(spots, compareSpots)
	spots = slices.Compact(spots)
	return spots[:min(len(spots), datadir.ScrubSpotsMax)]
}

// storeIfSpotsChanged stores the scrub progress at once if the set of corrupt or suspect segments has changed. If
// it waited for the periodic write, a crash could forget new corruption or report repaired corruption again.
func (s *scrub) storeIfSpotsChanged() {
	isSameSegment := func(a, b datadir.ScrubSpot) bool {
		return a.TopicPartition == b.TopicPartition && a.Segment == b.Segment
	}
	if !slices.EqualFunc(s.spotsToStore(), s.offered, isSameSegment) {
		s.store()
	}
}
