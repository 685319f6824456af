package partition

import "holdfast/internal/protocol/kafka"

// AllLogsStartAt reports whether this replica leads in `epoch`, and knows that no replica's log has records below the
// offset `start`. A replica that has not fetched in this epoch counts as starting at 0.
func (p *Partition) AllLogsStartAt(start kafka.Offset, epoch kafka.LeaderEpoch) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.role == leads && p.mu.epoch == epoch && p.log.Start() >= start && p.mu.lead.FollowersStartAt(start)
}
