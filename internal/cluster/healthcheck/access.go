package healthcheck

import (
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// accessSettings adds a warning for each access control setting that differs between the brokers' configuration
// files, because one broker may then admit a client that another rejects. The warning does not show the values.
func (h *Health) accessSettings(brokers []Broker) {
	holders := map[string]map[string][]kafka.BrokerID{} // holders groups the brokers by setting, then by value.
	for _, b := range brokers {
		for key, value := range b.AccessSettings {
			if holders[key] == nil {
				holders[key] = map[string][]kafka.BrokerID{}
			}
			holders[key][value] = append(holders[key][value], b.ID)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(holders)) {
		var groups []string
		for _, ids := range holders[key] {
			slices.Sort(ids)
			groups = append(groups, "on broker "+joined(ids, " and "))
		}
		if slices.Sort(groups); len(groups) > 1 {
			h.add(finding.AccessSettingsDiffer,
				"access settings: the brokers' files differ in %s: one value %s. What a client may do depends on the "+
					"broker that it asks. Make the files equal, and restart the brokers whose file you change",
				key, strings.Join(groups, ", another "))
		}
	}
}
