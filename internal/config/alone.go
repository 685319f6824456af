package config

import (
	"strconv"
	"strings"
)

// multiBrokerKeys returns the keys of the configured settings that make sense only in a cluster of several brokers,
// such as zookeeper.connect. It reads the raw settings, because some of these keys have no effect in Holdfast and
// appear nowhere else.
func multiBrokerKeys(final rawSettings) (keys []string) {
	if final["zookeeper.connect"].Value != "" {
		keys = append(keys, "zookeeper.connect")
	}
	for _, key := range []string{"default.replication.factor", "offsets.topic.replication.factor",
		"transaction.state.log.replication.factor"} {
		if factor, err := strconv.Atoi(final[key].Value); err == nil && factor > 1 {
			keys = append(keys, key)
		}
	}
	// A single voter that is this broker, such as 1@localhost:9093, is Kafka's normal single-node setup. Only a
	// voter with another id suggests a second node.
	voter, _, named := strings.Cut(final["controller.quorum.voters"].Value, "@")
	if self := final["node.id"].Value; named && self != "" && voter != self {
		keys = append(keys, "controller.quorum.voters")
	}
	const controllersKey = "controller.quorum.bootstrap.servers"
	if address := final[controllersKey].Value; address != "" && mayBeOtherHost(final, address) {
		keys = append(keys, controllersKey)
	}
	return keys
}
