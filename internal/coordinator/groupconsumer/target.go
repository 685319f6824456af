package groupconsumer

import (
	"slices"

	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/protocol/kafka"
)

// targetState tracks when a group's target assignment has to be computed. The state is kept only in memory.
type targetState struct {
	known     bool   // true once a target has been adopted since the group was created or loaded
	version   uint64 // incremented on every change of members or subscriptions
	outdated  bool   // true if the metadata has changed since the last job began
	wanted    bool
	running   bool                // true while a job is computing a target assignment
	at        kafka.Timestamp     // start time of the next job, if wanted is true
	began     kafka.Timestamp     // start time of the last job
	notBefore kafka.Timestamp     // earliest time at which the next job may start
	matched   map[string]struct{} // the topics that matched the members' patterns in the last job
}

// These are the delays between two assignment jobs of a group, in milliseconds. All changes that arrive during a
// delay are handled by the next job.
const (
	jobPause = 50
	// longestPause caps the delay after a job. A slow job is followed by a delay as long as the job took.
	longestPause  = 5000
	metadataPause = 200 // delay before a job after a change of topics or ACLs
	// patternRefresh is how often patterns are matched again without a known change. Permissions also depend on
	// broker settings, whose changes are not reported to the group.
	patternRefresh = 60_000
)

func (p *targetState) schedule(at kafka.Timestamp) {
	at = max(at, p.notBefore)
	if !p.wanted || at < p.at {
		p.wanted, p.at = true, at
	}
}

// MetadataChanged schedules a new target assignment if a metadata change may affect the group. `topics` lists the
// topics that were created, deleted or given more partitions. A nil list means that ACLs have changed.
func (g *Group) MetadataChanged(s *Step, topics []string) {
	if slices.ContainsFunc(topics, g.streams.uses) {
		g.watchTopics(s)
		g.saveRun(s)
	}
	subscribed := slices.ContainsFunc(topics, func(t string) bool { return g.topics[t] > 0 || g.streams.uses(t) })
	if subscribed || len(g.patterns) > 0 || topics == nil && g.classics > 0 {
		g.plan.outdated = true
		g.plan.schedule(s.Now + metadataPause)
	}
}

// Job computes one target assignment. A job shares no mutable state with its group, so it can run without a lock.
type Job struct {
	group    *Group
	version  uint64
	assignor string
	patterns bool
	members  []memberSnapshot
	// The remaining fields are set for a streams group.
	topology *streamstopology.Topology
	standbys int
	hasRun   bool
}

// HasPatterns reports whether the job has to match regex subscriptions against all topics, which may be slow.
func (j *Job) HasPatterns() bool { return j.patterns }

// memberSnapshot is a copy of a member's state from the time when a job was created.
type memberSnapshot struct {
	member *member // used only to apply the result; the job must not read the member
	id     string
	profile
	assigned    []grant
	target      []partition
	taskOffsets []groupassignor.TaskOffset
}

// Result is the target assignment that a Job has computed.
type Result struct {
	job        *Job
	targets    [][]partition // each member's target, in the order of job.members
	matched    map[string]struct{}
	resolution *streamstopology.Resolution // nil unless the group is a streams group
}

// Group returns the id of the group that the result belongs to.
func (r *Result) Group() string { return string(r.job.group.name) }

// startJob returns a new assignment job if one is due, and otherwise nil. The job is postponed until the log is
// writable and the metadata is current, because a coordinator that does not know a topic yet would revoke the topic
// from all members.
func (g *Group) startJob(s *Step) *Job {
	if len(g.members) == 0 || !g.plan.wanted || g.plan.running || s.Now < g.plan.at {
		return nil
	}
	if !s.Writable || !s.Current && !g.Plants(mutantOldMetadata) {
		g.plan.at = s.Now + metadataPause
		return nil
	}
	g.plan.wanted, g.plan.outdated = false, false
	g.plan.running, g.plan.began = true, s.Now
	job := &Job{group: g, version: g.plan.version, assignor: g.chosenAssignor(s), patterns: len(g.patterns) > 0}
	for _, m := range g.deadlines {
		job.members = append(job.members,
			memberSnapshot{member: m, id: m.id, profile: m.profile, assigned: m.assigned, target: m.target, taskOffsets: m.taskOffsets})
	}
	if g.streams != nil {
		g.streams.standbys = s.Streams.Standbys
		job.topology, job.standbys, job.hasRun = g.streams.topology, s.Streams.Standbys, g.streams.run.phase != notStarted
	}
	return job
}

// chosenAssignor returns the assignor that most members request. On a tie, the assignor that comes first in
// Settings.Assignors wins.
func (g *Group) chosenAssignor(s *Step) string {
	if g.streams != nil {
		return groupassignor.NameSticky
	}
	chosen := groupassignor.NameUniform
	for i, name := range s.Assignors {
		if i == 0 || g.assignors[name] > g.assignors[chosen] {
			chosen = name
		}
	}
	return chosen
}

// Adopt installs a job's result as the target assignment. The result is installed even if members or subscriptions
// have changed since the job began, and another job then follows. Otherwise a group whose members keep changing
// would never get a target.
func (g *Group) Adopt(s *Step, r *Result) {
	if r.job.group != g { // the result belongs to an earlier group with the same id
		return
	}
	took := s.Now - g.plan.began
	g.plan.running, g.plan.notBefore = false, s.Now+min(max(jobPause, took), longestPause)
	g.plan.at = max(g.plan.at, g.plan.notBefore)
	if len(g.members) == 0 {
		return
	}
	moves, more := g.targetChanges(r)
	isTooLarge := s.Writable && s.exceedsMemory(more)
	if g.streams != nil && s.Writable {
		g.streams.lacksMemory = isTooLarge
		g.adoptResolution(s, r.resolution)
	}
	if !s.Writable || isTooLarge {
		g.plan.notBefore = s.Now + retryAfter
		g.plan.wanted, g.plan.outdated, g.plan.at = true, true, g.plan.notBefore
		return
	}
	if len(moves) > 0 && !g.isTargetPending() {
		g.noteNewTarget(s)
	}
	raise := len(moves) > 0 && (g.plan.known || !g.Plants(mutantNoRaiseAfterLoad))
	epoch := g.epoch
	if raise || g.epoch <= s.EpochFloor {
		epoch = g.nextEpoch(s)
	}
	for _, move := range moves {
		g.unregister(move.member)
		move.member.target = move.target
		g.register(s, move.member)
		g.changedAt = s.Now
	}
	g.assignmentEpoch = epoch
	if r.job.version != g.plan.version {
		epoch = g.nextEpoch(s)
	}
	g.setEpoch(s, epoch)
	g.plan.known, g.plan.matched = true, r.matched
	if len(g.patterns) > 0 {
		g.plan.schedule(s.Now + patternRefresh)
	}
}

// targetChange pairs a member with the member's new target assignment.
type targetChange struct {
	member *member
	target []partition
}

// targetChanges returns the members whose target assignment the result r changes, and the additional bytes of
// memory that the new targets need.
func (g *Group) targetChanges(r *Result) (moves []targetChange, more int64) {
	for i, c := range r.job.members {
		m, target := c.member, r.targets[i]
		if g.members[m.id] != m {
			continue
		}
		// The member's subscription changed after the job began, so give the member no new partitions.
		if m.subscribedVersion > r.job.version {
			kept, _ := split(m.assigned, target)
			target = partitionsOf(kept)
		}
		if !slices.Equal(m.target, target) {
			moves = append(moves, targetChange{m, target})
			more += int64(len(target)-len(m.target)) * (heldWeight + targetWeight)
		}
	}
	return moves, more
}
