package production

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/netns"
	"holdfast/tests/harness/rig"
)

// Every cluster has these topics.
var (
	// Tiered evicts its records within seconds, and keeps them in the store for ever.
	Tiered = rig.Topic{Name: "app-history", Partitions: 3, Replicas: 3, Configs: map[string]string{
		"remote.storage.enable": "true", "local.retention.ms": "1000", "retention.ms": "-1"}}
	// Orders has an Avro schema for values such as {"id":1}.
	Orders = rig.Topic{Name: "app-orders", Partitions: 3, Replicas: 3}
)

const orderSchema = `{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}`

// evictSoon shortens the waits for restore points and eviction, so that both happen during a test.
var evictSoon = []string{"archive.interval.ms=7000", "archive.settle.ms=100", "log.retention.check.interval.ms=1000"}

// RegistryURL returns the address of a broker's schema registry.
func RegistryURL(id kafka.BrokerID) string { return "https://" + netns.Address(id) + ":8081" }

func (c *Cluster) createData() {
	c.Admin.Do("archive", "init", "--yes")
	must(c.t, c.CreateTopics(Tiered, Orders))
	c.Admin.Do("schema", "register", Orders.Name+"-value", c.writeFile("order.avsc", orderSchema))
}
