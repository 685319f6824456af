package controller

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// If a release up to meta.LevelCompaction rejects one setting of a broker or topic, it drops all of that resource's
// settings and then deletes data according to the defaults. While a downgrade to such a release is possible, the
// controller stores no setting that the release would reject.

// dynamicSince maps a setting to the feature level from which every release accepts it as a dynamic setting.
// Settings that are not listed are known since meta.LevelReleased.
var dynamicSince = map[string]meta.FeatureLevel{
	config.SecurityModeKey:        meta.LevelSecurity,
	"log.cleaner.enable":          meta.LevelCompaction,
	"log.cleaner.replica.wait.ms": meta.LevelCompaction,
	config.DeletionPausedKey:      meta.LevelDeletion,
	config.ReplaceAfterKey:        meta.LevelMoves,
	config.MoveRateKey:            meta.LevelMoves,
	config.MoveFillKey:            meta.LevelMoves,
	config.DeletedKeptForKey:      meta.LevelUndelete,
	config.PurgeFillKey:           meta.LevelUndelete,
	config.SlowBrokerKey:          meta.LevelDemotion,
	config.IDExpirationKey:        meta.LevelKeepsKnown,
	config.GroupsKey:              meta.LevelUnread,
	config.GroupsMaxKey:           meta.LevelUnread,
	config.ArchiveEnableKey:       meta.LevelArchive,
	config.ArchiveIntervalKey:     meta.LevelArchive,
	config.ArchiveHistoryKey:      meta.LevelArchive,
	config.ArchiveReadBytesKey:    meta.LevelSound,
	config.ArchiveReadRequestsKey: meta.LevelSound,
	config.ArchiveScrubKey:        meta.LevelSound,
	config.ArchiveSettleKey:       meta.LevelTiering,
	config.GroupsFillKey:          meta.LevelUnread,
	config.DeadLettersKey:         meta.LevelShareGroups,
	config.FloorReplicasKey:       meta.LevelGuards,
	config.FloorMinISRKey:         meta.LevelGuards,
	config.FloorDurabilityKey:     meta.LevelGuards,
	config.LeaderRacksKey:         meta.LevelLoad,
	config.BalanceExcludeKey:      meta.LevelLoad,
	config.FloorAcksKey:           meta.LevelGuards,

	config.ContinuousBalanceKey: meta.LevelLoad,
	config.BalanceBudgetKey:     meta.LevelLoad,
	config.BalanceWindowKey:     meta.LevelLoad,
}

// levelKafkaRanges is the first feature level at which every release accepts the values of config.OlderReleasesRefuse.
const levelKafkaRanges = meta.LevelRemovedSettings

// dropUnstoredDefaults removes the topic settings that only repeat a default and cannot be stored yet, so that a tool
// can copy all settings of a Kafka topic at every feature level.
func (d *decision) dropUnstoredDefaults(overrides map[string]string) {
	if d.image.FeatureLevel() < levelKafkaRanges {
		maps.DeleteFunc(overrides, config.IsUnstoredDefault)
	}
}

// checkKnown rejects settings that the oldest release allowed at the current feature level would reject.
func (d *decision) checkKnown(set map[string]string) *Error {
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if err := d.needLevel(dynamicSince[key], key); err != nil {
			return err
		}
		if config.IsSchemaValidationKey(key) {
			if err := d.needLevel(meta.LevelSchemaChecks, key); err != nil {
				return err
			}
		}
		if config.OlderReleasesRefuse(key, set[key]) {
			if err := d.needLevel(levelKafkaRanges, key+"="+clip(set[key])); err != nil {
				return err
			}
		}
		if config.CapWarning(key, set[key]) != "" {
			if err := d.needLevel(meta.LevelKeepsKnown, "so high a "+key); err != nil {
				return err
			}
		}
		if key == config.RemoteStorageKey && config.TieringSwitches(set).Enabled {
			if err := d.needLevel(meta.LevelTiering, "tiered storage"); err != nil {
				return err
			}
		}
		if isCleanupPolicy(key) && len(listOf(set[key])) == 0 {
			if err := d.needLevel(meta.LevelDeletion, "an empty "+key); err != nil {
				return err
			}
		}
	}
	return nil
}

// withCapWarning returns `warning`, extended by a note if the setting's value is outside the range that has
// an effect.
func withCapWarning(warning, key, value string) string {
	capping := config.CapWarning(key, value)
	if warning == "" || capping == "" {
		return warning + capping
	}
	return warning + "; " + capping
}

func isCleanupPolicy(key string) bool {
	return key == "cleanup.policy" || key == config.CleanupPolicyKey
}

// newlySet returns the settings that were added or changed. Only these are validated, so that an invalid stored
// setting can always be removed and never blocks changes to other settings.
func newlySet(before, after map[string]string) map[string]string {
	set := maps.Clone(after)
	maps.DeleteFunc(set, func(key, value string) bool {
		old, was := before[key]
		return was && old == value
	})
	return set
}

// checkTopicSettings validates a change of a topic's settings and returns the effective settings after the change.
func (d *decision) checkTopicSettings(before, after map[string]string) (config.Topic, *Error) {
	set := newlySet(before, after)
	if err := config.ValidateTopic(set); err != nil {
		return config.Topic{}, refusedSetting(err)
	}
	if err := d.checkKnown(set); err != nil {
		return config.Topic{}, err
	}
	for _, b := range d.brokerViews(before, after) {
		if err := contradiction(b, after); err != nil && contradiction(b, before) == nil {
			return config.Topic{}, refusedSetting(err)
		}
	}
	settings, _ := d.settings().TopicInForce(after) // Any remaining invalid settings predate this change.
	return settings, nil
}

// brokerViews returns the effective settings of each broker that may resolve the topic's compaction lags
// differently. Only this node's configuration file is known, so it is used for all brokers.
func (d *decision) brokerViews(before, after map[string]string) []*config.Broker {
	list := []*config.Broker{d.settings()}
	if d.image.FeatureLevel() >= meta.LevelDeletion || !hasLag(before) && !hasLag(after) {
		return list
	}
	for _, b := range d.image.Hosts() {
		list = append(list, d.in.Config.InForce(d.image.Config(meta.ClusterResource()), d.image.Config(meta.BrokerResource(b.ID))))
	}
	return list
}

func hasLag(topic map[string]string) bool {
	return topic["min.compaction.lag.ms"] != "" || topic["max.compaction.lag.ms"] != ""
}

// contradiction returns an error if two of the topic's effective settings contradict each other, and nil otherwise.
func contradiction(b *config.Broker, topic map[string]string) error {
	_, invalid := b.TopicInForce(topic)
	for _, setting := range invalid {
		if setting.Resolved {
			return setting.Err
		}
	}
	return nil
}

// checkBrokerSettings validates a change of the dynamic settings of one broker or of the whole cluster.
func (d *decision) checkBrokerSettings(r meta.Resource, before, after map[string]string) *Error {
	set := newlySet(before, after)
	if err := config.ValidateBroker(set); err != nil {
		return refusedSetting(err)
	}
	if err := config.CheckAddressLimits(set[config.AddressLimitsKey]); err != nil {
		return refuse(kafka.ErrInvalidConfig, "%s: %v", config.AddressLimitsKey, err)
	}
	for _, key := range append(config.FloorKeys(), config.SecurityModeKey, config.DeletionPausedKey, config.ReplaceAfterKey,
		config.MoveFillKey, config.DeletedKeptForKey, config.PurgeFillKey, config.ArchiveIntervalKey, config.ArchiveHistoryKey,
		config.ContinuousBalanceKey, config.BalanceBudgetKey, config.BalanceWindowKey) {
		if _, is := set[key]; is && !r.IsCluster() {
			return refuse(kafka.ErrInvalidConfig, "%s applies to the whole cluster: set it for all brokers", key)
		}
	}
	if err := d.checkKnown(set); err != nil {
		return err
	}
	if err := d.checkAdmitsClients(r, before, after); err != nil {
		return err
	}
	if before[config.MinCompactionLagKey] == after[config.MinCompactionLagKey] &&
		before[config.MaxCompactionLagKey] == after[config.MaxCompactionLagKey] {
		return nil
	}
	if !r.IsCluster() {
		cluster := d.image.Config(meta.ClusterResource())
		return d.checkLags(d.in.Config.InForce(cluster, before), d.in.Config.InForce(cluster, after))
	}
	if err := d.checkLags(d.in.Config.InForce(before, nil), d.in.Config.InForce(after, nil)); err != nil {
		return err
	}
	for _, b := range d.image.Hosts() {
		if own := d.image.Config(meta.BrokerResource(b.ID)); len(own) > 0 {
			if err := d.checkLags(d.in.Config.InForce(before, own), d.in.Config.InForce(after, own)); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkAdmitsClients rejects a change after which no client may connect. Only this node's configuration file is known.
func (d *decision) checkAdmitsClients(r meta.Resource, before, after map[string]string) *Error {
	if v, err := config.ParseValue(config.Int, after["max.connections"]); err == nil && v.Int == 0 {
		return refuse(kafka.ErrInvalidConfig, "max.connections=0: no client could connect; expected at least 1")
	}
	check := func(settings map[string]string) *config.ValueError {
		if r.IsCluster() {
			return d.in.Config.InForce(settings, nil).CheckAdmitsClients()
		}
		return d.in.Config.InForce(d.image.Config(meta.ClusterResource()), settings).CheckAdmitsClients()
	}
	if err := check(after); err != nil && check(before) == nil {
		return refusedSetting(err)
	}
	return nil
}

// checkLags rejects a change that makes the default minimum and maximum compaction lags contradict each other.
// While a downgrade is possible, it also rejects defaults that would contradict a topic's own lag setting.
func (d *decision) checkLags(before, after *config.Broker) *Error {
	if err := contradiction(after, nil); err != nil && contradiction(before, nil) == nil {
		return refusedSetting(err)
	}
	if d.image.FeatureLevel() >= meta.LevelDeletion {
		return nil
	}
	for t := range d.image.EachTopic() {
		if !hasLag(t.Configs) {
			continue
		}
		if err := contradiction(after, t.Configs); err != nil && contradiction(before, t.Configs) == nil {
			return refuse(kafka.ErrInvalidConfig, "topic %s would have %v. Older versions would drop all its settings: change the topic "+
				"first, or finalise the upgrade with `holdfast cluster upgrade`", t.Name, err)
		}
	}
	return nil
}

// effectiveTopicSettings returns a topic's settings as the brokers apply them. It returns an error if a setting is
// invalid; the caller must then not act on the result, and especially must not lower min ISR.
func effectiveTopicSettings(b *config.Broker, topic map[string]string) (config.Topic, error) {
	settings, invalid := b.TopicInForce(topic)
	for _, setting := range invalid {
		if !setting.Resolved {
			return settings, setting.Err
		}
	}
	_, own := topic[minISRKey]
	for _, setting := range b.InvalidSettings() {
		if setting.Err.Key == minISRKey && !own {
			return settings, setting.Err
		}
	}
	return settings, nil
}
