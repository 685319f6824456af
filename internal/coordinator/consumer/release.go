package consumer

import (
	"encoding/binary"
	"hash/fnv"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// report is what a request says that its member holds.
type report struct {
	given bool // otherwise: the same as last time
	holds []partition
	// final: the member takes up nothing until it has the reply. A heartbeat is not final: its sender may be about to
	// take up a partition of an earlier reply.
	final bool
	// repeated: it acknowledges nothing, and only says the last report again among all other fields. librdkafka does so
	// while its program takes up an assignment.
	repeated bool
}

func (r report) listsAny(grants []grant) bool {
	return slices.ContainsFunc(grants, func(g grant) bool { return has(r.holds, g.partition) })
}

// fingerprint tells reports apart. Two that collide only delay a release.
func (r report) fingerprint() uint64 {
	sum := fnv.New64a()
	var b []byte
	for _, p := range r.holds {
		b = binary.BigEndian.AppendUint32(append(b[:0], p.TopicID[:]...), uint32(p.Partition))
		_, _ = sum.Write(b) // it never fails
	}
	return sum.Sum64()
}

// releases reports whether m has given up what it was told to.
func (r report) releases(m *member) bool {
	return !r.listsAny(m.revoking) && (r.given && !r.repeated || m.unclaimed)
}

// release is what reports have said of the partitions that a member is to give up.
type release struct {
	// unclaimed: its last report listed none of them, so a heartbeat without a report gives them up.
	unclaimed bool
	// quietUntil is when they count as unclaimed although only repeated reports have left them out; 0: none has. The member
	// may still be taking them up. Or it has never heard of them, and will acknowledge nothing.
	quietUntil kafka.Timestamp
}

func (x release) at(now kafka.Timestamp) release {
	if x.quietUntil != 0 && now >= x.quietUntil {
		return release{unclaimed: true}
	}
	return x
}

// after takes in a report. until is the end of a wait that begins with it.
func (x release) after(r report, revoking []grant, until kafka.Timestamp) release {
	switch {
	case len(revoking) == 0, r.listsAny(revoking):
		return release{}
	case r.given && !r.repeated:
		return release{unclaimed: true}
	case r.given && x == release{}:
		return release{quietUntil: until}
	}
	return x
}
