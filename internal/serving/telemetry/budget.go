package telemetry

import "time"

// These constants limit the client telemetry that a broker reads per second. Every push is charged at least
// leastBytes, which also limits the number of pushes.
const (
	brokerBytes      = 2 << 20
	senderBytes      = 2 * BytesMax
	leastBytes       = 1 << 10
	connectionPushes = 2 // A client's final push may directly follow a regular push.
)

// Budget rate-limits the telemetry pushes that a broker decodes. The zero value is ready to use.
type Budget struct {
	since        time.Time
	spent        int
	bySender     map[string]int
	byConnection map[uint64]int
}

// Admits charges a push to the budget and returns true, unless the connection, the sender or the broker has reached
// its limit for the current second.
func (b *Budget) Admits(sender string, connection uint64, bytes int, now time.Time) bool {
	if now.Sub(b.since).Abs() >= time.Second {
		*b = Budget{since: now, bySender: map[string]int{}, byConnection: map[uint64]int{}}
	}
	cost := max(bytes, leastBytes)
	most := brokerBytes
	if b.bySender[sender] > 0 { // Reserve half of the budget for senders that have not pushed in this second.
		most /= 2
	}
	if b.byConnection[connection] >= connectionPushes || b.bySender[sender]+cost > senderBytes || b.spent+cost > most {
		return false
	}
	b.byConnection[connection]++
	b.bySender[sender] += cost
	b.spent += cost
	return true
}
