package worlds_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// layout is the way in which a cluster's brokers are spread over racks.
type layout string

const (
	// threeBrokers has no racks. Each broker has a replica of every partition, which some features and faults need.
	threeBrokers layout = "three-brokers"
	zoneByZone   layout = "zone-by-zone" // Three racks have equally many brokers, and the lowest ids are in the first.
	unevenRacks  layout = "uneven-racks" // Three racks have any number of brokers, in any order.
	twoRacks     layout = "two-racks"
	// missingRack is like zoneByZone, but one broker lacks broker.rack until the last fault has ended.
	missingRack layout = "missing-rack"
)

func allLayouts() []layout {
	return []layout{threeBrokers, zoneByZone, unevenRacks, twoRacks, missingRack}
}

const (
	brokersMax = 9
	witness    = "w" // witness is the rack of a dedicated controller at a third site.
)

// shape is the members of a cluster. The brokers have the lowest ids.
type shape struct {
	layout layout
	// brokers and controllers hold the rack of each broker and of each dedicated controller, or "" for none.
	brokers, controllers []string
	// unnamed is the id of the broker that stands in its rack but lacks broker.rack, or 0.
	unnamed int
}

func shapeWithoutRacks(brokers int) shape {
	return shape{layout: threeBrokers, brokers: make([]string, brokers)}
}

// drawShape returns a shape with one of the layouts.
func drawShape(dice *rand.Rand, layouts []layout) shape {
	s, abc := shape{layout: oneOf(dice, layouts...)}, []string{"a", "b", "c"}
	switch s.layout {
	case threeBrokers:
		return shapeWithoutRacks(replicasEach)
	case zoneByZone, missingRack:
		each := oneOf(dice, 1, 2, 2, 3, 3)
		for _, rack := range abc {
			s.brokers = append(s.brokers, slices.Repeat([]string{rack}, each)...)
		}
		s.controllers = oneOf(dice, nil, nil, nil, abc)
	case unevenRacks:
		s.brokers = drawRacks(dice, abc, 4)
		s.controllers = oneOf(dice, nil, nil, abc, []string{"c"}, []string{"a", "a", "b"})
	case twoRacks:
		s.brokers = drawRacks(dice, abc[:2], 3)
		s.controllers = oneOf(dice, nil, []string{witness}, []string{"a", "b", witness})
	}
	if s.layout == missingRack {
		s.unnamed = 1 + dice.IntN(len(s.brokers))
	}
	return s
}

// drawRacks returns the racks of at least `least` brokers. Each of the racks has a broker.
func drawRacks(dice *rand.Rand, racks []string, least int) []string {
	list := slices.Clone(racks)
	for size := least + dice.IntN(brokersMax-least+1); len(list) < size; {
		list = append(list, oneOf(dice, racks...))
	}
	dice.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// racks returns the names of all racks, sorted.
func (s shape) racks() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.brokers, s.controllers))))
}

// survivesAnyRack reports whether the cluster must find a layout by itself that survives the failure of any one rack, once
// every broker has its broker.rack. Dedicated controllers vote wherever they stand.
func (s shape) survivesAnyRack() bool {
	isApart := len(slices.Compact(slices.Sorted(slices.Values(s.controllers)))) == len(s.controllers)
	return isApart && s.layout != twoRacks && s.layout != threeBrokers
}

func (s shape) String() string {
	if s.layout == threeBrokers {
		return string(s.layout)
	}
	text := fmt.Sprintf("%s, brokers in %s", s.layout, strings.Join(s.brokers, ""))
	if len(s.controllers) > 0 {
		text += ", controllers in " + strings.Join(s.controllers, "")
	}
	if s.unnamed > 0 {
		text += fmt.Sprintf(", broker %d without broker.rack", s.unnamed)
	}
	return text
}
