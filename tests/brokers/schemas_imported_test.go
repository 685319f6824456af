package brokers_test

import "testing"

func TestSchemas_AnImportedInvalidDefaultMayStay(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *flock) {
		const flawed = "a:string=null"
		u, next := f.boxes[0].registry(), avroRecord("Order", flawed, "b:int=0")
		u.want("PUT /mode", `{"mode":"IMPORT"}`, "~IMPORT")
		u.want("POST /subjects/old/versions", also(avroRecord("Order", flawed), `"id":41,"version":1`), `{"id":41}`)
		u.want("PUT /mode", `{"mode":"READWRITE"}`, "~READWRITE")
		u.want("POST /compatibility/subjects/old/versions", next, `{"is_compatible":true}`)
		u.register("old", next)
		u.want("POST /subjects/old/versions", avroRecord("Order", flawed, "b:int=null"), "!42201")
		u.want("POST /subjects/new/versions", next, "!42201")
	})
}
