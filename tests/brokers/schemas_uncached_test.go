package brokers_test

import (
	"testing"

	"holdfast/internal/protocol/schema"
)

func TestSchemas_ACheckIsNotAnsweredFromMemory(t *testing.T) {
	withSchemas(t, 3, func(_ *testing.T, f *flock) {
		one, other := f.boxes[0].registry(), f.boxes[1].registry()
		id := one.register("s", avroRecord("R", "a:int"))
		question := "GET /schemas/ids/" + id + "?" + schema.Uncached
		other.want(question, "", "~record")
		one.want("DELETE /subjects/s", "", "[1]")
		one.want("DELETE /subjects/s?permanent=true", "", "[1]")
		one.want("DELETE "+schema.EraseRoute+id+"?reason=test", "", id)
		other.want(question, "", "!40403")
	})
}
