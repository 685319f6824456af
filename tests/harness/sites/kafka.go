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

// Release is one of Apache Kafka.
type Release string

// The releases that mirrors are tried with.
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

// Classpath fetches the jars at the first call on a machine.
func (r Release) Classpath(tb testing.TB) string {
	tb.Helper()
	return rig.KafkaOf(tb, map[Release][]byte{Kafka44: artifacts44, Kafka28: artifacts28}[r])
}

// The flags of a JVM.
var (
	// Small starts quickly and leaves the machine to others.
	Small = []string{"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx384m"}
	// Measured is what Kafka's own start scripts use.
	Measured = []string{"-Xms1g", "-Xmx1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
		"-XX:+ExplicitGCInvokesConcurrent"}
)

// Java runs a main class that logs only warnings.
func Java(flags []string, classpath, log string, classAndArgs ...string) rig.Command {
	common := []string{"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classpath}
	return rig.Command{Path: "java", Args: slices.Concat(flags, common, classAndArgs), Log: log}
}

// Kafka says what kind of cluster NewKafka makes. Every broker has a replica of everything.
type Kafka struct {
	Release Release
	Brokers int      // 0 is 1. The first is the only controller
	JVM     []string // none: Small
	// Secured is the address of one more listener of a single broker, with TLS and SCRAM-SHA-512. The cluster then has ACLs, and
	// clients of the plain listener may do everything.
	Secured string
	Set     []string // key=value

	zooKeeper string
}

// NewKafka starts ZooKeeper where the release needs it, but no broker yet.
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

// Command implements rig.Target. It formats a new directory first.
func (k Kafka) Command(tb testing.TB, p rig.Place) rig.Command {
	tb.Helper()
	jars, config := k.Release.Classpath(tb), WriteProperties(tb, filepath.Dir(p.Log), k.properties(tb, p))
	if _, err := os.Stat(p.DataDir); err != nil && k.zooKeeper == "" {
		format := Run(tb, Java(Small, jars, p.Log, "kafka.tools.StorageTool", "format", "-t", "AAAAAAAAQACAAAAAAAAAAA", "-c", config))
		if code, err := format.WaitExit(patience); err != nil || code != 0 {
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
	if replicas > 1 { // the others take over soon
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

// ZooKeeperSession is how long a broker that was killed stays registered. One that starts sooner gives up.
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

// Run starts a program that ends with the test.
func Run(tb testing.TB, c rig.Command) *rig.Process {
	tb.Helper()
	proc, err := rig.Start(c)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(proc.Kill)
	return proc
}

// WriteProperties returns the path of the file. Of two lines with one key, the later counts.
func WriteProperties(tb testing.TB, dir string, lines []string) string {
	tb.Helper()
	path := filepath.Join(dir, "java.properties")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		tb.Fatal(err)
	}
	return path
}
