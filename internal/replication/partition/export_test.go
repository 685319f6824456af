package partition

import "holdfast/internal/replication/isr"

// ISRProposal returns the ISR change that the leader has proposed and whose outcome is still unknown, so that it
// can be sent or resent. It returns false if there is none.
func (p *Partition) ISRProposal() (isr.Proposal, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != leads || p.mu.failed != nil {
		return isr.Proposal{}, false
	}
	return p.mu.lead.Outstanding()
}

// SkipPushWarmUp lets a leader begin to push without waiting for a run of small appends.
func (p *Partition) SkipPushWarmUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.pushes == nil {
		p.mu.pushes = &pushState{}
	}
	p.mu.pushes.run, p.mu.pushes.last = pushAfter, p.clock.Now()
}
