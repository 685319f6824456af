package partition

// Name is what the topic of a partition is called. It changes when the topic is deleted, and when it is undeleted.
type Name struct {
	Topic string // in the metadata
	Plain string // for clients, now or until the topic was deleted
}

// IsDeleted reports whether the topic is deleted. Its partitions go on replicating, and take markers but no records.
func (n Name) IsDeleted() bool { return n.Topic != n.Plain }

// Name is that of a partition now.
func (p *Partition) Name() Name { return *p.name.Load() }

// SetName gives a partition another name. Every request that waits looks again, and no longer finds it under the old one.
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
