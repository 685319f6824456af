package tiering

// This file has the steps of the controller, and the faults of the store.

func (s step) acceptOffer() bool {
	m, next := &s.c.meta, s.c.offer
	if next.upload == 0 {
		return false
	}
	s.c.offer = manifest{}
	checksRange := s.mutant != manifestFollowsLog && s.mutant != damageShortens && s.mutant != anewDropsHistory
	if m.owns && next.version == m.nextVersion() && next.damageCount == m.manifest.damageCount &&
		(next.epoch == m.epoch || s.mutant == acceptsOldEpoch) && (next.covers(m.tier.start, m.tier.evictable) || !checksRange) {
		if s.mutant == acceptsOldEpoch {
			next.epoch = m.epoch
		}
		m.manifest = next
	}
	return true
}

func (s step) acceptTrim() bool {
	t, command := &s.c.meta.tier, s.c.trim
	s.c.trim = raiseStart{}
	if command.isSent && (command.epoch == s.c.meta.epoch || s.mutant == trimsInOldEpoch) {
		t.exists, t.start, t.evictable = true, max(t.start, command.start), max(t.evictable, command.start)
	}
	return command.isSent
}

func (s step) makePoint() bool {
	m, newest := &s.c.meta, &s.store.points[s.store.newestPoint]
	if !m.owns || m.manifest.upload == 0 && m.generation == 1 || newest.generation == m.generation && newest.manifest == m.manifest {
		return false
	}
	s.store.newestPoint++
	s.store.points[s.store.newestPoint] = point{manifest: m.manifest, tier: m.tier, generation: m.generation,
		isOld: s.bounds[powerCuts] == 0, isUnjudged: m.generation < s.store.generation}
	return true
}

// readBack has the broker in the argument read the next unread point. Below the evictable offset, the broker skips
// the chunks of the previous point. Until the partition is tiered, any broker may read at any time.
func (s step) readBack() bool {
	c, number, known := s.c, int8(1), objectSet(0)
	for ; number <= s.store.newestPoint; number++ {
		p := &s.store.points[number]
		if p.generation == c.meta.generation && !p.isRead {
			break
		}
		known = p.manifest.listed()
	}
	if number > s.store.newestPoint || !c.meta.owns || c.verdict != 0 {
		return false
	}
	p := &s.store.points[number]
	excluded := s.store.uploads[p.manifest.upload].writer
	if s.mutant == readerIsNotLeader {
		excluded = c.leader
	}
	isStrict := (p.isOld || s.mutant == readsYoungPoint) && (s.arg != excluded || s.mutant == uploaderReads)
	if !isStrict && c.meta.tier.exists {
		return false
	}
	for o := c.meta.tier.evictable; o < offsets && s.mutant != laxBaseline; o++ {
		known &^= object(p.manifest.chunks[o], o)
	}
	if s.mutant != readsNothing {
		s.read(p.manifest.listed()&^known|object(p.manifest.upload, listSlot), s.arg)
	}
	if p.isRead = true; c.meta.tier.exists {
		c.verdict = number
	}
	return true
}

// read reads objects, and records the damaged ones in the metadata.
func (s step) read(set objectSet, broker int8) {
	m := &s.c.meta
	for one := objectSet(1); one != 0; one <<= 1 {
		switch {
		case set&one == 0, m.damaged&one != 0:
		case s.store.sees(broker, one):
			s.store.excused |= one
		default:
			m.damaged |= one
			if one == object(m.manifest.upload, listSlot) {
				m.manifest.state = listDamaged
				m.manifest.damageCount++
			} else if m.manifest.listed()&one != 0 {
				m.manifest.state = max(m.manifest.state, partlyDamaged)
				m.manifest.damageCount++
			}
		}
	}
}

// scrub finds a failing object that was read back earlier.
func (s step) scrub() bool {
	if s.c.meta.owns {
		s.read(s.store.failing&s.store.excused&s.c.meta.manifest.listed(), 1)
	}
	return true
}

// raiseEvictable is the controller's decision about a point that was read back.
func (s step) raiseEvictable() bool {
	m, p := &s.c.meta, &s.store.points[s.c.verdict]
	if s.c.verdict == 0 {
		return false
	}
	s.c.verdict = 0
	switch {
	case !m.tier.exists, !m.owns && s.mutant != needsNoOwnership:
	case (m.manifest.state != following || m.damaged&m.manifest.listed() != 0) && s.mutant != raisesDespiteDamage:
	case m.manifest.rewritten > p.manifest.version && s.mutant != raisesAfterRewrite:
	case m.lostAt > m.manifest.epoch && s.mutant != raisesAfterRecovery:
	default:
		if !m.tier.mayHaveEvicted() {
			m.tier.start = max(m.tier.start, p.manifest.start)
		}
		m.tier.evictable, m.tier.readVersion = max(m.tier.evictable, p.manifest.end), m.manifest.rewritten
	}
	return true
}

// rebuild replaces a lost manifest object by the entries of the kept point in the argument, and drops the entries
// from the evictable offset on.
func (s step) rebuild() bool {
	m, p := &s.c.meta, &s.store.points[s.arg+1]
	if !m.owns || p.generation == 0 || s.arg+1 < s.c.horizon || !m.tier.mayHaveEvicted() || p.manifest.version >= m.manifest.version ||
		!p.manifest.covers(m.tier.start, m.tier.evictable) || p.manifest.version < m.manifest.broken && s.mutant != rebuildsOldHistory {
		return false
	}
	next := &m.manifest
	next.version, next.chunks, next.start, next.end = m.nextVersion(), p.manifest.chunks, m.tier.start, m.tier.evictable
	next.rewritten = next.version
	clear(next.chunks[:next.start])
	clear(next.chunks[next.end:])
	s.store.excused |= next.listed() // The store has lost the list of the chunks that were read back.
	return true
}

// mayDelete reports whether the cluster passes the checks that precede every deletion from the store.
func (s step) mayDelete() bool {
	m, other := &s.c.meta, &s.clusters[0]
	for _, p := range s.store.points {
		if p.isUnjudged {
			return false
		}
	}
	hasWaited := s.c == other || !other.isRunning || other.seenClaim == m.generation || s.mutant == deletesAtOnce
	return m.owns && m.generation == s.store.generation && s.store.conflict != m.generation && hasWaited
}

// expire makes the next verified point the oldest kept one.
func (s step) expire() bool {
	for number := s.c.horizon + 1; number <= s.store.newestPoint && s.mayDelete(); number++ {
		p := &s.store.points[number]
		if p.generation == s.c.meta.generation && p.isRead && p.manifest.listed()&s.c.meta.damaged == 0 {
			s.c.horizon = number
			return true
		}
	}
	return false
}

// planSweep chooses the objects that only expired points list.
func (s step) planSweep() bool {
	c := s.c
	if c.horizon == 0 || c.garbage != 0 || !s.mayDelete() {
		return false
	}
	oldest := &s.store.points[c.horizon].manifest
	kept := oldest.listed() | object(oldest.upload, listSlot)
	if s.mutant != sweepIgnoresManifest {
		kept |= c.meta.manifest.listed()
	}
	for id := int8(1); id <= s.used[uploads]; id++ {
		if s.store.uploads[id].version > max(oldest.version, c.meta.generation*versionsPerGeneration) && s.mutant != sweepsNewVersions {
			continue
		}
		for o := range int8(offsets) {
			c.garbage |= object(id, o) & s.store.present &^ kept
		}
	}
	return true
}

func (s step) sweep() bool {
	s.store.present &^= s.c.garbage
	s.store.swept |= s.c.garbage
	s.c.garbage = 0
	return true
}

// wait lets two minutes pass, in which the store syncs what it has.
func (s step) wait() bool {
	s.store.unsynced = 0
	for number := range s.store.newestPoint {
		s.store.points[number+1].isOld = true
	}
	return true
}

// cutPower makes the store lose its unsynced objects. With argument 1, the manifest objects survive.
func (s step) cutPower() bool {
	lost := s.store.unsynced
	for id := int8(1); id <= uploadsMax && s.arg == 1; id++ {
		lost &^= object(id, listSlot)
	}
	s.store.present &^= lost
	s.store.unsynced = 0
	return lost != 0
}

func (s step) mountStaleCopy() bool {
	s.store.hasStaleMount = true
	return true
}

// damage makes the listed chunk at the offset in the argument fail.
func (s step) damage() bool {
	chunk := object(s.c.meta.manifest.chunks[s.arg], s.arg) & s.store.present &^ s.store.failing
	s.store.failing |= chunk
	return chunk != 0
}

// heal makes the failing objects readable again, and the controller removes their damage records.
func (s step) heal() bool {
	healed := s.store.failing & s.c.meta.damaged & s.store.present
	s.store.failing &^= healed
	s.store.excused |= healed
	s.c.meta.damaged &^= healed
	return healed != 0
}
