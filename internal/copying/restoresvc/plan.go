package restoresvc

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
)

// topicsAtOnce and partitionsAtOnce limit how many topics and partitions one controller command creates.
const (
	topicsAtOnce     = 500
	partitionsAtOnce = 2000
)

// restorePlanner holds the state of one Restore call while the restore is planned and started.
type restorePlanner struct {
	archivecall.Plan
	s       *Service
	call    archivecall.Call
	submit  mirrorsvc.Submit
	image   *meta.Image
	point   *archivestore.ChosenPoint
	resumed *meta.Restore // resumed is the running restore that this call continues, or nil.
	topics  []controller.RestoredTopic
	schemas schema.Bundle
	// restoredFrom holds the ids of the topics of which this cluster has a restored or mirrored copy. It is built on
	// first use.
	restoredFrom map[kafka.TopicID]bool
}

// Begin plans a restore, and starts it unless the call is a dry run or the plan has obstacles.
func (s *Service) Begin(ctx context.Context, call archivecall.Call, submit mirrorsvc.Submit) (*archivecall.Plan, error) {
	switch wish := call.Restore; {
	case call.Choice.Group != "":
		return s.planGroupOffsets(ctx, call)
	case wish.OnlySchemas && (wish.All || wish.SkipSchemas || len(call.Topics) > 0):
		return nil, refuse("a restore of only the schemas takes no topics, and cannot skip the schemas")
	case wish.OnlySchemas:
		call.Topics = []string{kafka.SchemasTopic}
	case wish.All == (len(call.Topics) > 0):
		return nil, refuse("a restore needs either the names of topics, or all")
	case wish.As != "" && len(call.Topics) != 1:
		return nil, refuse("only one topic can get another name")
	}
	call.Topics = slices.Compact(slices.Sorted(slices.Values(call.Topics)))
	if err := s.o.Broker.Confirmer().AwaitCommitted(ctx); err != nil {
		return nil, err
	}
	p := &restorePlanner{s: s, call: call, submit: submit, image: s.o.Quorum.Image()}
	if err := p.choose(ctx); err != nil {
		return nil, err
	}
	p.planThrottle()
	p.listTopics()
	p.warnOfPause()
	if err := p.checkExpiry(ctx); err != nil {
		return nil, err
	}
	p.warnOfDamage()
	p.warnOfSameName(ctx)
	p.warnOfLosses(ctx)
	if err := p.checkCopies(ctx); err != nil {
		return nil, err
	}
	p.planGroups()
	access, err := p.listAccess()
	if err != nil {
		return nil, err
	}
	if err := p.planSchemas(ctx); err != nil {
		return nil, err
	}
	if len(p.topics)+len(access)+len(p.Obstacles) == 0 && !p.Schemas.AddsAny() && !call.Restore.OnlySchemas {
		p.explainEmpty()
	}
	if err := p.create(ctx, true); err != nil || call.DryRun || len(p.Obstacles) > 0 {
		return &p.Plan, err
	}
	if err := p.throttleResumed(ctx); err != nil {
		return &p.Plan, err
	}
	// Restore ACLs first, so that no record exists before the ACLs that protect it.
	if err := p.restoreAccess(ctx, access); err != nil {
		return &p.Plan, err
	}
	// Restore schemas before records, because consumers can read a topic while it is being restored.
	if err := p.restoreSchemas(ctx); err != nil {
		return &p.Plan, err
	}
	return &p.Plan, p.create(ctx, false)
}

func (p *restorePlanner) addObstacle(format string, args ...any) {
	if len(p.Obstacles) < archivecall.ItemsMax {
		p.Obstacles = append(p.Obstacles, fmt.Sprintf(format, args...))
	}
}

// explainEmpty adds an obstacle that explains why there is nothing to restore.
func (p *restorePlanner) explainEmpty() {
	for _, t := range p.Skipped {
		if t.IsMissing {
			p.addObstacle("topic %s: %s", t.Name, t.Why)
		}
	}
	if len(p.Obstacles) == 0 {
		p.addObstacle("point %s has no topic that this cluster lacks; `holdfast archive list` shows the others. To restore the offsets "+
			"of a group in topics that exist, use `holdfast archive restore --group GROUP`", p.Point.Point)
	}
}

func (p *restorePlanner) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); len(p.Warnings) < archivecall.ItemsMax && !slices.Contains(p.Warnings, text) {
		p.Warnings = append(p.Warnings, text)
	}
}

// findResumable returns the running restore that an earlier, equivalent call has started, or nil.
func (p *restorePlanner) findResumable() *meta.Restore {
	for _, r := range p.image.Restores() {
		isOfIt := func(name string) bool {
			t := p.image.Served().TopicByName(cmp.Or(p.call.Restore.As, name))
			return t != nil && t.Mirror != nil && t.Mirror.Link == r.Link()
		}
		if r.IsRunning() && r.Store == p.call.Choice.Store && (r.All && p.call.Restore.All || slices.ContainsFunc(p.call.Topics, isOfIt)) {
			return r
		}
	}
	return nil
}

// choose selects and reads the restore point. If the call resumes an interrupted restore and names no point or
// time, choose keeps that restore's point even if a newer point exists.
func (p *restorePlanner) choose(ctx context.Context) error {
	choice, begun, own := p.call.Choice, p.findResumable(), ""
	if begun != nil && choice.Point == "" && choice.Time == 0 {
		choice.Archive, choice.Point = cmp.Or(choice.Archive, begun.Archive), begun.Point.String()
	}
	if a := p.image.Archive(); a != nil && choice.Store == "" {
		own = a.ID
	}
	r, err := p.s.o.Stores.Reader(choice.Store)
	if err != nil {
		return err
	}
	choice.SkipUnreadable = true
	if p.point, err = r.Choose(ctx, choice, own, p.call.Topics); err != nil {
		return err
	}
	if p.Archive, p.Point = p.point.Archive.ID, p.point.Head; begun != nil && begun.Origin == p.origin() {
		p.resumed, p.Resumed, p.Number = begun, true, begun.Number
	}
	if passed := p.point.Skipped; len(passed) > 0 {
		p.warn("%s cannot be read, so this takes an older one, which may lack later records. Of point %s: %s",
			units.Plural(len(passed), "newer point"), passed[0].Point, passed[0].Error.Text)
	}
	if p.Point.Silent > 0 {
		p.warn("%s groups get older offsets, or none", units.PluralAs(p.Point.Silent,
			"coordinator was silent when the point was made: its", "coordinators were silent when the point was made: their"))
	}
	return nil
}

// hasExpired reports whether the chosen restore point has expired, according to the metadata from before the point
// was read.
func (p *restorePlanner) hasExpired() bool {
	a := p.image.Archive()
	return a != nil && a.ID == p.Archive && a.HasExpired(p.point.ID)
}

func (p *restorePlanner) origin() meta.Origin {
	return meta.Origin{Store: p.call.Choice.Store, Archive: p.Archive, Point: p.point.ID}
}

func (p *restorePlanner) listTopics() {
	wish, defaults, incomplete := p.call.Restore, p.s.o.Broker.Settings().ArchivedDefaults(), 0
	named, last := p.point.Named(p.call.Topics), map[string]archive.TopicID{}
	for _, t := range named {
		if !t.Excluded {
			last[t.Name] = t.ID
		}
	}
	for _, t := range named {
		name := cmp.Or(wish.As, t.Name)
		here := p.image.Served().TopicByName(name)
		isTaken := here != nil && (p.resumed == nil || here.Mirror == nil || here.Mirror.Link != p.resumed.Link())
		switch {
		case t.IsRegistry && !wish.OnlySchemas && slices.Contains(p.call.Topics, t.Name):
			p.addObstacle("%s is not restored as a topic; every restore merges its schemas, and --schemas does only that", t.Name)
		case t.IsRegistry, wish.OnlySchemas:
		case t.IsCancelled():
			p.Skipped = append(p.Skipped, archivecall.SkippedTopic{Name: t.Name,
				Why: "it was a copy that was deleted before it was complete; restore the original by its name"})
		case t.Excluded:
			p.Skipped = append(p.Skipped, archivecall.SkippedTopic{Name: t.Name, Why: "it had archive.enable=false"})
		case t.Deleted && wish.All && last[t.Name] != t.ID: // Skip a deleted topic silently if a later topic has the same name.
		case t.Deleted && wish.All:
			p.Skipped = append(p.Skipped, archivecall.SkippedTopic{Name: t.Name, Why: "it was deleted; restore it by its name"})
		case wish.All && kafka.IsInternalTopic(name):
			p.Skipped = append(p.Skipped,
				archivecall.SkippedTopic{Name: t.Name, Why: "the brokers have that name now; restore it with --topic and --as"})
		case isTaken && wish.SkipExisting:
			p.Skipped = append(p.Skipped, p.skipExisting(here, &t))
		case isTaken && wish.All:
			p.addObstacle("topic %s exists here%s; delete it, or leave such topics as they are with --skip-existing", name,
				originText(here, &t))
		case isTaken:
			p.addObstacle("topic %s exists here%s; delete it, or restore under another name with --as", name, originText(here, &t))
		default:
			planned := p.addTopic(&t, name, defaults)
			incomplete += len(planned.Incomplete)
		}
	}
	if incomplete > 0 && !wish.AllowIncomplete {
		p.addObstacle("point %s lacks records of these topics; choose a complete point of `holdfast archive list` with --point, or take "+
			"what this one has with --allow-incomplete", p.Point.Point)
	}
}

func (p *restorePlanner) addTopic(t *archive.Topic, name string, defaults map[string]string) archivecall.PlannedTopic {
	x := archivecall.PlannedTopic{ID: t.ID, Name: t.Name, As: name, Partitions: len(t.Partitions),
		Replicas: cmp.Or(p.call.Restore.Replicas, t.Replicas), Offsets: t.Offsets(), Incomplete: archivestore.Incomplete(t)}
	for _, part := range t.Partitions {
		x.Bytes += part.Bytes
	}
	wasWritten := slices.ContainsFunc(t.Partitions, func(part archive.Partition) bool { return part.To > 0 })
	if x.Offsets == 0 && wasWritten && !p.call.Restore.All {
		p.warn("all records of topic %s were deleted before this point; --time or --point chooses an earlier one", t.Name)
	}
	x.Settings = p.settingsOf(t, x.Replicas, defaults)
	p.adviseUndelete(t)
	if warning := policy.RenameWarning(x.Settings, t.Name, name); warning != "" {
		p.warn("%s", warning)
	}
	if warning := policy.EmptyPolicyWarning(name, x.Settings); warning != "" {
		p.warn("%s", warning)
	}
	// retention.groups is set only when the restore ends. Until then it would keep the log start offset from
	// advancing to that of the restore point.
	created := maps.Clone(x.Settings)
	delete(created, config.GroupsKey)
	delete(created, config.GroupsMaxKey)
	if named := x.Settings[config.GroupsKey]; named != "" && p.skipsGroups() {
		x.Settings = created
		p.warn("topic %s does not get %s=%.300s, because those groups get no offsets in it", name, config.GroupsKey, named)
	}
	attach := p.planAttach(t, name)
	x.Attached = attach != nil
	inForce, _ := p.s.o.Broker.Settings().TopicInForce(created) // An invalid setting leaves no local retention.
	x.Evicts = !x.Attached && p.image.Archive().IsOwned() && inForce.Tiering.Evicts() && inForce.Tiering.HasLimit()
	p.Topics = append(p.Topics, x)
	p.topics = append(p.topics, controller.RestoredTopic{Name: name, SourceID: kafka.TopicID(t.ID), Partitions: x.Partitions,
		Replicas: x.Replicas, Settings: created, Attach: attach})
	return x
}

// settingsOf returns the settings for a restored topic: its own, plus the defaults at backup time that differ from
// this cluster's. For example, the old default may have been unlimited retention, while this cluster's default is a
// week.
func (p *restorePlanner) settingsOf(t *archive.Topic, replicas int, defaults map[string]string) map[string]string {
	settings := map[string]string{}
	for key, value := range p.point.Body.Defaults {
		if value != defaults[key] {
			settings[key] = value
		}
	}
	maps.Copy(settings, t.Settings)
	maps.DeleteFunc(settings, func(name, _ string) bool {
		key, known := config.TopicKey(name)
		return known && key.IsLocal() && key.Ignored == "" // A tool that manages the topic may expect a setting without effect.
	})
	if minISR, _ := strconv.Atoi(settings["min.insync.replicas"]); minISR > replicas {
		delete(settings, "min.insync.replicas")
		p.warn("topic %s loses its min.insync.replicas=%d, because it gets only %s", t.Name, minISR, units.Plural(replicas, "replica"))
	}
	return settings
}

// skipsGroups reports whether committed offsets are not restored, because the topic gets another name and the user
// did not request them. Testing for idle groups would not be safe, since a group without members may be in use:
// Flink and Spark commit without joining, and a nightly job is usually absent.
func (p *restorePlanner) skipsGroups() bool {
	if p.resumed != nil {
		return p.resumed.NoGroups
	}
	wish := p.call.Restore
	return wish.As != "" && wish.As != p.call.Topics[0] && !wish.GroupOffsets
}

// create has the controller create the topics, or only validate them, in batches that fit into a command. Each
// topic that the controller refuses becomes an obstacle in the plan.
func (p *restorePlanner) create(ctx context.Context, validateOnly bool) error {
	for rest := p.topics; len(rest) > 0; {
		n, partitions := 1, rest[0].Partitions
		for ; n < min(len(rest), topicsAtOnce) && partitions+rest[n].Partitions <= partitionsAtOnce; n++ {
			partitions += rest[n].Partitions
		}
		reply, err := p.submit(ctx, controller.BeginRestore{Number: p.Number, Origin: p.origin(), All: p.call.Restore.All, Topics: rest[:n],
			Last: n == len(rest), At: p.s.o.Broker.Confirmer().Stamp(), ValidateOnly: validateOnly,
			Throttle: p.Throttle, NoGroups: p.skipsGroups(), Expired: p.hasExpired()})
		if err != nil {
			return refuse("%v", err)
		}
		p.Number, rest = reply.Restore, rest[n:]
		for _, t := range reply.Topics {
			switch t.Code {
			case kafka.ErrNone:
				if t.Warning != "" {
					p.warn("topic %s: %s", t.Name, t.Warning)
				}
			case kafka.ErrInvalidReplicationFactor:
				p.addObstacle("topic %s: %s. Start all brokers, or choose fewer replicas with --replicas", t.Name, t.Message)
			default:
				p.addObstacle("topic %s: %s", t.Name, t.Message)
			}
		}
		if !validateOnly && len(p.Obstacles) > 0 {
			return refuse("%s. Then run the command again", p.Obstacles[0])
		}
	}
	return nil
}
