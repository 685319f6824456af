package fetcher

import "time"

const (
	// responseBytesDefault is the most that a fetch asks for, as in Apache Kafka.
	responseBytesDefault = 10 << 20
	// partitionBytesFirst is what a fetch asks of a partition that is not known to have more.
	partitionBytesFirst = 1 << 20
	// windowFirst is what a new session asks for. Only timeouts make it ask for less.
	windowFirst = 2 << 20
	// slowResponse is the time from which a response counts as too large for the link or the leader's disk. All
	// partitions of a session wait for it.
	slowResponse = time.Second
)

// responseBytes returns the most that a fetch asks for. It has room for one busy partition and one other.
func (o *Options) responseBytes() int {
	return max(responseBytesDefault, o.PartitionBytes+partitionBytesFirst)
}

// nextWindow returns how much a session may ask for after a response with `received` bytes of records. The window
// grows only while large responses arrive quickly, because on a slow link the largest would never arrive in time.
func nextWindow(window, received int, took time.Duration) int {
	switch {
	case received <= window/4: // The fetch may have been parked, so its time says nothing about the link.
		return window
	case window < windowFirst && took < callMax/4:
	case took > slowResponse:
		return max(min(window, windowFirst), window/2)
	case took > slowResponse/2:
		return window
	}
	return 2 * window
}

// windowAfterFailure is like nextWindow, for a fetch that got no response.
func windowAfterFailure(window int, took time.Duration) int {
	if window = min(window, windowFirst); took >= callMax {
		return max(fetchBytesMin, window/2)
	}
	return window
}

// partitionLimits are the bytes that one fetch asks of each of its partitions.
type partitionLimits struct{ usual, busy int }

func (l partitionLimits) of(n *follower) int {
	if n.busy {
		return l.busy
	}
	return l.usual
}

// partitionBytes divides a response among the busy partitions of `list`. It leaves partitionBytesFirst to the other
// partitions, so that their records need not wait for a later response.
func (o *Options) partitionBytes(list []wanted, response int) partitionLimits {
	if o.PartitionBytes > 0 {
		return partitionLimits{usual: o.PartitionBytes, busy: o.PartitionBytes}
	}
	busy := 0
	for _, w := range list {
		if w.n.busy {
			busy++
		}
	}
	return partitionLimits{usual: partitionBytesFirst, busy: max(partitionBytesFirst, (response-partitionBytesFirst)/max(1, busy))}
}
