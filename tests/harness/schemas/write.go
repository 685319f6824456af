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

// ClientVersion is the version of the Python package confluent-kafka that the tests use.
const ClientVersion = "2.16.2"

// Python returns a command that runs a Python interpreter with Confluent's serializers and protoc installed.
func Python(ctx context.Context, tb testing.TB, args ...string) *exec.Cmd {
	tb.Helper()
	dir, err := rig.Install("serializers", []string{"python3", "-m", "venv", "venv"},
		[]string{"venv/bin/python", "-m", "pip", "install", "-q", "confluent-kafka[avro,json,protobuf]==" + ClientVersion,
			"grpcio-tools==1.86.1"})
	if err != nil {
		rig.Missing(tb, "serializers", err.Error())
	}
	cmd := exec.CommandContext(ctx, filepath.Join(dir, "venv", "bin", "python"), args...)
	cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1")
	return cmd
}

// IDLocation selects where a serializer puts the schema id: in front of the payload, or in a record header.
type IDLocation string

const (
	InFront  IDLocation = "prefix"
	InHeader IDLocation = "header" // In a header, the schema is identified by its GUID.
)

// Written describes a produced record by the JSON that its key and value must decode to. White space in the JSON
// may differ.
type Written struct {
	Format string `json:"format"` // Format is Avro, Protobuf or JSON.
	Key    string `json:"key"`
	Value  string `json:"value"`
}

// Write registers schemas with references, and produces sample records in Avro, Protobuf and JSON to partition 0 of
// an existing topic. It returns the records in offset order.
func Write(tb testing.TB, broker, registry, topic string, id IDLocation) []Written {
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
