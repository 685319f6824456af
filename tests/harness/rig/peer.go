package rig

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// ApacheKafka is a real broker of Apache Kafka, one process that is its own
// controller, or one of several that are each broker and controller. It is the
// control of the rigs: an honest broker under kill -9, and with Flush under a power
// cut.
type ApacheKafka struct {
	Flush bool // fsync after every append; the default leaves it to the page cache
	// Measured is how tests/performance/bench runs it: with memory to spare, and a topic that is
	// deleted leaves the disk at once. Retention begins with the start, not half a minute later.
	Measured bool
	// Rules: it has access rules, and clients without a login may do everything.
	Rules bool
	// Set is further lines of its configuration.
	Set string
}

// Name is "kafka" or "kafka-flush".
func (k ApacheKafka) Name() string {
	if k.Flush {
		return "kafka-flush"
	}
	return "kafka"
}

// ReadyURL is empty.
func (ApacheKafka) ReadyURL(Place) string { return "" }

// Command formats an empty directory and starts the broker.
func (k ApacheKafka) Command(tb testing.TB, p Place) Command {
	tb.Helper()
	Kafka(tb)
	c, err := k.Server(p)
	if err != nil {
		tb.Fatal(err)
	}
	return c
}

// Server is Command outside a test.
func (k ApacheKafka) Server(p Place) (Command, error) {
	jars, err := KafkaClasspath()
	if err != nil {
		return Command{}, err
	}
	config := filepath.Join(filepath.Dir(p.Log), "server.properties")
	if err := os.WriteFile(config, []byte(k.properties(p)), 0o644); err != nil {
		return Command{}, err
	}
	heap := "512m"
	if k.Measured {
		heap = "1g"
	}
	// The flags of the collector are those of Kafka's own start script.
	script := `java -cp "$LIBS" kafka.tools.StorageTool format -g -t AAAAAAAAQACAAAAAAAAAAA -c "$CONFIG" >/dev/null
exec java -Xms$HEAP -Xmx$HEAP -server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent -cp "$LIBS" kafka.Kafka "$CONFIG"`
	return Command{Path: "bash", Args: []string{"-ec", script}, Log: p.Log, Env: []string{"LIBS=" + jars, "CONFIG=" + config, "HEAP=" + heap}}, nil
}

// properties is the broker's configuration. The admin port serves as the controller's.
func (k ApacheKafka) properties(p Place) string {
	id, replicas, voters := 1, 1, "1@"+p.Admin
	if len(p.Members) > 0 {
		id, replicas = p.ID, len(p.Members)
		voters = p.bootstrap(func(m Member) string { return fmt.Sprintf("%d@%s", m.ID, m.Admin) })
	}
	lines := []string{
		"process.roles=broker,controller", fmt.Sprintf("node.id=%d", id), "controller.quorum.voters=" + voters,
		"listeners=PLAINTEXT://" + p.Addr + ",CONTROLLER://" + p.Admin, "advertised.listeners=PLAINTEXT://" + p.Addr,
		"controller.listener.names=CONTROLLER", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"log.dirs=" + p.DataDir, fmt.Sprintf("offsets.topic.replication.factor=%d", replicas), fmt.Sprintf("default.replication.factor=%d", replicas),
		fmt.Sprintf("min.insync.replicas=%d", replicas/2+1), "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
	}
	if p.SSL != "" {
		for i, line := range lines { // the names of listeners are those of their protocols
			switch name, _, _ := strings.Cut(line, "="); name {
			case "listeners", "advertised.listeners":
				lines[i] += ",SSL://" + p.SSL
			case "listener.security.protocol.map":
				lines[i] += ",SSL:SSL"
			}
		}
		lines = append(lines, slices.DeleteFunc(slices.Clone(p.Set), func(kv string) bool { return !strings.HasPrefix(kv, "ssl.") })...)
	}
	if k.Flush {
		lines = append(lines, "log.flush.interval.messages=1")
	}
	if k.Rules {
		lines = append(lines, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
	}
	if k.Measured {
		lines = append(lines, "log.segment.delete.delay.ms=1000", "log.initial.task.delay.ms=1000")
	}
	if k.Set != "" {
		lines = append(lines, k.Set)
	}
	return strings.Join(lines, "\n") + "\n"
}
