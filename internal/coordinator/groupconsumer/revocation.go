package groupconsumer

import (
	"encoding/binary"
	"hash/fnv"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// ownedReport lists the partitions that a member claims to own in a request.
type ownedReport struct {
	present bool // false if the request omits the list, which means that the list is unchanged
	owned   []partition
	// final is true if the member starts reading no partition until it has the reply, as with JoinGroup. A
	// heartbeat is never final, because the sender may be about to start on a partition from an earlier reply.
	final bool
	// repeated is true if a full heartbeat only resends the member's previous list of owned partitions, and so
	// acknowledges nothing. librdkafka sends such heartbeats while the application is applying an assignment.
	repeated bool
}

// reportIn returns what the heartbeat r says about the partitions of member m.
func (m *member) reportIn(r *Request) ownedReport {
	report := r.report
	// A streams member does not acknowledge an assignment that leaves its tasks as they were. Its silence therefore repeats its
	// last report, so that the revocation of a task that it never started ends too.
	if r.IsStreams() && !report.present && len(m.revoking) > 0 && m.reported != 0 {
		return ownedReport{present: true, owned: m.claimed, repeated: true}
	}
	// After a coordinator load the member's previous report is unknown (0), so any report may be a repetition. It
	// cannot be one from before the member got its partitions if the member has since reported owning them.
	reportedBefore := report.fingerprint() == m.reported || m.reported == 0
	mayFollowError := r.q.RebalanceTimeoutMillis >= 0 || r.IsStreams()
	report.repeated = report.present && mayFollowError && reportedBefore && !m.ownedRevoking
	return report
}

func (r ownedReport) listsAny(grants []grant) bool {
	return slices.ContainsFunc(grants, func(g grant) bool { return has(r.owned, g.partition) })
}

func (r ownedReport) listsAll(grants []grant) bool {
	return !slices.ContainsFunc(grants, func(g grant) bool { return !has(r.owned, g.partition) })
}

// fingerprint returns a hash of the reported partitions, which is used to detect a repeated report. A hash
// collision only delays a revocation.
func (r ownedReport) fingerprint() uint64 {
	sum := fnv.New64a()
	var b []byte
	for _, p := range r.owned {
		b = binary.BigEndian.AppendUint32(append(b[:0], p.TopicID[:]...), uint32(p.Partition))
		_, _ = sum.Write(b) // writing to a hash never fails
	}
	return sum.Sum64()
}

// releases reports whether this report completes the revocation of all partitions that member m was asked to
// revoke.
func (r ownedReport) releases(m *member) bool {
	return !r.listsAny(m.revoking) && (r.present && !r.repeated || m.unclaimed)
}

// revocation tracks what a member has reported about the partitions that it was asked to revoke.
type revocation struct {
	// unclaimed is true if the member's last report listed none of the partitions to be revoked. A heartbeat that
	// omits the list of owned partitions then completes the revocation.
	unclaimed bool
	// quietUntil is the time at which the partitions count as unclaimed if only repeated reports have omitted them,
	// or 0 if there was no such report. The wait is needed because the member may still be starting to read the
	// partitions. The wait must end because a member that never received the assignment will never acknowledge.
	quietUntil kafka.Timestamp
}

func (x revocation) at(now kafka.Timestamp) revocation {
	if x.quietUntil != 0 && now >= x.quietUntil {
		return revocation{unclaimed: true}
	}
	return x
}

// after returns the revocation state after the report r. If r is the first repeated report that omits the
// partitions in `revoking`, a wait begins that ends at `until`.
func (x revocation) after(r ownedReport, revoking []grant, until kafka.Timestamp) revocation {
	switch {
	case len(revoking) == 0, r.listsAny(revoking):
		return revocation{}
	case r.present && !r.repeated:
		return revocation{unclaimed: true}
	case r.present && x == revocation{}:
		return revocation{quietUntil: until}
	}
	return x
}
