package groupconsumer

// Kafka Streams can commit input whose output has expired in its producer. So once an internal topic has been deleted, a
// member that was running may commit nothing, even after an undelete. All members are removed, because a revocation
// would commit. The group then waits for the topic, because an empty one would lack the state and the unread records.

import (
	"fmt"
	"hash/fnv"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/protocol/kafka"
)

// runPhase says what a missing internal topic means. The values are stored.
type runPhase int8

const (
	notStarted runPhase = 0 // no member has had a task, so the topic is created
	running    runPhase = 1 // the members are removed
	waiting    runPhase = 2 // they have been removed, and the topic is not created
)

// run is what a streams group remembers about its internal topics.
type run struct {
	phase runPhase
	// topics is set while the phase is running. If it was not stored, it is zero until current metadata has been seen.
	topics fingerprint
}

// fingerprint reveals a deletion afterwards, also to a coordinator that has not seen it.
type fingerprint struct {
	ids       uint64          // a hash of the topics' ids, and of whether each was ever undeleted
	heldUntil kafka.Timestamp // the latest end of a suspension of retention; every undelete begins a suspension
}

// fingerprintIn returns the fingerprint of the internal topics, and those that do not exist.
func (x *streams) fingerprintIn(metadata Metadata) (f fingerprint, missing []string) {
	sum := fnv.New64a()
	for _, name := range x.topology.InternalTopics() {
		id, partitions := metadata.Topic(name)
		if partitions == 0 {
			missing = append(missing, name)
			continue
		}
		isUndeleted, heldUntil := metadata.Undeletion(name)
		_, _ = fmt.Fprintf(sum, "%s%t", id[:], isUndeleted) // writing to a hash never fails
		f.heldUntil = max(f.heldUntil, heldUntil)
	}
	f.ids = sum.Sum64()
	return f, missing
}

// hasLostTopic reports whether the metadata differs from that with which the members run. Old metadata may differ too.
func (x *streams) hasLostTopic(metadata Metadata) bool {
	if x.run.phase != running {
		return false
	}
	now, missing := x.fingerprintIn(metadata)
	was := x.run.topics
	return len(missing) > 0 || now.heldUntil > was.heldUntil || was.ids != 0 && now.ids != was.ids
}

// isFenced reports whether the members are being removed for a deleted topic. x may be nil.
func (x *streams) isFenced() bool { return x != nil && x.removesMembers }

// watchTopics ends all sessions if an internal topic has been deleted, and ends the wait once all exist. It writes no record.
func (g *Group) watchTopics(s *Step) {
	x := g.streams
	if x == nil || !s.Current || x.run.phase == notStarted || x.removesMembers {
		return
	}
	if len(g.members) > 0 && x.hasLostTopic(s.Metadata) {
		x.removesMembers = true
		g.EndSessions(s)
		return
	}
	if x.run.topics != (fingerprint{}) {
		return
	}
	switch now, missing := x.fingerprintIn(s.Metadata); {
	case len(missing) > 0:
	case len(g.members) > 0:
		x.run = run{phase: running, topics: now}
	default:
		x.run = run{}
	}
}

// beginRun is called before the members get tasks.
func (g *Group) beginRun(s *Step) {
	if x := g.streams; x.run.phase != running && len(x.topology.InternalTopics()) > 0 {
		x.run.topics, _ = x.fingerprintIn(s.Metadata)
		x.run.phase = running
		g.watchTopics(s)
	}
}

// restoreRun is called after a load. Below the feature level for the stored run, only the members' tasks show that they run.
func (g *Group) restoreRun() {
	if x := g.streams; len(g.holders) > 0 && x.run.phase != running && len(x.topology.InternalTopics()) > 0 {
		x.run = run{phase: running}
	}
}

// endRun is called when the last member has gone, before the group's record is written. Old metadata may hide a
// deletion, so the group then waits until it has seen its topics.
func (x *streams) endRun(s *Step) {
	if x.run.phase == waiting || x.removesMembers || x.run.phase == running && (!s.Current || x.hasLostTopic(s.Metadata)) {
		x.run = run{phase: waiting}
	} else {
		x.run = run{}
	}
	x.removesMembers = false
	if s.Streams.StoresRun {
		x.storedRun = x.run
	}
}

// saveRun writes the group's record if the run has changed. If it cannot, a later call does.
func (g *Group) saveRun(s *Step) {
	x := g.streams
	if x == nil || x.storedRun == x.run || !s.Streams.StoresRun || !s.Writable || s.Room < sizeOf([]effect.Record{g.record()})+runBytes {
		return
	}
	x.storedRun = x.run
	s.Write(g.record())
}

// EndWait lets the next members of an empty streams group create its deleted topics anew. It is called after a reset of offsets.
func (g *Group) EndWait(s *Step) {
	g.streams.run = run{}
	g.saveRun(s)
}

// CheckTopics returns ErrNone unless a deleted internal topic forbids all members of a streams group to commit.
func (g *Group) CheckTopics(s *Step) kafka.ErrorCode {
	x := g.streams
	switch hasLostTopic := x.hasLostTopic(s.Metadata); {
	case x.removesMembers, x.run.phase == waiting, hasLostTopic && s.Current:
		return kafka.ErrUnknownMemberID
	case hasLostTopic:
		return kafka.ErrCoordinatorLoadInProgress
	}
	return kafka.ErrNone
}

// fencedHeartbeat returns the refusal of a heartbeat that arrives while the members are being removed.
func fencedHeartbeat(r *Request) *Refusal {
	if r.Joins() {
		return refuse(kafka.ErrCoordinatorLoadInProgress, "an internal topic was deleted, and the members are being removed: try again")
	}
	return refuse(kafka.ErrUnknownMemberID, "an internal topic was deleted: give up all tasks without a commit, and join again")
}

// passRun gives the run of an empty group to the streams group `next` that replaces it. The wait for a topic cannot pass to another
// topology, whose new internal topics would then never be created.
func (g *Group) passRun(s *Step, next *streams) *Refusal {
	x := g.streams
	if x == nil {
		return nil
	}
	next.storedRun = x.storedRun
	if x.run.phase != waiting {
		return nil
	}
	_, missing := x.fingerprintIn(s.Metadata)
	missing = slices.DeleteFunc(missing, func(topic string) bool { return !next.uses(topic) })
	switch {
	case slices.Equal(x.topology.InternalTopics(), next.topology.InternalTopics()):
		next.run = x.run
	case !s.Current:
		return refuse(kafka.ErrCoordinatorLoadInProgress, "the coordinator does not know the current topics yet: try again")
	case len(missing) > 0:
		return refuse(kafka.ErrInvalidRequest, "the topology cannot change yet, because %s", streamstopology.DeletedDetail(missing))
	}
	return nil
}
