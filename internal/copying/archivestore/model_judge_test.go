package archivestore_test

import (
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
)

// judge is the test oracle. It sees both clusters, and uses none of the code under test.
type judge struct {
	points map[meta.PointID]*judged
	order  []meta.PointID
	// manifests has the objects that each manifest needs, by the manifest's path and checksum.
	manifests map[manifestKey]contents
	// disputed has the generations in which a cluster found another cluster's restore point and could have recorded
	// the conflict.
	disputed map[int64]bool
}

// contents maps object paths to their contents.
type contents map[string]string

type manifestKey struct {
	dir string
	archive.Object
}

// judged is the oracle's view of a restore point. The point must be kept until a rightful owner expires it: from
// when it is named, or, with two clusters, from when one confirms it as stored. Two clusters may store points at
// the same moment, and at most one of those is trusted.
type judged struct {
	needs             contents
	isStored, isEnded bool
	isCommon          bool // the point was named before there were two clusters
}

func (p *judged) isKept() bool { return (p.isStored || p.isCommon) && !p.isEnded }

func newJudge() judge {
	return judge{points: map[meta.PointID]*judged{}, manifests: map[manifestKey]contents{}, disputed: map[int64]bool{}}
}

// isRightful reports whether c made the latest claim and no other cluster has stored a restore point since. Until
// one has, a clone counts as much as its original.
func (m *model) isRightful(c *cluster) bool {
	a := c.image.Archive()
	for name := range m.objects {
		text, isClaim := strings.CutSuffix(strings.TrimPrefix(name, archiveID+"/points/"), ".claim")
		if id, _ := archive.ParsePointID(text); isClaim && id.Generation >= a.Generation && id.Random != a.Claim {
			return false
		}
	}
	isForeign := func(id meta.PointID) bool {
		return id.Generation == a.Generation && m.points[id].isStored && !c.recorded[id]
	}
	return !c.isCopy && !m.disputed[a.Generation] && !slices.ContainsFunc(m.order, isForeign)
}

// endPoints marks the restore points that c, a rightful owner, is allowed to expire now.
func (m *model) endPoints(c *cluster) {
	for _, id := range m.order {
		isRead := func(r *meta.Restore) bool { return r.IsRunning() && r.Point == id }
		for later, at := range c.storedAt {
			if later.Compare(id) > 0 && at+c.history <= m.now && !slices.ContainsFunc(c.image.Restores(), isRead) {
				m.points[id].isEnded = true
			}
		}
	}
}

func (m *model) stored(c *cluster, id meta.PointID) {
	p := m.points[id]
	p.isStored, c.storedAt[id] = true, m.now
	for _, name := range slices.Sorted(maps.Keys(p.needs)) {
		if content, has := m.objects[name]; !p.isEnded && (!has || p.needs[name] != "" && content != p.needs[name]) {
			m.find("BROKEN: %s calls point %s stored, and %s is not what it needs", c.name, id, name)
		}
	}
}

func (m *model) deleted(name string) {
	for _, id := range m.order {
		p, own := m.points[id], pointPath(id, archive.KindPoint)
		_, isNeeded := p.needs[name]
		switch _, isListed := m.objects[own]; {
		case isNeeded && p.isKept():
			m.find("KEPT: %s is deleted, and point %s needs it", name, id)
		case isNeeded && p.isStored && isListed && name != own:
			m.find("LISTED: %s is deleted, and point %s is still in the store", name, id)
		}
	}
}

func (m *model) overwritten(name string) {
	for _, id := range m.order {
		if was := m.points[id].needs[name]; was != "" && was != m.objects[name] && m.points[id].isKept() {
			m.find("KEPT: %s is overwritten, and point %s needs it", name, id)
		}
	}
}
