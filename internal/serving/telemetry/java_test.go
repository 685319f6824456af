package telemetry

import (
	"maps"
	"os"
	"testing"
)

// The telemetry push was captured from the Java producer 4.4.0. Two records exceeded the producer's own size limit,
// and the broker rejected five.
func TestFailed_ReadsARealPushOfJava(t *testing.T) {
	push, err := os.ReadFile("testdata/java.bin")
	if err != nil {
		t.Fatal(err)
	}
	got, err := Failed(push)
	if want := (map[string]int64{"": 2, "shop.orders": 5}); err != nil || !maps.Equal(got.ByTopic, want) || got.InTransactions {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
