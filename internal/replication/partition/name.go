package partition

// Name holds the name of a partition's topic. It changes when the topic is deleted or undeleted.
type Name struct {
	Topic string // Topic is the name in the metadata, which has an id suffix while the topic is deleted.
	Plain string // Plain is the name that clients use, or used before the deletion.
}

// IsDeleted reports whether the topic is deleted but not yet purged. Its partitions keep replicating and accept
// transaction markers, but no records.
func (n Name) IsDeleted() bool { return n.Topic != n.Plain }

// Name returns the current name of the partition's topic.
func (p *Partition) Name() Name { return *p.name.Load() }

// SetName changes the partition's topic name. It wakes all waiting requests, which then no longer find the
// partition under the old name.
func (p *Partition) SetName(to Name) {
	if p.Name() == to {
		return
	}
	a := after{change: Altered}
	p.mu.Lock()
	p.name.Store(&to)
	a.wake = p.parkedLocked(a.wake)
	p.release(&a)
}
