package topicpages

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// membersEvery is the time between two refreshes of the pages of brokers.
const membersEvery = 5 * time.Second

// member is a broker or a controller.
type member struct {
	ID             int32
	Address, Rack  string
	Fenced         bool
	OnlyController bool
	// Vote is its part in the metadata quorum; empty: none, or not known.
	Vote string
	// Stage is draining or leaving; empty: it stays, or that is not known.
	Stage string
	// Status is what it says of itself. It is nil where it is Silent, or the user may not ask.
	Status *admin.BrokerStatus
	Silent string
}

// membersOf lists who is registered, in the order of their ids. The list must not be changed.
func membersOf(r *console.Request) ([]member, error) {
	sees := r.SeesCluster()
	return console.Cached(r, "members", keptFor, func(ctx context.Context) ([]member, error) {
		q := kmsg.NewPtrDescribeClusterRequest()
		q.IncludeFencedBrokers = true
		answer, err := q.RequestWith(ctx, here(r))
		if err == nil {
			err = kerr.ErrorForCode(answer.ErrorCode)
		}
		if err != nil {
			return nil, fmt.Errorf("list the brokers: %w", err)
		}
		var told answers[admin.BrokerStatus]
		if sees {
			told = askRoute[admin.BrokerStatus](ctx, r, everybody, "/v1/status")
		} else {
			told.silent = silentAmong(ctx, r, answer.Brokers)
		}
		return newMembers(answer.Brokers, told), nil
	})
}

// newMembers adds to the brokers that clients are told of those that only brokers know.
func newMembers(listed []kmsg.DescribeClusterResponseBroker, told answers[admin.BrokerStatus]) (list []member) {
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
	newest := admin.QuorumStatus{Leader: kafka.NoBroker}
	for _, s := range told.of {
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
		if s, ok := told.of[m.ID]; ok {
			m.Status = &s
		}
		m.Silent, m.Stage = told.silent[m.ID], stageOf(m.ID, told)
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

// stageOf goes by the broker with the newest metadata.
func stageOf(id int32, told answers[admin.BrokerStatus]) string {
	var newest admin.BrokerStatus
	for _, s := range told.of {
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

// State is the member in a word.
func (m member) State() remark {
	switch {
	case m.says(verdict.DiskHangs) != "":
		return remark{bad, "disk hangs", m.says(verdict.DiskHangs)}
	case m.Fenced:
		return remark{bad, "down", "it has stopped, is cut off, or has not caught up: the controller does not count on it"}
	case m.Silent != "":
		return unanswered(m.Silent)
	case m.Status == nil:
		return remark{Word: "registered"}
	case m.says(verdict.Demoted) != "" && m.Status.Fitness() != verdict.Unwritable:
		return remark{bad, "demoted", m.says(verdict.Demoted)}
	}
	if checks := m.Checks(); len(checks) > 0 && checks[0].Tone != good {
		return remark{checks[0].Tone, map[tone]string{bad: "unhealthy", warning: "warning"}[checks[0].Tone], checks[0].Text}
	}
	return remark{Tone: good, Word: "healthy"}
}

// says is the member's own text on a cause; empty: it has not found that.
func (m member) says(cause verdict.Cause) string {
	if m.Status == nil {
		return ""
	}
	for _, c := range m.Status.Checks {
		if c.Cause == cause {
			return c.Reason
		}
	}
	return ""
}

// unanswered is the state of a broker that has not told of itself.
func unanswered(why string) remark {
	if why == ops.Late {
		return remark{busy, "slow", why}
	}
	return remark{warning, "silent", why}
}

// Checks are what the member has looked at in itself, the worst first.
func (m member) Checks() (list []remark) {
	for _, c := range m.Status.Checks {
		x := remark{good, c.Name, c.Reason}
		switch {
		case !c.OK || c.Damage:
			x.Tone = bad
		case c.Reason != "":
			x.Tone = warning
		}
		list = append(list, x)
	}
	for _, l := range m.Status.BrokenLinks() {
		list = append(list, remark{bad, "link", l.String() + "; " + l.Advice()})
	}
	order := []tone{bad, warning, good}
	slices.SortStableFunc(list, func(a, b remark) int { return slices.Index(order, a.Tone) - slices.Index(order, b.Tone) })
	return list
}

// Started is when its process did.
func (m member) Started() time.Time { return time.UnixMilli(int64(m.Status.Started)) }

// disk is the file system of a data directory.
type disk struct {
	*admin.DiskStatus
	Used int64
	Tone tone
	// FlushMillis is the mean time of a flush round.
	FlushMillis float64
}

// Disk is nil where the member does not tell.
func (m member) Disk() *disk {
	if m.Status == nil || m.Status.Disk == nil {
		return nil
	}
	s := m.Status.Disk
	d := &disk{DiskStatus: s, Used: s.Total - s.Free, Tone: good}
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

// Probe is how long a small write takes; empty: an only broker or an older one does not measure that.
func (d *disk) Probe() string { return delayText(d.ProbeSeconds) }

// RoundTrip is that to the nearest other broker; empty: not known.
func (m member) RoundTrip() string {
	if m.Status.Network == nil {
		return ""
	}
	return delayText(m.Status.Network.RoundTripSeconds)
}

// share is what a broker has of some partitions.
type share struct{ Replicas, Leads, Behind int }

func (s share) plus(more share) share {
	return share{Replicas: s.Replicas + more.Replicas, Leads: s.Leads + more.Leads, Behind: s.Behind + more.Behind}
}

func (s *share) add(broker int32, t topic) {
	for i := range t.partitions {
		if p := &t.partitions[i]; slices.Contains(p.Replicas, broker) {
			*s = s.plus(t.shareOf(broker, p))
		}
	}
}

// addShares counts a topic for all its brokers.
func addShares(all *map[int32]share, t topic) {
	if *all == nil {
		*all = map[int32]share{}
	}
	for i := range t.partitions {
		for _, broker := range t.partitions[i].Replicas {
			(*all)[broker] = (*all)[broker].plus(t.shareOf(broker, &t.partitions[i]))
		}
	}
}

// shareOf is that of one replica.
func (t topic) shareOf(broker int32, p *kmsg.MetadataResponseTopicPartition) share {
	s := share{Replicas: 1}
	if p.Leader == broker {
		s.Leads = 1
	}
	if !slices.Contains(t.presence.inSync(*p), broker) && !slices.Contains(t.arriving(*p), broker) {
		s.Behind = 1
	}
	return s
}

type brokersPage struct {
	Rows    []brokerRow
	Allowed bool // the user may describe the cluster
}

type brokerRow struct {
	member
	share
}

func showBrokers(r *console.Request) error {
	members, err := membersOf(r)
	if err != nil {
		return err
	}
	shares, err := foldTopics(r, "", presenceOf(members), addShares)
	if err != nil {
		return err
	}
	page := brokersPage{Allowed: r.SeesCluster()}
	for _, m := range members {
		page.Rows = append(page.Rows, brokerRow{member: m, share: shares[m.ID]})
	}
	return r.Render(console.Page{Title: "Brokers", Template: "brokers", Data: page, Live: membersEvery})
}
