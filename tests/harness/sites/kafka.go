package sites

import (
	_ "embed" // for the lists of artifacts
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// Release is a version of Apache Kafka.
type Release string

// The Apache Kafka releases against which mirroring is tested.
const (
	Kafka44 Release = "4.4.0"
	Kafka28 Release = "2.8.2"
)

var (
	//go:embed testdata/kafka-4.4.xml
	artifacts44 []byte
	//go:embed testdata/kafka-2.8.xml
	artifacts28 []byte
)

// Classpath returns the release's Java classpath. The first call on a machine downloads the jars.
func (r Release) Classpath(tb testing.TB) string {
	tb.Helper()
	return rig.KafkaOf(tb, map[Release][]byte{Kafka44: artifacts44, Kafka28: artifacts28}[r])
}

// Sets of JVM flags for running Apache Kafka.
var (
	// Small makes the JVM start quickly and use little memory and CPU.
	Small = []string{"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx384m"}
	// Measured has the flags of Kafka's own start scripts, for benchmarks.
	Measured = []string{"-Xms1g", "-Xmx1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
		"-XX:+ExplicitGCInvokesConcurrent"}
)

// Java returns a command that runs a Java main class, with logging limited to warnings.
func Java(flags []string, classpath, log string, classAndArgs ...string) rig.Command {
	common := []string{"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classpath}
	return rig.Command{Path: "java", Args: slices.Concat(flags, common, classAndArgs), Log: log}
}

// Kafka configures the Apache Kafka cluster that NewKafka creates. The default replication factor equals the number
// of brokers.
type Kafka struct {
	Release Release
	Brokers int      // Brokers is the number of brokers; 0 means 1. The first broker is the only controller.
	JVM     []string // JVM holds the JVM flags. The default is Small.
	// Secured is the address of an additional listener with TLS and SCRAM-SHA-512, for a single-broker cluster.
	// Setting it also enables ACLs. Clients of the plaintext listener are super users.
	Secured string
	Set     []string // Set holds additional broker properties as key=value.

	zooKeeper string
}

// NewKafka prepares an Apache Kafka cluster. It starts ZooKeeper if the release needs it, but does not start the
// brokers.
func NewKafka(tb testing.TB, k Kafka) *Cluster {
	tb.Helper()
	if k.JVM == nil {
		k.JVM = Small
	}
	if k.Release == Kafka28 {
		k.zooKeeper = startZooKeeper(tb, k.Release)
	}
	return newCluster(tb, k, max(k.Brokers, 1))
}

// Name implements rig.Target.
func (k Kafka) Name() string { return "Apache Kafka " + string(k.Release) }

// ReadyURL implements rig.Target.
func (Kafka) ReadyURL(rig.Place) string { return "" }

// Command implements rig.Target. For a KRaft broker, it first formats the data directory if that directory does not
// exist.
func (k Kafka) Command(tb testing.TB, p rig.Place) rig.Command {
	tb.Helper()
	jars, config := k.Release.Classpath(tb), WriteProperties(tb, filepath.Dir(p.Log), k.properties(tb, p))
	if _, err := os.Stat(p.DataDir); err != nil && k.zooKeeper == "" {
		format := Run(tb, Java(Small, jars, p.Log, "kafka.tools.StorageTool", "format", "-t", "AAAAAAAAQACAAAAAAAAAAA", "-c", config))
		if code, err := format.WaitExit(waitTimeout); err != nil || code != 0 {
			tb.Fatalf("format %s: exit status %d, %v\n%s", p.DataDir, code, err, format.Tail(2000))
		}
	}
	return Java(k.JVM, jars, p.Log, "kafka.Kafka", config)
}

func (k Kafka) properties(tb testing.TB, p rig.Place) []string {
	listeners, replicas := "PLAINTEXT://"+p.Addr, len(p.Members)
	lines := []string{"log.dirs=" + p.DataDir, "auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0",
		fmt.Sprint("default.replication.factor=", replicas), fmt.Sprint("offsets.topic.replication.factor=", replicas),
		fmt.Sprint("transaction.state.log.replication.factor=", replicas), "transaction.state.log.min.isr=1",
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
		"log.cleaner.dedupe.buffer.size=4194304", "log.cleaner.backoff.ms=1000"}
	if k.Secured != "" {
		listeners += ",SASL_SSL://" + k.Secured
		lines = append(lines, rig.Secure(tb, k.Secured)...)
		lines = append(lines, "sasl.enabled.mechanisms=SCRAM-SHA-512", "super.users=User:ANONYMOUS",
			"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	}
	lines = append(lines, "advertised.listeners="+listeners)
	if k.zooKeeper != "" {
		return slices.Concat(lines, []string{fmt.Sprint("broker.id=", p.ID), "listeners=" + listeners, "zookeeper.connect=" + k.zooKeeper,
			fmt.Sprint("zookeeper.session.timeout.ms=", ZooKeeperSession.Milliseconds()), "zookeeper.connection.timeout.ms=120000"}, k.Set)
	}
	if replicas > 1 { // Short timeouts let the other brokers take over quickly after a kill.
		lines = append(lines, "broker.heartbeat.interval.ms=500", "broker.session.timeout.ms=4000")
	}
	roles := "broker"
	if p.ID == 1 {
		roles, listeners = "broker,controller", listeners+",CONTROLLER://"+p.Admin
	}
	return slices.Concat(lines, []string{fmt.Sprint("node.id=", p.ID), "process.roles=" + roles, "listeners=" + listeners,
		"controller.quorum.voters=1@" + p.Members[0].Admin, "controller.listener.names=CONTROLLER",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL",
		"initial.broker.registration.timeout.ms=240000"}, k.Set)
}

// ZooKeeperSession is the ZooKeeper session timeout, for which a killed broker stays registered. A broker that
// restarts sooner fails to start.
const ZooKeeperSession = 4 * time.Second

func startZooKeeper(tb testing.TB, r Release) (addr string) {
	tb.Helper()
	dir, port := rig.TempDir(tb), rig.FreePort(tb)
	config := WriteProperties(tb, dir, []string{"dataDir=" + dir, "clientPortAddress=127.0.0.1", fmt.Sprint("clientPort=", port),
		"tickTime=500", "admin.enableServer=false"})
	Run(tb, Java(append(slices.Clone(Small), "-Dzookeeper.jmx.log4j.disable=true"), r.Classpath(tb), filepath.Join(dir, "zookeeper.log"),
		"org.apache.zookeeper.server.ZooKeeperServerMain", config))
	return fmt.Sprint("127.0.0.1:", port)
}

// Run starts a process that is killed when the test ends.
func Run(tb testing.TB, c rig.Command) *rig.Process {
	tb.Helper()
	proc, err := rig.Start(c)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(proc.Kill)
	return proc
}

// WriteProperties writes `lines` to a Java properties file in dir, and returns the file's path. If a key appears
// twice, the later line wins.
func WriteProperties(tb testing.TB, dir string, lines []string) string {
	tb.Helper()
	path := filepath.Join(dir, "java.properties")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		tb.Fatal(err)
	}
	return path
}
