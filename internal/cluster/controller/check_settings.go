package controller

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Releases up to meta.LevelCompaction drop all settings of a broker or a topic if they reject one of them, and
// then delete by the defaults. While one of them may still come back, nothing is stored that it rejects.

// dynamicSince is the level from which every release takes a setting over the wire. Those that are not listed
// are known to the release of meta.LevelReleased.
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
	config.GroupsFillKey:          meta.LevelUnread,
	config.DeadLettersKey:         meta.LevelShareGroups,
}

// checkKnown refuses what a release of the level in force rejects.
func (d *decision) checkKnown(set map[string]string) *Error {
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if err := d.needLevel(dynamicSince[key], key); err != nil {
			return err
		}
		if config.Capping(key, set[key]) != "" {
			if err := d.needLevel(meta.LevelKeepsKnown, "so high a "+key); err != nil {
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

// withCapping adds to a warning that a value is above what has an effect, if it is.
func withCapping(warning, key, value string) string {
	capping := config.Capping(key, value)
	if warning == "" || capping == "" {
		return warning + capping
	}
	return warning + "; " + capping
}

func isCleanupPolicy(key string) bool {
	return key == "cleanup.policy" || key == config.CleanupPolicyKey
}

// newlySet are the settings that get another value. Only they are judged: whatever is stored can be removed, and
// keeps no other setting from being changed.
func newlySet(before, after map[string]string) map[string]string {
	set := maps.Clone(after)
	maps.DeleteFunc(set, func(key, value string) bool {
		old, was := before[key]
		return was && old == value
	})
	return set
}

// checkTopicSettings judges a change of a topic's settings, and returns those in force after it.
func (d *decision) checkTopicSettings(before, after map[string]string) (config.Topic, *Error) {
	set := newlySet(before, after)
	if err := config.ValidateTopic(set); err != nil {
		return config.Topic{}, refusedSetting(err)
	}
	if err := d.checkKnown(set); err != nil {
		return config.Topic{}, err
	}
	for _, b := range d.standpoints(before, after) {
		if err := contradiction(b, after); err != nil && contradiction(b, before) == nil {
			return config.Topic{}, refusedSetting(err)
		}
	}
	settings, _ := d.settings().TopicInForce(after) // what doubts are left were there before
	return settings, nil
}

// standpoints are the settings of the brokers that may see a topic's compaction lags differently. Of their
// files, only this node's is known.
func (d *decision) standpoints(before, after map[string]string) []*config.Broker {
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

// contradiction is the error of two settings that contradict each other, or nil.
func contradiction(b *config.Broker, topic map[string]string) error {
	_, doubts := b.TopicInForce(topic)
	for _, doubt := range doubts {
		if doubt.Resolved {
			return doubt.Err
		}
	}
	return nil
}

// checkBrokerSettings judges a change of the settings of a broker or of the cluster.
func (d *decision) checkBrokerSettings(r meta.Resource, before, after map[string]string) *Error {
	set := newlySet(before, after)
	if err := config.ValidateBroker(set); err != nil {
		return refusedSetting(err)
	}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if config.ShutsOut(key, set[key]) {
			return refuse(kafka.ErrInvalidConfig, "%s: %s", key, config.NoShuttingOut)
		}
	}
	for _, key := range []string{config.SecurityModeKey, config.DeletionPausedKey, config.ReplaceAfterKey, config.MoveFillKey,
		config.DeletedKeptForKey, config.PurgeFillKey, config.ArchiveIntervalKey, config.ArchiveHistoryKey} {
		if _, is := set[key]; is && !r.IsCluster() {
			return refuse(kafka.ErrInvalidConfig, "%s applies to the whole cluster: set it for all brokers", key)
		}
	}
	if err := d.checkKnown(set); err != nil {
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

// checkLags refuses defaults of compaction lags that begin to contradict each other, or, while an older
// release may come back, a topic's.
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

// obeyed are the settings of a topic as brokers obey them. The error is of one that is invalid: then nothing
// may be concluded from them, least of all a lower min ISR.
func obeyed(b *config.Broker, topic map[string]string) (config.Topic, error) {
	settings, doubts := b.TopicInForce(topic)
	for _, doubt := range doubts {
		if !doubt.Resolved {
			return settings, doubt.Err
		}
	}
	_, own := topic[minISRKey]
	for _, doubt := range b.Doubts() {
		if doubt.Err.Key == minISRKey && !own {
			return settings, doubt.Err
		}
	}
	return settings, nil
}
