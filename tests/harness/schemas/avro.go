package schemas

import (
	"path/filepath"
	"testing"

	"holdfast/tests/harness/rig"
)

// ApacheAvro returns the classpath of Apache Avro's Java library.
func ApacheAvro(tb testing.TB) string {
	tb.Helper()
	var commands [][]string
	for _, artifact := range []string{"org.apache.avro:avro:1.12.1", "org.slf4j:slf4j-api:2.0.17",
		"com.fasterxml.jackson.core:jackson-core:2.20.0", "com.fasterxml.jackson.core:jackson-databind:2.20.0",
		"com.fasterxml.jackson.core:jackson-annotations:2.20"} {
		commands = append(commands, []string{"mvn", "-q", "-B", "dependency:copy", "-Dartifact=" + artifact, "-DoutputDirectory=."})
	}
	dir, err := rig.Install("avro", commands...)
	if err != nil {
		rig.Missing(tb, "avro", err.Error())
	}
	return filepath.Join(dir, "*")
}
