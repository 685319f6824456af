package quota

// Use is what another broker gave a client lately.
type Use struct {
	Given float64 // a second
	// Wants: the client had to wait there.
	Wants bool
}

// Share is the part of a cluster's quota that this broker may give a client. Brokers at which the
// client does not wait keep what they give, and the others have equal parts of the rest. A broker
// that hears nothing of others gives all of the quota. None gives less than an equal part.
func Share(rate float64, others []Use) float64 {
	left, wanting := rate, 1.0
	for _, x := range others {
		if x.Wants {
			wanting++
		} else {
			left -= x.Given
		}
	}
	return max(left/wanting, rate/float64(1+len(others)))
}
