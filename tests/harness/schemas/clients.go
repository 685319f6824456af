package schemas

import (
	"path/filepath"
	"testing"

	"holdfast/tests/harness/rig"
)

// NodeModules returns the path of a node_modules directory with TypeScript and the schema registry clients of
// Confluent and KafkaJS.
func NodeModules(tb testing.TB) string {
	tb.Helper()
	dir, err := rig.Install("node", []string{"npm", "install", "--prefix=.", "--ignore-scripts", "--no-audit",
		"@confluentinc/schemaregistry@1.10.1", "@kafkajs/confluent-schema-registry@4.1.0", "typescript@5.9.3", "@types/node@20"})
	if err != nil {
		rig.Missing(tb, "serializers", err.Error())
	}
	return filepath.Join(dir, "node_modules")
}

// Flink returns the classpath of Flink's avro-confluent format, which bundles Confluent's Java client.
func Flink(tb testing.TB) string {
	tb.Helper()
	var commands [][]string
	for _, artifact := range []string{"org.apache.flink:flink-sql-avro-confluent-registry:2.3.0", "org.apache.flink:flink-core:2.3.0",
		"org.slf4j:slf4j-api:2.0.17"} {
		commands = append(commands, []string{"mvn", "-q", "-B", "dependency:copy", "-Dartifact=" + artifact, "-DoutputDirectory=."})
	}
	dir, err := rig.Install("flink", commands...)
	if err != nil {
		rig.Missing(tb, "serializers", err.Error())
	}
	return filepath.Join(dir, "*")
}
