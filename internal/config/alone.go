package config

import (
	"strconv"
	"strings"
)

// suggestingOthers names the settings that are only of use beside other brokers, such as
// zookeeper.connect. Some of them have no effect here, so that only the sources have them.
func suggestingOthers(final written) (keys []string) {
	if final["zookeeper.connect"].Value != "" {
		keys = append(keys, "zookeeper.connect")
	}
	for _, key := range []string{"default.replication.factor", "offsets.topic.replication.factor",
		"transaction.state.log.replication.factor"} {
		if copies, err := strconv.Atoi(final[key].Value); err == nil && copies > 1 {
			keys = append(keys, key)
		}
	}
	// One voter is Kafka's own way to run alone, if that is this broker: 1@localhost:9093.
	voter, _, named := strings.Cut(final["controller.quorum.voters"].Value, "@")
	if self := final["node.id"].Value; named && self != "" && voter != self {
		keys = append(keys, "controller.quorum.voters")
	}
	return keys
}
