package labserver

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/trial/labcluster"
)

// risk is the way in which a lab configuration can lose acknowledged records.
type risk uint8

const (
	noRisk       risk = iota
	loneLeader        // The leader acknowledges without waiting for its followers.
	unsyncedData      // Brokers acknowledge without waiting for fsync.
)

// setup is a lab configuration of the topic, the brokers and the producer. It uses only settings that every release
// build has.
type setup struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	// Said lists the settings for display, such as "acks=1, acks.policy=allow".
	Said string `json:"said"`
	// GivesUp is true if the producer drops a record that was never acknowledged.
	GivesUp bool `json:"gives_up,omitempty"`
	// Group is the consumer's group, or empty if it has none.
	Group    string `json:"group,omitempty"`
	settings map[string]string
	brokers  map[string]string
	acks     int16
	risk     risk
}

var (
	withDefaults = setup{Name: "defaults", Title: "Defaults", Said: "acks=all, default settings", acks: labcluster.AcksAll}
	withAcksOne  = setup{Name: "acks-1", Title: "Defaults, writer with acks=1", Said: "acks=1, default settings", acks: 1}
	WithWeakAcks = setup{Name: "weak-acks", Title: "Unsafe: the leader alone acknowledges", Said: "acks=1, acks.policy=allow",
		settings: map[string]string{"acks.policy": "allow"}, acks: 1, risk: loneLeader}
	withPageCache = setup{Name: "page-cache", Title: "Unsafe: no fsync", Said: "acks=all, durability=page-cache",
		settings: map[string]string{"durability": "page-cache"}, acks: labcluster.AcksAll, risk: unsyncedData}

	// The following configurations are used only by scenarios. With eagerBrokers, retention runs every second
	// instead of every five minutes.
	retentionMs        = fmt.Sprint(retention.Milliseconds())
	eagerBrokers       = map[string]string{"log.retention.check.interval.ms": "1000", "offsets.topic.num.partitions": "1"}
	withShortRetention = setup{Name: "short-retention", Title: "A short retention", Said: "acks=all, retention.ms=" + retentionMs,
		settings: map[string]string{"retention.ms": retentionMs}, acks: labcluster.AcksAll, Group: readerGroup, brokers: eagerBrokers}
	withNamedGroup = setup{Name: "named-group", Title: "Retention waits",
		Said:     withShortRetention.Said + ", retention.groups=" + readerGroup,
		settings: map[string]string{"retention.ms": retentionMs, "retention.groups": readerGroup}, acks: labcluster.AcksAll,
		Group: readerGroup, brokers: eagerBrokers}

	withImpatientWriter = setup{Name: "impatient-writer", Title: "The writer gives up", Said: "acks=all, a writer that gives up",
		acks: labcluster.AcksAll, GivesUp: true,
		brokers: map[string]string{"producer.signs.patience.ms": fmt.Sprint(dropTimeout.Milliseconds())}}

	setups = []setup{withDefaults, withAcksOne, WithWeakAcks, withPageCache}
)

// changed returns the topic's non-default settings as text, such as "acks.policy=allow".
func (s setup) changed() string {
	var pairs []string
	for name, value := range s.settings {
		pairs = append(pairs, name+"="+value)
	}
	slices.Sort(pairs)
	return strings.Join(pairs, " and ")
}
