package config

import "slices"

// olderRules has the narrower rules that releases up to feature level 30 apply to stored settings.
var olderRules = map[string]Rule{
	"retention.bytes": atLeast(-1), RetentionBytesKey: atLeast(-1), RetentionMsKey: atLeast(-1),
	"segment.index.bytes": atLeast(12), "log.index.size.max.bytes": atLeast(12), "log.flush.interval.ms": atLeast(0),
	"num.partitions": between(1, PartitionsMax), "max.connections": atLeast(1), "max.connections.per.ip": atLeast(1),
}

// unstoredByOlder lists the settings without effect that those releases never store.
var unstoredByOlder = []string{
	"max.decompressed.message.bytes", "remote.copy.lag.bytes", "remote.copy.lag.ms", "log.remote.copy.lag.bytes", "log.remote.copy.lag.ms",
	"errors.deadletterqueue.auto.create.topics.enable", "num.recovery.threads.per.data.dir", "remote.log.index.file.cache.total.size.bytes",
	"consumer.assignment.interval.ms", "share.assignment.interval.ms",
}

// OlderReleasesRefuse reports whether a release up to feature level 30 may take this stored value of one of Kafka's
// settings for invalid. Such a broker would pause retention where the setting applies.
func OlderReleasesRefuse(name, text string) bool {
	v, err := ParseValue(Long, text)
	return slices.Contains(unstoredByOlder, name) || err == nil && olderRules[name].check(v) != nil
}

// IsUnstoredDefault reports whether those releases accept this value of a topic setting without storing it.
func IsUnstoredDefault(name, text string) bool {
	k, known := topicIndex.find(name)
	if !known || !slices.Contains(unstoredByOlder, name) {
		return false
	}
	v, err := k.Parse(text)
	return err == nil && v.Int == k.substituteValue().Int
}
