package resume

import (
	"math"
	"slices"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// None stands for an offset that does not exist or is not known. It is lower than every offset, and Decide relies on that.
// Unbounded is the End or SharedBelow of a caller that knows no such limit.
const None, Unbounded = kafka.NoOffset, kafka.Offset(math.MaxInt64)

// Facts describes one group in one partition. All offsets are in the destination's numbering.
type Facts struct {
	Offset  kafka.Offset // the group's offset at the origin, or None
	Current kafka.Offset // the group's offset at the destination, or None
	Start   kafka.Offset // the destination's log start offset today, or None
	// End is where the origin's records end at the destination, or None if the partition was not copied. Without an Offset,
	// it is the end of the log.
	End kafka.Offset
	// SharedBelow is the offset below which both logs are known to have the same records.
	SharedBelow kafka.Offset
	// MayLower is true for a standby, `archive restore --group`, and a failback unless the group has continued at the source.
	// A migration or a restore of topics never lowers an offset, because the group may have read on and just be restarting.
	MayLower   bool
	IsStandby  bool // the destination is a standby that has not been promoted
	HasMembers bool // the group has members at the destination
	// IsUnproven is true if Current comes from a deleted mirror, and the new mirror was promoted before it could confirm that.
	IsUnproven bool
}

// Action is what the caller does with the group's offset at the destination.
type Action uint8

// These are the values of Action.
const (
	Keep   Action = iota // leave it as it is
	Commit               // set it to Step.To
	Wait                 // ask again when the log start offset is known
	Refuse               // report that the group must be stopped first
)

// Reason says why a group does not get its origin's offset unchanged. The values appear in JSON output.
type Reason string

// These are the values of Reason.
const (
	LeftOut    Reason = "left-out"         // the partition was not copied, so auto.offset.reset decides
	Limited    Reason = "limited"          // lowered to End
	Diverged   Reason = "diverged"         // lowered to SharedBelow, but not below Start
	Raised     Reason = "raised"           // raised to Start
	Unstarted  Reason = "unstarted"        // the group had no offset, and the partition has records
	Unproven   Reason = "unproven"         // the group may skip records that the source has replaced
	NoMetadata Reason = "metadata-dropped" // the coordinator has kept an equal offset with other metadata
)

// Step is the result of Decide.
type Step struct {
	Action Action
	To     kafka.Offset // the offset that the copy gives the group, or None; with Keep, the group has already reached it
	Why    Reason       // why the group does not simply get the origin's offset, or empty
}

// Decide returns where a group resumes in one partition. Call it for every entry of WithMissing.
//
// The origin's offset is first lowered to End, and to the higher of SharedBelow and Start, so that it passes no unread record.
// The result is the group's position. The position is Current instead if the origin has no offset, or if Current is higher and
// MayLower is false. The first case that applies decides, and Step.Why says how To differs from the origin's offset.
//
//	   case                                                       step
//	1  the origin has an offset, but the partition is not copied  Keep, as LeftOut
//	2  the group has members, and the position is Current         Keep
//	3  the group has members                                      Refuse
//	4  Current is unproven, and not known to be Start or lower    Keep, as Unproven; the coordinator lowers it to End
//	5  Start is unknown                                           Wait
//	6  there is no position                                       Commit Start, as Unstarted
//	7  the position is below Start, except that a standby leaves
//	   the origin's offset for its promotion to raise             Commit Start
//	8  the position is Current                                    Keep
//	9  anything else                                              Commit the position
//
// Without cases 5 to 7, the consumers would apply auto.offset.reset, whose default skips to the end of the log.
func Decide(f Facts) Step {
	copied := min(f.Offset, f.End, max(f.SharedBelow, f.Start))
	position := copied
	if f.Offset == None || !Replaces(copied, f.Current, f.MayLower) {
		position = f.Current
	}
	switch {
	case f.Offset != None && f.End == None: // Case 1.
		return Step{Keep, None, LeftOut}
	case f.HasMembers && position == f.Current: // Case 2.
		return f.step(Keep, copied)
	case f.HasMembers: // Case 3.
		return Step{Action: Refuse, To: None}
	case f.IsUnproven && f.Current > f.Start: // Case 4.
		return Step{Keep, None, Unproven}
	case f.Start == None: // Case 5.
		return Step{Action: Wait, To: None}
	case position == None, position < f.Start && (!f.IsStandby || f.Offset == None): // Cases 6 and 7.
		return f.step(Commit, f.Start)
	case position == f.Current: // Case 8.
		return f.step(Keep, copied)
	}
	return f.step(Commit, position)
}

// Replaces reports whether a copied offset replaces the group's current one, which may be None. See Facts.MayLower.
func Replaces(copied, current kafka.Offset, mayLower bool) bool {
	return copied > current || copied < current && mayLower
}

// MirrorStart returns the Start of a destination that is still a mirror, and whose log starts at `local` today. The mirror is
// about to follow the source's log start offset `source`, but keeps its unchecked records, which begin at `unchecked`.
// `isHeld` is true if retention.groups or deletion.paused keeps older records, which a group with an offset may still read.
func (f Facts) MirrorStart(local, source, unchecked kafka.Offset, isHeld bool) kafka.Offset {
	if isHeld && max(f.Offset, f.Current) != None {
		return local
	}
	return max(local, min(source, unchecked))
}

// step adds the reason why `to` differs from the origin's offset.
func (f Facts) step(action Action, to kafka.Offset) Step {
	switch isFirst := f.Offset == None && f.Current == None; {
	case to < min(f.Offset, f.End):
		return Step{action, to, Diverged}
	case to < f.Offset:
		return Step{action, to, Limited}
	case to > f.Offset && !isFirst:
		return Step{action, to, Raised}
	case to > f.Offset && to < f.End:
		return Step{action, to, Unstarted}
	}
	return Step{Action: action, To: to}
}

// WithMissing returns a group's offsets, and the offset None for every other partition that their topics have today, sorted
// by topic and partition. `count` returns a topic's number of partitions. Nothing tells whether the group would have read such
// a partition at the origin. A share group gets no such entries, because its subscriptions make it begin at the log start.
func WithMissing(commits []mirrorsource.Commit, count func(topic string) int) []mirrorsource.Commit {
	all, isListed := slices.Clone(commits), map[string]bool{}
	for _, c := range commits {
		if !c.Share && !isListed[c.Topic] {
			isListed[c.Topic] = true
			for index := range kafka.PartitionIndex(count(c.Topic)) {
				all = append(all, mirrorsource.Commit{Topic: c.Topic, Partition: index, Offset: None})
			}
		}
	}
	slices.SortStableFunc(all, mirrorsource.ByPartition)
	return slices.CompactFunc(all, func(a, b mirrorsource.Commit) bool { return mirrorsource.ByPartition(a, b) == 0 })
}
