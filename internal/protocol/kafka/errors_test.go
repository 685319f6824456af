package kafka_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// TestErrorCodes_AreKafkas: names, and what a client may try again, are those of Apache
// Kafka 4.3. The file has what its class Errors says, a code a line.
func TestErrorCodes_AreKafkas(t *testing.T) {
	text, err := os.ReadFile("testdata/errors.txt")
	if err != nil {
		t.Fatal(err)
	}
	rows := 0
	for line := range strings.Lines(string(text)) {
		var code kafka.ErrorCode
		var name, kind string
		if _, err := fmt.Sscan(line, &code, &name, &kind); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if code.String() != name || code.Retriable() != (kind == "retriable") {
			t.Errorf("%d: %s, retriable %v; Kafka: %s, %s", code, code, code.Retriable(), name, kind)
		}
		rows++
	}
	if rows < 130 {
		t.Errorf("%d codes", rows)
	}
}
