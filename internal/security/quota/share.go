package quota

// Use is a client's recent consumption of a quota on one broker.
type Use struct {
	Consumed float64 // in the quota's units per second
	// Throttled is true if the client was throttled on that broker.
	Throttled bool
}

// Share returns this broker's part of the cluster-wide quota `rate`, given the client's usage on the other brokers.
// Brokers that do not throttle the client keep their current consumption, and the rest is split equally among this
// broker and the throttling brokers. Without reports, the result is the whole quota. The result is never less than
// an equal split among all of these brokers.
func Share(rate float64, others []Use) float64 {
	left, wanting := rate, 1.0
	for _, x := range others {
		if x.Throttled {
			wanting++
		} else {
			left -= x.Consumed
		}
	}
	return max(left/wanting, rate/float64(1+len(others)))
}
