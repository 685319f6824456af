//go:build rig

package registry_test

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

const python, golang, javascript, kafkajs, flink = "Python", "Go", "JavaScript", "KafkaJS", "Flink"

// job tells a client program to deserialize Payload or, if there is no payload, to serialize Value.
type job struct {
	Registry, Topic     string
	Login               string // Login is USER:PASSWORD for the registry, or empty.
	Schema              schemas.Text
	Whole               string // Whole is the Avro schema with references inlined, as a Flink table has it.
	Message             string // name of the Protobuf message
	Descriptors         []byte // Protobuf descriptors, used instead of generated code
	Value               string
	Registers, InHeader bool
	Payload, Header     []byte
}

type result struct {
	Value, Error    string
	Payload, Header []byte
}

type client struct {
	name    string
	command []string
}

// buildScript compiles the program for the two JavaScript clients, and returns its path.
func buildScript(t *testing.T) string {
	dir := rig.TempDir(t)
	source, err := os.ReadFile("testdata/client.ts")
	check(t, err)
	check(t, os.WriteFile(filepath.Join(dir, "client.ts"), source, 0o644))
	check(t, os.Symlink(schemas.NodeModules(t), filepath.Join(dir, "node_modules")))
	tsc := exec.CommandContext(t.Context(), "node_modules/.bin/tsc", "--strict", "--skipLibCheck", "--module", "node16", "client.ts")
	tsc.Dir = dir
	output(t, tsc)
	return filepath.Join(dir, "client.js")
}

func buildClients(t *testing.T) []client {
	script, program := buildScript(t), filepath.Join(rig.TempDir(t), "go")
	build := exec.CommandContext(t.Context(), "go", "build", "-C", "testdata/go", "-buildvcs=false", "-o", program)
	build.Env = append(os.Environ(), "CGO_ENABLED=1") // The serializers import the cgo package kafka for its Header type.
	output(t, build)
	return []client{
		{python, schemas.Python(t.Context(), t, "testdata/client.py").Args},
		{golang, []string{program}},
		{javascript, []string{"node", script, "confluent"}},
		{kafkajs, []string{"node", script, "kafkajs"}},
		{flink, []string{"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", schemas.Flink(t), "testdata/Flink.java"}},
	}
}

func (c client) do(t *testing.T, jobs []job) (results []result) {
	in, err := json.Marshal(jobs)
	check(t, err)
	cmd := exec.CommandContext(t.Context(), c.command[0], c.command[1:]...)
	cmd.Stdin = bytes.NewReader(in)
	check(t, json.Unmarshal(output(t, cmd), &results))
	if len(results) != len(jobs) || len(jobs) == 0 {
		t.Fatalf("%s has %d results for %d jobs", c.name, len(results), len(jobs))
	}
	return results
}

func (c client) reads(v variant) bool {
	switch c.name {
	case flink:
		return v.format == avro && !v.inHeader
	case kafkajs:
		return !isNested(v.shape) && !v.inHeader
	}
	return true
}

func (c client) writes(v variant) bool {
	return c.reads(v) && (c.name != flink || v.shape == plain)
}

// faultOfClient returns the client bug that keeps `reader` from reading the record with any registry, or "" if the
// read must succeed.
func faultOfClient(r record, reader string) string {
	switch {
	case r.writer == kafkajs && r.format == protobuf && reader != kafkajs:
		return "KafkaJS writes no message indexes"
	case reader == python: // The Python client parses the payload as the class that it was given.
	case r.writer == golang && r.shape == nested && !r.isBuilt && reader == golang:
		return "Go registers its maps in front of nested messages, and writes the original's indexes"
	case r.shape == shifted && (r.writer == javascript) != (reader == javascript):
		return "JavaScript does not count maps in message indexes"
	}
	return ""
}

func output(t *testing.T, cmd *exec.Cmd) []byte {
	t.Helper()
	var talk bytes.Buffer
	cmd.Stderr = &talk
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd.Args, err, out, &talk)
	}
	return out
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
