package clients_test

import (
	"testing"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// withSchemas runs `test` on a cluster whose brokers have the schema registry listener enabled.
func withSchemas(t *testing.T, brokers int, test func(*testing.T, *brokertest.Cluster)) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.WithRegistry(brokertest.New(t, brokertest.Options{Brokers: brokers, Seed: 70}))
		f.StartAll()
		defer f.StopAll()
		test(t, f)
	})
}
