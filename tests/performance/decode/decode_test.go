//go:build rig

package decode_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"holdfast/internal/ops/decode/decodetest"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	topic   = "orders"
	records = 500_000
)

// Each reader decodes the same records of one partition, and is timed from process start to exit.
func BenchmarkAvro(b *testing.B) {
	place, registry, count := rig.NewPlace(b, rig.TempDir(b)), decodetest.NewRegistry(b).URL, fmt.Sprint(records)
	rig.RunBroker(b, rig.DefaultTarget(b), place)
	rig.CreateTopics(b, rig.NewClient(b, place.Addr), rig.Topic{Name: topic, Partitions: 1})
	python := func(job string) *exec.Cmd {
		return schemas.Python(b.Context(), b, "testdata/orders.py", job, place.Addr, registry, topic, count)
	}
	if out, err := python("write").CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	holdfast := func(format string) *exec.Cmd {
		cmd := place.Tool(b.Context(), rig.Binary(b), "consume", topic, "-n", count, "-f", format,
			"--decode", "--schema-registry", registry)
		cmd.Env = append(cmd.Env, "GOGC=", "GOMEMLIMIT=") // Use Go's default GC settings, as users do.
		return cmd
	}
	b.Run("holdfast", func(b *testing.B) { measure(b, func() *exec.Cmd { return holdfast(`%v\n`) }) })
	b.Run("holdfast-jsonl", func(b *testing.B) { measure(b, func() *exec.Cmd { return holdfast("jsonl") }) })
	b.Run("python", func(b *testing.B) { measure(b, func() *exec.Cmd { return python("read") }) })
	b.Run("kcat", func(b *testing.B) {
		if features, err := exec.Command("kcat", "-V").Output(); err != nil || !bytes.Contains(features, []byte("Avro")) {
			b.Skip("there is no kcat that was built with Avro")
		}
		measure(b, func() *exec.Cmd {
			return exec.CommandContext(b.Context(), "kcat", "-Cq", "-b", place.Addr, "-t", topic, "-c", count,
				"-s", "value=avro", "-r", registry)
		})
	})
}

// measure times a reader that prints one line per record. It fails if stderr reports a record that could not be
// decoded.
func measure(b *testing.B, reader func() *exec.Cmd) {
	var cpu float64
	for b.Loop() {
		var talk bytes.Buffer
		var printed lines
		cmd := reader()
		cmd.Stdout, cmd.Stderr = &printed, &talk
		if err := cmd.Run(); err != nil || printed != records || bytes.Contains(talk.Bytes(), []byte("as bytes")) {
			b.Fatalf("%d lines: %v\n%s", printed, err, &talk)
		}
		cpu += (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	}
	b.ReportMetric(cpu/float64(b.N), "cpu-s/op")
	b.ReportMetric(records*float64(b.N)/b.Elapsed().Seconds(), "records/s")
}

type lines int

func (l *lines) Write(p []byte) (int, error) {
	*l += lines(bytes.Count(p, []byte("\n")))
	return len(p), nil
}
