package groupconsumer

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/protocol/kafka"
)

// In a streams group, a `partition` is a task in one role. Its topic id begins with the subtopology's index plus one,
// which is stable because the topology cannot change while the group has members. The other twelve bytes are the role.
// Ownership, revocation and storage are then the same for active tasks, standby tasks and real partitions.

// role is zero for the active task. For a standby task it is a hash of the process id, so that each process can hold
// one standby of a task.
type role [12]byte

func standbyIn(process string) role {
	sum := sha256.Sum256([]byte(process))
	return role(sum[:])
}

func taskAs(t groupassignor.Task, r role) partition {
	p := partition{Partition: kafka.PartitionIndex(t.Partition)}
	binary.BigEndian.PutUint32(p.TopicID[:], uint32(t.Subtopology+1))
	copy(p.TopicID[4:], r[:])
	return p
}

func taskOf(p partition) groupassignor.Task {
	return groupassignor.Task{Subtopology: int32(binary.BigEndian.Uint32(p.TopicID[:])) - 1, Partition: int32(p.Partition)}
}

func isStandby(p partition) bool { return role(p.TopicID[4:]) != role{} }

// otherRole returns the same task as p in the other role that the process of member m can give it.
func (m *member) otherRole(p partition) partition {
	if isStandby(p) {
		return taskAs(taskOf(p), role{})
	}
	return taskAs(taskOf(p), standbyIn(m.process))
}

// processHolds reports whether a member of m's process holds the task p in the other role. The threads of a process share
// one state directory, so m cannot start p then.
func (g *Group) processHolds(m *member, p partition) bool {
	if g.streams == nil || g.Plants(mutantTaskTwice) {
		return false
	}
	holder := g.holders[m.otherRole(p)]
	return holder != nil && holder.process == m.process
}

// keptBy returns what member m need not revoke: its target, and each standby task whose active role it is still waiting for.
// Closing such a standby would discard a store that is in memory.
func (g *Group) keptBy(m *member) []partition {
	if g.streams == nil || g.Plants(mutantClosesStandby) {
		return m.target
	}
	kept := slices.Clone(m.target)
	for _, held := range m.assigned {
		if !isStandby(held.partition) {
			continue
		}
		if active := m.otherRole(held.partition); has(m.target, active) && g.holders[active] != nil {
			kept = append(kept, held.partition)
		}
	}
	return sorted(kept)
}

// revokingTasks completes the assignment in which member m begins to revoke tasks. The member gets the other role of such a
// task at once if the target has it. It also gets the new epoch, so that its later heartbeats show that it has the response.
func (g *Group) revokingTasks(m *member, h currentAssignment) currentAssignment {
	h.assigned, h.epoch = slices.Clone(h.assigned), g.assignmentEpoch
	for _, old := range h.revoking {
		if p := m.otherRole(old.partition); has(m.target, p) && g.holders[p] == nil {
			h.assigned = append(h.assigned, grant{p, h.epoch})
		}
	}
	h.assigned = sortedGrants(h.assigned)
	return h
}

// movedToProcess returns a copy of the static member `old` for its return in another process, as happens when an
// application has no state directory. The copy has the old member's tasks, except those that the process already holds.
func (g *Group) movedToProcess(old *member, process string) *member {
	moved := *old
	moved.process = process
	move := func(list []partition) (to []partition) {
		for _, p := range list {
			if isStandby(p) {
				p = taskAs(taskOf(p), standbyIn(process))
			}
			if holder := g.holders[p]; (holder == nil || holder == old) && !g.processHolds(&moved, p) {
				to = append(to, p)
			}
		}
		return sorted(to)
	}
	moved.target, moved.assigned, moved.revoking = move(old.target), grantsOf(move(partitionsOf(old.assigned)), old.epoch), nil
	return &moved
}
