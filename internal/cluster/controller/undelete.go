package controller

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// UndeleteTopic is the command that restores a deleted topic, under its old name or a new name.
type UndeleteTopic struct {
	ID   kafka.TopicID `json:"ID"`
	Name string        `json:"Name"`
	// Force restores the topic under its old name even though another topic has used that name since the deletion.
	Force        bool            `json:"Force"`
	ValidateOnly bool            `json:"ValidateOnly"`
	At           kafka.Timestamp `json:"At"` // At is the cluster time. If it is 0, the controller uses its own clock.
}

// PurgeTopics is the command that permanently removes deleted topics. It never removes a topic that has been
// undeleted.
type PurgeTopics struct {
	Topics []DeletedTopic  `json:"Topics"`
	Reason string          `json:"Reason"`      // Reason is recorded in the loss ledger.
	By     kafka.Principal `json:"By,omitzero"` // By is the requesting principal; see WithPrincipal.
	// UnlessPaused makes the command fail while deletion is paused. The controller sets it on its own purges,
	// because an operator may have just paused deletion.
	UnlessPaused bool `json:"UnlessPaused,omitzero"`
}

// DeletedTopic identifies one deletion of a topic by its time, because the topic may have been undeleted and
// deleted again.
type DeletedTopic struct {
	ID kafka.TopicID   `json:"ID"`
	At kafka.Timestamp `json:"At"`
}

// EndHolds is the command that resumes retention and compaction in topics whose suspension, for example after an
// undelete, has expired by the time At.
type EndHolds struct {
	At kafka.Timestamp `json:"At"`
}

// softDelete marks the topic as deleted and renames it, but keeps its data so that it can be undeleted.
func (d *decision) softDelete(t *meta.Topic, c DeleteTopics) {
	at := cmp.Or(c.At, d.in.Now)
	until := at + kafka.Timestamp(d.settings().Growth.DeletedKeptFor.Milliseconds())
	state := t.Lifecycle
	state.Deleted = &meta.Deletion{At: at, Until: until, By: kafka.Principal(clip(string(c.By)))}
	state.Deleted.Incident = d.image.LastIncident() + 1 // The deletion is this decision's first entry; see incidentsOf.
	d.emit(&meta.TopicLifecycle{ID: t.ID, Name: meta.WithID(t.Name, t.ID), Lifecycle: state})
}

// keepsDeleted reports whether deleted topics are kept so that they can be undeleted.
func (d *decision) keepsDeleted() bool {
	return d.settings().Growth.DeletedKeptFor > 0
}

// directoryOf returns TopicRecord.Directory for a new topic. The result is empty unless another topic's directories
// already use the name.
func directoryOf(image *meta.Image, name string, id kafka.TopicID) string {
	if !image.IsDirectoryTaken(name) {
		return ""
	}
	return meta.WithID(name[:min(len(name), TopicNameMax-len(meta.WithID("", id)))], id)
}

// noteReused marks the deleted topics that had this name as reused, because the topic `by` is taking the name.
func (d *decision) noteReused(name string, by kafka.TopicID) {
	for t := range d.image.DeletedAs(name) {
		if t.ID == by || t.Deleted.Reused {
			continue
		}
		state, deletion := t.Lifecycle, *t.Deleted
		deletion.Reused, state.Deleted = true, &deletion
		d.emit(&meta.TopicLifecycle{ID: t.ID, Name: t.Name, Lifecycle: state})
	}
}

func (c UndeleteTopic) decide(d *decision) (Reply, error) {
	t := d.image.TopicByID(c.ID)
	if err := c.check(d, t); err != nil {
		return Reply{}, err
	}
	warning := d.floorWarningOf(t, t.Configs) + "; " + policy.RenameWarning(t.Configs, t.PlainName(), c.Name)
	reply := Reply{Topics: []TopicResult{{Name: c.Name, ID: t.ID, Partitions: len(t.Partitions),
		ReplicationFactor: t.Partitions[0].TargetReplicas, Configs: t.Configs, Warning: strings.Trim(warning, "; ")}}}
	if c.ValidateOnly {
		return reply, nil
	}
	// Suspend retention for as long as the topic was deleted, plus the remainder of any earlier suspension.
	// Otherwise, with one hour of retention and an undelete after five hours, the first retention pass would delete
	// everything.
	at := max(cmp.Or(c.At, d.in.Now), t.Deleted.At)
	held := at + (at - t.Deleted.At) + max(0, t.HeldUntil-t.Deleted.At)
	d.postponeReleases(t, at-t.Deleted.At)
	d.noteReused(c.Name, t.ID)
	d.emit(&meta.TopicLifecycle{ID: t.ID, Name: c.Name, Lifecycle: meta.Lifecycle{HeldUntil: held, Restored: true}})
	// A mirror that is undeleted under a new name no longer matches a source topic, so it is detached from its
	// link. A restore matches topics by id and is not affected.
	if t.Mirror != nil && c.Name != t.PlainName() && !meta.IsRestoreLink(t.Mirror.Link) {
		renamed := *t
		renamed.Mirror = new(*t.Mirror)
		// No client of the source cluster knows the new name, so the topic need not stay closed for failback.
		renamed.Mirror.Failback = nil
		d.detachFromLink(&renamed)
	}
	// Clients ignore metadata with a lower leader epoch than they have seen under this topic name.
	d.bumpLeaderEpochs(t, d.image.FirstLeaderEpoch())
	return reply, nil
}

// bumpLeaderEpochs raises the leader epoch of every partition of the topic, to at least `least`, without changing
// the leaders.
func (d *decision) bumpLeaderEpochs(t *meta.Topic, least kafka.LeaderEpoch) {
	for _, p := range t.Partitions {
		change := changeOf(p.PartitionRecord)
		change.Fields, change.Leader, change.LeaderEpoch = meta.SetLeader, p.Leader, max(p.LeaderEpoch+1, least)
		d.emit(change)
	}
}

func (c UndeleteTopic) check(d *decision, t *meta.Topic) *Error {
	switch {
	case t == nil || t.Deleted == nil:
		return refuse(kafka.ErrUnknownTopicID, "no deleted topic has the id %s: it was purged, or is back already", c.ID)
	case d.image.Served().TopicByName(c.Name) != nil:
		return refuse(kafka.ErrTopicAlreadyExists, "topic %s exists: choose another name with --as, or delete that topic first",
			clip(c.Name))
	case slices.ContainsFunc(kafka.InternalTopics(), func(name string) bool { return meta.Folded(name) == meta.Folded(c.Name) }):
		return refuse(kafka.ErrInvalidTopicException, "%s is reserved for the brokers", c.Name)
	case c.Name == t.PlainName() && t.Deleted.Reused && !c.Force:
		return refuse(kafka.ErrPolicyViolation, "another topic has had the name %s since, and its clients would go on at their offsets "+
			"in this one: choose another name with --as, or stop those clients and add --force", c.Name)
	}
	return newNaming(d).check(d.image, c.Name)
}

func (c PurgeTopics) decide(d *decision) (Reply, error) {
	if c.UnlessPaused && policy.Pauses(d.image.Config(meta.ClusterResource())) {
		return Reply{}, refuse(kafka.ErrPolicyViolation, "%s is set", config.DeletionPausedKey)
	}
	var reply Reply
	var gone []*meta.Topic
	seen := map[kafka.TopicID]bool{}
	for _, x := range c.Topics {
		result := TopicResult{ID: x.ID, Code: kafka.ErrUnknownTopicID, Message: "it is not a deleted topic: it was purged, or is back"}
		if t := d.image.TopicByID(x.ID); t != nil && t.Deleted != nil && t.Deleted.At == x.At && !seen[x.ID] {
			gone, result = append(gone, t), TopicResult{Name: t.PlainName(), ID: t.ID}
		}
		seen[x.ID] = true
		reply.Topics = append(reply.Topics, result)
	}
	d.purge(gone, c.Reason)
	return reply, nil
}

func (d *decision) purge(topics []*meta.Topic, reason string) {
	for _, t := range topics {
		d.removeTopic(t)
	}
	d.purgedFor = reason
	d.raiseEpochs(topics)
}

// purgeableTotals returns how many topics, partitions and replicas could be freed by purging deleted topics. The
// result is zero while deletion is paused.
func purgeableTotals(image *meta.Image) meta.TopicTotals {
	if policy.Pauses(image.Config(meta.ClusterResource())) {
		return meta.TopicTotals{}
	}
	return image.DeletedTotals()
}

// purgeToMakeRoom purges deleted topics until this decision's new partitions fit within the cluster's partition and
// replica limits.
func (d *decision) purgeToMakeRoom() {
	kept := purgeableTotals(d.image)
	if d.added == 0 || kept.Topics == 0 {
		return
	}
	partitions, replicas := d.image.PartitionCount()+d.added-ClusterPartitionsMax, 0
	if most := config.LogsMax(d.in.OpenFiles) * len(d.image.Hosts()); most > 0 {
		replicas = max(d.replicas, d.image.ReplicaCount()) + d.internalReserve() - most
	}
	if partitions <= 0 && replicas <= 0 {
		return
	}
	var gone []*meta.Topic
	for _, t := range d.image.PurgeOrder() {
		if partitions <= 0 && replicas <= 0 {
			break
		}
		gone = append(gone, t)
		for _, p := range t.Partitions {
			partitions, replicas = partitions-1, replicas-len(p.Replicas)
		}
	}
	d.purge(gone, "new partitions needed their place")
}

func (c EndHolds) decide(d *decision) (Reply, error) {
	for t := range d.image.Held() {
		if t.Deleted == nil && t.HeldUntil <= c.At {
			d.endHold(t)
		}
	}
	return Reply{}, nil
}

func (d *decision) endHold(t *meta.Topic) {
	d.emit(&meta.TopicLifecycle{ID: t.ID, Name: t.Name, Lifecycle: meta.Lifecycle{Restored: true}})
}

// keepPoliciesOfDeleted copies each topic default that this decision lowers, such as retention, into the settings
// of deleted topics at its old value. The operator who lowers a default is shown only the visible topics, and has
// not agreed to lose data in a topic that is undeleted later.
func (d *decision) keepPoliciesOfDeleted() error {
	if !slices.ContainsFunc(d.records, func(r meta.Record) bool { return mayShorten(d.image, r) }) || d.image.DeletedTotals().Topics == 0 {
		return nil
	}
	after, _, err := d.image.Apply(d.image.Offset()+1, d.records)
	if err != nil {
		return fmt.Errorf("compare the policies of deleted topics: %w", err)
	}
	for _, kept := range policy.KeptForDeleted(d.in.Config, d.in.Config.NodeID, d.image, after) {
		d.emit(kept)
	}
	return nil
}
