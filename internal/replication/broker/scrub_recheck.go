package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// formerRotPerTick is read however slow the scrub is, and while it is off: health reports such a segment until it is read.
const formerRotPerTick = 8 << 20

// rotSpot has the topic's id in the place of its name, which changes when it is deleted and may then be another topic's.
func rotSpot(p *partition.Partition, place log.ScrubPlace) datadir.ScrubSpot {
	id := kafka.TopicPartition{Topic: p.ID().TopicID.String(), Partition: p.ID().Partition}
	return datadir.ScrubSpot{TopicPartition: id, ScrubPlace: place}
}

// partitionOf finds that of a rotSpot; nil: it is not open here.
func (b *Broker) partitionOf(spot datadir.ScrubSpot) *partition.Partition {
	id, err := kafka.ParseUUID(spot.Topic)
	if err != nil {
		return nil
	}
	p, _ := b.ByID(kafka.TopicID(id), spot.Partition)
	return p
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
	p, segment := s.b.partitionOf(*at), at.Segment
	if p != nil {
		read, _ = s.compare(p, p.Log().Recheck, &at.ScrubPlace, maxBytes)
	}
	if p == nil || at.Segment != segment {
		s.rechecks = s.rechecks[1:]
		s.b.rechecked.Add(1)
	}
	return read
}

// formerRot is what the run before knew of, and this one has not read again. The rechecks begin with it.
func (b *Broker) formerRot() []datadir.ScrubSpot {
	return b.scrubMark.Rot[min(int(b.rechecked.Load()), len(b.scrubMark.Rot)):]
}

func (s *scrub) recheckFormerRot(ctx context.Context) {
	for read := int64(0); read < formerRotPerTick && len(s.b.formerRot()) > 0 && ctx.Err() == nil; {
		read += s.recheck(scrubStep)
	}
}

// recheckNow reads the former rot of a partition for somebody who has to know what that lacks.
func (b *Broker) recheckNow(ctx context.Context, p *partition.Partition) error {
	for _, spot := range b.formerRot() {
		for at := spot.ScrubPlace; at.Segment == spot.Segment && b.partitionOf(spot) == p; {
			var err error
			at, _, err = p.Log().Recheck(at, scrubStep)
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
func (b *Broker) Suspect() (spots []datadir.ScrubSpot) {
	former := b.formerRot() // first: a recheck notes what it finds before it counts
	if len(former) == 0 {
		return nil
	}
	counted := b.knownRot()
	for _, spot := range former {
		spot.Block = 0
		p := b.partitionOf(spot)
		if p == nil || slices.Contains(counted, spot) {
			continue
		}
		if served, _ := b.ServedByID(p.ID().TopicID, p.ID().Partition); served != nil {
			counted = append(counted, spot)
			spots = append(spots, datadir.ScrubSpot{TopicPartition: topicPartition(p), ScrubPlace: spot.ScrubPlace})
		}
	}
	return spots
}

// knownRot are the segments in which this run has found rot that is not mended.
func (b *Broker) knownRot() (spots []datadir.ScrubSpot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key := range b.mu.corrupt {
		name, _, ok := logfile.ParseName(path.Base(key.file))
		if p, _ := b.ByID(key.id.TopicID, key.id.Partition); p != nil && ok {
			spots = append(spots, rotSpot(p, log.ScrubPlace{Segment: name.Base}))
		}
	}
	return spots
}

// rotSpots are the places of the rot that is known, and of what is still to be looked at again.
func (s *scrub) rotSpots() []datadir.ScrubSpot {
	spots := append(s.b.knownRot(), s.rechecks...)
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
