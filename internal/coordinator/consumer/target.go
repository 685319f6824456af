package consumer

import (
	"slices"

	"holdfast/internal/coordinator/assignor"
	"holdfast/internal/protocol/kafka"
)

// plan is the state of the target assignment, which is not in the log.
type plan struct {
	known    bool   // one has been adopted since the group was made or loaded
	version  uint64 // counts the changes of members and subscriptions
	outdated bool   // the metadata has changed since the last job began
	wanted   bool
	running  bool                // a job is out
	at       kafka.Timestamp     // when a job that is wanted begins
	began    kafka.Timestamp     // of the last job
	rested   kafka.Timestamp     // before this, none does
	matched  map[string]struct{} // the topics that patterns match
}

// The times between two jobs of a group, in ms. Changes that come meanwhile share the next one.
const (
	jobPause       = 50
	longestPause   = 5000   // after a slow job, which is followed by a pause of its own length
	metadataPause  = 200    // after a change of topics or rights
	patternRefresh = 60_000 // rights also depend on the settings of the broker, whose changes nobody reports
)

func (p *plan) want(at kafka.Timestamp) {
	at = max(at, p.rested)
	if !p.wanted || at < p.at {
		p.wanted, p.at = true, at
	}
}

// Reconsider tells that topics were created, deleted or given more partitions, or with nil that rights have changed.
func (g *Group) Reconsider(s *Step, topics []string) {
	subscribed := slices.ContainsFunc(topics, func(t string) bool { return g.topics[t] > 0 })
	if subscribed || len(g.patterns) > 0 || topics == nil && g.classics > 0 {
		g.plan.outdated = true
		g.plan.want(s.Now + metadataPause)
	}
}

// Job is the computation of a target assignment. It shares nothing with its group that may change, so it runs without a lock.
type Job struct {
	group    *Group
	version  uint64
	assignor string
	patterns bool
	members  []candidate
}

// HasPatterns reports whether the job matches patterns against all topics, which may take long.
func (j *Job) HasPatterns() bool { return j.patterns }

// candidate is a member as it was when a job began.
type candidate struct {
	member *member // only to find it again
	id     string
	profile
	assigned []grant
	target   []partition
}

// Result is a target assignment.
type Result struct {
	job     *Job
	targets [][]partition // in the order of the job's members
	matched map[string]struct{}
}

// Group is the name of the group that the result is for.
func (r *Result) Group() string { return string(r.job.group.name) }

// startJob waits for current metadata: a coordinator that has not heard of a topic yet would take it away from everybody.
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
		job.members = append(job.members, candidate{member: m, id: m.id, profile: m.profile, assigned: m.assigned, target: m.target})
	}
	return job
}

// chosenAssignor is the one that most members ask for, and of those the first in the settings.
func (g *Group) chosenAssignor(s *Step) string {
	chosen := assignor.NameUniform
	for i, name := range s.Assignors {
		if i == 0 || g.assignors[name] > g.assignors[chosen] {
			chosen = name
		}
	}
	return chosen
}

// Adopt makes a result the target assignment. One that later changes have overtaken is taken too, and the next is due at
// once: a group whose members keep coming would otherwise never get any.
func (g *Group) Adopt(s *Step, r *Result) {
	if r.job.group != g { // of an earlier group of this name
		return
	}
	took := s.Now - g.plan.began
	g.plan.running, g.plan.rested = false, s.Now+min(max(jobPause, took), longestPause)
	g.plan.at = max(g.plan.at, g.plan.rested)
	if len(g.members) == 0 {
		return
	}
	moves, more := g.movesOf(r)
	if !s.Writable || s.crowds(more) {
		g.plan.rested = s.Now + retryAfter
		g.plan.wanted, g.plan.outdated, g.plan.at = true, true, g.plan.rested
		return
	}
	raise := len(moves) > 0 && (g.plan.known || !g.Plants(mutantNoRaiseAfterLoad))
	epoch := g.epoch
	if raise || g.epoch <= s.EpochFloor {
		epoch = g.nextEpoch(s)
	}
	for _, move := range moves {
		g.unlink(move.member)
		move.member.target = move.target
		g.link(s, move.member)
		g.changedAt = s.Now
	}
	g.assignmentEpoch = epoch
	if r.job.version != g.plan.version {
		epoch = g.nextEpoch(s)
	}
	g.setEpoch(s, epoch)
	g.plan.known, g.plan.matched = true, r.matched
	if len(g.patterns) > 0 {
		g.plan.want(s.Now + patternRefresh)
	}
}

// retarget is a new target of a member.
type retarget struct {
	member *member
	target []partition
}

// movesOf lists the members whose target a result changes, and how much more memory they take with it.
func (g *Group) movesOf(r *Result) (moves []retarget, more int64) {
	for i, c := range r.job.members {
		m, target := c.member, r.targets[i]
		if g.members[m.id] != m {
			continue
		}
		if m.askedAt > r.job.version { // it has subscribed to something else since
			kept, _ := split(m.assigned, target)
			target = partitionsOf(kept)
		}
		if !slices.Equal(m.target, target) {
			moves = append(moves, retarget{m, target})
			more += int64(len(target)-len(m.target)) * (heldWeight + targetWeight)
		}
	}
	return moves, more
}
