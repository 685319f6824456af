package controller

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func (c AlterConfigs) decide(d *decision) (Reply, error) {
	asked := map[meta.Resource]int{}
	for _, r := range c.Resources {
		asked[r.Resource]++
	}
	var reply Reply
	groups := groupSettings{d: d, count: d.image.GroupConfigCount()}
	for _, r := range c.Resources {
		result := ConfigResult{Resource: r.Resource}
		kept, err := c.alter(d, r, &groups, asked[r.Resource] > 1)
		if err != nil {
			result.Code, result.Message = err.Code, err.Message
		} else {
			result.Warning = joinWarnings(kept, d.warnOf(r))
			if t := d.image.TopicByName(r.Resource.Name); r.Resource.Type == meta.ResourceTopic && kafka.IsInternalTopic(t.Name) {
				result.Warning = joinWarnings(d.floorWarningOf(t, d.configAfter(r.Resource)), result.Warning)
			}
			for _, change := range r.Changes {
				if change.Op == ConfigSet && change.Value != nil {
					result.Warning = withCapWarning(result.Warning, change.Key, *change.Value)
				}
			}
		}
		reply.Configs = append(reply.Configs, result)
	}
	d.refreshStoredDefaults()
	if c.ValidateOnly {
		d.records = nil
	}
	return reply, nil
}

// warnOf is what the operator should know about a change that was made.
func (d *decision) warnOf(r ResourceChange) string {
	if r.Resource.IsCluster() && d.unfinished != "" {
		return d.unfinished
	}
	if r.Resource.Type != meta.ResourceTopic {
		return joinWarnings(warnOfOneBroker(r), d.defaultsFloorWarning(r))
	}
	t := d.image.TopicByName(r.Resource.Name)
	for _, c := range r.Changes {
		if c.Key != minISRKey || c.Op != ConfigSet || c.Value == nil {
			continue
		}
		if minISR, err := strconv.Atoi(*c.Value); err == nil {
			return warnOfMinISR(config.Topic{MinISR: minISR}, t.Partitions[0].TargetReplicas)
		}
	}
	return ""
}

// alter decides on one resource. kept is the warning about settings that the request did not remove.
func (c AlterConfigs) alter(d *decision, r ResourceChange, groups *groupSettings, twice bool) (kept string, err *Error) {
	if twice {
		return "", refuse(kafka.ErrInvalidRequest, "%s is listed twice", clip(r.Resource.String()))
	}
	if r.Resource.Type == meta.ResourceGroup {
		return groups.alter(r, c.Replace)
	}
	if err := d.checkResource(r.Resource); err != nil {
		return "", err
	}
	before := d.image.Config(r.Resource)
	after, err := d.changed(r, before, c.Replace)
	if err != nil {
		return "", err
	}
	if c.Replace && r.Resource.Type == meta.ResourceBroker {
		kept, err = keepAllUnnamed(r.Resource, before, after)
		if err != nil {
			return "", err
		}
	}
	if len(after) > SettingsMax {
		return "", refuse(kafka.ErrInvalidConfig, "%d settings, at most %d", len(after), SettingsMax)
	}
	if r.Resource.Type == meta.ResourceTopic {
		if c.Replace {
			kept = d.keepUnnamed(r.Resource, before, after)
		} else if !r.RemoveNow {
			kept = keepExclusion(r.Resource.Name, before, after)
		}
		removed := c.removedAfter(d, d.image.TopicByName(r.Resource.Name), r, after)
		return kept, d.alterTopic(r.Resource, before, after, removed)
	}
	return kept, d.alterBroker(r.Resource, before, after)
}

func (d *decision) checkResource(r meta.Resource) *Error {
	switch r.Type {
	case meta.ResourceTopic:
		if d.image.Served().TopicByName(r.Name) == nil {
			return refuse(kafka.ErrUnknownTopicOrPartition, "there is no topic %s", clip(r.Name))
		}
		return nil
	case meta.ResourceBroker:
		if r.IsCluster() {
			return nil
		}
		id, err := strconv.ParseInt(r.Name, 10, 32)
		if err != nil || meta.BrokerResource(kafka.BrokerID(id)) != r {
			return refuse(kafka.ErrInvalidRequest, "%q is not the id of a broker", clip(r.Name))
		}
		if d.image.Broker(kafka.BrokerID(id)) == nil {
			return refuse(kafka.ErrBrokerIDNotRegistered, "broker %d is not registered", id)
		}
		return nil
	}
	return refuse(kafka.ErrInvalidRequest, "resources of type %d have no settings here", r.Type)
}

// changed returns the settings of the resource after its changes.
func (d *decision) changed(r ResourceChange, before map[string]string, replace bool) (map[string]string, *Error) {
	after := maps.Clone(before)
	if after == nil || replace {
		after = map[string]string{}
	}
	seen := map[string]bool{}
	for _, c := range r.Changes {
		if seen[c.Key] {
			return nil, refuse(kafka.ErrInvalidRequest, "%s is set twice", clip(c.Key))
		}
		seen[c.Key] = true
		if replace && c.Op != ConfigSet {
			return nil, refuse(kafka.ErrInvalidRequest, "settings can only be replaced by whole values")
		}
		changesList := c.Op == ConfigAppend || c.Op == ConfigSubtract
		if value, isRemoved := d.removedInForce(r.Resource, c.Key); isRemoved && changesList {
			after[c.Key] = value
		}
		if _, set := after[c.Key]; !set && changesList && isCleanupPolicy(c.Key) {
			byDefault, _ := d.settings().TopicInForce(nil) // doubts leave the cleanup policy as it is
			after[c.Key] = policy.CleanupOf(byDefault)
		}
		if err := c.apply(r.Resource.Type, after); err != nil {
			return nil, err
		}
	}
	return after, nil
}

func (c ConfigChange) apply(t meta.ResourceType, settings map[string]string) *Error {
	if c.Op == ConfigDelete {
		delete(settings, c.Key)
		return nil
	}
	switch {
	case c.Value == nil:
		return refuse(kafka.ErrInvalidRequest, "%s: the operation needs a value", clip(c.Key))
	case len(*c.Value) > ValueBytesMax:
		return refuse(kafka.ErrInvalidConfig, "%s: the value has %d bytes, at most %d", clip(c.Key), len(*c.Value), ValueBytesMax)
	}
	switch c.Op {
	case ConfigSet:
		settings[c.Key] = *c.Value
		return nil
	case ConfigAppend, ConfigSubtract:
		return c.applyToList(t, settings)
	}
	return refuse(kafka.ErrInvalidRequest, "%s: unknown operation %d", clip(c.Key), c.Op)
}

// applyToList adds to or takes from a list. Where nothing was set, the list is
// the default.
func (c ConfigChange) applyToList(t meta.ResourceType, settings map[string]string) *Error {
	key, ok := config.TopicKey(c.Key)
	switch t {
	case meta.ResourceBroker:
		key, ok = config.BrokerKey(c.Key)
	case meta.ResourceGroup:
		key, ok = config.GroupKey(c.Key)
	}
	if !ok || key.Type != config.List {
		return refuse(kafka.ErrInvalidConfig, "%s is not a list: values cannot be added or removed", clip(c.Key))
	}
	text, set := settings[c.Key]
	if !set {
		text = key.Default
	}
	items := subtracted(listOf(text), listOf(*c.Value))
	if c.Op == ConfigAppend {
		items = appended(listOf(text), listOf(*c.Value))
	}
	text = strings.Join(items, ",")
	if len(text) > ValueBytesMax {
		return refuse(kafka.ErrInvalidConfig, "%s: the value would have %d bytes, at most %d", clip(c.Key), len(text), ValueBytesMax)
	}
	settings[c.Key] = text
	return nil
}

// appended returns the items with those of more that are not among them. It
// counts through a map, because a stranger chooses how long the lists are.
func appended(items, more []string) []string {
	has := make(map[string]bool, len(items))
	for _, item := range items {
		has[item] = true
	}
	for _, item := range more {
		if !has[item] {
			has[item] = true
			items = append(items, item)
		}
	}
	return items
}

// subtracted returns the items without one occurrence for each of less.
func subtracted(items, less []string) []string {
	times := make(map[string]int, len(less))
	for _, item := range less {
		times[item]++
	}
	return slices.DeleteFunc(items, func(item string) bool {
		times[item]--
		return times[item] >= 0
	})
}

func listOf(text string) []string {
	v, _ := config.ParseValue(config.List, text) // a list has no wrong value
	return v.List
}

func (d *decision) alterTopic(r meta.Resource, before, after map[string]string, removed []meta.RemovedSetting) *Error {
	t := d.image.TopicByName(r.Name)
	d.pinDurability(r.Name, after)
	if err := checkMirroredSettings(t, before, after); err != nil {
		return err
	}
	tiering := tieringChange{name: r.Name, before: before, after: after, hasRecord: HasTierRecord(d.image, t)}
	tiering.pin(d)
	settings, err := d.checkTopicSettings(before, after)
	if err != nil {
		return err
	}
	if err := tiering.check(d, settings); err != nil {
		return err
	}
	if err := d.checkInternal(r.Name, settings); err != nil {
		return err
	}
	if before[minISRKey] != after[minISRKey] {
		if err := checkTopicReplication(t, settings); err != nil {
			return err
		}
	}
	if err := d.checkSettingsFloor(t, before, after); err != nil {
		return err
	}
	d.emitDifference(r, before, after)
	d.setRemoved(t, removed)
	was, _ := d.settings().TopicInForce(policy.WithRemoved(before, t.Removed))
	is, _ := d.settings().TopicInForce(policy.WithRemoved(after, removed))
	if was.Unarchived = is.Unarchived; t.IsHeld() && len(policy.DeletesMore(was, is)) > 0 {
		d.endHold(t) // who keeps less wants the space now
	}
	_, invalid := effectiveTopicSettings(d.settings(), after)
	racks := newLeaderRackChange(t, after)
	if invalid != nil && racks == nil {
		return nil
	}
	for _, p := range t.Partitions {
		x := d.transition(t, p)
		if invalid == nil { // otherwise min ISR stays as it was
			x.applySettings(settings)
		}
		if racks != nil {
			racks.apply(x)
		}
		x.settle()
	}
	return nil
}

func (d *decision) alterBroker(r meta.Resource, before, after map[string]string) *Error {
	if err := d.checkBrokerSettings(r, before, after); err != nil {
		return err
	}
	if err := d.checkDefaultsFloor(r, before, after); err != nil {
		return err
	}
	if before[config.VotersKey] != after[config.VotersKey] {
		if err := d.checkVoters(r, after); err != nil {
			return err
		}
	}
	if before[minISRKey] == after[minISRKey] {
		d.emitDifference(r, before, after)
		return nil
	}
	if !r.IsCluster() {
		return refuse(kafka.ErrInvalidConfig, "%s cannot be set for a single broker, because it would change with the leader; set it for the topic or for all brokers", minISRKey)
	}
	return d.alterClusterMinISR(r, before, after)
}

// checkVoters refuses voters that could not be given a vote.
func (d *decision) checkVoters(r meta.Resource, settings map[string]string) *Error {
	if !r.IsCluster() {
		return refuse(kafka.ErrInvalidConfig, "%s applies to the whole cluster: set it for all brokers", config.VotersKey)
	}
	named := config.Voters(settings)
	if len(named) == 0 {
		return nil
	}
	for _, id := range named {
		b := d.image.Broker(id)
		if b == nil {
			return refuse(kafka.ErrInvalidConfig, "%s contains %d, but there is no such broker or controller: start it first", config.VotersKey, id)
		}
		if !b.Role.MayVote() {
			return refuse(kafka.ErrInvalidConfig, "%s contains %d, which runs with process.roles=%s", config.VotersKey, id, b.Role)
		}
	}
	return nil
}

// alterClusterMinISR changes the cluster's default of min ISR, and with it every
// topic that has no value of its own.
func (d *decision) alterClusterMinISR(r meta.Resource, before, after map[string]string) *Error {
	// Of all settings of a topic only min ISR counts here, and the topics that are
	// looked at have none of their own: one resolution serves them all.
	settings := d.settingsWith(after)
	if _, err := effectiveTopicSettings(settings, nil); err != nil {
		return refusedSetting(err)
	}
	d.emitDifference(r, before, after)
	d.applyDefaultMinISR(settings, kafka.NoBroker)
	return nil
}

// refusedSetting keeps the reason that config gave.
func refusedSetting(err error) *Error {
	var v *config.ValueError
	if errors.As(err, &v) && v.ReadOnly {
		return refuse(kafka.ErrInvalidRequest, "%v", v)
	}
	if errors.As(err, &v) {
		return refuse(kafka.ErrInvalidConfig, "%v", v)
	}
	return refuse(kafka.ErrInvalidConfig, "%v", err)
}

// emitDifference emits the settings that were set, changed or removed, in the
// order of their names.
func (d *decision) emitDifference(r meta.Resource, before, after map[string]string) {
	keys := map[string]bool{}
	for k := range before {
		keys[k] = true
	}
	for k := range after {
		keys[k] = true
	}
	for _, k := range slices.Sorted(maps.Keys(keys)) {
		old, was := before[k]
		value, is := after[k]
		switch {
		case !is:
			d.emit(&meta.Config{Resource: r, Key: k})
		case !was || old != value:
			d.emit(&meta.Config{Resource: r, Key: k, Value: &value})
		}
	}
}
