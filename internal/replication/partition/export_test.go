package partition

import "holdfast/internal/replication/isr"

// ISRProposal is the ISR change that the leader has asked for and whose outcome is
// not known, for sending it, also again. It is false where there is none.
func (p *Partition) ISRProposal() (isr.Proposal, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != leads || p.mu.failed != nil {
		return isr.Proposal{}, false
	}
	return p.mu.lead.Outstanding()
}
