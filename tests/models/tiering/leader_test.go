package tiering

// This file has the steps of leaders and followers. Each step reports whether it was possible.

func (s step) write() bool {
	c, log := s.c, s.c.log()
	if c.mustAlign || log.end == offsets {
		return false
	}
	s.lastValue++
	log.values[log.end], c.acknowledged[log.end] = s.lastValue, s.lastValue
	if log.end++; !c.lags {
		c.follower().values[log.end-1], c.follower().end = s.lastValue, log.end
	}
	return true
}

func (s step) refresh() bool {
	s.c.view = s.c.meta
	s.c.deleted = max(s.c.deleted, s.c.view.tier.start) // The leader acknowledges a trim once it sees the new start.
	return true
}

// upload stores the chunks of the next manifest version, and offers that version to the controller.
func (s step) upload() bool {
	c, log, id := s.c, s.c.log(), s.used[uploads]+1
	if !c.view.owns || c.mustAlign || c.offer.upload != 0 {
		return false
	}
	old, next := c.view.manifest, s.keptEntries()
	if old.state != listDamaged && !s.store.sees(c.leader, object(old.upload, listSlot)) && s.mutant != uploadsAnewUnannounced {
		return false // The leader has to report the damage first.
	}
	next.upload, next.version, next.epoch, next.state = id, c.view.nextVersion(), c.view.epoch, following
	stored, u := object(id, listSlot), upload{version: next.version, writer: c.leader}
	for o := next.start; o < log.end; o++ {
		if log.has(o) && (o >= next.end || object(next.chunks[o], o)&c.view.damaged != 0) {
			next.chunks[o], u.values[o] = id, log.values[o]
			stored |= object(id, o)
		}
		if old.chunks[o] != 0 && old.chunks[o] != next.chunks[o] {
			next.rewritten = next.version
		}
	}
	if c.view.lostAt > old.epoch {
		next.broken, next.rewritten = next.version, next.version
	}
	next.end = max(next.end, log.end)
	if next.chunks == old.chunks && old.state == following && next.broken == old.broken {
		return false
	}
	c.offer, s.store.uploads[id] = next, u
	s.store.present |= stored
	if s.bounds[powerCuts] > 0 {
		s.store.unsynced |= stored
	}
	if s.store.hasStaleMount && c.leader == 0 {
		s.store.private |= stored
	}
	return true
}

// checkList has the leader report a manifest object that it cannot read.
func (s step) checkList() bool {
	list := object(s.c.view.manifest.upload, listSlot)
	if !s.c.meta.owns || s.store.sees(s.c.leader, list) {
		return false
	}
	s.read(list, s.c.leader)
	return true
}

// keptEntries returns the part of the leader's manifest that the next version keeps.
func (s step) keptEntries() manifest {
	view, log := &s.c.view, s.c.log()
	m := view.manifest
	start := view.tier.logStart(log.start)
	isAnew := m.upload == 0 || m.state == listDamaged || view.lostAt > m.epoch || log.start > m.end ||
		!s.store.sees(s.c.leader, object(m.upload, listSlot))
	if s.mutant == manifestFollowsLog || s.mutant == damageShortens && m.state != following || s.mutant == anewDropsHistory && isAnew {
		start = log.start
	}
	if m.start = max(m.start, start); isAnew {
		m.start, m.end = start, max(start, view.tier.evictable)
	}
	clear(m.chunks[:m.start])
	clear(m.chunks[m.end:])
	return m
}

// evict deletes the local records below the evictable offset, one at a time.
func (s step) evict() bool {
	view, log := &s.c.view, s.c.log()
	limit := view.tier.evictable
	isDamaged := view.manifest.state != following || view.damaged&view.manifest.listed() != 0
	switch {
	case s.mutant == evictsUploaded:
		limit = view.manifest.end
	case !view.owns && s.mutant != needsNoOwnership, isDamaged && s.mutant != evictsDespiteDamage,
		view.manifest.rewritten > view.tier.readVersion && s.mutant != evictsAfterRepair:
		limit = view.tier.start
	}
	if s.c.mustAlign || log.start >= limit {
		return false
	}
	// The leader has chosen to delete the last good copy if it knew of the damage.
	s.store.excused &^= view.damaged & object(view.manifest.chunks[log.start], log.start)
	s.moveLocalStart(log.start + 1)
	return true
}

func (s step) moveLocalStart(start int8) {
	if s.c.log().beginAt(start); !s.c.lags {
		s.c.follower().beginAt(start)
	}
}

// trim deletes the first record that clients see, as retention or DeleteRecords does.
func (s step) trim() bool {
	c := s.c
	start := c.view.tier.logStart(c.log().start) + 1
	isAwaited := c.trim.isSent || c.meta.tier.exists && !c.view.tier.exists // The leader waits for the outcome of a command.
	if c.mustAlign || start > c.log().end || isAwaited && (c.view.tier.exists || s.mutant != trimsWhileEnabling) {
		return false
	}
	c.mayBeDeleted = max(c.mayBeDeleted, start)
	if c.view.tier.exists && s.mutant != trimsOnlyLog {
		c.trim = raiseStart{isSent: true, epoch: c.view.epoch, start: start}
		return true
	}
	s.moveLocalStart(start)
	c.deleted = max(c.deleted, start)
	return true
}

// enable asks the controller to create the tier record.
func (s step) enable() bool {
	if s.c.view.tier.exists || s.c.trim.isSent {
		return false
	}
	s.c.trim = raiseStart{isSent: true, epoch: s.c.view.epoch, start: s.c.log().start}
	return true
}

// disable ends the tier record.
func (s step) disable() bool {
	c, t := s.c, s.c.meta.tier
	if !t.exists || c.trim.isSent || c.verdict != 0 || t.mayHaveEvicted() && s.mutant != endsWithHistory ||
		min(c.logs[0].start, c.logs[1].start) < t.start && s.mutant != endsBeforeLogsAreTrimmed {
		return false
	}
	c.deleted = max(c.deleted, t.start)
	c.meta.tier = tier{}
	return s.refresh()
}

// lag takes the follower out of sync. With argument 1, its log ends with a record that was never committed.
func (s step) lag() bool {
	f := s.c.follower()
	if s.c.lags || s.arg == 1 && f.end == offsets {
		return false
	}
	if s.c.lags = true; s.arg == 1 {
		f.values[f.end] = -1
		f.end++
	}
	return true
}

// catchUp brings the follower back in sync. Leader epochs reveal a divergence only where the leader has a log.
func (s step) catchUp() bool {
	log, f := s.c.log(), s.c.follower()
	if !s.c.lags || s.c.mustAlign {
		return false
	}
	if s.c.lags = false; s.mutant == followerKeepsStart && f.end >= log.start {
		copy(f.values[log.start:], log.values[log.start:])
		f.end = log.end
	} else {
		*f = *log
	}
	return true
}

// elect starts a leader epoch: of the follower, or with argument 1 of the same broker after a restart.
func (s step) elect() bool {
	c := s.c
	if s.arg == 0 && c.lags {
		return false
	}
	if c.meta.epoch++; s.arg == 0 {
		c.leader = 1 - c.leader
	}
	c.mustAlign = c.mustAlign && s.mutant != alignsOnlyInForcedEpoch
	return s.refresh()
}

// force makes the lagging follower the leader. Its log decides what exists from the evictable offset on.
func (s step) force() bool {
	c := s.c
	if !c.lags {
		return false
	}
	c.meta.epoch++
	c.meta.lostAt, c.leader, c.mustAlign = c.meta.epoch, 1-c.leader, true
	*c.follower() = replica{}
	from := c.meta.tier.evictable
	copy(c.acknowledged[from:], c.log().values[from:])
	c.mayBeDeleted = min(c.mayBeDeleted, c.meta.tier.start)
	return s.refresh()
}

// align makes the log begin at the evictable offset at the earliest, after a forced recovery.
func (s step) align() bool {
	c := s.c
	if !c.mustAlign {
		return false
	}
	c.mustAlign = false
	if s.mutant != reusesOffsets && (s.mutant != keepsRecordsBelow || c.log().end < c.view.tier.evictable) {
		c.log().beginAt(c.view.tier.evictable)
	}
	return true
}
