package tiering

// This file has the steps by which cluster 1 takes over from cluster 0.

// attach makes cluster 1 serve the point in the argument.
func (s step) attach() bool {
	c, number := &s.clusters[1], s.arg+1
	p := &s.store.points[number]
	if p.generation != 1 || number < s.clusters[0].horizon || c.meta.tier.exists || c.meta.owns && s.mutant != attachesAsOwner {
		return false
	}
	c.meta.manifest, c.meta.tier = p.manifest, tier{exists: true, start: p.tier.start, evictable: max(p.tier.start, p.manifest.end)}
	c.meta.manifest.state, c.meta.manifest.epoch = following, 0
	if s.mutant == attachesListedOffset {
		c.meta.tier.evictable = p.tier.evictable
	}
	for o := c.meta.tier.start; o < p.manifest.end; o++ {
		c.acknowledged[o] = s.store.uploads[p.manifest.chunks[o]].values[o]
	}
	c.logs[0].beginAt(max(p.tier.start, p.manifest.end))
	c.logs[1], c.view, c.isRunning = c.logs[0], c.meta, true
	if !c.meta.owns {
		c.attached = number
	}
	s.store.excused |= p.manifest.listed() // The command says that the records were not read.
	return true
}

// claim makes cluster 1 the owner. Only a cluster without the partition uses force, after cluster 0 has stopped.
func (s step) claim() bool {
	c, former := &s.clusters[1], &s.clusters[0]
	newest := &s.store.points[s.store.newestPoint]
	switch {
	case c.meta.generation != 0:
		if s.store.conflict != s.store.generation {
			return false
		}
	case c.attached == 0:
		if former.isRunning {
			return false
		}
	case s.mutant == claimComparesEvictable && c.meta.manifest.end >= newest.tier.evictable,
		s.mutant == claimComparesEnd && c.meta.manifest.end >= newest.manifest.end, c.attached == s.store.newestPoint:
		// Without force, the operator relies on the new owner to have what the former owner has evicted.
		for o := former.mayBeDeleted; o < former.log().start; o++ {
			c.acknowledged[o] = former.acknowledged[o]
		}
	default:
		return false
	}
	s.store.generation++
	c.meta.generation, c.meta.owns, c.attached, c.horizon, c.isRunning = s.store.generation, true, 0, 0, true
	if s.mutant == claimClearsManifest {
		c.meta.manifest = manifest{}
	}
	c.view = c.meta
	return true
}

// notice has cluster 0 list the store, and answer a claim.
func (s step) notice() bool {
	c := &s.clusters[0]
	if !c.isRunning || c.seenClaim == s.store.generation {
		return false
	}
	needsStore := c.meta.tier.mayHaveEvicted()
	if s.mutant == answersByDisk {
		needsStore = c.log().start > c.meta.tier.start
	}
	if needsStore && s.mutant != neverAnswers && (c.meta.owns || s.mutant != answersOnlyAsOwner) {
		s.store.conflict = s.store.generation
	}
	c.seenClaim, c.meta.owns = s.store.generation, false
	return true
}

func (s step) stopFormerOwner() bool {
	s.clusters[0].isRunning = false
	return true
}
