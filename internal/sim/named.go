package sim

import (
	"slices"
	"strings"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/config"
)

// namedGroups is the feature in which an operator names groups in the topic's retention.groups, and takes them out again.
const namedGroups = "named groups"

// Its counts.
const (
	keptForGroup = "passes that kept records for a group"
	newNames     = "names"
	newWaitLimit = "limit of the wait"
)

// misspelt is the name of no group.
const misspelt = "nobody"

func shapeNamed(w *World, p *plan) {
	if !p.isOperated() {
		shapeOperator(w, p)
	}
	shapeGroups(w, p)
}

// hasGroup gives a world that names groups one, if it has drawn none.
func (p *plan) hasGroup(kind string) bool {
	return p.has(kind) || kind == assigning && p.has(namedGroups) && !slices.ContainsFunc(groupKinds, p.has)
}

// firstNames are those that the topic is made with.
func (w *World) firstNames() []controller.Setting {
	if !w.plan.has(namedGroups) {
		return nil
	}
	return []controller.Setting{{Key: config.GroupsKey, Value: new(w.drawNames())}}
}

func (w *World) drawNames() string {
	names := append(slices.Clone(groupKinds), shareGroup)
	names = slices.DeleteFunc(names, func(kind string) bool { return !w.plan.hasGroup(kind) || w.chance(5) })
	if w.chance(6) {
		names = append(names, misspelt)
	}
	return strings.Join(names, ",")
}

// namer is that operator.
type namer struct {
	w      *World
	limits bool // the wait, with retention.groups.max.ms
}

func armNamed(w *World) {
	w.count(namedGroups)
	namer{w: w, limits: w.chance(3)}.act()
}

func (x namer) act() {
	w := x.w
	if w.healing {
		return
	}
	w.after(w.upTo(2*actionEvery), x.act)
	switch draw := w.r.IntN(8); {
	case w.load.topic.IsZero():
	case draw < 2:
		w.alterTopic(newNames, config.GroupsKey, w.drawNames)
	case draw < 4:
		w.trim()
	case draw < 5 && x.limits:
		w.alterTopic(newWaitLimit, config.GroupsMaxKey, func() string { return []string{"-1", "1000", "3000"}[w.r.IntN(3)] })
	}
}
