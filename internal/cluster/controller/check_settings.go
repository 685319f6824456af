package controller

import (
	"maps"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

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
	if err := config.ValidateTopic(newlySet(before, after)); err != nil {
		return config.Topic{}, refusedSetting(err)
	}
	if err := contradiction(d.settings(), after); err != nil && contradiction(d.settings(), before) == nil {
		return config.Topic{}, refusedSetting(err)
	}
	settings, _ := d.settings().TopicInForce(after) // Any remaining invalid settings predate this change.
	return settings, nil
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
	if err := d.checkAdmitsClients(r, before, after); err != nil {
		return err
	}
	if before[config.MinCompactionLagKey] == after[config.MinCompactionLagKey] &&
		before[config.MaxCompactionLagKey] == after[config.MaxCompactionLagKey] {
		return nil
	}
	if !r.IsCluster() {
		cluster := d.image.Config(meta.ClusterResource())
		return checkLags(d.in.Config.InForce(cluster, before), d.in.Config.InForce(cluster, after))
	}
	if err := checkLags(d.in.Config.InForce(before, nil), d.in.Config.InForce(after, nil)); err != nil {
		return err
	}
	for _, b := range d.image.Hosts() {
		if own := d.image.Config(meta.BrokerResource(b.ID)); len(own) > 0 {
			if err := checkLags(d.in.Config.InForce(before, own), d.in.Config.InForce(after, own)); err != nil {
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
func checkLags(before, after *config.Broker) *Error {
	if err := contradiction(after, nil); err != nil && contradiction(before, nil) == nil {
		return refusedSetting(err)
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
