package node

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/diagnosis"
	"holdfast/internal/serving/report"
)

const (
	// diagnoseEvery is the time between two rounds, in which the active controller decides the cluster's findings.
	diagnoseEvery = time.Minute
	// diagnosePoll is how often a node checks whether a round is due. A new controller waits at least that long, so
	// that it has heard from the voters and has fenced a dead predecessor.
	diagnosePoll = 10 * time.Second
	// diagnosisMaxAge is the age from which the result of a round is no longer exported.
	diagnosisMaxAge = 3 * diagnoseEvery
)

// diagnosisRound is the result of a round, with its time and the controller's term.
type diagnosisRound struct {
	admin.ClusterFindings
	at   time.Time
	term kafka.LeaderEpoch
}

// ClusterFindings returns the result of the last round. It is zero unless this node is the active controller and has
// finished a round recently. It never waits.
func (n *Node) ClusterFindings() admin.ClusterFindings {
	r := n.diagnosed.Load()
	if q := n.quorum.Describe(); r == nil || q.Leader != n.dir.Identity().NodeID || q.Term != r.term ||
		n.o.Env.Clock.Since(r.at) > diagnosisMaxAge {
		return admin.ClusterFindings{}
	}
	return r.ClusterFindings
}

// runDiagnosis runs the rounds whenever this node is the active controller. `own` has this node's reports.
func (n *Node) runDiagnosis(ctx context.Context, own report.Source) {
	for previous := n.quorum.Describe(); n.wait(ctx, diagnosePoll) == nil; {
		q, rounds := n.quorum.Describe(), n.ClusterFindings().Rounds
		isDue := rounds == 0 || n.o.Env.Clock.Since(n.diagnosed.Load().at) >= diagnoseEvery
		if isDue && q.Leader == n.dir.Identity().NodeID && q.Leader == previous.Leader && q.Term == previous.Term {
			found := decidedByController(n.model(ctx, own))
			n.diagnosed.Store(&diagnosisRound{admin.ClusterFindings{Findings: found, Rounds: rounds + 1}, n.o.Env.Clock.Now(), q.Term})
		}
		previous = q
	}
}

// decidedByController returns the cluster's findings without those that brokers export about themselves.
func decidedByController(m *diagnosis.Model) []finding.Finding {
	return slices.DeleteFunc(m.Diagnose().Findings, func(f finding.Finding) bool { return f.Kind.Check != "" })
}

// model asks all members for their state. It must run on the active controller, which alone hears from the voters.
func (n *Node) model(ctx context.Context, own report.Source) *diagnosis.Model {
	ctx, cancel := clock.Within(ctx, n.o.Env.Clock, diagnoseEvery/2)
	defer cancel()
	self, image := n.dir.Identity().NodeID, n.quorum.Image()
	statuses, others := map[int32]report.BrokerStatus{}, liveOthers(image, self)
	for i, status := range n.statusesOf(ctx, others) {
		if status != nil {
			statuses[int32(others[i])] = *status
		}
	}
	status, err := report.StatusRoute.Read(ctx, own)
	if err == nil {
		statuses[int32(self)] = status
	}
	m := &diagnosis.Model{Cluster: clusterOf(n.members(image), statuses, image.Served().Topics())}
	for _, v := range n.quorum.Describe().Voters {
		voter := healthcheck.Controller{ID: v.Node, Up: v.Node == self || n.o.Env.Clock.Since(n.quorum.Heard(v.Node)) < diagnosePoll}
		voter.Behind = statuses[int32(v.Node)].Quorum.End+healthcheck.ControllerLagMax < image.Offset()
		if b := image.Broker(v.Node); b != nil {
			voter.Address = n.addressOf(b)
		}
		m.Controllers = append(m.Controllers, voter)
	}
	m.MarkStrandedVoters(m.EligibleNonVoters())
	m.Services = report.ReadServices(ctx, own, statuses)
	return m
}

// clusterOf models the members, and the partitions that lack a leader or a replica.
func clusterOf(members []report.Member, statuses map[int32]report.BrokerStatus, topics []*meta.Topic) (c healthcheck.Cluster) {
	for _, m := range members {
		b := healthcheck.Broker{Silent: healthcheck.ErrNoAnswer}
		if status, ok := statuses[int32(m.ID)]; ok {
			b = status.Model()
		}
		b.ID, b.Address, b.Rack, b.Fenced, b.OnlyController, b.NeverVotes = m.ID, m.Address, m.Rack, m.Fenced, !m.Broker, !m.MayVote
		c.Brokers = append(c.Brokers, b)
	}
	c.Partitions = unsettledOf(topics, healthcheck.AbsentOf(c.Brokers), admin.UnsettledMax).Model()
	return c
}
