package mirror

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/rounds"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// survey is topics of a source with their settings. Those were read by name, so a topic has them only if it had the same id
// before and after.
type survey struct {
	source.Cluster
	settings map[string]map[string]string
	starts   source.Offsets // of the topics that have no mirror yet
}

// surveyOf asks for all topics, and for the settings of those that are chosen.
func (s *Service) surveyOf(ctx context.Context, from Source, chooses func(string, source.Topic) bool) (survey, error) {
	ctx, cancel := s.within(ctx)
	defer cancel()
	before, err := from.Describe(ctx, nil)
	if err != nil {
		return survey{}, err
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(before.Topics)), func(name string) bool {
		return !chooses(name, before.Topics[name])
	})
	if len(names) == 0 {
		return survey{Cluster: before}, nil
	}
	settings, err := from.Settings(ctx, names)
	if err != nil {
		return survey{}, err
	}
	starts, err := s.startsOfNew(ctx, from, before, names)
	if err != nil {
		return survey{}, err
	}
	after, err := from.Describe(ctx, names)
	if err != nil {
		return survey{}, err
	}
	for _, name := range names {
		if _, gone := after.Find(before.ID, name, before.Topics[name].ID); gone != nil {
			t := before.Topics[name]
			t.Error = gone
			before.Topics[name] = t
		}
	}
	return survey{before, settings, starts}, nil
}

// startsOfNew asks where the topics start that have no mirror yet. What the source deletes from then on is skipped.
func (s *Service) startsOfNew(ctx context.Context, from Source, cluster source.Cluster, names []string) (source.Offsets, error) {
	image, counts := s.o.Quorum.Image(), map[string]int{}
	for _, name := range names {
		if image.Served().TopicByName(name) == nil && storesRanges(image) {
			counts[name] = len(cluster.Topics[name].Partitions)
		}
	}
	if len(counts) == 0 {
		return nil, nil
	}
	return from.Offsets(ctx, source.Start, counts)
}

func (v survey) names() []string { return slices.Sorted(maps.Keys(v.Topics)) }

func (v survey) topic(name string) controller.SourceTopic {
	t := v.Topics[name]
	return controller.SourceTopic{Name: name, SourceID: t.ID, Partitions: len(t.Partitions), Settings: v.settings[name],
		Starts: v.starts[name]}
}

// followed is the outcome of a look at the source's topics.
type followed struct {
	image  *meta.Image       // once they were followed
	topics []rounds.Topic    // that a round waits for
	listed []mirrorcall.Note // cannot be followed
}

// follow gives the mirrors what their sources have, and a standby the topics that it lacks.
func (k *keeper) follow(ctx context.Context, from Source, l meta.Link) (f followed, err error) {
	matches := func(string, source.Topic) bool { return false }
	if l.Pattern != "" {
		pattern, err := mirrorcall.ParsePattern(l.Pattern)
		if err != nil {
			return f, err
		}
		matches = pattern.Chooses
	}
	image := k.s.o.Quorum.Image()
	v, err := k.s.surveyOf(ctx, from, func(name string, t source.Topic) bool {
		return matches(name, t) || isCopiedBy(image.Served().TopicByName(name), l)
	})
	if err == nil && l.Source != "" && v.ID != l.Source {
		_, other := v.Find(l.Source, "", kafka.TopicID{})
		err = other
	}
	if err == nil {
		err = k.askByName(ctx, from, v, mirrorsOf(image, l.Name))
	}
	if err != nil {
		return f, err
	}
	k.mu.Lock()
	k.lookedAt = k.s.o.Clock.Now()
	k.mu.Unlock()
	if f.listed, err = k.create(ctx, l, v, matches); err != nil {
		return f, err
	}
	unaltered, err := k.alter(ctx, l, v, image)
	if err != nil {
		return f, err
	}
	f.image = k.s.o.Quorum.Image()
	f.listed = distinct(slices.Concat(f.listed, unaltered, unfollowed(f.image, l, v, matches)))
	for _, t := range mirrorsOf(f.image, l.Name) {
		// One that the source only fails to describe is waited for: it may have the results of the groups.
		if _, gone := v.Find(l.Source, t.Name, t.Mirror.SourceID); t.Mirror.IsStandby() && (gone == nil || !rounds.IsLasting(gone.Cause)) {
			f.topics = append(f.topics, rounds.Topic{Name: t.Name, ID: t.ID, Partitions: len(t.Partitions)})
		}
	}
	return f, k.watchPromoted(ctx, from, l)
}

// askByName adds the topics of mirrors that a survey lacks. A source leaves a topic that the link's user may not see out of its
// list, and refuses it when it is named: only then is "missing" its own word.
func (k *keeper) askByName(ctx context.Context, from Source, v survey, mirrors []*meta.Topic) error {
	var names []string
	for _, t := range mirrors {
		if _, isListed := v.Topics[t.Name]; !isListed {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	ctx, cancel := k.s.within(ctx)
	defer cancel()
	named, err := from.Describe(ctx, names)
	for name, t := range named.Topics {
		t.Error = cmp.Or(t.Error, source.Errorf(source.Failed, "the source has topic %s, and has not listed it", name))
		v.Topics[name] = t
	}
	return err
}

func isCopiedBy(t *meta.Topic, l meta.Link) bool {
	return t != nil && t.Mirror.IsCopying() && t.Mirror.Link == l.Name
}

func topicNote(name string, why *source.Error) mirrorcall.Note {
	return mirrorcall.Note{Topic: name, Partition: -1, Error: *why}
}

// create makes the mirrors of a standby, and returns the topics that cannot have one.
func (k *keeper) create(ctx context.Context, l meta.Link, v survey,
	matches func(string, source.Topic) bool) (listed []mirrorcall.Note, _ error) {
	image := k.s.o.Quorum.Image()
	command := controller.CreateMirrors{Link: l.Name, Source: v.ID, Pattern: l.Pattern, Replicas: controller.Default}
	for _, name := range v.names() {
		here := image.Served().TopicByName(name)
		switch t := v.Topics[name]; {
		case !matches(name, t), here != nil && here.Mirror.IsStandby() && here.Mirror.Link == l.Name: // alter sees to the rest
		case t.Error != nil:
			listed = append(listed, topicNote(name, t.Error))
		default:
			command.Topics = append(command.Topics, v.topic(name))
		}
	}
	results, err := createAll(ctx, k.s.submit, image, command)
	for _, r := range results {
		if r.Error != nil {
			listed = append(listed, topicNote(r.Topic, r.Error))
		} else {
			k.s.o.Log.Info("standby follows a new topic", "link", l.Name, "topic", r.Topic, "partitions", r.Partitions)
		}
	}
	return listed, err
}

// Submit has the controller decide.
type Submit func(context.Context, controller.Command) (controller.Reply, error)

// createAll gives the command in pieces that the controller takes.
func createAll(ctx context.Context, submit Submit, image *meta.Image, all controller.CreateMirrors) (results []mirrorcall.Result, _ error) {
	for rest := all.Topics; len(rest) > 0; {
		n, partitions := 1, rest[0].Partitions
		for ; n < min(len(rest), topicsAtOnce) && partitions+rest[n].Partitions <= partitionsAtOnce; n++ {
			partitions += rest[n].Partitions
		}
		command := all
		command.Topics, rest = rest[:n], rest[n:]
		reply, err := submit(ctx, command)
		if err != nil {
			return results, err
		}
		for _, t := range reply.Topics {
			results = append(results, resultOf(t, image.Served().TopicByName(t.Name) != nil))
		}
	}
	return results, nil
}

const (
	topicsAtOnce     = 500
	partitionsAtOnce = 2000
)

func resultOf(t controller.TopicResult, existed bool) mirrorcall.Result {
	r := mirrorcall.Result{Topic: t.Name, Partitions: t.Partitions, Replicas: t.ReplicationFactor, Warning: t.Warning}
	switch t.Code {
	case kafka.ErrNone:
		r.Existed = existed
	case kafka.ErrTopicAlreadyExists:
		r.Error = source.Errorf(source.NameTaken, "%s", t.Message)
	default:
		r.Error = source.Errorf(source.Refused, "%s", t.Message)
	}
	return r
}

// alter follows partitions and settings, and returns the mirrors whose topics are gone or cannot be followed. surveyed is the
// image by which the survey chose its topics.
func (k *keeper) alter(ctx context.Context, l meta.Link, v survey, surveyed *meta.Image) (listed []mirrorcall.Note, _ error) {
	image := k.s.o.Quorum.Image()
	var changed []controller.FollowedTopic
	var progress map[kafka.TopicIDPartition]mirrorcall.Progress
	for _, t := range mirrorsOf(image, l.Name) {
		if !isCopiedBy(surveyed.Served().TopicByID(t.ID), l) { // the source was not asked about it, so its silence means nothing
			continue
		}
		there, gone := v.Find(l.Source, t.Name, t.Mirror.SourceID)
		if gone != nil {
			listed = append(listed, topicNote(t.Name, gone))
			continue
		}
		x := controller.FollowedTopic{ID: t.ID, SourceTopic: v.topic(t.Name)}
		if x.Settings == nil && isCompacted(t) { // it may be compacted no longer
			x.Settings = map[string]string{}
		}
		adopts := t.Mirror.SourceID.IsZero() && !there.ID.IsZero()
		if adopts && progress == nil {
			progress, _ = k.s.Progress(ctx, image, l.Name)
		}
		if adopts && !hasPassed(t, progress) { // it may be the id of another topic of that name
			continue
		}
		isAltered := x.Settings != nil && !maps.Equal(t.Configs, controller.WithFollowed(t, x.Settings))
		if adopts || isAltered || x.Partitions > len(t.Partitions) {
			changed = append(changed, x)
		}
	}
	for some := range slices.Chunk(changed, topicsAtOnce) {
		reply, err := k.s.submit(ctx, controller.FollowSource{Link: l.Name, Topics: some})
		if err != nil {
			return nil, err
		}
		for _, t := range reply.Topics {
			if r := resultOf(t, true); r.Error != nil {
				listed = append(listed, topicNote(r.Topic, r.Error))
			}
		}
	}
	return listed, nil
}

// hasPassed reports whether every partition of a mirror has passed its check, and has been answered just now.
func hasPassed(t *meta.Topic, progress map[kafka.TopicIDPartition]mirrorcall.Progress) bool {
	return !slices.ContainsFunc(t.Partitions, func(p meta.Partition) bool {
		return !progress[kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}].HasReached(0, 2*fetchWait)
	})
}
