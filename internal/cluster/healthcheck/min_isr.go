package healthcheck

import (
	"fmt"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// minISRHeadroom is the name of the check in a broker's status, which older commands rely on. `cluster health`
// labels the check "replication factor".
const minISRHeadroom = "spare copies"

// MinISRHeadroom warns about topics whose min ISR requires all their replicas, so that every broker restart stops
// writes.
func MinISRHeadroom(image *meta.Image) Check {
	c := Check{Name: minISRHeadroom, OK: true}
	var names []string
	what, enough := "writes", 0
	for t := range image.NeedingAllReplicas() {
		if names = append(names, t.Name); len(names) == 1 {
			enough = t.Partitions[0].MinISR + 1
		}
		switch t.Name {
		case kafka.OffsetsTopic:
			what += " and the commits of consumer groups"
		case kafka.TransactionsTopic:
			what += " and transactions"
		}
	}
	if len(names) > 0 {
		c.Reason = fmt.Sprintf("%s stop whenever a broker of these topics restarts, because all their replicas must be in sync: %s. "+
			"With %d brokers, `%s` adds a replica", what, ListNames(names), enough,
			shell.Holdfast("topic alter", names[0]).With("-r", enough))
	}
	return c
}
