package admin

// Rebalances holds the metrics about the members of the consumer groups that this broker coordinates.
type Rebalances struct {
	ByReason     map[string]int64
	RefusedJoins int64
	Storms       []string // Storms names the groups that keep rebalancing.
}

func (e emitter) rebalances(r *Rebalances) {
	for reason, n := range r.ByReason {
		e.counter("holdfast_group_rebalances_total", "Rebalances of the consumer groups coordinated here, by what started them.",
			float64(n), "reason", reason)
	}
	e.counter("holdfast_group_joins_refused_total", "Joins that the consumer groups coordinated here have refused.",
		float64(r.RefusedJoins))
	for _, group := range r.Storms {
		e.gauge("holdfast_group_rebalance_storm", "1 for a consumer group that has kept rebalancing for minutes while records wait.",
			1, "consumergroup", group)
	}
}
