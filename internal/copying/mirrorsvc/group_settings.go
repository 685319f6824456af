package mirrorsvc

import (
	"context"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// Group settings are copied because a share group that lacks its settings would skip its backlog, use up its
// delivery attempts during an outage, and drop records.

// settingsOwner says which cluster decides the settings that a group has locally.
type settingsOwner uint8

const (
	ownedLocally  settingsOwner = iota + 1 // the group gets only the source's settings that it lacks
	ownedBySource                          // the group gets exactly the source's settings
)

// groupSettingsCopier gives local groups the settings that the same groups have at the source.
type groupSettingsCopier struct {
	s      *Service
	from   Source
	submit Submit
	link   string
	dryRun bool
	owners map[string]settingsOwner
	shares map[string]bool
	// listed holds the groups that have settings at the source. If the source could not list them, unlisted holds
	// the error.
	listed   map[string]bool
	unlisted error
}

func (s *Service) newGroupSettingsCopier(ctx context.Context, from Source, link string, submit Submit,
	groups []mirrorsource.Group) *groupSettingsCopier {
	x := &groupSettingsCopier{s: s, from: from, submit: submit, link: link, owners: map[string]settingsOwner{}, shares: map[string]bool{},
		listed: map[string]bool{}}
	var listed []string
	listed, x.unlisted = from.GroupsWithSettings(ctx)
	for _, name := range listed {
		x.listed[name] = true
	}
	for i := range groups {
		x.shares[groups[i].Name] = groups[i].IsShare()
	}
	return x
}

// followSettings copies group settings as the last part of a standby's sync round, and returns notes for the
// settings that could not be copied. `all` holds the source's groups, and `copied` names the groups whose committed
// offsets the round has copied.
func (k *linkController) followSettings(ctx context.Context, from Source, all []mirrorsource.Group,
	copied []string) (notes []mirrorcall.Note) {
	ctx, cancel := k.s.withTimeout(ctx)
	defer cancel()
	x := k.s.newGroupSettingsCopier(ctx, from, k.name, k.s.submit, all)
	for _, name := range copied {
		x.owners[name] = ownedBySource
	}
	for _, settled := range x.copyGroups(ctx, x.choose(all)) {
		var texts []string
		for _, why := range settled.NotCopied {
			texts = append(texts, why.Text)
		}
		// The note has partition 0, so that it does not replace a note about the group's offsets, which has -1.
		if len(texts) > 0 {
			notes = append(notes, mirrorcall.Note{Group: settled.Group,
				Error: *mirrorsource.Errorf(mirrorcall.SettingsDiffer, "%s", strings.Join(texts, "; "))})
		}
	}
	return notes
}

// copyMigratedSettings handles the CopyGroupSettings call. It gives migrated groups the source's settings, share
// group subscriptions and retention.groups entries.
func (s *Service) copyMigratedSettings(ctx context.Context, from Source, call mirrorcall.Call,
	submit Submit) ([]mirrorcall.SettingsResult, error) {
	listed, err := from.Groups(ctx, nil, false)
	if err != nil {
		return nil, err
	}
	all := listed.Groups
	isUnlisted := func(name string) bool {
		return !slices.ContainsFunc(all, func(g mirrorsource.Group) bool { return g.Name == name })
	}
	if listed.Missing != nil && (call.All || slices.ContainsFunc(call.Groups, isUnlisted)) {
		return nil, listed.Missing
	}
	x := s.newGroupSettingsCopier(ctx, from, call.Link, submit, all)
	x.dryRun = call.DryRun
	for _, name := range call.Groups {
		x.owners[name] = ownedLocally
	}
	names := call.Groups
	if call.All {
		names = x.choose(all)
	}
	list := x.subscribe(ctx, x.copyGroups(ctx, names), all, call.Groups, call.All)
	return x.copyRetentionGroups(ctx, list, all, call.Groups)
}

// resultFor returns the list and the list's entry for the group. It appends an entry if there is none.
func resultFor(list []mirrorcall.SettingsResult, group string) ([]mirrorcall.SettingsResult, *mirrorcall.SettingsResult) {
	i := slices.IndexFunc(list, func(s mirrorcall.SettingsResult) bool { return s.Group == group })
	if i < 0 {
		i, list = len(list), append(list, mirrorcall.SettingsResult{Group: group})
	}
	return list, &list[i]
}

// copyRetentionGroups adds each migrated group to a mirror's retention.groups if the source topic lists the group
// there, so that local retention also waits for the group. A normal promotion copies the whole list, but a forced
// promotion or a restore does not.
func (x *groupSettingsCopier) copyRetentionGroups(ctx context.Context, list []mirrorcall.SettingsResult, all []mirrorsource.Group,
	migrated []string) (
	[]mirrorcall.SettingsResult, error) {
	readers, image := map[string][]string{}, x.s.o.Quorum.Image()
	for i := range all {
		for _, c := range all[i].Commits {
			t := image.Served().TopicByName(c.Topic)
			isMirror := isCopiedBy(t, meta.Link{Name: x.link}) && !t.Mirror.IsStandby()
			if isMirror && slices.Contains(migrated, all[i].Name) && !slices.Contains(readers[c.Topic], all[i].Name) {
				readers[c.Topic] = append(readers[c.Topic], all[i].Name)
			}
		}
	}
	topics := slices.Sorted(maps.Keys(readers))
	there, err := x.from.Settings(ctx, topics)
	for _, topic := range topics {
		here := image.Served().TopicByName(topic).Configs
		for _, name := range readers[topic] {
			if !config.GroupList(there[topic][config.GroupsKey]).Has(name) || config.GroupList(here[config.GroupsKey]).Has(name) {
				continue
			}
			var settled *mirrorcall.SettingsResult
			list, settled = resultFor(list, name)
			x.addRetentionGroup(ctx, settled, topic, there[topic][config.GroupsMaxKey])
		}
	}
	return list, err
}

func (x *groupSettingsCopier) addRetentionGroup(ctx context.Context, settled *mirrorcall.SettingsResult, topic, longest string) {
	changes := []controller.ConfigChange{{Key: config.GroupsKey, Op: controller.ConfigAppend, Value: &settled.Group}}
	if longest != "" {
		changes = append(changes, controller.ConfigChange{Key: config.GroupsMaxKey, Op: controller.ConfigSet, Value: &longest})
	}
	if why := x.alter(ctx, meta.TopicResource(topic), changes...); why != nil {
		settled.NotCopied = append(settled.NotCopied, *mirrorsource.Errorf(why.Cause, "the retention of %s does not wait for it: %s",
			topic, why.Text))
		return
	}
	settled.RetentionTopics = append(settled.RetentionTopics, topic)
}

// choose returns the groups whose settings are worth requesting from the source. It includes groups that have
// settings but no committed offset yet, because it is unknown which topics those groups will read.
func (x *groupSettingsCopier) choose(all []mirrorsource.Group) (names []string) {
	hasBegun, image := map[string]bool{}, x.s.o.Quorum.Image()
	for i := range all {
		hasBegun[all[i].Name] = len(all[i].Commits) > 0 || all[i].Error != nil
	}
	for name := range x.listed {
		if !hasBegun[name] && x.owners[name] == 0 {
			x.owners[name] = ownedLocally
		}
	}
	for _, name := range slices.Sorted(maps.Keys(x.owners)) {
		if x.listed[name] || x.unlisted != nil && x.shares[name] || len(image.Config(meta.GroupResource(name))) > 0 {
			names = append(names, name)
		}
	}
	return names
}

// copyGroups copies the settings of the named groups, and returns a result for each group that got a setting or had
// a problem.
func (x *groupSettingsCopier) copyGroups(ctx context.Context, names []string) (list []mirrorcall.SettingsResult) {
	told := x.from.GroupSettings(ctx, names)
	for _, name := range names {
		settled := mirrorcall.SettingsResult{Group: name, Set: map[string]string{}}
		switch there := told[name]; {
		case there.Error == nil:
			x.copyGroup(ctx, &settled, there.Values)
		// Errors for other groups are ignored: sources before Kafka 4.0 refuse the request, and have neither group
		// settings nor share groups.
		case x.shares[name], x.listed[name]:
			settled.NotCopied = append(settled.NotCopied, *there.Error)
		}
		if len(settled.Set)+len(settled.NotCopied) > 0 {
			list = append(list, settled)
		}
	}
	return list
}

func (x *groupSettingsCopier) copyGroup(ctx context.Context, settled *mirrorcall.SettingsResult, there map[string]string) {
	resource := meta.GroupResource(settled.Group)
	here := x.s.o.Quorum.Image().Config(resource)
	var changes []controller.ConfigChange
	for _, key := range slices.Sorted(maps.Keys(there)) {
		switch value, has := here[key]; {
		case has && value == there[key]:
		case has && x.owners[settled.Group] == ownedLocally:
			why := mirrorsource.Errorf(mirrorsource.Refused, "%s stays %s, and is %s at the source", key, value, there[key])
			settled.NotCopied = append(settled.NotCopied, *why)
		default:
			changes = append(changes, controller.ConfigChange{Key: key, Op: controller.ConfigSet, Value: new(there[key])})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(here)) {
		if _, has := there[key]; !has && x.owners[settled.Group] == ownedBySource {
			changes = append(changes, controller.ConfigChange{Key: key, Op: controller.ConfigDelete})
		}
	}
	x.change(ctx, settled, resource, changes)
	if topic := there[config.DeadLetterTopicKey]; topic != "" {
		if why := x.enableDeadLetters(ctx, topic); why != nil {
			settled.NotCopied = append(settled.NotCopied, *why)
		}
	}
}

// change applies config changes to a group. If the changes are refused together, it retries them one by one, so
// that a value that this cluster does not allow blocks no other change.
func (x *groupSettingsCopier) change(ctx context.Context, settled *mirrorcall.SettingsResult, of meta.Resource,
	changes []controller.ConfigChange) {
	if len(changes) == 0 {
		return
	}
	why := x.alter(ctx, of, changes...)
	for _, c := range changes {
		refused := why
		if why != nil && why.Cause == mirrorsource.Refused && len(changes) > 1 {
			refused = x.alter(ctx, of, c)
		}
		switch {
		case refused != nil:
			settled.NotCopied = append(settled.NotCopied, *mirrorsource.Errorf(refused.Cause, "%s is not copied: %s", c.Key, refused.Text))
		case c.Value != nil:
			settled.Set[c.Key] = *c.Value
		}
	}
}

func (x *groupSettingsCopier) alter(ctx context.Context, of meta.Resource, changes ...controller.ConfigChange) *mirrorsource.Error {
	reply, err := x.submit(ctx, controller.AlterConfigs{ValidateOnly: x.dryRun,
		Resources: []controller.ResourceChange{{Resource: of, Changes: changes}}})
	if err != nil {
		return mirrorsource.ErrorOf(err)
	}
	if result := reply.Configs[0]; result.Code != kafka.ErrNone {
		return mirrorsource.Errorf(mirrorsource.Refused, "%s", result.Message)
	}
	return nil
}

// enableDeadLetters lets the link's mirror of a dead letter topic accept dead letters, if the source topic accepts
// them. It returns an error if the local topic is missing or will not accept dead letters.
func (x *groupSettingsCopier) enableDeadLetters(ctx context.Context, name string) *mirrorsource.Error {
	t := x.s.o.Quorum.Image().Served().TopicByName(name)
	if t == nil {
		return mirrorsource.Errorf(mirrorsource.Missing, "its dead letter topic %s is not here: copy it too, or create it with %s=true",
			name, config.DeadLettersKey)
	}
	value, isSet := t.Configs[config.DeadLettersKey]
	if !isSet && t.Mirror != nil && t.Mirror.Link == x.link {
		there, err := x.from.Settings(ctx, []string{name})
		if value = there[name][config.DeadLettersKey]; err != nil {
			return mirrorsource.ErrorOf(err)
		}
		set := controller.ConfigChange{Key: config.DeadLettersKey, Op: controller.ConfigSet, Value: &value}
		if value == "true" {
			return x.alter(ctx, meta.TopicResource(name), set)
		}
	}
	if value != "true" {
		return mirrorsource.Errorf(mirrorsource.Refused, "its dead letter topic %s takes no dead letters: set its %s=true",
			name, config.DeadLettersKey)
	}
	return nil
}
