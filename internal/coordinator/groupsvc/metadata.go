package groupsvc

import (
	"iter"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// metadata implements groupconsumer.Metadata for one metadata image.
type metadata struct {
	image    *meta.Image
	settings *config.Broker
	stopped  <-chan struct{} // Closing stopped ends an iteration over Names early. The caller must then discard the result.
}

func (c *Coordinator) metadata(stopped <-chan struct{}) metadata {
	return metadata{image: c.o.Image(), settings: c.settings(), stopped: stopped}
}

// Topic implements groupconsumer.Metadata.
func (m metadata) Topic(name string) (kafka.TopicID, int) {
	if t := m.image.Served().TopicByName(name); t != nil {
		return t.ID, len(t.Partitions)
	}
	return kafka.TopicID{}, 0
}

// Name implements groupconsumer.Metadata.
func (m metadata) Name(id kafka.TopicID) string {
	if t := m.image.Served().TopicByID(id); t != nil {
		return t.Name
	}
	return ""
}

// Names implements groupconsumer.Metadata.
func (m metadata) Names() iter.Seq[string] {
	return func(yield func(string) bool) {
		for t := range m.image.EachTopic() {
			select {
			case <-m.stopped:
				return
			default:
			}
			if t.Deleted == nil && !yield(t.Name) {
				return
			}
		}
	}
}

// Undeletion implements groupconsumer.Metadata.
func (m metadata) Undeletion(name string) (isUndeleted bool, heldUntil kafka.Timestamp) {
	t := m.image.TopicByName(name)
	return t.Restored, t.HeldUntil
}

// Racks implements groupconsumer.Metadata.
func (m metadata) Racks(name string) [][]string {
	partitions := m.image.TopicByName(name).Partitions
	racks := make([][]string, len(partitions))
	for i, p := range partitions {
		for _, id := range p.Replicas {
			if b := m.image.Broker(id); b != nil && b.Rack != "" && !slices.Contains(racks[i], b.Rack) {
				racks[i] = append(racks[i], b.Rack)
			}
		}
	}
	return racks
}

// MayDescribe implements groupconsumer.Metadata. It reports whether a Metadata request from the client `who` would
// show the topic.
func (m metadata) MayDescribe(who groupconsumer.Caller, topic string) bool {
	s := &m.settings.Access
	if s.Mode != config.SecurityEnforce {
		return true
	}
	q := access.Request{Principal: who.Principal, Groups: access.UserGroups(who.UserGroups), Host: strings.TrimPrefix(who.Host, "/"),
		Operation: access.Describe, Resource: access.Topic, Name: topic}
	permissions := meta.Permissions{Image: m.image, SuperUsers: s.SuperUsers, AllowIfNoACL: s.AllowIfNoACL}
	return permissions.Authorize(q, (*access.Rules).Explain).Allows()
}

// catalog implements group.Catalog for one metadata image.
type catalog struct {
	image *meta.Image
	of    *Coordinator
}

// catalog returns the current topic catalog.
func (c *Coordinator) catalog() group.Catalog { return catalog{c.o.Image(), c} }

// Topic implements group.Catalog.
func (c catalog) Topic(id kafka.TopicID) group.TopicState {
	if t := c.image.TopicByID(id); t != nil {
		s := group.TopicState{Name: t.PlainName(), Deleted: t.Deleted != nil, Held: t.IsHeld() || c.awaitsConsumers(t) ||
			t.Mirror.IsFailingBack(), Partitions: int32(len(t.Partitions)), FirstAdded: t.FirstAdded}
		if c.of.o.Faults.ignoresAdded() {
			s.FirstAdded = 0
		}
		if named := policy.Groups(t); named != "" {
			s.ListsGroup = named.Has
		}
		return s
	}
	return group.TopicState{}
}

// awaitsConsumers reports whether the topic is a mirror whose group offsets may have been copied before the
// consumers have migrated, so that the offsets must not expire. Offsets on a standby do expire while its copy
// rounds succeed, because the rounds renew every offset that the source cluster still has.
func (c catalog) awaitsConsumers(t *meta.Topic) bool {
	if !t.Mirror.IsStandby() {
		return t.Mirror.IsCopying()
	}
	l := c.image.Link(t.Mirror.Link)
	age := c.of.o.Broker.Confirmer().Stamp() - l.RoundAt
	// A standby's copy rounds renew offsets only once an hour, so a retention below two hours is not safe.
	return l.Listed > 0 || age > maxRoundAge || c.of.settings().OffsetsRetention < 2*time.Hour
}

// maxRoundAge is the age, in milliseconds, of a standby's last finished copy round above which the rounds count as
// failing.
const maxRoundAge = 10 * 60 * 1000

// ID implements group.Catalog.
func (c catalog) ID(name string) kafka.TopicID {
	if t := c.image.Served().TopicByName(name); t != nil {
		return t.ID
	}
	return kafka.TopicID{}
}

// Deleted implements group.Catalog.
func (c catalog) Deleted() iter.Seq2[kafka.TopicID, string] {
	return func(yield func(kafka.TopicID, string) bool) {
		for t := range c.image.Held() {
			if t.Deleted != nil && !yield(t.ID, t.PlainName()) {
				return
			}
		}
	}
}
