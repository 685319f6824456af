package schemas

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// Read deserializes a topic's partition 0 with Confluent's Python deserializers, and returns each key and value as
// Python prints them. The partition must hold copies of `records`, which all have the same format.
func Read(tb testing.TB, broker, registry, topic string, records []Written) []string {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), rig.Limit(5*time.Minute))
	defer cancel()
	script := filepath.Join(rig.Root(), "tests", "harness", "schemas", "testdata", "read.py")
	cmd := Python(ctx, tb, script, broker, registry, topic, records[0].Format, fmt.Sprint(len(records)))
	var talk bytes.Buffer
	cmd.Stderr = &talk
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("read.py: %v\n%s", err, &talk)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}
