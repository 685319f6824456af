package lag

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/shares"
)

// Unknown stands for an offset, a lag or an age that cannot be worked out.
const Unknown = -1

// The types of groups.
const (
	Classic  = "classic"
	Consumer = "consumer" // KIP-848
	Share    = shares.Type
)

// Group is everything that is known of a group. Its JSON is that of group describe.
type Group struct {
	Group       string     `json:"group"`
	State       string     `json:"state"`
	Type        string     `json:"type"`                  // Classic, Consumer or Share
	Epoch       int32      `json:"group_epoch,omitempty"` // not of the type Classic
	Protocol    string     `json:"protocol_type"`
	Assignor    string     `json:"assignor"`
	Coordinator int32      `json:"coordinator"`
	Members     []Member   `json:"members"`
	Lag         int64      `json:"lag"`            // records, over all partitions; or Unknown
	StableLag   int64      `json:"stable_lag"`     // the same up to the last stable offsets
	BehindMs    int64      `json:"behind_ms"`      // age of the oldest record that was not consumed; 0: none; or Unknown
	Unread      int64      `json:"expired_unread"` // offsets that were deleted before the group came to them
	Offsets     []Position `json:"offsets"`
	Pending     []Pending  `json:"pending_offsets,omitempty"`
	Missed      []Missed   `json:"missed,omitempty"` // see FindMissed
	// Unlisted counts the assigned partitions that Offsets leaves out. None of them is known to exist.
	Unlisted int `json:"unlisted_partitions,omitempty"`

	// Of a share group.
	Queue    *Queue           `json:"queue,omitempty"`
	Settings *shares.Settings `json:"settings,omitempty"` // see Explain; nil: not known

	// LeastLag, LeastBehindMs and LeastQueue are of the partitions that are known.
	LeastLag      int64 `json:"-"`
	LeastBehindMs int64 `json:"-"`
	LeastQueue    Queue `json:"-"`
	// HasUnstarted says that Lag leaves out partitions with records, in which the group has committed nothing.
	HasUnstarted bool `json:"-"`
	// Err is why the coordinator has not described the group or told its offsets.
	Err error `json:"-"`

	hasUnseen bool // some unlisted partitions may exist
	sent      int  // bytes of subscriptions and assignments
}

// IsLagWhole reports whether Lag is known, and counts every partition that has records.
func (g Group) IsLagWhole() bool { return g.Lag >= 0 && !g.HasUnstarted }

// Member is one consumer.
type Member struct {
	Member       string   `json:"member"`
	Instance     string   `json:"instance,omitempty"`
	Client       string   `json:"client"`
	Host         string   `json:"host"`
	Partitions   int      `json:"partitions"`
	Topics       []string `json:"topics,omitempty"` // of a member of a share group
	*Reconciling          // only in a group of the type Consumer
}

// Place is a partition.
type Place struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// Position is how far a group came in one partition. Each offset, lag and age may be Unknown.
type Position struct {
	Place
	Committed int64   `json:"committed"` // -1: nothing was committed. Of a share group, its first unfinished offset
	Start     int64   `json:"start_offset"`
	End       int64   `json:"end_offset"`
	Lag       int64   `json:"lag"`
	BehindMs  int64   `json:"behind_ms"`
	Stable    int64   `json:"last_stable_offset"`
	StableLag int64   `json:"stable_lag"`
	HeldBy    *Holder `json:"held_by,omitempty"`
	Member    string  `json:"member,omitempty"`
	Client    string  `json:"client,omitempty"`
	Host      string  `json:"host,omitempty"`
	Metadata  string  `json:"metadata,omitempty"`
	Error     string  `json:"error,omitempty"`

	// Of a share group that has begun in the partition.
	Queue *Queue         `json:"queue,omitempty"`
	Stuck *verdict.Stuck `json:"stuck,omitempty"`

	route route
	asOf  time.Time // when the offset was asked for: the group may have come further since
	// lacksAge: the leader has not sent the record that BehindMs is of.
	lacksAge bool
	// isHidden: the user may not see the topic.
	isHidden bool
}

// IsHeld reports whether readers of committed records cannot come to the end.
func (p Position) IsHeld() bool { return p.Stable >= 0 && p.Stable < p.End }

// Expired is how many offsets were deleted before the group came to them.
func (p Position) Expired() int64 {
	if p.Queue != nil {
		return max(0, p.Queue.Expired)
	}
	if p.Committed < 0 {
		return 0
	}
	return max(0, p.Start-p.Committed)
}

// hasFailed reports whether the lag is unknown for lack of an answer.
func (p Position) hasFailed() bool { return p.Lag == Unknown && p.Error != "" }

// IsIdle reports whether the partition holds no records, and the group has committed nothing there.
func (p Position) IsIdle() bool { return p.Lag == Unknown && p.Error == "" && p.End <= max(p.Start, 0) }

// isUnstarted reports whether the partition may hold records, and the group has committed nothing there.
func (p Position) isUnstarted() bool { return p.Lag == Unknown && p.Error == "" && !p.IsIdle() }

// groupOf puts together what the coordinator and the leaders have said. It has a position for each commit, for each partition of
// the topics that the group names, and for so many doubtful ones: those that are assigned, and not known to exist.
func groupOf(d described, committed kadm.OffsetResponses, m *marks, asOf time.Time, doubtful int) Group {
	g := Group{Group: d.Group, State: d.State, Protocol: d.ProtocolType, Assignor: d.Protocol, Coordinator: d.coordinator,
		Type: Classic, Members: make([]Member, len(d.Members))}
	owners := m.placesOf(d, committed)
	for i, member := range d.Members {
		row := &g.Members[i]
		*row = Member{Member: member.MemberID, Instance: display.Deref(member.InstanceID), Client: member.ClientID, Host: member.ClientHost}
		g.sent += len(member.ProtocolMetadata) + len(member.MemberAssignment)
		if !d.isOfConsumers() {
			continue
		}
		for at := range assigned(member.MemberAssignment) {
			row.Partitions++
			if _, listed := owners[at]; !listed && doubtful == 0 {
				g.Unlisted++
				g.hasUnseen = g.hasUnseen || !errors.Is(m.whyNot(at), errGone)
				continue
			} else if !listed {
				doubtful--
			}
			owners[at] = row
		}
	}
	g.Offsets = make([]Position, 0, len(owners))
	names := map[string]string{} // a position must not keep the whole answer in memory
	for at, owner := range owners {
		if _, has := names[at.Topic]; !has {
			names[at.Topic] = strings.Clone(at.Topic)
		}
		g.Offsets = append(g.Offsets, positionOf(Place{names[at.Topic], at.Partition}, owner, committed, m, asOf))
	}
	slices.SortFunc(g.Offsets, byPlace)
	g.sumUp()
	return g
}

func byPlace(x, y Position) int {
	return cmp.Or(strings.Compare(x.Topic, y.Topic), cmp.Compare(x.Partition, y.Partition))
}

// placesOf has the partitions with a commit, and those that exist of the group's topics. None has an owner yet.
func (m *marks) placesOf(d described, committed kadm.OffsetResponses) map[Place]*Member {
	places, seen := map[Place]*Member{}, map[string]bool{}
	addExisting := func(topic string) {
		if len(m.ends[topic]) == 0 || seen[topic] {
			return
		}
		seen[topic] = true
		for number := range m.ends[topic] {
			places[Place{topic, number}] = nil
		}
	}
	for topic, partitions := range committed {
		addExisting(topic)
		for number := range partitions {
			places[Place{topic, number}] = nil
		}
	}
	for topic := range d.topics {
		addExisting(topic)
	}
	return places
}

func positionOf(at Place, owner *Member, committed kadm.OffsetResponses, m *marks, asOf time.Time) Position {
	p := m.unbegun(at)
	p.route, p.asOf = m.routes[at], asOf
	commit, has := committed.Lookup(at.Topic, at.Partition)
	if has {
		p.Committed, p.Metadata = commit.At, commit.Metadata
	}
	switch err := m.whyNot(at); {
	case errors.Is(err, errGone):
		p.Error, p.Lag = err.Error(), 0
	case err != nil:
		p.Error, p.isHidden = err.Error(), IsDenied(err)
	case commit.Err != nil:
		p.Error = commit.Err.Error()
	case p.Committed >= 0: // otherwise it is up to the members where the group will begin
		p.Lag = max(0, p.End-p.Committed)
	}
	if owner != nil {
		p.Member, p.Client, p.Host = owner.Member, owner.Client, owner.Host
	}
	return p
}

// failedGroup is one of which nothing is known.
func failedGroup(name string, err error) Group {
	return Group{Group: name, Type: Classic, Coordinator: -1, Lag: Unknown, StableLag: Unknown, BehindMs: Unknown, Err: err}
}

// IsNotFound reports whether there is no such group. Some brokers call one dead that never was.
func (g *Group) IsNotFound() bool {
	return errors.Is(g.Err, kerr.GroupIDNotFound) || g.Err == nil && g.State == "Dead" && len(g.Members)+len(g.Offsets)+len(g.Missed) == 0
}

// Sum adds up some positions, as if they were those of a group.
func Sum(positions []Position) Group {
	g := Group{Offsets: slices.Clone(positions)}
	g.sumUp()
	return g
}

// sumUp adds up the partitions. One without a commit counts for nothing, but the sum is not called 0 while it holds records.
func (g *Group) sumUp() {
	g.LeastLag, g.LeastBehindMs, g.StableLag, g.Unread = 0, 0, 0, 0
	for i := range g.Offsets {
		p := &g.Offsets[i]
		switch {
		case p.Lag == 0:
			p.StableLag, p.BehindMs = 0, 0
		case p.Lag > 0 && p.Stable >= 0:
			p.StableLag = min(max(0, p.Stable-p.Committed), p.Lag)
		}
		if p.Lag > 0 && p.End > 0 && p.Start == p.End { // what it lacks is gone, so no record waits
			p.BehindMs = 0
		}
		g.LeastLag += max(0, p.Lag)
		g.LeastBehindMs = max(g.LeastBehindMs, p.BehindMs)
		g.StableLag += max(0, p.StableLag)
		g.Unread += p.Expired()
	}
	g.Lag, g.BehindMs = g.LeastLag, g.LeastBehindMs
	if g.has(func(p Position) bool { return p.Lag > 0 && p.BehindMs == Unknown }) {
		g.BehindMs = Unknown
	}
	if g.has(func(p Position) bool { return p.Lag > 0 && p.StableLag == Unknown }) {
		g.StableLag = Unknown
	}
	if g.IsShare() {
		g.sumQueues()
	}
	g.HasUnstarted = g.has(Position.isUnstarted)
	if g.hasUnseen || g.has(Position.hasFailed) || g.Lag == 0 && g.HasUnstarted {
		g.Lag, g.StableLag, g.BehindMs = Unknown, Unknown, Unknown
	}
}

func (g *Group) has(is func(Position) bool) bool { return slices.ContainsFunc(g.Offsets, is) }

// Unanswered counts the partitions whose lag, and those whose age, is unknown for lack of an answer. What the user
// may not see does not count.
func (g *Group) Unanswered() (lags, ages int) {
	for _, p := range g.Offsets {
		switch {
		case p.hasFailed() && !p.isHidden:
			lags++
		case p.lacksAge, p.Lag > 0 && p.Start == Unknown && p.BehindMs == Unknown:
			ages++
		}
	}
	return lags, ages
}

// IsDenied reports whether an answer was refused because the user lacks a right.
func IsDenied(err error) bool {
	_, denied := errors.AsType[*kadm.AuthError](err)
	return denied || slices.ContainsFunc([]error{kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed,
		kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed}, func(code error) bool { return errors.Is(err, code) })
}

// HasStarts reports whether Unread is whole: it is known where each partition begins that the group has an offset for.
func (g *Group) HasStarts() bool {
	if g.IsShare() {
		return g.Queue.IsKnown()
	}
	return !g.has(func(p Position) bool { return p.Committed >= 0 && p.Start == Unknown && p.Lag != 0 })
}

// Topics are those that the group reads or has offsets for, sorted.
func (g *Group) Topics() (topics []string) {
	for _, p := range g.Offsets {
		topics = append(topics, p.Topic)
	}
	return slices.Compact(topics)
}
