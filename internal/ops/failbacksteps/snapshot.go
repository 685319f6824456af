package failbacksteps

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorclient"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
)

// failbackSnapshot is the state of the topics to fail back in both clusters, read at about one time.
type failbackSnapshot struct {
	status mirrorcall.Status
	// topics holds the selected topics that have passed all checks so far. before names the selected topics that
	// are already failed back.
	topics []mirrorcall.Topic
	before []string
	// lost names the topics that were failed back, but whose records the source no longer has completely. They are
	// failed back again.
	lost        []string
	unchecked   []string // failed-back topics that cannot be checked for losses
	here, there clusterView
	settings    map[string]map[string]string // the effective configs of the source's topics
	limits      map[string]failback.Limits
	// logs holds the state of the local logs. Only the callers that read records fill it.
	logs      map[kafka.TopicPartition]cutover.LocalLog
	safe      map[kafka.TopicPartition]kafka.Offset
	obstacles []failback.Obstacle
	member    string // mirrorcall.FailbackMember, or empty if the source does not know it
}

// clusterView is one cluster's part of a failbackSnapshot.
type clusterView struct {
	cluster      mirrorsource.Cluster
	starts, ends mirrorsource.Offsets
	groups       []mirrorsource.Group
	// groupsUnchecked says why it is unknown whether `groups` has all groups.
	groupsUnchecked string
}

// promoted returns the link's status and the selected topics that have been promoted, including those already
// failed back.
func (w Failback) promoted(ctx context.Context) (mirrorcall.Status, []mirrorcall.Topic, error) {
	status, err := w.Link.Status(ctx)
	if err != nil {
		return status, nil, err
	}
	topics := slices.DeleteFunc(w.Topics.Among(status), mirrorcall.Topic.IsCopying)
	if len(topics) == 0 {
		err = failure.WithFix(fmt.Errorf("link %s has no promoted topic among the chosen ones", status.Name),
			"`%s` lists its topics. A mirror needs no failback: the source has all of it.", cutover.StatusCommand(status.Name))
	}
	return status, topics, err
}

func namesOf(topics []mirrorcall.Topic) (names []string) {
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names
}

func hasFailedBack(t mirrorcall.Topic) bool { return t.Failback.Phase == mirrorcall.FailedBack }

func (s *failbackSnapshot) isDone(t mirrorcall.Topic) bool {
	return hasFailedBack(t) && !slices.Contains(s.lost, t.Name)
}

// hasDiverged reports whether the source is known to have other records than this cluster below the promotion's end
// offsets.
func hasDiverged(t mirrorcall.Topic) bool {
	return t.Failback.Diverged || slices.ContainsFunc(t.Losses, func(x mirrorcall.Loss) bool {
		return x.Cause == mirrorcall.LateWrites && int(x.Partition) < len(t.Ends) && x.From < t.Ends[x.Partition]
	})
}

func (s *failbackSnapshot) refuse(cause mirrorsource.Cause, place, format string, args ...any) {
	s.obstacles = append(s.obstacles, failback.Obstaclef(cause, place, format, args...))
}

// takeSnapshot reads the source's end offsets first, then the local end offsets, and the link's status last. So
// anything that another run has written to the source lies within the local end offsets, and has the producer id in
// the status. Topics that are already failed back are left out, unless includeLost is true and the source has lost
// their records.
func (w Failback) takeSnapshot(ctx context.Context, includeLost bool) (s failbackSnapshot, err error) {
	var chosen []mirrorcall.Topic
	if s.status, chosen, err = w.promoted(ctx); err != nil {
		return s, err
	}
	if s.there.cluster, err = w.there().cluster(ctx, namesOf(s.status.Topics)); err != nil {
		return s, err
	}
	if s.here.cluster, err = w.here().cluster(ctx, namesOf(s.status.Topics)); err != nil {
		return s, err
	}
	if id := s.there.cluster.ID; id == s.here.cluster.ID || s.status.Source != "" && id != s.status.Source {
		s.refuse(mirrorsource.OtherCluster, "", "link %s copies from cluster %s, and the source's address leads to %q", s.status.Name,
			s.status.Source, id)
		return s, nil
	}
	if includeLost {
		if s.lost, err = w.lostOf(ctx, &s, chosen); err != nil {
			return s, err
		}
	}
	s.topics = slices.DeleteFunc(slices.Clone(chosen), s.isDone)
	if err := w.checkTopics(ctx, &s); err != nil {
		return s, err
	}
	if err := s.there.readOffsets(ctx, w.there(), s.topics, mirrorsource.End); err != nil {
		return s, err
	}
	if err := s.here.readOffsets(ctx, w.here(), s.topics, mirrorsource.Stable); err != nil {
		return s, err
	}
	return s, w.renewPhases(ctx, &s, chosen)
}

func (v *clusterView) readOffsets(ctx context.Context, of clusterClient, topics []mirrorcall.Topic,
	end mirrorsource.OffsetKind) (err error) {
	counts := map[string]int{}
	for _, t := range topics {
		counts[t.Name] = len(v.cluster.Topics[t.Name].Partitions)
	}
	if v.starts, err = of.offsets(ctx, mirrorsource.Start, counts); err != nil {
		return err
	}
	v.ends, err = of.offsets(ctx, end, counts)
	return err
}

func (w Failback) renewPhases(ctx context.Context, s *failbackSnapshot, chosen []mirrorcall.Topic) error {
	status, now, err := w.promoted(ctx)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(now, chosen, func(a, b mirrorcall.Topic) bool {
		return a.ID == b.ID && a.Failback.Phase == b.Failback.Phase && a.Failback.Attempt == b.Failback.Attempt &&
			len(a.Failback.Epochs) == len(b.Failback.Epochs)
	}) {
		return errors.New("the topics have changed while they were looked at")
	}
	s.status, s.before = status, namesOf(slices.DeleteFunc(now, func(t mirrorcall.Topic) bool { return !s.isDone(t) }))
	return nil
}

// checkTopics removes the topics that cannot be failed back regardless of their records from the snapshot, and adds
// an obstacle for each.
func (w Failback) checkTopics(ctx context.Context, s *failbackSnapshot) error {
	names := namesOf(s.topics)
	if s.limits = map[string]failback.Limits{}; len(names) == 0 {
		return nil
	}
	settings, err := queryCluster(ctx, w.there(), func(ctx context.Context, r *mirrorclient.Source) (map[string]map[string]string, error) {
		return r.Settings(ctx, names)
	})
	if err != nil {
		return err
	}
	permissions, err := w.there().topicPermissions(ctx, names)
	if err != nil {
		return err
	}
	s.settings = settings
	var usable []mirrorcall.Topic
	for _, t := range s.topics {
		why := w.unfit(s, t, permissions[t.Name])
		if why == nil {
			s.limits[t.Name], why = failback.LimitsOf(settings[t.Name])
		}
		switch {
		case why == nil:
			usable = append(usable, t)
		case isPermanent(why.Cause):
			s.refuse(why.Cause, t.Name, "%s", why.Text)
		default:
			return why
		}
	}
	s.topics = usable
	return nil
}

func (w Failback) unfit(s *failbackSnapshot, t mirrorcall.Topic, permissions int32) *mirrorsource.Error {
	there, gone := s.there.cluster.Find("", t.Name, t.SourceID)
	if gone != nil {
		return w.there().reworded(gone)
	}
	here, gone := s.here.cluster.Find("", t.Name, t.ID)
	may := func(operation kmsg.ACLOperation) bool { return permissions&(1<<operation) != 0 }
	switch {
	case gone != nil:
		return w.here().reworded(gone)
	case len(here.Partitions) != len(t.Failback.Epochs):
		return mirrorsource.Errorf(mirrorsource.Failed, "the brokers here do not agree on the partitions of %s", t.Name)
	case hasDiverged(t):
		return mirrorsource.Errorf(failback.Diverged, "the source had lost records that this topic has")
	case len(t.Ends) == 0 || slices.Contains(t.Ends, kafka.NoOffset):
		return mirrorsource.Errorf(failback.Diverged, "it is not known where all partitions ended at the promotion")
	case !may(kmsg.ACLOperationWrite) || !may(kmsg.ACLOperationRead):
		return mirrorsource.Errorf(mirrorsource.Forbidden, "the login at the source lacks READ or WRITE")
	case len(there.Partitions) < len(here.Partitions) && !may(kmsg.ACLOperationAlter):
		return mirrorsource.Errorf(mirrorsource.Forbidden, "the source needs more partitions, and the login there lacks ALTER")
	}
	return nil
}

// topicStates returns the role of each of the link's topics in the failback. Offsets in a topic that is not failed
// back count only while that topic has the same offsets as the source's topic.
func (s *failbackSnapshot) topicStates() (failback.Groups, *mirrorsource.Error) {
	all, shared, even := map[string]failback.TopicState{}, mirrorsource.Offsets{}, map[string][]uint64{}
	for _, t := range s.status.Topics {
		_, gone := s.there.cluster.Find("", t.Name, t.SourceID)
		isDiverged := slices.ContainsFunc(t.Partitions, func(p mirrorcall.Progress) bool { return p.State == mirrorcall.Diverged })
		switch hidden := s.here.cluster.Topics[t.Name].Error; {
		case s.isDone(t):
			all[t.Name] = failback.FailedBack
		case hidden != nil: // Fail, because the groups' offsets in this topic would otherwise be left out silently.
			return failback.Groups{}, mirrorsource.Errorf(hidden.Cause, "the login here cannot describe topic %s", t.Name)
		case gone != nil && !failback.IsGone(gone):
			return failback.Groups{}, mirrorsource.Errorf(gone.Cause, "the login at the source cannot describe topic %s", t.Name)
		case gone != nil, isDiverged, hasDiverged(t):
			all[t.Name] = failback.Differs
		case t.IsCopying():
			all[t.Name] = failback.Mirrored
		default:
			shared[t.Name], even[t.Name] = t.Ends, t.Failback.GroupDigests
		}
	}
	counts := map[string]int{}
	for _, t := range s.topics {
		all[t.Name], shared[t.Name], counts[t.Name] = failback.FailsBack, t.Ends, len(t.Failback.Epochs)
	}
	return failback.Groups{Topics: all, Shared: shared, GroupDigests: even, Partitions: counts}, nil
}

// part is one partition of a topic that is being failed back.
type part struct {
	topic mirrorcall.Topic
	index kafka.PartitionIndex
}

func (x part) topicPartition() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: x.topic.Name, Partition: x.index}
}

// parts returns every partition that either cluster has, because partitions may have been added in either one.
func (s *failbackSnapshot) parts() (list []part) {
	for _, t := range s.topics {
		for i := range max(len(s.here.ends[t.Name]), len(s.there.ends[t.Name])) {
			list = append(list, part{t, kafka.PartitionIndex(i)})
		}
	}
	return list
}

func (s *failbackSnapshot) targetThere(x part) target {
	return target{x.topicPartition(), s.there.cluster.Topics[x.topic.Name].ID}
}

// partition returns the failback.Partition that reads x in both clusters. A partition that one cluster lacks is
// treated as empty there.
func (w Failback) partition(ctx context.Context, s *failbackSnapshot, x part) failback.Partition {
	marksOf := func(v clusterView, fetch failback.Fetch) failback.Side {
		return failback.Side{Start: max(0, v.starts.Of(x.topic.Name, x.index)), End: max(0, v.ends.Of(x.topic.Name, x.index)), Fetch: fetch}
	}
	p := failback.Partition{Producer: kafka.NoProducerID, Compaction: s.logs[x.topicPartition()].Compaction,
		Here:  marksOf(s.here, w.here().fetcher(ctx, target{x.topicPartition(), x.topic.ID}, readCommitted)),
		There: marksOf(s.there, w.there().fetcher(ctx, s.targetThere(x), readUncommitted))}
	if int(x.index) < len(x.topic.Ends) {
		p.Base = x.topic.Ends[x.index]
		p.First = p.Base.Add(x.topic.Failback.Skip)
	}
	if x.topic.Failback.Phase != "" {
		p.Producer = x.topic.Failback.Producer
	}
	return p
}
