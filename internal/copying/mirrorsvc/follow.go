package mirrorsvc

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorrounds"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// topicSnapshot holds the source's topics with their settings. Settings are read by topic name, so a topic is
// marked with an error unless it had the same id before and after the read.
type topicSnapshot struct {
	mirrorsource.Cluster
	settings map[string]map[string]string
	starts   mirrorsource.Offsets // log start offsets of the topics that have no mirror yet
}

// snapshotTopics reads all topics from the source, and the settings of the topics that `chooses` selects.
func (s *Service) snapshotTopics(ctx context.Context, from Source, chooses func(string, mirrorsource.Topic) bool) (topicSnapshot, error) {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	before, err := from.Describe(ctx, nil)
	if err != nil {
		return topicSnapshot{}, err
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(before.Topics)), func(name string) bool {
		return !chooses(name, before.Topics[name])
	})
	if len(names) == 0 {
		return topicSnapshot{Cluster: before}, nil
	}
	settings, err := from.Settings(ctx, names)
	if err != nil {
		return topicSnapshot{}, err
	}
	starts, err := s.startsOfNew(ctx, from, before, names)
	if err != nil {
		return topicSnapshot{}, err
	}
	after, err := from.Describe(ctx, names)
	if err != nil {
		return topicSnapshot{}, err
	}
	for _, name := range names {
		if _, gone := after.Find(before.ID, name, before.Topics[name].ID); gone != nil {
			t := before.Topics[name]
			t.Error = gone
			before.Topics[name] = t
		}
	}
	return topicSnapshot{before, settings, starts}, nil
}

// startsOfNew reads the source's log start offsets for the topics that have no mirror yet. Offsets that the source
// deletes after this point, before they are copied, count as skipped.
func (s *Service) startsOfNew(ctx context.Context, from Source, cluster mirrorsource.Cluster, names []string) (mirrorsource.Offsets,
	error) {
	image, counts := s.o.Quorum.Image(), map[string]int{}
	for _, name := range names {
		if image.Served().TopicByName(name) == nil {
			counts[name] = len(cluster.Topics[name].Partitions)
		}
	}
	if len(counts) == 0 {
		return nil, nil
	}
	return from.Offsets(ctx, mirrorsource.Start, counts)
}

func (v topicSnapshot) names() []string { return slices.Sorted(maps.Keys(v.Topics)) }

func (v topicSnapshot) topic(name string) controller.SourceTopic {
	t := v.Topics[name]
	return controller.SourceTopic{Name: name, SourceID: t.ID, Partitions: len(t.Partitions), Settings: v.settings[name],
		Starts: v.starts[name]}
}

// followResult is the result of updating a link's mirrors from the source's topics.
type followResult struct {
	image   *meta.Image          // the metadata after the mirrors were updated
	topics  []mirrorrounds.Topic // the mirrors that a standby's sync round must wait for
	omitted []mirrorcall.Note    // the topics that cannot be followed, with the reasons
}

// follow updates the link's mirrors with the partitions and settings of their source topics. For a standby, it also
// creates mirrors of new topics that match the pattern. Finally it checks the source of promoted topics.
func (k *linkController) follow(ctx context.Context, from Source, l meta.Link) (f followResult, err error) {
	matches := func(string, mirrorsource.Topic) bool { return false }
	if l.Pattern != "" {
		pattern, err := mirrorcall.ParsePattern(l.Pattern)
		if err != nil {
			return f, err
		}
		matches = pattern.Matches
	}
	image := k.s.o.Quorum.Image()
	v, err := k.s.snapshotTopics(ctx, from, func(name string, t mirrorsource.Topic) bool {
		return matches(name, t) || isCopiedBy(image.Served().TopicByName(name), l)
	})
	if err == nil && l.Source != "" && v.ID != l.Source {
		_, other := v.Find(l.Source, "", kafka.TopicID{})
		err = other
	}
	if err == nil {
		err = k.describeUnlisted(ctx, from, v, mirrorsOf(image, l.Name))
	}
	if err != nil {
		return f, err
	}
	k.mu.Lock()
	k.polledAt, k.status.NoImpliedOffsets = k.s.o.Clock.Now(), k.isUntagged && mirrorcall.IsHoldfast(v.settings)
	k.mu.Unlock()
	if err = k.rememberPause(ctx, l, v); err != nil {
		return f, err
	}
	if f.omitted, err = k.create(ctx, l, v, matches); err != nil {
		return f, err
	}
	unaltered, err := k.alter(ctx, l, v, image)
	if err != nil {
		return f, err
	}
	f.image = k.s.o.Quorum.Image()
	k.noteTiering(v)
	f.omitted = distinct(slices.Concat(f.omitted, unaltered, unfollowed(f.image, l, v, matches)))
	for _, t := range mirrorsOf(f.image, l.Name) {
		// The round also waits for a topic that the source merely failed to describe, because that topic may hold
		// the output of the groups whose offsets are copied.
		if _, gone := v.Find(l.Source, t.Name, t.Mirror.SourceID); t.Mirror.IsStandby() &&
			(gone == nil || !mirrorrounds.IsPermanent(gone.Cause)) {
			f.topics = append(f.topics, mirrorrounds.Topic{Name: t.Name, ID: t.ID, Partitions: len(t.Partitions)})
		}
	}
	if err = k.findUnseen(ctx, from, l, v.Cluster); err != nil {
		return f, err
	}
	return f, k.watchPromoted(ctx, from, l)
}

// rememberPause stores whether the source has deletion.paused, because a forced promotion cannot ask.
func (k *linkController) rememberPause(ctx context.Context, l meta.Link, v topicSnapshot) error {
	isPaused := mirrorcall.IsPaused(v.settings)
	if len(v.settings) == 0 || isPaused == l.SourcePaused {
		return nil
	}
	_, err := k.s.submit(ctx, controller.SetLink{Link: l.Name, Source: l.Source, SourcePaused: &isPaused})
	return err
}

// noteTiering remembers which of the source's topics are tiered, and how.
func (k *linkController) noteTiering(v topicSnapshot) {
	tiered := map[string][]string{}
	for name, ofSource := range v.settings {
		if settings := config.TieringLike(ofSource); settings != nil {
			tiered[name] = settings
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.tiered = tiered
}

// untieredLocked returns the mirrors of tiered topics on which nobody has set remote.storage.enable. It uses the newest
// metadata, because the source is not polled again during a standby's first copy.
func (k *linkController) untieredLocked() (list []mirrorcall.UntieredTopic) {
	for _, t := range mirrorsOf(k.s.o.Quorum.Image(), k.name) {
		if _, isSet := t.Configs[config.RemoteStorageKey]; !isSet && k.tiered[t.Name] != nil && len(list) < mirrorcall.NotesMax {
			list = append(list, mirrorcall.UntieredTopic{Topic: t.Name, Settings: k.tiered[t.Name]})
		}
	}
	return list
}

// describeUnlisted requests, by name, the mirrored topics that the snapshot lacks, and adds them to the snapshot.
// The source omits a topic from its list if the link's user may not see it, but returns an authorization error when
// the topic is named. So only a request by name proves that a topic is missing.
func (k *linkController) describeUnlisted(ctx context.Context, from Source, v topicSnapshot, mirrors []*meta.Topic) error {
	var names []string
	for _, t := range mirrors {
		if _, isListed := v.Topics[t.Name]; !isListed {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	ctx, cancel := k.s.withTimeout(ctx)
	defer cancel()
	named, err := from.Describe(ctx, names)
	for name, t := range named.Topics {
		t.Error = cmp.Or(t.Error, mirrorsource.Errorf(mirrorsource.Failed, "the source has topic %s, and has not listed it", name))
		v.Topics[name] = t
	}
	return err
}

func isCopiedBy(t *meta.Topic, l meta.Link) bool {
	return t != nil && t.Mirror.IsCopying() && t.Mirror.Link == l.Name
}

func topicNote(name string, why *mirrorsource.Error) mirrorcall.Note {
	return mirrorcall.Note{Topic: name, Partition: -1, Error: *why}
}

// create creates mirrors of the source topics that match a standby's pattern, and returns a note for each topic
// that cannot be mirrored.
func (k *linkController) create(ctx context.Context, l meta.Link, v topicSnapshot,
	matches func(string, mirrorsource.Topic) bool) (listed []mirrorcall.Note, _ error) {
	image := k.s.o.Quorum.Image()
	command := controller.CreateMirrors{Link: l.Name, Source: v.ID, Pattern: l.Pattern, Replicas: controller.Default}
	for _, name := range v.names() {
		here := image.Served().TopicByName(name)
		switch t := v.Topics[name]; {
		// The topic does not match, or it already has a mirror, which alter keeps up to date.
		case !matches(name, t), here != nil && here.Mirror.IsStandby() && here.Mirror.Link == l.Name:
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

// Submit sends a command to the active controller and returns the controller's reply.
type Submit func(context.Context, controller.Command) (controller.Reply, error)

// createAll submits a CreateMirrors command in chunks that are small enough for the controller, and returns the
// result for each topic.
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
		r.Error = mirrorsource.Errorf(mirrorsource.NameTaken, "%s", t.Message)
	default:
		r.Error = mirrorsource.Errorf(mirrorsource.Refused, "%s", t.Message)
	}
	return r
}

// alter applies the source's partition counts and settings to the link's mirrors. It returns notes for the mirrors
// whose source topics are gone or cannot be followed. `surveyed` is the metadata image from which the snapshot's
// topics were chosen.
func (k *linkController) alter(ctx context.Context, l meta.Link, v topicSnapshot, surveyed *meta.Image) (listed []mirrorcall.Note,
	_ error) {
	image := k.s.o.Quorum.Image()
	var changed []controller.FollowedTopic
	var progress map[kafka.TopicIDPartition]mirrorcall.Progress
	for _, t := range mirrorsOf(image, l.Name) {
		// The snapshot did not request this topic, so its absence from the snapshot means nothing.
		if !isCopiedBy(surveyed.Served().TopicByID(t.ID), l) {
			continue
		}
		there, gone := v.Find(l.Source, t.Name, t.Mirror.SourceID)
		if gone != nil {
			listed = append(listed, topicNote(t.Name, gone))
			continue
		}
		x := controller.FollowedTopic{ID: t.ID, SourceTopic: v.topic(t.Name)}
		// The source's settings are unknown, so the source topic may no longer be compacted.
		if x.Settings == nil && isCompacted(t) {
			x.Settings = map[string]string{}
		}
		adopts := t.Mirror.SourceID.IsZero() && !there.ID.IsZero()
		if adopts && progress == nil {
			progress, _ = k.s.Progress(ctx, image, l.Name)
		}
		// Until the divergence check has passed, the source's topic id may belong to another topic with the same
		// name.
		if adopts && !hasPassed(t, progress) {
			continue
		}
		isAltered := x.Settings != nil && !maps.Equal(t.Configs, controller.WithSourceSettings(image, t, x.Settings))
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

// hasPassed reports whether every partition of a mirror has passed its divergence check and has just received a
// fetch response from the source.
func hasPassed(t *meta.Topic, progress map[kafka.TopicIDPartition]mirrorcall.Progress) bool {
	return !slices.ContainsFunc(t.Partitions, func(p meta.Partition) bool {
		return !progress[kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}].HasReached(0, 2*fetchWait)
	})
}
