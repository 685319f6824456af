package stage

import (
	"slices"
	"strings"

	"holdfast/internal/trial/testbed"
)

// risk is what a setup gives up.
type risk uint8

const (
	noRisk       risk = iota
	loneLeader        // the leader acknowledges without its followers
	unsyncedData      // brokers acknowledge without their disks
)

// setup is the settings of the topic and of the writer. They are settings of every release.
type setup struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	// Said is the settings in their own words.
	Said     string `json:"said"`
	settings map[string]string
	acks     int16
	risk     risk
}

var (
	withDefaults = setup{Name: "defaults", Title: "Defaults", Said: "acks=all, default settings", acks: testbed.AcksAll}
	withAcksOne  = setup{Name: "acks-1", Title: "Defaults, writer with acks=1", Said: "acks=1, default settings", acks: 1}
	WithWeakAcks = setup{Name: "weak-acks", Title: "Unsafe: the leader alone acknowledges", Said: "acks=1, acks.policy=allow",
		settings: map[string]string{"acks.policy": "allow"}, acks: 1, risk: loneLeader}
	withPageCache = setup{Name: "page-cache", Title: "Unsafe: no fsync", Said: "acks=all, durability=page-cache",
		settings: map[string]string{"durability": "page-cache"}, acks: testbed.AcksAll, risk: unsyncedData}

	setups = []setup{withDefaults, withAcksOne, WithWeakAcks, withPageCache}
)

// changed names the settings of the topic that are not the defaults.
func (s setup) changed() string {
	var pairs []string
	for name, value := range s.settings {
		pairs = append(pairs, name+"="+value)
	}
	slices.Sort(pairs)
	return strings.Join(pairs, " and ")
}
