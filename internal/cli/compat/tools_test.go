package compat_test

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"holdfast/internal/cli"
	"holdfast/internal/cli/command"
	"holdfast/internal/cli/compat/scripts"
	"holdfast/tests/harness/brokertest"
)

func TestTopics_LifeOfOne(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{})
	s.run("kafka-topics $B --list").prints("\n")
	s.run("kafka-topics $B --create --topic orders --partitions 2 --config retention.ms=-1 --config cleanup.policy=compact").
		prints("Created topic orders.\n")
	s.run("kafka-topics -bootstrap-server=PLAINTEXT://$A -create -topic=orders-dead --replica-assignment 1").
		prints("Created topic orders-dead.\n")
	s.run("kafka-topics $B --create --topic orders").ends(1, "Error while executing topic command : Topic 'orders' already exists.\n")
	s.run("kafka-topics $B --create --topic orders --if-not-exists --partitions 9").prints("")
	s.run("kafka-topics $B --create --topic wide --replication-factor 3").ends(1, "InvalidReplicationFactorException")
	s.run("kafka-topics $B --alter --topic orders --partitions 3").prints("")
	s.run("kafka-topics $B --alter --topic orders --partitions 1").ends(1, "Error while executing topic command : ")
	described := s.run("kafka-topics $B --describe --topic orders --partition-size-limit-per-response 2").ends(0,
		"\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: cleanup.policy=compact,retention.ms=-1\n",
		"\tTopic: orders\tPartition: 2\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: \n")
	head, _, _ := strings.Cut(described.out, "\n")
	s.run("kafka-topics $B --describe --topics-with-overrides").prints(head + "\n")
	s.run("kafka-topics $B --describe --topic-id=" + strings.Fields(head)[3]).prints(described.out)
	s.run("kafka-topics $B --describe --under-replicated-partitions").prints("")
	s.run("kafka-topics $B --list --topic order,.*dead").prints("orders-dead\n")
	s.run("kafka-topics $B --delete --topic order").ends(1, "Topic 'order' does not exist as expected")
	s.run("kafka-topics $B --delete --topic order --if-exists").prints("")
	s.run("kafka-topics $B --delete --topic orders").prints("")
	s.run("kafka-topics $B --list").prints("orders-dead\n")
}

func TestHealthChecks(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{})
	s.run("kafka-broker-api-versions $B").ends(0, s.address+" (id: 1 rack: null isFenced: false) -> (\n\tProduce(0): 0 to ",
		"\tShareFetch(78): 1 to 2 [usable: 2],\n", "\tStreamsGroupHeartbeat(88): 0 to 1 [usable: 1],\n",
		"\tAddRaftVoter(80): UNSUPPORTED,\n", "\n)\n")
	m, err := s.Admin.BrokerMetadata(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.run("kafka-cluster cluster-id -b $A").prints("Cluster ID: " + m.Cluster + "\n")
	s.run("cub kafka-ready -b $A 1 120").prints("")
	s.run("cub kafka-ready 1 120 -c " + s.file("bootstrap.servers="+s.address)).prints("")
	s.run("cub zk-ready $A/kafka 120").prints("")
	s.run("dub wait " + strings.Replace(s.address, ":", " ", 1) + " 120").prints("")
	s.run("cub kafka-ready 2 1 -b $A").ends(1, "timed out")
}

// flakyProxy starts a proxy to `broker` that closes the first `drops` connections, like a container's port proxy
// while the broker starts. It returns the proxy's address and a count of all connections.
func flakyProxy(t *testing.T, broker string, drops int64) (address string, count *atomic.Int64) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	count = new(atomic.Int64)
	pipe := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		to.Close()
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			if count.Add(1) <= drops {
				conn.Close()
			} else if behind, err := net.Dial("tcp", broker); err == nil {
				go pipe(conn, behind)
				go pipe(behind, conn)
			}
		}
	}()
	return l.Addr().String(), count
}

func TestTools_WaitForABrokerThatStarts(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{}).typing("early\n")
	for _, c := range [][2]string{
		{"cub kafka-ready -b $A 1 120", ""},
		{"kafka-topics $B --create --topic t", "Created topic t.\n"},
		{"kafka-console-producer $B --topic t", ""},
		{"kafka-console-consumer $B --topic t --from-beginning --max-messages 1", "early\n"},
	} {
		s.address, _ = flakyProxy(t, s.Addresses[0], 3)
		s.run(c[0]).prints(c[1])
	}
}

func TestTools_GiveUpOnABrokerThatNeverComes(t *testing.T) {
	t.Parallel()
	s := script{t: t}
	s.address, _ = flakyProxy(t, "", 1<<62)
	s.run("kafka-topics $B --list --command-config "+s.file("default.api.timeout.ms=200")).
		ends(1, "Error while executing topic command : Timed out waiting for a node assignment. Call: listTopics\n")
	s.run("kafka-broker-api-versions $B").ends(1, "METADATA failed")
	s.typing("lost\n").run("kafka-console-producer $B --topic t --max-block-ms 200").ends(1, "stopped at line 1", "TimeoutException")
	s.typing("").run("kafka-console-producer $B --topic t").prints("")
	s.run("kafka-console-consumer $B --topic t --timeout-ms 200").prints("").ends(0, "TimeoutException", "Processed a total of 0 messages")
}

func TestTools_GiveUpOnABrokerThatIsSilent(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := script{t: t, address: l.Addr().String()}
	s.run("cub kafka-ready -b $A 1 1").ends(1, "timed out after 1s: no answer")
	s.signals = make(chan os.Signal, 1)
	s.signals <- os.Interrupt
	s.run("kafka-console-consumer $B --topic t").ends(130)
}

func TestTools_RefuseBeforeTheyConnect(t *testing.T) {
	t.Parallel()
	s := script{t: t}.typing("never\n")
	var connections *atomic.Int64
	s.address, connections = flakyProxy(t, "", 1<<62)
	const producer, consumer = "kafka-console-producer $B --topic t ", "kafka-console-consumer $B --topic t "
	for line, why := range map[string]string{
		"kafka-topics --zookeeper $A --list":                            "Holdfast has no ZooKeeper",
		"kafka-topics $B --create --topic t --retention 1":              "retention is not a recognized option",
		"kafka-topics $B --create --delete --topic t":                   "exactly one action",
		"kafka-topics $B --delete":                                      "missing required argument --topic",
		"kafka-topics $B --delete --topic a)|(b":                        "invalid regex",
		"kafka-topics $B --list --config a=b":                           "--list cannot be used with --config",
		"kafka-topics $B --create --topic t --config retention.ms":      "key=val",
		"kafka-topics $B --create --topic t --partitions 0":             "greater than 0",
		"kafka-topics $B --create --topic t --replication-factor 65537": "between 1 and 32767",
		"kafka-topics $B --alter --topic t --config retention.ms=1":     "holdfast topic alter",
		"kafka-topics --bootstrap-server kafka --list":                  "expected HOST:PORT",
		"kafka-topics --help":                                           "--if-not-exists",
		producer + "--producer-property transactional.id=a":             "transactional.id",
		producer + "--producer-property partitioner.class=com.Mine":     "partitioner.class",
		producer + "--producer-property security.protocol=SASL_SSL":     "needs a user and a password",
		producer + "--request-required-acks 2":                          "acks",
		producer + "--line-reader com.Mine":                             "--line-reader",
		producer + "--property parse.key=true":                          "no key separator",
		consumer + "--formatter io.AvroMessageFormatter":                "--formatter",
		consumer + "--value-deserializer com.Mine":                      "value.deserializer",
		consumer + "--isolation-level committed":                        "isolation.level",
		consumer + "--group a --consumer-property group.id=b":           "must match",
		consumer + "--offset 1":                                         "--partition",
		consumer + "--whitelist t":                                      "exactly one of",
	} {
		s.run(line).ends(1, why)
	}
	s.run("cub kafka-ready -z $A 1 20").ends(2, "-b HOST:PORT")
	s.run("cub kafka-ready -b $A 1").ends(2, "usage")
	if n := connections.Load(); n > 0 {
		t.Errorf("%d connections were made", n)
	}
}

func TestConsole_RecordsComeBackAsTheyWent(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{})
	s.typing("a\r\n\n\x1b\xff").run("kafka-console-producer --broker-list $A --topic plain --property colour=red").
		prints("").ends(0, "no effect here: colour")
	s.run("kafka-console-consumer $B --whitelist pl.in --from-beginning --max-messages 3").prints("a\n\n\x1b\xff\n").
		ends(0, "Processed a total of 3 messages")
	s.run("kafka-console-consumer $B --topic plain --partition 0 --offset 2 --max-messages 1").prints("\x1b\xff\n")

	s.typing("h:1,i:-\tk=v=w\n-\t-=-\nh:\t=\n").run("kafka-console-producer $B --topic full --compression-codec --sync " +
		"--reader-property parse.key=true --property key.separator== --property parse.headers=true --property null.marker=-").prints("")
	s.run("kafka-console-consumer $B --topic full --from-beginning --max-messages 3 --property key.separator=| --formatter-config " +
		s.file("print.key=true\nprint.headers=true\nprint.offset=true\nprint.partition=true\nkey.separator=overruled")).
		prints("Partition:0|Offset:0|h:1,i:null|k|v=w\nPartition:0|Offset:1|NO_HEADERS|null|null\nPartition:0|Offset:2|h:||\n")
}

func TestProducer_FailsUnlessEverythingIsAcknowledged(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{})
	s.run("kafka-topics $B --create --topic small --config max.message.bytes=2000").ends(0)
	many := strings.Repeat("a line that fits\n", 1000)
	s.typing(many+strings.Repeat("x", 3000)+"\nafter\n").run("kafka-console-producer $B --topic small").
		ends(1, "1 of 1002 records were not acknowledged")
	s.typing("k\tbefore\nno key\nk\tnever\n").run("kafka-console-producer $B --topic small --property parse.key=true").
		ends(1, "stopped at line 2")
	s.typing(strings.Repeat("x", 2<<20)).run("kafka-console-producer $B --topic small").ends(1, "longer than max.request.size")
	s.typing("last").run("kafka-console-producer $B --topic small").prints("")
	s.run("kafka-console-consumer $B --topic small --from-beginning --max-messages 1003").prints(many + "after\nbefore\nlast\n")

	s.run("kafka-topics $B --create --topic keyed --config cleanup.policy=compact").ends(0)
	s.typing("no key\n").run("kafka-console-producer $B --topic keyed").ends(1, "1 of 1 record was not acknowledged")
}

func TestConsumer_CommitsOnlyWhatItHasWrittenOut(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{})
	const consumer = "kafka-console-consumer $B --topic t --group g --from-beginning "
	s.typing("one\n\x00\x00\x01\x00\nthree\nfour\n").run("kafka-console-producer $B --topic t").prints("")
	broken := s
	broken.out = writerFunc(func([]byte) (int, error) { return 0, syscall.EPIPE })
	broken.run(consumer).ends(0, "unable to write to standard out", "Processed a total of 0 messages")
	s.run(consumer + "--max-messages 1").prints("one\n")
	s.run(consumer+"--value-deserializer org.apache.kafka.common.serialization.IntegerDeserializer").ends(1, "256\n", "offset 2 of t-0")
	s.run(consumer + "--max-messages 1 --consumer-property enable.auto.commit=false").prints("three\n")

	stopped := s
	stopped.signals = make(chan os.Signal, 2)
	var out []byte
	stopped.out = writerFunc(func(p []byte) (int, error) {
		if out = append(out, p...); string(out) == "three\nfour\n" {
			stopped.signals <- syscall.SIGTERM
		}
		return len(p), nil
	})
	stopped.run(consumer).ends(143, "Processed a total of 2 messages")
	s.typing("five\n").run("kafka-console-producer $B --topic t").prints("")
	s.run(consumer + "--max-messages 1").prints("five\n")
}

func TestConsumer_ANewGroupKeepsItsPlaceAtTheEnd(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{})
	s.typing("old\n").run("kafka-console-producer $B --topic t").prints("")
	s.signals = make(chan os.Signal, 1)
	ended := make(chan result, 1)
	go func() { ended <- s.run("kafka-console-consumer $B --topic t --group g") }()
	s.Await("the group has an offset", func() bool {
		committed, _ := s.Admin.FetchOffsets(t.Context(), "g")
		at, _ := committed.Lookup("t", 0)
		return at.At == 1
	})
	s.signals <- os.Interrupt
	(<-ended).ends(130, "Processed a total of 0 messages")
	s.typing("new\n").run("kafka-console-producer $B --topic t").prints("")
	s.run("kafka-console-consumer $B --topic t --group g --max-messages 1").prints("new\n")
	s.run("kafka-console-consumer $B --topic t --group h --consumer-property auto.offset.reset=none").prints("").ends(0, "has no offset")
}

func TestTools_HaveOnlyTheLoginThatTheyAreGiven(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{Secure: true})
	s.AddUser("ann")
	login := func(user, password string) string {
		return " --command-config " + s.file("security.protocol=SASL_PLAINTEXT\nsasl.mechanism="+
			map[string]string{"admin": "PLAIN", "ann": "SCRAM-SHA-256"}[user]+"\nsasl.jaas.config=org.apache.kafka.common.security."+
			`scram.ScramLoginModule required username="`+user+`" password="`+password+`";`)
	}
	admin, ann := login("admin", brokertest.Password), login("ann", brokertest.Password)
	s.run("kafka-topics $B --create --topic t" + admin).prints("Created topic t.\n")
	s.typing("secret\n").run("kafka-console-producer $B --topic t" + admin).prints("")
	s.run("kafka-console-consumer $B --topic t --from-beginning --max-messages 1" + admin).prints("secret\n")
	s.run("kafka-topics $B --list"+login("admin", "wrong")).ends(1, "SaslAuthenticationException")

	s.env = []string{"KAFKA_OPTS=-Djava.security.auth.login.config=" +
		s.file(`KafkaClient { a.PlainLoginModule required username="admin" password="`+brokertest.Password+`"; };`)}
	s.run("kafka-topics $B --list --exclude-internal --command-config " + s.file("security.protocol=SASL_PLAINTEXT")).prints("t\n")
	s.run("kafka-topics $B --list" + ann).prints("\n")

	s.env = []string{"HOLDFAST_BROKER_SECRET_FILE=" + filepath.Join(filepath.Dir(s.Dir(0)), "secret"),
		"HOLDFAST_COMMAND_CONFIG=" + strings.Fields(admin)[1], "HOLDFAST_CLIENT_SASL_USERNAME=admin"}
	s.run("kafka-broker-api-versions $B").ends(1)
	s.run("kafka-topics $B --list" + ann).prints("\n")
	s.run("kafka-topics $B --create --topic u"+ann).ends(1, "TopicAuthorizationException")
	s.typing("no\n").run("kafka-console-producer $B --topic t"+ann).ends(1, "TopicAuthorizationException")
	s.run("kafka-console-consumer $B --topic t --from-beginning"+ann).prints("").ends(0, "AuthorizationException")
}

func TestStorage_TouchesNothing(t *testing.T) {
	s := script{t: t}
	id := s.run("kafka-storage random-uuid").ends(0).out
	if !regexp.MustCompile(`^\w[\w-]{21}\n$`).MatchString(id) || id == s.run("kafka-storage random-uuid").out {
		t.Errorf("%q is no new id", id)
	}
	data := filepath.Join(t.TempDir(), "data")
	format := "kafka-storage format --ignore-formatted --standalone -t " + id + " -c " + s.file("log.dirs="+data)
	s.run(format).prints("")
	s.run(format+" --add-scram SCRAM-SHA-256=[name=a,password=b]").ends(1, "holdfast user create")
	if _, err := os.Stat(data); !os.IsNotExist(err) {
		t.Errorf("the data directory: %v", err)
	}
}

func TestScripts_EachWorksOrNamesCommandsThatExist(t *testing.T) {
	root := cli.Commands(cli.Program{Streams: command.Streams{Out: io.Discard}})
	named := regexp.MustCompile(`(?m)^ +holdfast (.*)$`)
	for _, name := range slices.Concat(scripts.Kafka(), scripts.Confluent()) {
		r := script{t: t}.run(name)
		if r.status == 0 || r.out != "" || strings.Contains(r.err, "none of Kafka's tools") {
			t.Errorf("%s: status %d\n%s%s", name, r.status, r.out, r.err)
		}
		found := named.FindAllStringSubmatch(r.err, -1)
		if instead, _ := scripts.Instead(name); len(found) < len(instead) {
			t.Errorf("%s does not name %q\n%s", name, instead, r.err)
		}
		for _, words := range found {
			path, flag, _ := strings.Cut(words[1], " --")
			flag, _, _ = strings.Cut(flag, " ")
			c, _, err := root.Find(strings.Fields(path))
			if err != nil || c.CommandPath() != "holdfast "+path || flag != "" && c.Flags().Lookup(flag) == nil {
				t.Errorf("%s names holdfast %s, which does not exist", name, words[1])
			}
		}
	}
}
