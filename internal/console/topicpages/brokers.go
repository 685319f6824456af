package topicpages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// membersEvery is the refresh interval of the broker pages.
const membersEvery = 5 * time.Second

// member is a node of the cluster: a broker, a controller or both.
type member struct {
	ID             int32
	Address, Rack  string
	Fenced         bool
	OnlyController bool
	// Vote is the node's role in the metadata quorum: "active", "votes", or empty if it is not a voter or the role
	// is unknown.
	Vote string
	// Stage is "draining" or "leaving" while the node is being removed. It is empty otherwise, or if the stage is
	// unknown.
	Stage string
	// Status is the node's own status report. It is nil if the node did not respond (Silent has the reason) or the
	// user may not describe the cluster.
	Status *report.BrokerStatus
	Silent error
}

// membersOf returns all registered nodes, sorted by id. The list is cached and must not be modified.
func membersOf(r *console.Request) ([]member, error) {
	sees := r.SeesCluster()
	return console.Cached(r, "members", clusterTTL, func(ctx context.Context) ([]member, error) {
		q := kmsg.NewPtrDescribeClusterRequest()
		q.IncludeFencedBrokers = true
		resp, err := q.RequestWith(ctx, localBroker(r))
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return nil, fmt.Errorf("list the brokers: %w", err)
		}
		var results brokerResults[report.BrokerStatus]
		if sees {
			results = queryRoute(ctx, r, allMembers, report.StatusRoute)
		} else {
			results.failed = unresponsiveAmong(ctx, r, resp.Brokers)
		}
		return newMembers(resp.Brokers, results), nil
	})
}

// newMembers merges the brokers from a DescribeCluster response with the nodes' status reports, which also name
// nodes that clients cannot see. The result is sorted by id.
func newMembers(listed []kmsg.DescribeClusterResponseBroker, statuses brokerResults[report.BrokerStatus]) (list []member) {
	for _, b := range listed {
		m := member{ID: b.NodeID, Fenced: b.IsFenced}
		if b.Host != "" {
			m.Address = ops.Address(b.Host, b.Port)
		}
		if b.Rack != nil {
			m.Rack = *b.Rack
		}
		list = append(list, m)
	}
	newest := report.QuorumStatus{Leader: kafka.NoBroker}
	for _, s := range statuses.byBroker {
		if q := s.Quorum; q.Term > newest.Term || q.Term == newest.Term && q.Leader > newest.Leader {
			newest = q
		}
		for _, x := range s.Members {
			if !slices.ContainsFunc(list, func(m member) bool { return m.ID == int32(x.ID) }) {
				list = append(list, member{ID: int32(x.ID), Address: x.Address, Fenced: x.Fenced, OnlyController: !x.Broker})
			}
		}
	}
	for i := range list {
		m := &list[i]
		if s, ok := statuses.byBroker[m.ID]; ok {
			m.Status = &s
		}
		m.Silent, m.Stage = statuses.failed[m.ID], stageOf(m.ID, statuses)
		switch id := kafka.BrokerID(m.ID); {
		case id == newest.Leader && m.Status != nil:
			m.Vote = "active"
		case slices.Contains(newest.Voters, id):
			m.Vote = "votes"
		}
	}
	slices.SortFunc(list, func(a, b member) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// stageOf returns the removal stage of a node according to the broker with the newest metadata, or "" if the node
// is not being removed.
func stageOf(id int32, statuses brokerResults[report.BrokerStatus]) string {
	var newest report.BrokerStatus
	for _, s := range statuses.byBroker {
		if s.Quorum.Applied > newest.Quorum.Applied {
			newest = s
		}
	}
	for _, m := range newest.Members {
		if int32(m.ID) == id && m.Stage != meta.Staying.String() {
			return m.Stage
		}
	}
	return ""
}

// State returns the node's health as a status label.
func (m member) State() statusLabel {
	switch state := healthcheck.StateWithoutProbe(m.Fenced, m.Silent); {
	case m.checkReason(finding.DiskHangs) != "":
		return statusLabel{bad, "disk hangs", m.checkReason(finding.DiskHangs)}
	case state != healthcheck.Serving:
		return stateLabel(state, m.Silent)
	case m.Status == nil:
		return statusLabel{Word: "registered"}
	case m.checkReason(finding.Demoted) != "" && m.Status.Fitness() != healthcheck.Unwritable:
		return statusLabel{bad, "demoted", m.checkReason(finding.Demoted)}
	}
	if checks := m.Checks(); len(checks) > 0 && checks[0].Tone != good {
		return statusLabel{checks[0].Tone, map[tone]string{bad: "unhealthy", warning: "warning"}[checks[0].Tone], checks[0].Text}
	}
	return statusLabel{Tone: good, Word: "healthy"}
}

// checkReason returns the message of the node's own health check of the given kind, or "" if the node reports no
// such check.
func (m member) checkReason(kind *finding.Kind) string {
	if m.Status == nil {
		return ""
	}
	for _, c := range m.Status.Findings() {
		if c.Kind == kind {
			return c.Text
		}
	}
	return ""
}

// stateLabel returns the status label for a broker that is not serving. `why` is the reason why it did not respond.
func stateLabel(state healthcheck.State, why error) statusLabel {
	switch {
	case state == healthcheck.Down:
		return statusLabel{bad, state.String(), "the cluster reports this broker as offline; the overview says whether it runs"}
	case errors.Is(why, ops.ErrLate):
		return statusLabel{busy, "slow", why.Error()}
	}
	return statusLabel{warning, state.String(), why.Error()}
}

// Checks returns the node's own health checks and its broken peer links, worst first.
func (m member) Checks() (list []statusLabel) {
	for _, c := range m.Status.Checks {
		x := statusLabel{good, c.Name, c.Reason}
		switch severity := c.Finding().Severity; {
		case severity.IsUnhealthy():
			x.Tone = bad
		case severity == finding.Warning:
			x.Tone = warning
		}
		list = append(list, x)
	}
	for _, l := range m.Status.BrokenLinks() {
		list = append(list, statusLabel{bad, "link", l.String() + "; " + l.Advice()})
	}
	order := []tone{bad, warning, good}
	slices.SortStableFunc(list, func(a, b statusLabel) int { return slices.Index(order, a.Tone) - slices.Index(order, b.Tone) })
	return list
}

// Started returns the time at which the node's process started.
func (m member) Started() time.Time { return time.UnixMilli(int64(m.Status.Started)) }

// disk is the status of the file system that holds a broker's data directory.
type disk struct {
	*brokerfacts.Disk
	Used int64
	Tone tone
	// FlushMillis is the mean duration of a journal flush, in milliseconds.
	FlushMillis float64
}

// Disk returns the node's disk status, or nil if the node did not report one.
func (m member) Disk() *disk {
	if m.Status == nil || m.Status.Disk == nil {
		return nil
	}
	s := m.Status.Disk
	d := &disk{Disk: s, Used: s.Total - s.Free, Tone: good}
	switch {
	case s.Full || s.Failed || s.Hangs:
		d.Tone = bad
	case s.Free < 2*s.Reserve || s.Free < s.Total/10:
		d.Tone = warning
	}
	if s.FlushRounds > 0 {
		d.FlushMillis = 1000 * s.FlushSeconds / float64(s.FlushRounds)
	}
	return d
}

// Probe returns the formatted latency of a small test write. It returns "" for a single-broker cluster,
// which does not measure that.
func (d *disk) Probe() string { return delayText(d.ProbeSeconds) }

// RoundTrip returns the formatted network round-trip time to the nearest other broker, or "" if it is unknown.
func (m member) RoundTrip() string {
	if m.Status.Network == nil {
		return ""
	}
	return delayText(m.Status.Network.RoundTripSeconds)
}

// replicaCounts counts a broker's replicas, the partitions it leads, and its replicas that are out of sync.
type replicaCounts struct{ Replicas, Leads, Behind int }

func (s replicaCounts) plus(more replicaCounts) replicaCounts {
	return replicaCounts{Replicas: s.Replicas + more.Replicas, Leads: s.Leads + more.Leads, Behind: s.Behind + more.Behind}
}

func (s *replicaCounts) add(broker int32, t topic) {
	for i := range t.partitions {
		if p := &t.partitions[i]; slices.Contains(p.Replicas, broker) {
			*s = s.plus(t.countReplica(broker, p))
		}
	}
}

// addReplicaCounts adds the replicas of a topic to the per-broker counts.
func addReplicaCounts(all *map[int32]replicaCounts, t topic) {
	if *all == nil {
		*all = map[int32]replicaCounts{}
	}
	for i := range t.partitions {
		for _, broker := range t.partitions[i].Replicas {
			(*all)[broker] = (*all)[broker].plus(t.countReplica(broker, &t.partitions[i]))
		}
	}
}

// countReplica returns the counts for one broker's replica of partition p. A replica that a reassignment is still
// copying does not count as out of sync.
func (t topic) countReplica(broker int32, p *kmsg.MetadataResponseTopicPartition) replicaCounts {
	s := replicaCounts{Replicas: 1}
	if p.Leader == broker {
		s.Leads = 1
	}
	if !slices.Contains(t.liveness.inSync(*p), broker) && !slices.Contains(t.addingReplicas(*p), broker) {
		s.Behind = 1
	}
	return s
}

type brokersPage struct {
	Rows    []brokerRow
	Allowed bool // Allowed is true if the user may describe the cluster.
}

type brokerRow struct {
	member
	replicaCounts
	Load *loadmeter.BrokerStatus // Load is nil if it is unknown.
}

// loadOf returns the cluster's traffic. It returns nil if the user may not describe the cluster, or if the report
// is late, so that a hanging broker does not delay a page.
func loadOf(r *console.Request) *loadmeter.Status {
	if !r.SeesCluster() {
		return nil
	}
	load, err := console.CachedIfReady(r, report.LoadRoute.Path, listEvery, func(ctx context.Context) (loadmeter.Status, error) {
		return report.LoadRoute.Read(ctx, r.Reports())
	})
	if err != nil {
		return nil
	}
	return &load
}

func showBrokers(r *console.Request) error {
	members, err := membersOf(r)
	if err != nil {
		return err
	}
	shares, err := foldTopics(r, "", livenessOf(members), addReplicaCounts)
	if err != nil {
		return err
	}
	page := brokersPage{Allowed: r.SeesCluster()}
	load := loadOf(r)
	for _, m := range members {
		page.Rows = append(page.Rows, brokerRow{member: m, replicaCounts: shares[m.ID], Load: load.OfBroker(m.ID)})
	}
	return r.Render(console.Page{Title: "Brokers", Template: "brokers", Data: page, Live: membersEvery})
}
