package lag

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/listing"
)

// AddUnstarted finds the partitions in which the groups have no offset, and in which their members would begin at the log start.
// It gives each such partition an entry with the offset -1 in `committed`, and sets the error of a group for which they are unknown.
func AddUnstarted(ctx context.Context, cl listing.Client, committed kadm.FetchOffsetsResponses) map[string]listing.Unstarted {
	var answered []string
	for _, name := range slices.Sorted(maps.Keys(committed)) {
		if committed[name].Err == nil {
			answered = append(answered, name)
		}
	}
	unstarted, failed := listing.FetchUnstarted(ctx, cl, answered)
	for _, name := range answered {
		r := committed[name]
		r.Err = failed[name]
		for topic, partitions := range unstarted[name] {
			for _, p := range partitions {
				if _, has := r.Fetched.Lookup(topic, p); !has {
					r.Fetched.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: topic, Partition: p, At: -1, LeaderEpoch: -1}})
				}
			}
		}
		committed[name] = r
	}
	return unstarted
}

// beginAtStarts counts all records of the unstarted partitions as the group's lag.
func (g *Group) beginAtStarts(unstarted listing.Unstarted) {
	for topic, partitions := range unstarted {
		for _, number := range partitions {
			i, found := slices.BinarySearchFunc(g.Offsets, PartitionLag{TopicPartition: TopicPartition{topic, number}}, byPartition)
			if !found {
				continue
			}
			if p := &g.Offsets[i]; p.Committed < 0 && p.Error == "" && p.End > 0 && p.Start >= 0 {
				p.Lag = max(0, p.End-p.Start)
			}
		}
	}
	if len(unstarted) > 0 {
		g.sumUp()
	}
}

// SkipCause says why a group may skip the first records of a partition that is added to a topic.
type SkipCause int

// These are the causes. In each case auto.offset.reset decides where the group begins.
const (
	NotCommitted  SkipCause = iota // NotCommitted means that members subscribe to the topic, but the group has not committed there.
	NoMembership                   // NoMembership means that the group has offsets in the topic, but no member is known to have joined.
	NotGuaranteed                  // NotGuaranteed means that the cluster is not Holdfast.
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
	listed, unknown := listing.Groups(ctx, s.Conn.Client)
	unknown = cmp.Or(unknown, listed.Missing)
	names := slices.DeleteFunc(listed.Names(), func(name string) bool { return listed.ByName[name].ProtocolType == Share })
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
		return f.Name == meta.FeatureName
	}), kerr.ErrorForCode(answer.ErrorCode)
}

// skipReasons explains each SkipCause, in the order of the causes.
var skipReasons = [...]string{
	NotCommitted: "the group has not committed in this topic yet",
	NoMembership: "no member is known to have joined the group in this cluster. Consumers that subscribe to the topic are " +
		"protected, but consumers that assign partitions themselves are not",
	NotGuaranteed: "only a Holdfast cluster prevents that",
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
