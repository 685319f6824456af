package dispatch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/coordinator/queue"
	"holdfast/internal/coordinator/share"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

// Measured is a share-partition with its figures.
type Measured struct {
	Group, Topic string
	Partition    kafka.PartitionIndex
	wire.QueueFigures
}

// Survey measures the share-partitions of all groups that this broker coordinates, but for those of deleted topics.
func (d *Dispatcher) Survey(ctx context.Context) (list []Measured) {
	image, states := d.o.Image().Served(), d.o.Groups.AllShareStates()
	for i, figures := range d.Measure(ctx, states) {
		if t := image.TopicByID(states[i].TopicID); t != nil {
			list = append(list, Measured{states[i].Group, t.Name, states[i].Partition, figures})
		}
	}
	return list
}

// measuring is one request, and where its answers go.
type measuring struct {
	request wire.MeasureQueuesRequest
	places  []*wire.QueueFigures
	bytes   int
}

// byLeader makes the requests for each broker.
func (d *Dispatcher) byLeader(states []share.State, figures []wire.QueueFigures) map[kafka.BrokerID][]*measuring {
	image, requests := d.o.Image(), map[kafka.BrokerID][]*measuring{}
	for i := range states {
		x := &states[i]
		p, known := image.Partition(x.TopicIDPartition)
		if !known || p.Leader == kafka.NoBroker {
			continue
		}
		list := requests[p.Leader]
		if n := len(list); n == 0 || len(list[n-1].places) >= requestQueuesMax || list[n-1].bytes >= requestBytesMax {
			list = append(list, &measuring{})
			requests[p.Leader] = list
		}
		m := list[len(list)-1]
		m.places, m.bytes = append(m.places, &figures[i]), m.bytes+len(x.Group)+len(x.Stored)
		m.request.Queues = append(m.request.Queues, wire.MeasureQueuesRequestQueue{Group: x.Group, TopicID: x.TopicID,
			Partition: int32(x.Partition), Token: x.Token, State: x.Stored})
	}
	return requests
}

func (m *measuring) take(response wire.Message) {
	if answer, ok := response.(*wire.MeasureQueuesResponse); ok && len(answer.Queues) == len(m.places) {
		for i, place := range m.places {
			*place = answer.Queues[i]
		}
	}
}

// MeasureHere answers MeasureQueues. It may read the disk.
func (d *Dispatcher) MeasureHere(ctx context.Context, q *wire.MeasureQueuesRequest) *wire.MeasureQueuesResponse {
	out := &wire.MeasureQueuesResponse{Queues: make([]wire.QueueFigures, len(q.Queues))}
	for i := range q.Queues {
		x := &q.Queues[i]
		id := kafka.TopicIDPartition{TopicID: x.TopicID, Partition: kafka.PartitionIndex(x.Partition)}
		switch part := d.led(id); {
		case part == nil || ctx.Err() != nil:
		case len(x.State) == 0:
			d.begin(partitionKey{x.Group, id})
		default:
			out.Queues[i] = d.figures(partitionKey{x.Group, id}, part, x)
			out.Queues[i].Oldest = int64(oldest(part, &out.Queues[i]))
		}
	}
	return out
}

// figures go by the queue in memory. While the workers are away there is none, and the stored one is held against the log.
func (d *Dispatcher) figures(key partitionKey, part *partition.Partition, x *wire.MeasureQueuesRequestQueue) (out wire.QueueFigures) {
	d.mu.Lock()
	defer d.unlock()
	o := part.Offsets()
	var q *queue.Queue
	if p := d.partitions[key]; p != nil && p.term != nil {
		if p.term.lease.Has(x.Token) {
			q = p.term.lease.Queue()
		}
		if trouble, c := p.term.trouble(d.now()); c != nil {
			out.Trouble, out.Why = int8(trouble), c.why
		}
	}
	if q == nil {
		s, err := queue.Decode(x.State)
		if err != nil {
			return out
		}
		q = queue.Restore(s, epochEnd(part, s.Epoch), d.moment())
		q.Trim(o.LogStart)
	}
	f := q.Figures(o.HighWatermark)
	out.Known, out.Start, out.End = o.Leading && o.HighWatermark >= o.EpochStart, int64(q.Start()), int64(o.HighWatermark)
	out.Waiting, out.InFlight, out.Archiving = f.Waiting, f.InFlight, f.Archiving
	out.Accepted, out.DeadLetters, out.GivenUp, out.Expired = f.Accepted, f.DeadLetters, f.GivenUp, f.Expired
	return out
}

// oldest is the time of the first batch with an unfinished record. It reads a few headers at most.
func oldest(part *partition.Partition, f *wire.QueueFigures) kafka.Timestamp {
	from := max(kafka.Offset(f.Start), part.Offsets().LogStart)
	for range 8 {
		if f.Lag() == 0 {
			break
		}
		rng := part.Read(partition.ReadRequest{From: from, MinOne: true, CurrentEpoch: kafka.NoLeaderEpoch,
			LastFetchedEpoch: kafka.NoLeaderEpoch, Replica: kafka.NoBroker, Archives: true}).Range
		if rng.Source == nil {
			break
		}
		var bytes [record.HeaderSize]byte
		_, unread := rng.Source.ReadAt(bytes[:], rng.Position)
		rng.Source.Release()
		switch h, err := record.ParseHeader(bytes[:]); {
		case unread != nil || err != nil:
			return kafka.NoTimestamp
		case h.Attributes.Control() || h.IsEmpty():
			from = h.End()
		case h.Attributes.LogAppendTime():
			return h.MaxTimestamp
		default:
			return min(h.BaseTimestamp, h.MaxTimestamp)
		}
	}
	return kafka.NoTimestamp
}

// Trouble is a share-partition that is led here, and does not get on.
type Trouble struct {
	Group, Topic string
	Partition    kafka.PartitionIndex
	Kind         wire.QueueTrouble
	Why          string
	For          time.Duration
}

// Troubles lists them, the longest first.
func (d *Dispatcher) Troubles() (list []Trouble) {
	d.mu.Lock()
	defer d.unlock()
	now := d.now()
	for _, p := range d.partitions {
		if p.term == nil {
			continue
		}
		if kind, c := p.term.trouble(now); c != nil {
			list = append(list, Trouble{Group: p.group.name, Topic: p.term.part.Name().Plain, Partition: p.id.Partition, Kind: kind,
				Why: c.why, For: time.Duration(c.failedFor(now)) * time.Millisecond})
		}
	}
	slices.SortFunc(list, func(a, b Trouble) int {
		return cmp.Or(cmp.Compare(b.For, a.For), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), int(a.Partition-b.Partition))
	})
	return list
}

// trouble leaves out a client that fetches without being a member.
func (t *term) trouble(now kafka.Timestamp) (wire.QueueTrouble, *chore) {
	for _, c := range []*chore{&t.store, &t.letters, &t.isolation} {
		if c.code == codeUnconfirmed {
			return wire.SettingsUnconfirmed, c
		}
	}
	switch {
	case t.store.isFailing(now) && t.store.code != kafka.ErrGroupIDNotFound:
		return wire.StateUnstored, &t.store
	case t.letters.isFailing(now):
		return wire.LettersRefused, &t.letters
	}
	return wire.NoTrouble, nil
}
