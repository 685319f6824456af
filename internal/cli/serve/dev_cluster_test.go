package serve

import (
	"strings"
	"testing"
)

// The brokers of dev have ports in a row. They must know each other's before they start, so port 0 becomes a number.
func TestCountOn(t *testing.T) {
	if got, err := countOn("127.0.0.1", 9092, 2); got != "127.0.0.1:9094" || err != nil {
		t.Errorf("the third after 9092: %s, %v", got, err)
	}
	got, err := countOn("127.0.0.1", 0, 2)
	if port, ok := strings.CutPrefix(got, "127.0.0.1:"); !ok || len(port) < len("1024") || err != nil {
		t.Errorf("the third after 0: %s, %v", got, err)
	}
}
