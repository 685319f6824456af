package controller

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// The floor for topics (config.Floor) refuses a new topic below it, and every change that lowers a topic's
// protection to a value below it. Restores, undeletes, mirrors, recoveries and internal topics get only a warning,
// because a refusal there would keep records from being saved or the cluster from working. Package policy keeps
// the brokers' configuration files from lowering a default below the floor.

func (d *decision) floor() config.Floor {
	return config.FloorOf(d.image.Config(meta.ClusterResource()))
}

// refuseBelowFloor returns the refusal for the text of config.Floor.Weakening, or nil if that text is empty.
func refuseBelowFloor(weakening string) *Error {
	if weakening == "" {
		return nil
	}
	return refuse(kafka.ErrPolicyViolation, "%s: %s", weakening, config.FloorAdvice)
}

// floorWarning returns a warning if partitions with these settings and this replication factor are below the
// floor, and "" otherwise.
func (d *decision) floorWarning(settings config.Topic, factor int) string {
	if shortfall := d.floor().Shortfall(settings.Protection(factor)); shortfall != "" {
		return "the topic is below the cluster's floor: " + shortfall
	}
	return ""
}

// floorWarningOf is floorWarning for the weakest partition of an existing topic that has the settings `own`.
func (d *decision) floorWarningOf(t *meta.Topic, own map[string]string) string {
	if d.floor().IsOff() {
		return ""
	}
	factor := ReplicasMax
	for _, p := range t.Partitions {
		factor = min(factor, lastingFactor(p))
	}
	settings, _ := d.settings().TopicInForce(own) // `cluster health` reports invalid settings.
	return d.floorWarning(settings, factor)
}

// lastingFactor returns the replication factor that a partition keeps whether its reassignment completes or is
// cancelled. After `cluster recover`, that is the replication factor to which the partition grows back.
func lastingFactor(p meta.Partition) int {
	return max(p.Regrow, len(p.Replicas)-max(len(p.Adding), len(p.Removing)))
}

// checkNewTopicFloor refuses a new topic below the floor. A single broker can have a dynamic default of
// acks.policy, and any broker may come to lead the topic, so the weakest default counts.
func (d *decision) checkNewTopicFloor(name string, own map[string]string, factor int) *Error {
	return d.checkTopicFloor(name, func(floor config.Floor, b *config.Broker) string {
		settings, _ := b.TopicInForce(own) // The settings were validated.
		return floor.Shortfall(settings.Protection(factor))
	})
}

// checkSettingsFloor refuses a change of a topic's own settings that weakens a partition below the floor.
func (d *decision) checkSettingsFloor(t *meta.Topic, before, after map[string]string) *Error {
	return d.checkTopicFloor(t.Name, func(floor config.Floor, b *config.Broker) (weakening string) {
		was, _ := b.TopicInForce(before) // An invalid stored value counts as the value that brokers use in its place.
		is, _ := b.TopicInForce(after)
		for _, p := range t.Partitions {
			for _, factor := range []int{lastingFactor(p), len(p.Replicas) - len(p.Removing), len(p.Replicas) - len(p.Adding)} {
				weakening = cmp.Or(weakening, floor.Weakening(was.Protection(factor), is.Protection(factor)))
			}
		}
		return weakening
	})
}

// checkTopicFloor calls `weakening` with the topic defaults of each broker, and refuses the first result that is not
// empty.
func (d *decision) checkTopicFloor(name string, weakening func(config.Floor, *config.Broker) string) *Error {
	floor := d.floor()
	if floor.IsOff() || kafka.IsInternalTopic(name) {
		return nil
	}
	for _, b := range d.defaultsOfBrokers() {
		if err := refuseBelowFloor(weakening(floor, b)); err != nil {
			return err
		}
	}
	return nil
}

// defaultsOfBrokers returns one configuration for each default of acks.policy that a broker may use. The other
// defaults that the floor covers are the same on all brokers.
func (d *decision) defaultsOfBrokers() []*config.Broker {
	if d.brokerDefaults != nil {
		return d.brokerDefaults
	}
	cluster, seen := d.image.Config(meta.ClusterResource()), map[string]bool{}
	for _, b := range d.image.Hosts() {
		own := d.image.Config(meta.BrokerResource(b.ID))
		if acks := own[config.AcksPolicyKey]; !seen[acks] {
			seen[acks], d.brokerDefaults = true, append(d.brokerDefaults, d.settingsOf(cluster, own))
		}
	}
	return d.brokerDefaults
}

// checkFloor refuses a reassignment that weakens a partition below the floor.
func (c AlterReassignments) checkFloor(d *decision, t *meta.Topic, p meta.Partition, target []kafka.BrokerID) *Error {
	floor := d.floor()
	if floor.IsOff() || c.Recovery || kafka.IsInternalTopic(t.Name) || d.checkAssignment(target, p.Replicas...) != nil {
		return nil // decision.reassign refuses an invalid target with a more exact error.
	}
	settings, _ := d.topicSettings(t) // decision.reassign also refuses a topic with invalid settings.
	return refuseBelowFloor(floor.Weakening(settings.Protection(lastingFactor(p)), settings.Protection(len(target))))
}

// checkDefaultsFloor refuses a change of dynamic broker settings that lowers a topic default below the floor, even
// if no topic uses that default yet. A change of the cluster's settings is held to the floor that the same change
// leaves, so that one request can lower both.
func (d *decision) checkDefaultsFloor(r meta.Resource, before, after map[string]string) *Error {
	cluster := d.image.Config(meta.ClusterResource())
	if r.IsCluster() {
		cluster = after
	}
	floor := config.FloorOf(cluster)
	if floor.IsOff() {
		return nil
	}
	// The metadata does not record acks.policy from the brokers' files, so a dynamic default has to override it.
	if _, set := cluster[config.AcksPolicyKey]; floor.Acks > config.AcksLeaderOnly && !set {
		return refuse(kafka.ErrPolicyViolation, "%s needs a cluster-wide default of %s, because a broker's configuration file could "+
			"otherwise weaken topics: set both, as in `%s`", config.FloorAcksKey, config.AcksPolicyKey,
			shell.Holdfast("cluster config set", config.FloorAcksKey+"="+floor.Acks.String(), config.AcksPolicyKey+"="+floor.Acks.String()))
	}
	from, to := d.settingsOf(before, nil), d.settingsOf(after, nil)
	if !r.IsCluster() { // The agreed policy is left out, because it would hide the value of a single broker.
		from, to = d.in.Config.InForce(cluster, before), d.in.Config.InForce(cluster, after)
	}
	was, _ := from.TopicInForce(nil) // An invalid stored value counts as the value that brokers use in its place.
	is, _ := to.TopicInForce(nil)
	// The default of min ISR depends on the replication factor, so every possible factor is tried.
	for factor := max(len(d.image.Hosts()), floor.MinISR); factor > 0; factor-- {
		if weakening := floor.Weakening(was.Protection(factor), is.Protection(factor)); weakening != "" {
			return refuseBelowFloor("as the default for topics, " + weakening)
		}
	}
	return nil
}

// defaultsFloorWarning returns a warning if a change of the floor or of default.replication.factor leaves the defaults
// for topics below the floor. No topic gets weaker by that, so the change is not refused.
func (d *decision) defaultsFloorWarning(r ResourceChange) string {
	if !slices.ContainsFunc(r.Changes, func(c ConfigChange) bool { return config.MayLeaveDefaultsBelowFloor(c.Key) }) {
		return ""
	}
	cluster := d.configAfter(meta.ClusterResource())
	b := d.settingsOf(cluster, nil)
	if !r.Resource.IsCluster() {
		b = d.in.Config.InForce(cluster, d.configAfter(r.Resource))
	}
	defaults, _ := b.TopicInForce(nil) // An invalid stored value counts as the value that brokers use in its place.
	return config.FloorOf(cluster).DefaultsWarning(defaults.Protection(b.EffectiveReplicationFactor(len(d.image.Hosts()))))
}

// joinWarnings joins the warnings that are not empty.
func joinWarnings(first, second string) string {
	return strings.Trim(first+"; "+second, "; ")
}
