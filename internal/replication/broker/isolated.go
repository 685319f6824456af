package broker

// Isolate tells that nothing was heard of the controller for a whole session, or that
// it answers again. While it does not, somebody else may lead what this broker led:
// partitions with other members in their ISR or ELR take no writes, and who waits for an
// acknowledgement is told to look elsewhere. It changes no promise, and it never
// waits. A partition that has this broker alone in both goes on: nobody else can lead it.
func (b *Broker) Isolate(isolated bool) {
	if b.isolated.Swap(isolated) == isolated {
		return
	}
	b.mu.Lock()
	b.mu.due.leaders = true
	b.mu.Unlock()
	b.poke()
}

// IsIsolated reports whether this broker is cut off from the controller, so that its metadata may be outdated.
func (b *Broker) IsIsolated() bool { return b.isolated.Load() }
