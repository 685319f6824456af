package reassignment_test

import (
	"testing"

	"holdfast/internal/cluster/reassignment"
)

// Broker 3 is the preferred leader of two partitions, and has come back with a quarter of their bytes.
func TestStatus_ShowsWhatABrokerReallyHolds(t *testing.T) {
	scenario(t, "aaa", func(c *cluster) {
		c.place(2, 4*mib, 3, 1, 2)
		c.stop(0, 3)
		c.start(3, "a")
		for _, p := range c.partitions() {
			c.held[reassignment.Replica{Of: idOf(p), Broker: 3}] = mib
		}
		brokers := c.plan().Status().Brokers
		if b := brokers[2]; b.Now != (reassignment.BrokerLoad{Replicas: 2, Leaders: 2, Bytes: 2 * mib}) ||
			*b.Actual != (reassignment.ActualLoad{BytesBehind: 6 * mib}) {
			failf("broker 3: %+v, %+v", b.Now, b.Actual)
		}
		if b := brokers[0]; b.Now.Bytes != 8*mib || *b.Actual != (reassignment.ActualLoad{InSync: 2, Leaders: 2}) {
			failf("broker 1: %+v, %+v", b.Now, b.Actual)
		}
	})
}
