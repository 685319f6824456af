package schemas

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// ClientVersion is that of confluent-kafka for Python.
const ClientVersion = "2.16.2"

// Python is an interpreter that has Confluent's serializers, and protoc.
func Python(ctx context.Context, tb testing.TB, args ...string) *exec.Cmd {
	tb.Helper()
	dir, err := install("serializers", []string{"python3", "-m", "venv", "venv"},
		[]string{"venv/bin/python", "-m", "pip", "install", "-q", "confluent-kafka[avro,json,protobuf]==" + ClientVersion,
			"grpcio-tools==1.86.1"})
	if err != nil {
		rig.Missing(tb, "serializers", err.Error())
	}
	cmd := exec.CommandContext(ctx, filepath.Join(dir, "venv", "bin", "python"), args...)
	cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1")
	return cmd
}

// Place is where a serializer puts the schema id.
type Place string

const (
	InFront  Place = "prefix"
	InHeader Place = "header" // as a GUID
)

// Written is a record, and what its key and value must decode to. The texts are JSON with other white space.
type Written struct {
	Format string `json:"format"` // Avro, Protobuf or JSON
	Key    string `json:"key"`
	Value  string `json:"value"`
}

// Write registers schemas with references, and writes orders in the three formats to partition 0 of a topic that exists.
// It returns them in the order of their offsets.
func Write(tb testing.TB, broker, registry, topic string, id Place) []Written {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), rig.Limit(5*time.Minute))
	defer cancel()
	script := filepath.Join(rig.Root(), "tests", "harness", "schemas", "testdata", "write.py")
	cmd := Python(ctx, tb, script, broker, registry, topic, string(id))
	var talk bytes.Buffer
	cmd.Stderr = &talk
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("write.py: %v\n%s", err, &talk)
	}
	var written []Written
	if err := json.Unmarshal(out, &written); err != nil || len(written) == 0 {
		tb.Fatalf("write.py printed %q: %v", out, err)
	}
	return written
}
