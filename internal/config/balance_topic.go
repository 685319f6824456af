package config

import (
	"fmt"
	"slices"
)

// These topic settings steer where the controller and the reassignment planner place a topic's leaders and replicas.
const (
	LeaderRacksKey    = "leader.racks"
	BalanceExcludeKey = "balance.continuous.exclude"
)

// leaderRacksMax is the maximum number of racks in leader.racks. Every leader election reads the list.
const leaderRacksMax = 16

func rackNames() Rule {
	return Rule{Text: fmt.Sprintf("up to %d rack names", leaderRacksMax), Check: func(v Value) error {
		if len(v.List) > leaderRacksMax {
			return fmt.Errorf("%d racks are named, and at most %d can be", len(v.List), leaderRacksMax)
		}
		return nil
	}}
}

// LeaderRacks returns the racks that leader.racks names in a topic's settings. An empty result means no preference.
func LeaderRacks(topic map[string]string) []string {
	text := topic[LeaderRacksKey]
	if text == "" {
		return nil
	}
	v, _ := ParseValue(List, text) // Parsing a list cannot fail.
	return slices.DeleteFunc(v.List, func(rack string) bool { return rack == "" })
}
