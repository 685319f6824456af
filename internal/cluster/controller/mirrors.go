package controller

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// CreateMirrors is the command that creates mirror topics, which are read-only copies of a source cluster's topics.
// A topic that already is the requested mirror counts as created.
type CreateMirrors struct {
	Link   string `json:"Link"`
	Source string `json:"Source"` // Source is the id of the cluster from which the topics were listed.
	// Pattern is the topic pattern of the standby link whose synchronization round sends this command. It is empty
	// if an operator sends the command.
	Pattern      string        `json:"Pattern"`
	Topics       []SourceTopic `json:"Topics"`
	Replicas     int           `json:"Replicas"` // Replicas is the replication factor, or Default.
	ValidateOnly bool          `json:"ValidateOnly"`
}

// SourceTopic describes a topic in the source cluster.
type SourceTopic struct {
	Name       string        `json:"Name"`
	SourceID   kafka.TopicID `json:"SourceID"`
	Partitions int           `json:"Partitions"`
	// Settings are the topic's effective settings in the source cluster, or nil if they are unknown.
	Settings map[string]string `json:"Settings"`
	// Starts are the log start offsets of the source partitions, or NoOffset where unknown. They are set for a new
	// mirror.
	Starts []kafka.Offset `json:"Starts,omitzero"`
}

// FollowSource is the command that updates mirror topics to the partition count and settings of their source
// topics. It also stores the source topic id if the mirror has none.
type FollowSource struct {
	Link   string          `json:"Link"`
	Topics []FollowedTopic `json:"Topics"`
}

// FollowedTopic pairs the local id of a mirror topic with the current state of its source topic.
type FollowedTopic struct {
	ID kafka.TopicID `json:"ID"`
	SourceTopic
}

// ReportDiverged is the command that permanently stops mirroring the partitions whose records differ from the
// source's.
type ReportDiverged struct {
	Partitions []DivergedPartition `json:"Partitions"`
}

// DivergedPartition is a leader's report that its mirror partition differs from the source. Epoch is the reporting
// leader's epoch.
type DivergedPartition struct {
	ID    kafka.TopicID     `json:"ID"`
	Epoch kafka.LeaderEpoch `json:"Epoch"`
	meta.Divergence
}

func (c CreateMirrors) decide(d *decision) (Reply, error) {
	l, err := d.editableLink(c.Link, c.Source)
	switch {
	case err != nil:
		return Reply{}, err
	case c.Pattern != "" && c.Pattern != l.Pattern: // The synchronization round began before a promotion.
		return Reply{}, refuse(kafka.ErrPolicyViolation, "link %s is no longer a standby of that pattern", c.Link)
	case d.image.Link(c.Link) == nil:
		d.emit(l)
	}
	n := newNaming(d)
	for _, t := range c.Topics {
		n.asked[t.Name]++
	}
	var reply Reply
	for _, t := range c.Topics {
		result := TopicResult{Name: t.Name}
		if err := c.create(d, t, n, &result); err != nil {
			result = TopicResult{Name: t.Name, Code: err.Code, Message: err.Message}
		}
		reply.Topics = append(reply.Topics, result)
	}
	d.purgeToMakeRoom()
	if c.ValidateOnly {
		d.records = nil
	}
	return reply, nil
}

func (c CreateMirrors) create(d *decision, t SourceTopic, n *naming, result *TopicResult) *Error {
	phase := meta.Copying
	if c.Pattern != "" {
		phase = meta.Standby
	}
	if have := d.image.Served().TopicByName(t.Name); have != nil {
		if err := checkMirrorOf(have, c.Link, t.SourceID); err != nil {
			return err
		}
		if phase > have.Mirror.Phase {
			m := *have.Mirror
			m.Phase = phase
			d.emit(&m)
		}
		result.ID, result.Partitions, result.ReplicationFactor = have.ID, len(have.Partitions), have.Partitions[0].TargetReplicas
		return nil
	}
	topic := NewTopic{Name: t.Name, Partitions: t.Partitions, ReplicationFactor: c.Replicas}
	settings := config.MirrorSettings(t.Settings, phase == meta.Standby)
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		topic.Configs = append(topic.Configs, Setting{Key: key, Value: new(settings[key])})
	}
	if t.Partitions < 1 { // createTopic could read such a count as "use the default".
		return refuse(kafka.ErrInvalidPartitions, "topic %s has no partitions at the source", clip(t.Name))
	}
	if err := d.createTopic(&topic, n, result); err != nil {
		return err
	}
	d.emit(&meta.Mirror{ID: result.ID, Link: c.Link, SourceID: t.SourceID, Phase: phase, Since: d.in.Now})
	d.noteSourceStarts(result.ID, t.Starts[:min(len(t.Starts), t.Partitions)])
	return nil
}

// checkMirrorOf returns an error unless the existing topic t is a mirror of the given source topic on the given
// link.
func checkMirrorOf(t *meta.Topic, link string, sourceID kafka.TopicID) *Error {
	switch m := t.Mirror; {
	case !m.IsCopying() || m.Link != link:
		return refuse(kafka.ErrTopicAlreadyExists, "topic %s exists here, and is no mirror of link %s; leave it out, or copy "+
			"into a cluster that does not have it", t.Name, link)
	case !m.SourceID.IsZero() && !sourceID.IsZero() && m.SourceID != sourceID:
		return refuse(kafka.ErrTopicAlreadyExists, "topic %s here is the mirror of an earlier topic of that name at the source; "+
			"delete it to copy the new one", t.Name)
	}
	return nil
}

func (c FollowSource) decide(d *decision) (Reply, error) {
	var reply Reply
	seen := map[kafka.TopicID]bool{}
	for _, x := range c.Topics {
		result := TopicResult{Name: x.Name, ID: x.ID}
		err := refuse(kafka.ErrUnknownTopicID, "topic %s is gone, or listed twice", clip(x.Name))
		if t := d.image.Served().TopicByID(x.ID); t != nil && !seen[x.ID] {
			err = d.follow(t, c.Link, x.SourceTopic)
		}
		if seen[x.ID] = true; err != nil {
			result.Code, result.Message = err.Code, err.Message
		}
		reply.Topics = append(reply.Topics, result)
	}
	d.purgeToMakeRoom()
	return reply, nil
}

func (d *decision) follow(t *meta.Topic, link string, source SourceTopic) *Error {
	if err := checkMirrorOf(t, link, source.SourceID); err != nil {
		return err
	}
	m := *t.Mirror
	m.SourceID = cmp.Or(m.SourceID, source.SourceID)
	if source.Settings != nil {
		after := WithSourceSettings(d.image, t, source.Settings)
		m.WasCompacted = m.WasCompacted || Compacts(t.Configs) && !Compacts(after)
		d.emitDifference(meta.TopicResource(t.Name), t.Configs, after)
	}
	if m.SourceID != t.Mirror.SourceID || m.WasCompacted != t.Mirror.WasCompacted {
		d.emit(&m)
	}
	if source.Partitions <= len(t.Partitions) {
		return nil
	}
	return d.growTopic(t, &MorePartitions{Topic: t.Name, Count: source.Partitions}, &TopicResult{})
}

// Compacts reports whether a mirror topic with these settings is compacted. A mirror always has its own
// cleanup.policy, so defaults do not matter.
func Compacts(settings map[string]string) bool {
	return strings.Contains(settings["cleanup.policy"], "compact")
}

// WithSourceSettings returns the settings that the mirror topic has after adopting the mirrored settings of its
// source topic. A tiered mirror stays uncompacted, because its evicted records cannot be compacted.
func WithSourceSettings(image *meta.Image, t *meta.Topic, ofSource map[string]string) map[string]string {
	after := config.MirrorSettings(ofSource, t.Mirror.IsStandby())
	followed := config.MirroredKeys(t.Mirror.IsStandby())
	for key, value := range t.Configs {
		if !slices.Contains(followed, key) {
			after[key] = value
		}
	}
	if Compacts(after) && isTiered(image, t) {
		others := slices.DeleteFunc(listOf(after[cleanupPolicyKey]), func(p string) bool { return p == "compact" })
		after[cleanupPolicyKey] = strings.Join(others, ",")
	}
	return after
}

// checkMirroredSettings rejects a client's change to a setting that the mirror topic takes from its source topic.
func checkMirroredSettings(t *meta.Topic, before, after map[string]string) *Error {
	if !t.Mirror.IsCopying() {
		return nil
	}
	for _, key := range config.MirroredKeys(t.Mirror.IsStandby()) {
		old, was := before[key]
		if value, is := after[key]; is != was || value != old {
			return refuseForMirror(t, key)
		}
	}
	return nil
}

func refuseForMirror(t *meta.Topic, what string) *Error {
	if meta.IsRestoreLink(t.Mirror.Link) {
		return refuse(kafka.ErrPolicyViolation, "topic %s is being restored, and %s cannot change until that has ended; see "+
			"`holdfast archive status`", t.Name, what)
	}
	return refuse(kafka.ErrPolicyViolation, "topic %s is a mirror, and takes %s from the source of link %s; change it there, or "+
		"promote the topic first", t.Name, what, t.Mirror.Link)
}

func (c ReportDiverged) decide(d *decision) (Reply, error) {
	changed := map[kafka.TopicID]*meta.Mirror{}
	for _, x := range c.Partitions {
		t := d.image.TopicByID(x.ID)
		if t == nil || !t.Mirror.IsCopying() {
			continue
		}
		// A deposed leader may have compared records that the new leader has since truncated. The new leader runs
		// its own check.
		if p, ok := t.Partition(x.Partition); !ok || p.LeaderEpoch != x.Epoch {
			continue
		}
		m := changed[x.ID]
		if m == nil {
			m = new(*t.Mirror)
		}
		if _, known := m.DivergenceOf(x.Partition); known {
			continue
		}
		x.Reason = clip(cmp.Or(x.Reason, "it differs from the source"))
		m.Diverged = append(slices.Clone(m.Diverged), x.Divergence)
		slices.SortFunc(m.Diverged, func(a, b meta.Divergence) int { return int(a.Partition - b.Partition) })
		if changed[x.ID] == nil {
			changed[x.ID] = m
			d.emit(m)
		}
	}
	return Reply{}, nil
}
