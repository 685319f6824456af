package controller

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
)

// These constants limit links, which are the connections to source clusters for mirroring.
const (
	LinksMax       = 32
	PatternMax     = 4096
	SkipOffsetsMax = 1 << 40
)

// ForcedHold is how long time-based retention and compaction are suspended after a mirror is promoted by force.
// Otherwise, with one hour of retention and a promotion five hours into an outage, the first retention pass would
// delete all unread records.
const ForcedHold = 24 * time.Hour

// SetLink is the command that creates or changes a link to a source cluster. Fields that are nil stay unchanged.
type SetLink struct {
	Link     string          `json:"Link"`
	Source   string          `json:"Source"` // Source is the cluster id that was found at the link's address.
	Pattern  *string         `json:"Pattern"`
	Throttle *int64          `json:"Throttle"`
	At       kafka.Timestamp `json:"At"` // At is the cluster time. If it is 0, the controller uses its own clock.
	// SourcePaused is whether the source has deletion.paused. It requires a link that exists.
	SourcePaused *bool `json:"SourcePaused,omitzero"`
}

// RemoveLink is the command that removes a link to a source cluster. All mirror topics of the link must be promoted
// or deleted first.
type RemoveLink struct {
	Link string `json:"Link"`
}

// EndRound is the command that records a finished synchronization round of a link, together with the round's start
// time.
type EndRound struct {
	Link    string          `json:"Link"`
	Pattern string          `json:"Pattern"`
	After   int64           `json:"After"` // After is the value of Link.Rounds when the round began.
	Began   kafka.Timestamp `json:"Began"`
	Listed  int             `json:"Listed"`
}

// PromoteMirrors is the command that atomically turns read-only mirror topics into ordinary writable topics.
type PromoteMirrors struct {
	Link   string          `json:"Link"`
	Topics []PromotedTopic `json:"Topics"`
	// All promotes every mirror of the link and clears the link's topic pattern. With Force, this includes mirrors
	// that are missing from Topics.
	All bool `json:"All"`
	// Force promotes the mirrors although the source cluster is lost or has diverged. Skip is then the number of
	// offsets to leave unused after the end of each partition.
	Force bool  `json:"Force"`
	Skip  int64 `json:"Skip"`
	// SkipIn restricts Skip to these topics. If it is empty, all topics skip offsets.
	SkipIn []kafka.TopicID `json:"SkipIn,omitzero"`
	At     kafka.Timestamp `json:"At"` // At is the cluster time. If it is 0, the controller uses its own clock.
	By     kafka.Principal `json:"By"` // By is the requesting principal; see WithPrincipal.
	// PauseDeletion sets deletion.paused for the whole cluster.
	PauseDeletion bool `json:"PauseDeletion,omitzero"`
}

// PromotedTopic is a mirror topic to promote, with the verified end offset of each partition. In a forced
// promotion, an unknown end offset is NoOffset.
type PromotedTopic struct {
	ID   kafka.TopicID  `json:"ID"`
	Ends []kafka.Offset `json:"Ends"`
	// Hold suspends retention for ForcedHold, as a forced promotion does. It is set if retention would otherwise
	// immediately delete records that a group has not read.
	Hold bool `json:"Hold"`
	// Groups and GroupsMax are the source topic's retention.groups and retention.groups.max.ms. Retention on the
	// promoted topic keeps waiting for these groups.
	Groups    string `json:"Groups"`
	GroupsMax string `json:"GroupsMax"`
	// SourceEnds are the end offsets that the source cluster last reported. They are set only with Force.
	SourceEnds []kafka.Offset `json:"SourceEnds,omitzero"`
	// Unvalidated lists the parts of the records whose schema ids the topic stops validating.
	Unvalidated []schema.Part `json:"Unvalidated,omitzero"`
}

// editableLink returns a copy of the named link, or a new link if none exists. It fails if the existing link points
// to a source cluster other than `source`.
func (d *decision) editableLink(name, source string) (*meta.Link, *Error) {
	if err := config.CheckLinkName(name); err != nil {
		return nil, refuse(kafka.ErrInvalidRequest, "%v", err)
	}
	l := d.image.Link(name)
	switch {
	case len(source) > RegistrationTextMax:
		return nil, refuse(kafka.ErrInvalidRequest, "the source's cluster id has %d bytes, at most %d", len(source), RegistrationTextMax)
	case source == d.image.ClusterID().String():
		return nil, refuse(kafka.ErrInconsistentClusterID, "link %s leads to a cluster with the id of this one, %s; correct %s%[1]s.%[4]s",
			name, source, config.LinkPrefix, config.LinkServers)
	case l == nil && len(slices.Collect(d.image.ClusterLinks())) >= LinksMax:
		return nil, refuse(kafka.ErrPolicyViolation, "a cluster has at most %d links; remove one with `holdfast mirror remove`", LinksMax)
	case l == nil:
		return &meta.Link{Name: name, Source: source}, nil
	case l.Source != "" && l.Source != source:
		return nil, refuse(kafka.ErrInconsistentClusterID, "link %s was made with cluster %s, and now leads to %q; correct its address, "+
			"or use another name", name, l.Source, clip(source))
	}
	next := *l
	next.Source = source
	return &next, nil
}

func (c SetLink) decide(d *decision) (Reply, error) {
	l, err := d.editableLink(c.Link, c.Source)
	switch {
	case err != nil:
		return Reply{}, err
	case c.Throttle != nil && *c.Throttle < 0:
		return Reply{}, refuse(kafka.ErrInvalidRequest, "a throttle of %d bytes a second; expected more, or 0 for none", *c.Throttle)
	case c.Pattern != nil && (*c.Pattern == "" || len(*c.Pattern) > PatternMax):
		return Reply{}, refuse(kafka.ErrInvalidRequest, "a pattern of %d bytes; expected 1 to %d", len(*c.Pattern), PatternMax)
	}
	if c.SourcePaused != nil {
		if d.image.Link(c.Link) == nil {
			return Reply{}, refuse(kafka.ErrInvalidRequest, "there is no link %q", clip(c.Link))
		}
		l.SourcePaused = *c.SourcePaused
	}
	if c.Throttle != nil {
		l.Throttle = *c.Throttle
	}
	if c.Pattern != nil && *c.Pattern != l.Pattern {
		d.beginPattern(l, *c.Pattern, cmp.Or(c.At, d.in.Now))
	}
	if old := d.image.Link(c.Link); old == nil || *old != *l {
		d.emit(l)
	}
	return Reply{}, nil
}

func (c RemoveLink) decide(d *decision) (Reply, error) {
	if d.image.Link(c.Link) == nil || meta.IsRestoreLink(c.Link) {
		return Reply{}, nil
	}
	for t := range d.image.TopicsOf(c.Link) {
		if t.Mirror.IsCopying() && t.Deleted == nil {
			return Reply{}, refuse(kafka.ErrPolicyViolation, "link %s still copies topic %s; promote or delete its mirrors first", c.Link,
				t.Name)
		}
		if t.Mirror.IsFailingBack() {
			return Reply{}, refuseForFailback(t)
		}
		d.detachFromLink(t)
	}
	d.emit(&meta.RemoveLink{Name: c.Link})
	return Reply{}, nil
}

// detachFromLink removes the link from a topic's mirror state, so that the topic can outlive the link. A topic that
// is still copying is marked as promoted by force. Its leader epochs need no bump here: only deleted topics are
// detached while copying, and an undelete bumps the epochs.
func (d *decision) detachFromLink(t *meta.Topic) {
	m := *t.Mirror
	if m.Link = ""; m.IsCopying() {
		m.Phase = meta.Forced
	}
	d.emit(&m)
}

func (c EndRound) decide(d *decision) (Reply, error) {
	l := d.image.Link(c.Link)
	if l == nil || l.Pattern != c.Pattern || l.Rounds != c.After {
		return Reply{}, refuse(kafka.ErrPolicyViolation, "link %s has changed since the round began", clip(c.Link))
	}
	next := *l
	next.Rounds, next.RoundAt, next.Listed = l.Rounds+1, c.Began, min(max(c.Listed, 0), math.MaxInt32)
	d.emit(&next)
	return Reply{}, nil
}

func (c PromoteMirrors) decide(d *decision) (Reply, error) {
	l := d.image.Link(c.Link)
	switch {
	case l == nil || meta.IsRestoreLink(c.Link):
		return Reply{}, refuse(kafka.ErrInvalidRequest, "there is no link %q", clip(c.Link))
	case c.Skip < 0 || c.Skip > SkipOffsetsMax || c.Skip > 0 && !c.Force:
		return Reply{}, refuse(kafka.ErrInvalidRequest, "only a forced promotion skips offsets, and at most %d", int64(SkipOffsetsMax))
	}
	asked := map[kafka.TopicID]PromotedTopic{}
	for _, t := range c.Topics {
		asked[t.ID] = t
		if here := d.image.Served().TopicByID(t.ID); here == nil || here.Mirror == nil || here.Mirror.Link != c.Link {
			return Reply{}, refuse(kafka.ErrUnknownTopicID, "topic %s is no mirror of link %s; run the command again", t.ID, c.Link)
		}
	}
	var reply Reply
	for t := range d.image.TopicsOf(c.Link) {
		if _, named := asked[t.ID]; !t.Mirror.IsCopying() || t.Deleted != nil || !named && !c.All {
			continue
		}
		if err := cmp.Or(c.check(t, asked[t.ID].Ends), d.setPromotedSettings(t, asked[t.ID])); err != nil {
			return Reply{}, err
		}
		c.promote(d, t, asked[t.ID])
		reply.Topics = append(reply.Topics, TopicResult{Name: t.Name, ID: t.ID, Partitions: len(t.Partitions)})
	}
	if c.All && l.Pattern != "" {
		next := *l
		next.Pattern = ""
		if c.Force {
			next.FormerPattern = l.Pattern
		}
		d.emit(&next)
	}
	if c.PauseDeletion && len(reply.Topics) > 0 && !policy.Pauses(d.image.Config(meta.ClusterResource())) {
		d.emit(&meta.Config{Resource: meta.ClusterResource(), Key: config.DeletionPausedKey, Value: new("true")})
	}
	return reply, nil
}

func (c PromoteMirrors) skipOf(t *meta.Topic) int64 {
	if len(c.SkipIn) > 0 && !slices.Contains(c.SkipIn, t.ID) {
		return 0
	}
	return c.Skip
}

func (c PromoteMirrors) check(t *meta.Topic, ends []kafka.Offset) *Error {
	const code = kafka.ErrPolicyViolation
	isWhole := len(ends) == len(t.Partitions) && !slices.Contains(ends, kafka.NoOffset)
	switch {
	case slices.ContainsFunc(ends, func(end kafka.Offset) bool { return end < kafka.NoOffset || end > 1<<62 }):
		return refuse(kafka.ErrInvalidRequest, "an end of topic %s is no offset", t.Name)
	case t.Mirror.IsStandby() && !c.All:
		return refuse(code, "topic %s belongs to a standby, whose topics are promoted together; leave out --topics", t.Name)
	case c.skipOf(t) > 0 && !isWhole:
		return refuse(code, "not every partition of topic %s has told its end, so offsets cannot be skipped; run the command again "+
			"when all have a leader", t.Name)
	case c.Force:
		return nil
	case !isWhole:
		return refuse(code, "topic %s is new, or has more partitions than were checked; run the command again", t.Name)
	case len(t.Mirror.Diverged) > 0:
		return refuse(code, "partition %d of topic %s has diverged from the source; copy it anew, or keep it with --force",
			t.Mirror.Diverged[0].Partition, t.Name)
	}
	return checkAccepted(t)
}

// setPromotedSettings drops the validation of schema ids that `asked` names, and merges the source topic's retention.groups
// into the promoted topic's. The source's retention.groups.max.ms is adopted only if the topic had no groups of its own.
func (d *decision) setPromotedSettings(t *meta.Topic, asked PromotedTopic) *Error {
	if asked.Groups == "" && len(asked.Unvalidated) == 0 {
		return nil
	}
	after := map[string]string{} // t.Configs is nil for a topic without settings.
	maps.Copy(after, t.Configs)
	for _, part := range asked.Unvalidated {
		after = config.WithoutValidation(after, part)
	}
	if asked.Groups == "" {
		d.emitDifference(meta.TopicResource(t.Name), t.Configs, after)
		return nil
	}
	own := t.Configs[config.GroupsKey]
	after[config.GroupsKey] = string(config.ParseGroups(own + "," + asked.Groups))
	if own == "" && asked.GroupsMax != "" {
		after[config.GroupsMaxKey] = asked.GroupsMax
	}
	if err := config.ValidateTopic(after); err != nil {
		return refuse(kafka.ErrInvalidConfig, "topic %s cannot wait for the groups that its source names: %v", t.Name, err)
	}
	d.emitDifference(meta.TopicResource(t.Name), t.Configs, after)
	return nil
}

// promote makes a mirror topic writable. It bumps the leader epochs, so that no in-flight copy or DeleteRecords
// from the link can touch a producer's records.
func (c PromoteMirrors) promote(d *decision, t *meta.Topic, asked PromotedTopic) {
	m := *t.Mirror
	m.Phase, m.Ends, m.Skip, m.Since = meta.Promoted, asked.Ends, c.skipOf(t), cmp.Or(c.At, d.in.Now)
	if c.Force {
		m.Phase = meta.Forced
		d.noteUncopied(t, asked)
	}
	if c.Force || asked.Hold {
		state := t.Lifecycle
		state.HeldUntil = max(state.HeldUntil, cmp.Or(c.At, d.in.Now)+kafka.Timestamp(ForcedHold.Milliseconds()))
		d.emit(&meta.TopicLifecycle{ID: t.ID, Name: t.Name, Lifecycle: state})
	}
	d.emit(&m)
	d.bumpLeaderEpochs(t, 0)
}

// forcedPromotion returns one loss ledger entry for all mirrors that this decision promotes by force, or nil if
// there are none.
func (d *decision) forcedPromotion() []meta.Incident {
	x := meta.Incident{Cause: meta.RecoveryForced}
	for _, r := range d.records {
		m, is := r.(*meta.Mirror)
		if !is || m.Phase != meta.Forced || m.Link == "" || !d.image.TopicByID(m.ID).Mirror.IsCopying() {
			continue
		}
		t := d.image.TopicByID(m.ID)
		x.Reason = fmt.Sprintf("mirrors of link %s were promoted by force: what the source had beyond these offsets is missing", m.Link)
		for _, p := range t.Partitions {
			x.Add(meta.Range{Topic: t.Name, Partition: p.Index, From: m.End(p.Index), To: kafka.NoOffset})
		}
	}
	if x.Partitions == 0 {
		return nil
	}
	return []meta.Incident{x}
}
