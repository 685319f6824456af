package clients_test

import (
	"testing"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestSchemas_AnImportedInvalidDefaultMayStay(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *brokertest.Cluster) {
		const flawed = "a:string=null"
		u, next := fixture.Registry(f.Brokers[0]), fixture.AvroRecord("Order", flawed, "b:int=0")
		u.Want("PUT /mode", `{"mode":"IMPORT"}`, "~IMPORT")
		u.Want("POST /subjects/old/versions", fixture.WithFields(fixture.AvroRecord("Order", flawed), `"id":41,"version":1`), `{"id":41}`)
		u.Want("PUT /mode", `{"mode":"READWRITE"}`, "~READWRITE")
		u.Want("POST /compatibility/subjects/old/versions", next, `{"is_compatible":true}`)
		u.Register("old", next)
		u.Want("POST /subjects/old/versions", fixture.AvroRecord("Order", flawed, "b:int=null"), "!42201")
		u.Want("POST /subjects/new/versions", next, "!42201")
	})
}
