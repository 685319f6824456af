package lag

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/ops/display"
)

// A group whose members subscribe to a topic begins at the log start of a partition that was added after the group's
// first commit in the topic. The coordinator says so only in its response to an OffsetFetch that names the partition.

// findAddedLags sets the lag of the partitions in which a group has committed nothing, but in which its coordinator
// lets the members begin at the log start. If the request fails, those lags stay unknown.
func (s Source) findAddedLags(ctx context.Context, list []Group) {
	q, asked := kmsg.NewPtrOffsetFetchRequest(), map[string]*Group{}
	for i := range list {
		if topics := list[i].uncommitted(); len(topics) > 0 && asked[list[i].Group] == nil {
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group, g.Topics = list[i].Group, topics
			q.Groups, asked[g.Group] = append(q.Groups, g), &list[i]
		}
	}
	if len(asked) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	for _, shard := range s.Conn.Client.RequestSharded(ctx, q) {
		answer, ok := shard.Resp.(*kmsg.OffsetFetchResponse)
		if !ok || shard.Err != nil {
			continue
		}
		for _, g := range answer.Groups {
			if asked[g.Group] != nil && g.ErrorCode == 0 {
				asked[g.Group].applyStarts(g.Topics)
			}
		}
	}
}

// uncommitted returns, in the form of an OffsetFetch request, the partitions that have had records but no commit of
// the group, in topics in which the group has other commits. It returns nothing for a group without members.
func (g *Group) uncommitted() (topics []kmsg.OffsetFetchRequestGroupTopic) {
	if len(g.Members) == 0 || g.IsShare() {
		return nil
	}
	hasCommit := map[string]bool{}
	for _, p := range g.Offsets {
		hasCommit[p.Topic] = hasCommit[p.Topic] || p.Committed >= 0
	}
	for _, p := range g.Offsets {
		if !hasCommit[p.Topic] || p.Committed >= 0 || p.Error != "" || p.End <= 0 || p.Start < 0 {
			continue
		}
		if len(topics) == 0 || topics[len(topics)-1].Topic != p.Topic {
			topics = append(topics, kmsg.OffsetFetchRequestGroupTopic{Topic: p.Topic, TopicID: p.route.TopicID})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, p.Partition)
	}
	return topics
}

// applyStarts computes the lags of uncommitted partitions from the offsets at which the coordinator lets the members
// begin.
func (g *Group) applyStarts(topics []kmsg.OffsetFetchResponseGroupTopic) {
	names := map[[16]byte]string{} // OffsetFetch names topics only by their ids from version 10 on.
	for _, p := range g.Offsets {
		names[p.route.TopicID] = p.Topic
	}
	for _, t := range topics {
		for _, told := range t.Partitions {
			at := PartitionLag{TopicPartition: TopicPartition{cmp.Or(t.Topic, names[t.TopicID]), told.Partition}}
			i, found := slices.BinarySearchFunc(g.Offsets, at, byPartition)
			if found && told.ErrorCode == 0 && told.Offset >= 0 && g.Offsets[i].Committed < 0 {
				g.Offsets[i].Lag = max(0, g.Offsets[i].End-told.Offset)
			}
		}
	}
	g.sumUp()
}

// SkipCause says why a group may skip the first records of a partition that is added to a topic.
type SkipCause int

// These are the causes. In each case auto.offset.reset decides where the group begins.
const (
	NotCommitted  SkipCause = iota // NotCommitted means that members subscribe to the topic, but the group has not committed there.
	NoMembership                   // NoMembership means that the group has offsets in the topic, but no member is known to have joined.
	NotGuaranteed                  // NotGuaranteed means that the cluster is below meta.LevelGuards, or is not Holdfast.
)

// Unprotected is a consumer group that reads a topic, and may skip the first records of a partition that is added
// to the topic.
type Unprotected struct {
	Topic, Group string
	Cause        SkipCause
}

// FindUnprotected returns the groups that may skip records if partitions are added to the topics now. It finds only
// groups that the user may describe, and ignores retention.groups. `unknown` says why the list may be incomplete.
func (s Source) FindUnprotected(ctx context.Context, topics []string) (list []Unprotected, unknown error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	listed, unknown := s.admin().ListGroups(ctx) // A partial result is used even if there is an error.
	names := slices.DeleteFunc(listed.Groups(), func(name string) bool { return listed[name].ProtocolType == Share })
	if len(names) == 0 {
		return nil, explainTimeout(unknown)
	}
	isGuaranteed, err := s.protectsAdded(ctx)
	if err != nil {
		return nil, explainTimeout(err)
	}
	for some := range slices.Chunk(names, batchGroupsMax) {
		committed := s.admin().FetchManyOffsets(ctx, some...)
		described, failed := s.describe(ctx, some)
		for _, name := range some {
			d, isDescribed := described[name]
			if err := cmp.Or(committed[name].Err, d.err); err != nil || !isDescribed {
				if !IsDenied(err) && !errors.Is(err, kerr.GroupIDNotFound) {
					unknown = cmp.Or(unknown, err, failed, errNoAnswer)
				}
				continue
			}
			for _, topic := range topics {
				if cause, maySkip := d.skipCause(topic, len(committed[name].Fetched[topic]) > 0, isGuaranteed); maySkip {
					list = append(list, Unprotected{topic, name, cause})
				}
			}
		}
	}
	return list, explainTimeout(unknown)
}

// skipCause reports whether the group reads the topic and may skip the first records of an added partition, and why.
func (d groupDescription) skipCause(topic string, hasCommit, isGuaranteed bool) (cause SkipCause, maySkip bool) {
	reads := hasCommit
	for name := range d.topics {
		reads = reads || name == topic
	}
	switch {
	case !isGuaranteed:
		return NotGuaranteed, reads
	case !hasCommit:
		return NotCommitted, reads
	}
	return NoMembership, !d.usesConsumerFormat()
}

// protectsAdded reports whether the cluster lets groups begin at the log start of partitions that are added now.
func (s Source) protectsAdded(ctx context.Context) (bool, error) {
	answer, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, s.Conn.Client)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(answer.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == meta.FeatureName && f.MaxVersionLevel >= int16(meta.LevelGuards)
	}), kerr.ErrorForCode(answer.ErrorCode)
}

// skipReasons explains each SkipCause, in the order of the causes.
var skipReasons = [...]string{
	NotCommitted: "the group has not committed in this topic yet",
	NoMembership: "no member is known to have joined the group in this cluster. Consumers that subscribe to the topic are " +
		"protected, but consumers that assign partitions themselves are not",
	NotGuaranteed: "only a Holdfast cluster that `holdfast cluster upgrade` has brought to feature level 25 prevents that",
}

// SkipWarnings returns one warning for each cause for which groups of `all` may skip the first records of partitions
// that are added to the topic. `retained` holds the groups in retention.groups, which always begin at the log start.
func SkipWarnings(all []Unprotected, topic string, retained []string) (warnings []string) {
	var byCause [len(skipReasons)][]string
	for _, u := range all {
		if u.Topic == topic && !slices.Contains(retained, u.Group) {
			byCause[u.Cause] = append(byCause[u.Cause], u.Group)
		}
	}
	for cause, groups := range byCause {
		if len(groups) > 0 {
			warnings = append(warnings, fmt.Sprintf("with auto.offset.reset=latest, %s may skip the first records of the new "+
				"partitions: %s. Set auto.offset.reset=earliest in the consumers.", skippersText(groups), skipReasons[cause]))
		}
	}
	return warnings
}

// skippersText formats the names of up to five groups.
func skippersText(groups []string) string {
	const shown = 5
	if len(groups) == 1 {
		return "group " + display.Clean(groups[0])
	}
	text := "each of the groups " + display.Clean(strings.Join(groups[:min(len(groups), shown)], ", "))
	if len(groups) > shown {
		text += fmt.Sprintf(" and %d more", len(groups)-shown)
	}
	return text
}
