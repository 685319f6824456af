//go:build rig

package console_test

import (
	"path/filepath"
	"testing"
	"time"

	"holdfast/tests/harness/browser"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
	"holdfast/tests/manual/guides"
)

// The test saves the files shown in docs/guide/schemas.md, runs the page's commands, and checks the result in the
// console.
func TestGuideToSchemas(t *testing.T) {
	began, registry, dir := time.Now(), freeAddress(t), t.TempDir()
	d := startDev(t, "schema.registry.listen="+registry)
	typed := guides.Shell{Dir: dir, Brokers: d.address, Here: []string{"127.0.0.1:8081", registry}, Quiet: true,
		Path: filepath.Dir(schemas.Python(t.Context(), t).Path)}.Type(t, "schemas.md before #read-avro-protobuf-and-json-schema-records")
	browser.Open(t, "http://"+d.admin+"/topics/orders/records/0/0").Await("body", `"item"`)
	browser.Open(t, "http://"+d.admin+"/brokers/schema?subject=orders-value").Await(".schema-lines", `"count"`)
	rig.Record(t, rig.Result{Rounds: typed, Seconds: time.Since(began).Seconds(),
		What: "commands of docs/guide/schemas.md print what the page shows, with Confluent's Python serializer"})
}
