package healthcheck

import (
	"fmt"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// MinISRHeadroom warns about topics whose min ISR requires all their replicas, so that every broker restart stops
// writes.
func MinISRHeadroom(image *meta.Image) (c finding.Finding) {
	var names []string
	what, minISR := "writes", 0
	for t := range image.NeedingAllReplicas() {
		if names = append(names, t.Name); len(names) == 1 {
			minISR = t.Partitions[0].MinISR
		}
		switch t.Name {
		case kafka.OffsetsTopic:
			what += " and the commits of consumer groups"
		case kafka.TransactionsTopic:
			what += " and transactions"
		}
	}
	if len(names) > 0 {
		c = finding.NeedsAllReplicas.Newf(
			"%s stop whenever a broker of these topics restarts, because all their replicas must be in sync: %s. %s",
			what, ListNames(names), headroomAdvice(names[0], minISR))
	}
	return c
}

// headroomAdvice says how a topic with `minISR` replicas can survive a broker restart. It never proposes a min ISR
// below 2, with which one failure can lose acknowledged records.
func headroomAdvice(topic string, minISR int) string {
	alter := shell.Holdfast("topic alter", topic)
	advice := fmt.Sprintf("With %d brokers, `%s` adds a replica", minISR+1, alter.With("-r", minISR+1))
	if minISR > 2 {
		advice += fmt.Sprintf("; or `%s` requires one replica fewer", alter.With("--set", fmt.Sprintf("%s=%d", meta.MinISRKey, minISR-1)))
	}
	return advice
}
