package cutover

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// toRaise returns the topics in which committed offsets are raised to the log start offsets after the promotion: those of a
// standby or a forced promotion, whose groups are not migrated. A run with nothing else to do completes an interrupted one.
func (s promotionScope) toRaise(r Promotion, topics []mirrorcall.Topic) []mirrorcall.Topic {
	due, isRepeated := topicSetOf(s.topics), !s.needsSource()
	return slices.DeleteFunc(topics, func(t mirrorcall.Topic) bool {
		isForced := t.Phase == forcedPhase || r.Force && t.IsCopying()
		return isClosed(t) || !isForced && !isRepeated && due[t.Name].Phase != standbyPhase
	})
}

// planRaiseToStarts plans which committed offsets a promotion raises to the log start offsets. It fails only
// if the user may not read the offsets. A broker that is down must not block a failover, and belowStarts tries
// again and reports it.
func (l Link) planRaiseToStarts(ctx context.Context, topics []mirrorcall.Topic) ([]GroupMigration, error) {
	positions, err := l.groupOffsets(ctx, namesOf(topics))
	if err != nil {
		if err := l.mayReadOffsets(ctx); err != nil {
			return nil, err
		}
		positions, _, _ = l.fetchGroupOffsets(ctx)
	}
	endpoints, _ := ops.ListAdminEndpoints(ctx, l.Conn)
	all, _ := readLeaders(ctx, endpoints, namesOf(topics))
	active, _ := l.activeHere(ctx) // The list may lack groups, so their coordinators decide in the end.
	return toStarts(positions, topics, all, active), nil
}

// belowStarts returns the migrations that raise local committed offsets to the log start offsets of the topics. The
// consumers would otherwise apply auto.offset.reset, which usually skips to the end.
func (l Link) belowStarts(ctx context.Context, topics []mirrorcall.Topic, all leaderStatuses) ([]GroupMigration, error) {
	var unread []GroupMigration
	positions, err := l.groupOffsets(ctx, namesOf(topics))
	// Fall back to OffsetFetch if the call fails. This needs a user login, because a connection that uses the
	// broker secret would see no groups.
	if err != nil && l.Conn.Secret.IsZero() {
		positions, unread, err = l.fetchGroupOffsets(ctx)
	}
	return append(toStarts(positions, topics, all, nil), unread...), err
}

// toStarts returns the migrations that make groups begin at the log start where their offsets are lower or missing. The missing
// offsets of `active` groups are left alone.
func toStarts(positions []mirrorcall.GroupOffset, topics []mirrorcall.Topic, all leaderStatuses, active map[string]bool) []GroupMigration {
	here := topicSetOf(topics)
	positions = slices.DeleteFunc(positions, func(p mirrorcall.GroupOffset) bool { return p.Deleted || here[p.Topic].Name == "" })
	// A new mirror verifies inherited offsets only when it reaches the highest one, so they are unproven while any
	// lies beyond its end.
	isUnproven := map[kafka.TopicPartition]bool{}
	for _, p := range positions {
		if end := here.end(p.Commit); here[p.Topic].IsCopying() && 0 <= end && end < p.Offset {
			isUnproven[at(p.Topic, p.Partition)] = true
		}
	}
	return resumeLocal(positions, here.partitionCount, func(group string, x mirrorsource.Commit) resume.Facts {
		log, hasAnswered := all[at(x.Topic, x.Partition)]
		if x.Share { // A share group moves to the log start by itself.
			log.LogStart = min(log.LogStart, x.Offset)
		} else if !hasAnswered {
			log.LogStart = resume.None
		}
		return resume.Facts{Offset: resume.None, Current: x.Offset, Start: log.LogStart, End: max(log.HighWatermark, here.end(x)),
			IsUnproven: isUnproven[at(x.Topic, x.Partition)], HasMembers: active[group] && x.Offset == resume.None}
	})
}

// hasChosenPositions reports whether the group runs, and was refused only the offsets of partitions in which it has none.
func (m GroupMigration) hasChosenPositions() bool {
	isRaised := slices.ContainsFunc(m.Changes, func(c Change) bool { return c.Kind != resume.Unstarted })
	return !isRaised && m.Error != nil && m.Error.Cause == mirrorsource.HasMembers
}

// fetchGroupOffsets reads the local committed offsets with OffsetFetch, like any Kafka client. unread holds the
// groups whose offsets could not be read.
func (l Link) fetchGroupOffsets(ctx context.Context) (list []mirrorcall.GroupOffset, unread []GroupMigration, _ error) {
	fetched, err := l.offsetsHere(ctx)
	for _, name := range slices.Sorted(maps.Keys(fetched)) {
		if err := cmp.Or(fetched[name].Err, fetched[name].Fetched.Error()); err != nil {
			why := mirrorsource.Errorf(mirrorsource.Failed, "read its offsets: %s", display.Clean(err.Error()))
			unread = append(unread, GroupMigration{Group: name, Error: why})
			continue
		}
		for _, o := range fetched[name].Fetched.Sorted() {
			list = append(list, mirrorcall.GroupOffset{Group: name, Commit: mirrorsource.Commit{Topic: o.Topic,
				Partition: kafka.PartitionIndex(o.Partition), Offset: kafka.Offset(o.At), Metadata: o.Metadata}})
		}
	}
	return list, unread, err
}

// offsetsHere fetches the committed offsets of all groups in this cluster.
func (l Link) offsetsHere(ctx context.Context) (kadm.FetchOffsetsResponses, error) {
	active, err := l.activeHere(ctx)
	if err != nil || len(active) == 0 {
		return nil, err
	}
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.RequestTimeout)
	defer cancel()
	return kadm.NewClient(l.Conn.Client).FetchManyOffsets(ctx, slices.Sorted(maps.Keys(active))...), nil
}

// mayReadOffsets returns an error if the user could promote but could not read the groups' offsets
// afterwards with fetchGroupOffsets.
func (l Link) mayReadOffsets(ctx context.Context) error {
	// With the broker secret, the command would see no groups and wrongly conclude that no offset needs raising.
	if !l.Conn.Secret.IsZero() {
		return needsLogin("the broker's secret may not")
	}
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.RequestTimeout)
	defer cancel()
	// Ignore the error: a broker that is down must not block a failover, and belowStarts tries again and reports
	// it.
	fetched, _ := l.offsetsHere(ctx)
	var hidden []string
	for _, name := range slices.Sorted(maps.Keys(fetched)) {
		if errors.Is(fetched[name].Err, kerr.GroupAuthorizationFailed) {
			hidden = append(hidden, name)
		}
	}
	if len(hidden) == 0 {
		return nil
	}
	return needsLogin("this login may not: " + display.Clean(display.SomeNames(hidden)))
}

func needsLogin(why string) error {
	return failure.WithFix(errors.New("the promotion has to read the offsets of groups, and "+why),
		"Nothing was changed. Log in (-F FILE or --profile) as a user with ALTER and DESCRIBE on the cluster, and DESCRIBE on all\n"+
			"groups and topics. The broker's secret can make such a user:\n"+
			"  `holdfast user create NAME --ask-password`\n"+
			"  `holdfast acl create NAME --allow alter,describe --cluster`\n"+
			"  `holdfast acl create NAME --allow describe --group '*' --topic '*'`")
}
