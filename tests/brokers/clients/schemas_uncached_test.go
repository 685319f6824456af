package clients_test

import (
	"testing"

	"holdfast/internal/protocol/schema"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestSchemas_ACheckIsNotAnsweredFromMemory(t *testing.T) {
	withSchemas(t, 3, func(_ *testing.T, f *brokertest.Cluster) {
		one, other := fixture.Registry(f.Brokers[0]), fixture.Registry(f.Brokers[1])
		id := one.Register("s", fixture.AvroRecord("R", "a:int"))
		question := "GET /schemas/ids/" + id + "?" + schema.Uncached
		other.Want(question, "", "~record")
		one.Want("DELETE /subjects/s", "", "[1]")
		one.Want("DELETE /subjects/s?permanent=true", "", "[1]")
		one.Want("DELETE "+schema.EraseRoute+id+"?reason=test", "", id)
		other.Want(question, "", "!40403")
	})
}
