package node

import "holdfast/internal/serving/userstats"

// userStats returns what each user has done on this broker, or nothing while the broker starts.
func (n *Node) userStats() userstats.Report {
	if !n.built.Load() {
		return userstats.Report{}
	}
	return n.api.UserStats()
}
