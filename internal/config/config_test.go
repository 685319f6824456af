package config_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"holdfast/internal/config"
)

func load(t *testing.T, s config.Sources) (*config.Broker, []config.Warning) {
	t.Helper()
	b, w, err := config.Load(s)
	if err != nil {
		t.Fatal(err)
	}
	return b, w
}

func set(pairs ...string) []config.Setting {
	var list []config.Setting
	for _, p := range pairs {
		k, v, _ := strings.Cut(p, "=")
		list = append(list, config.Setting{Key: k, Value: v, Origin: "test"})
	}
	return list
}

// Every row keeps to its own rule, has a sentence, and appears once.
func TestTables_EveryRowIsSound(t *testing.T) {
	for what, keys := range map[string][]config.Key{"topic": config.TopicKeys(), "broker": config.BrokerKeys()} {
		seen := map[string]bool{}
		for _, k := range keys {
			if seen[k.Name] {
				t.Errorf("%s setting %s has two rows", what, k.Name)
			}
			seen[k.Name] = true
			if !strings.HasSuffix(k.Doc, ".") || strings.Contains(k.Doc, "  ") {
				t.Errorf("%s setting %s: documentation is not a sentence: %q", what, k.Name, k.Doc)
			}
			if k.NoDefault || k.Derived != "" {
				if k.Default != "" {
					t.Errorf("%s setting %s has no default and has %q", what, k.Name, k.Default)
				}
				continue
			}
			if _, err := k.Parse(k.Default); err != nil {
				t.Errorf("%s setting %s: its default is refused: %v", what, k.Name, err)
			}
		}
	}
}

// Apache Kafka's TopicConfig has 38 settings; two more throttle replicas.
func TestTopicTable_HasEverySettingOfKafka(t *testing.T) {
	kafkas := `segment.bytes segment.ms segment.jitter.ms segment.index.bytes flush.messages flush.ms retention.bytes retention.ms
		remote.storage.enable local.retention.ms local.retention.bytes remote.log.copy.disable remote.log.delete.on.disable max.message.bytes
		index.interval.bytes file.delete.delay.ms delete.retention.ms min.compaction.lag.ms max.compaction.lag.ms min.cleanable.dirty.ratio
		cleanup.policy unclean.leader.election.enable min.insync.replicas compression.type compression.gzip.level compression.lz4.level
		compression.zstd.level preallocate message.format.version message.timestamp.type message.timestamp.difference.max.ms
		message.timestamp.before.max.ms message.timestamp.after.max.ms message.downconversion.enable
		leader.replication.throttled.replicas follower.replication.throttled.replicas errors.deadletterqueue.group.enable
		max.decompressed.message.bytes remote.copy.lag.bytes remote.copy.lag.ms`
	names := strings.Fields(kafkas)
	if len(names) != 38+2 {
		t.Fatalf("the list has %d names", len(names))
	}
	for _, name := range names {
		if _, ok := config.TopicKey(name); !ok {
			t.Errorf("topic setting %s is missing", name)
		}
	}
	if got := len(config.TopicKeys()); got != len(names)+15 {
		t.Errorf("there are %d topic settings, want Kafka's and acks.policy, archive.enable, balance.continuous.exclude, durability, "+
			"leader.racks, the two of retention.groups and the eight of schema id validation", got)
	}
}

func TestBrokerTable_NothingOverTheWireNamesAPlace(t *testing.T) {
	for _, k := range config.BrokerKeys() {
		if !k.Dynamic || k.Type == config.Int || k.Type == config.Long { // A number names no place.
			continue
		}
		if k.Type == config.Class || k.Sensitive {
			t.Errorf("%s can be changed over the wire", k.Name)
		}
		for _, word := range []string{"dir", "path", "file", "class", "listener", "url", "server", "voters", "location"} {
			for _, part := range strings.Split(k.Name, ".") {
				if part == word || part == word+"s" {
					if k.Name != "controller.voters" { // node ids
						t.Errorf("%s can be changed over the wire and may name a place", k.Name)
					}
				}
			}
		}
	}
}

func TestResolveTopic_Defaults(t *testing.T) {
	got, err := config.ResolveTopic(config.Default(), nil)
	if err != nil {
		t.Fatal(err)
	}
	want := config.Topic{
		Tiering: config.Tiering{LocalMs: -2, LocalBytes: -2},
		Delete:  true, MaxCompactionLagMs: 1<<63 - 1, DeleteRetentionMs: 86400000, MinDirtyRatio: 0.5,
		SegmentBytes: 1 << 30, SegmentMs: 604_800_000, RetentionMs: 604_800_000, RetentionBytes: -1, GroupsMaxMs: -1,
		FileDeleteDelay: time.Minute, IndexIntervalBytes: 4096, SegmentIndexBytes: 10 << 20, MaxMessageBytes: 1_048_588,
		TimestampBeforeMax: config.Unbounded, TimestampAfterMax: time.Hour, CompressionType: config.CompressionProducer,
	}
	if got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if config.Unbounded != math.MaxInt64 {
		t.Error("Unbounded is not the largest duration")
	}
}

func TestTopic_MinISRIsDerivedUntilItIsSet(t *testing.T) {
	for factor, want := range map[int]int{1: 1, 2: 2, 3: 2, 4: 3, 5: 3} {
		if got := (config.Topic{}).EffectiveMinISR(factor); got != want {
			t.Errorf("factor %d: min ISR %d, want %d", factor, got, want)
		}
	}
	set := config.Topic{MinISR: 3}
	if got := set.EffectiveMinISR(2); got != 3 {
		t.Errorf("an explicit min ISR is bounded to %d", got)
	}
	if set.CheckReplication(2) == nil || set.CheckReplication(3) != nil {
		t.Error("min ISR 3 must be refused with factor 2 and accepted with 3")
	}
	b, _, err := config.Load(config.Sources{File: []config.Setting{{Key: "min.insync.replicas", Value: "2"}}})
	if err != nil {
		t.Fatal(err)
	}
	byDefault, err := config.ResolveTopic(b, nil)
	if err != nil || byDefault.EffectiveMinISR(1) != 1 || byDefault.EffectiveMinISR(3) != 2 || byDefault.CheckReplication(1) != nil {
		t.Errorf("a default is not bounded by a topic's copies: %+v %v", byDefault, err)
	}
	own, err := config.ResolveTopic(b, map[string]string{"min.insync.replicas": "2"})
	if err != nil || own.EffectiveMinISR(1) != 2 || own.CheckReplication(1) == nil {
		t.Errorf("what was set on the topic is not literal: %+v %v", own, err)
	}
	for factor, want := range map[int]string{1: "1", 3: "2"} {
		for _, d := range b.DescribeTopic(nil, factor) {
			if d.Key.Name == "min.insync.replicas" && (d.Value == nil || *d.Value != want) {
				t.Errorf("a topic of %d copies is described with another value than %s", factor, want)
			}
		}
	}
}

func TestResolveTopic_BrokerSynonymsInKafkasOrder(t *testing.T) {
	for _, c := range []struct {
		file []string
		want int64
	}{
		{nil, 604_800_000},
		{[]string{"log.retention.hours=2"}, 7_200_000},
		{[]string{"log.retention.hours=2", "log.retention.minutes=3"}, 180_000},
		{[]string{"log.retention.ms=5", "log.retention.hours=2", "log.retention.minutes=3"}, 5},
		{[]string{"log.retention.hours=-1"}, -1},
		{[]string{"log.retention.hours=2147483647"}, 2147483647 * 3_600_000},
	} {
		b, _ := load(t, config.Sources{File: set(c.file...)})
		got, err := config.ResolveTopic(b, nil)
		if err != nil || got.RetentionMs != c.want {
			t.Errorf("%v: retention %d (%v), want %d", c.file, got.RetentionMs, err, c.want)
		}
		got, err = config.ResolveTopic(b, map[string]string{"retention.ms": "77"})
		if err != nil || got.RetentionMs != 77 {
			t.Errorf("%v: the topic's own retention is %d (%v)", c.file, got.RetentionMs, err)
		}
	}
}

func TestValidateTopic_RefusesInPlainWords(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{"retention.ms", "-2", "at least -1"},
		{"retention.ms", "soon", "whole number"},
		{"segment.bytes", "3000000000", "whole number from -2147483648 to 2147483647"},
		{"segment.bytes", "100", "at least 1024"},
		{"cleanup.policy", "delete,shred", "one of delete, compact"},
		{"min.insync.replicas", "0", "at least 1"},
		{"compression.gzip.level", "0", "from 1 to 9"},
		{"compression.type", "brotli", "one of producer"},
		{"durability", "none", "one of fsync, page-cache"},
		{"acks.policy", "1", "one of upgrade"},
		{"preallocate", "yes", "true or false"},
		{"min.cleanable.dirty.ratio", "1.5", "from 0 to 1"},
		{"min.cleanable.dirty.ratio", "NaN", "a number"},
		{"local.retention.ms", "-3", "at least -2"},
		{"leader.replication.throttled.replicas", "0:1,x", "partition:broker"},
		{"min.compaction.lag.ms", maxLong, ""},
		{"retention.mss", "1", "did you mean retention.ms?"},
		{"log.retention.ms", "1", "for a topic it is called retention.ms"},
		{"zzzzzz", "1", "unknown topic setting"},
	} {
		err := config.ValidateTopic(map[string]string{c.key: c.value})
		if c.want == "" {
			if err != nil {
				t.Errorf("%s=%s: %v", c.key, c.value, err)
			}
			continue
		}
		var refusal *config.ValueError
		if !errors.As(err, &refusal) || !strings.Contains(refusal.Cause, c.want) || refusal.Key != c.key {
			t.Errorf("%s=%s: %v, want %q", c.key, c.value, err, c.want)
		}
	}
	err := config.ValidateTopic(map[string]string{"min.compaction.lag.ms": "10", "max.compaction.lag.ms": "5"})
	if err == nil {
		t.Error("a smallest lag above the largest is accepted")
	}
}

const maxLong = "9223372036854775807"

func TestLoad_FlagsOverEnvironmentOverFile(t *testing.T) {
	s := config.Sources{
		File:  set("num.partitions=2", "log.segment.bytes=2048", "log.segment.bytes=4096", "node.id=7", "max.connections=5"),
		Env:   []string{"KAFKA_NUM_PARTITIONS=3", "KAFKA_LOG_SEGMENT_BYTES=8192", "HOLDFAST_LOG_SEGMENT_BYTES=16384", "KAFKA_HEAP_OPTS=-Xmx1g", "HOLDFAST_BROKERS=x:1", "HOLDFAST_PROFILE=p", "HOLDFAST_ADMIN=x:2", "KAFKA_PORT_9092_TCP=tcp://1", "CLUSTER_ID=4L6g3nShT-eMCtK--X86sw"},
		Flags: set("num.partitions=4"),
	}
	b, warnings := load(t, s)
	topic, err := config.ResolveTopic(b, nil)
	if err != nil {
		t.Fatal(err)
	}
	if b.Partitions != 4 || topic.SegmentBytes != 16384 || b.NodeID != 7 || b.Connections != 5 || b.ClusterID != "4L6g3nShT-eMCtK--X86sw" {
		t.Errorf("partitions %d, segment %d, node %d, connections %d, cluster %s", b.Partitions, topic.SegmentBytes, b.NodeID, b.Connections, b.ClusterID)
	}
	if topic.RetentionMs != 604_800_000 || b.RequestBytesMax != 104857600 {
		t.Error("setting one key moved the default of another")
	}
	if len(warnings) != 0 {
		t.Errorf("warnings: %v", warnings)
	}
}

func TestFromEnv_NamesAsKafkasImageHasThem(t *testing.T) {
	got := config.FromEnv([]string{"KAFKA_A_B__C___D=1", "HOLDFAST_ACKS_POLICY=warn", "PATH=/bin", "KAFKA_=", "KAFKA_VERSION=4", "HOLDFAST_SERVICE_HOST=x"})
	want := []config.Setting{{Key: "a.b_c-d", Value: "1", Origin: "KAFKA_A_B__C___D"}, {Key: "acks.policy", Value: "warn", Origin: "HOLDFAST_ACKS_POLICY"}}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestClassify_SaysWhatIsInThePlace(t *testing.T) {
	for key, want := range map[string]string{
		"port": "use listeners=", "host.name": "use listeners=", "advertised.host.name": "use advertised.listeners=", "advertised.port": "use advertised.listeners=",
		"replica.selector.class": "in-sync replica", "security.inter.broker.protocol": "broker.secret.file",
	} {
		if c := config.Classify(config.Setting{Key: key}); c.Fate == config.Accepted || !strings.Contains(c.Warning, want) {
			t.Errorf("%s: %+v, want %q", key, c, want)
		}
	}
}

func TestLoad_WarnsOnceWithTheNearestName(t *testing.T) {
	_, warnings := load(t, config.Sources{File: set("num.partitons=2", "num.partitons=3", "num.io.threads=8",
		"socket.request.max.bytes=209715200", "retention.ms=5", "delegation.token.secret.key=hush", "quite.another.thing=1")})
	var text []string
	for _, w := range warnings {
		text = append(text, w.String())
	}
	all := strings.Join(text, "\n")
	for _, want := range []string{"did you mean num.partitions?", "goroutines, not thread pools",
		"socket.request.max.bytes: more than 104857600 counts as 104857600", "the broker's default for it is called log.retention.ms",
		"quite.another.thing: unknown setting, ignored"} {
		if strings.Count(all, want) != 1 {
			t.Errorf("want %q once in:\n%s", want, all)
		}
	}
	if len(warnings) != 6 || strings.Contains(all, "hush") {
		t.Errorf("%d warnings:\n%s", len(warnings), all)
	}
}

func TestLoad_RefusesWhatItCannotKeep(t *testing.T) {
	for _, c := range []struct{ setting, want string }{
		{"log.dirs=/a,/b", "a broker has only one"},
		{"process.roles=broker", "list them in bootstrap"},
		{"process.roles=zookeeper", "unknown role"},
		{"controller.voters=1,2,3", "the whole cluster shares this list"},
		{"controller.voters=1,2", "expected 1, 3, 5 or 7"},
		{"controller.voters=1,2,2", "listed twice"},
		{"controller.voters=1,2,x", "not a node id"},
		{"authorizer.class.name=org.example.OpaAuthorizer",
			"only Kafka's org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
		{"controller.quorum.voters=1@a:1,2@b:1,3@c:1", "list the brokers of a cluster in bootstrap"},
		{"listeners=SASL_SSL://:9092", "needs a private key"},
		{"listeners=INSIDE://:9092", "INSIDE:PLAINTEXT"},
		{"listeners=PLAINTEXT://a:9092,PLAINTEXT://b:9093", "appears twice"},
		{"listeners=PLAINTEXT:9092", "NAME://HOST:PORT"},
		{"listeners=PLAINTEXT://host:99999", "not a port"},
		{"listeners=PLAINTEXT://::1:9092", "in brackets"},
		{"listeners=", "no listener"},
		{"advertised.listeners=PLAINTEXT://0.0.0.0:9092", "cannot connect to a wildcard"},
		{"advertised.listeners=OTHER://a:1", "no listener has that name"},
		{"inter.broker.listener.name=OTHER", "no listener has that name"},
		{"admin.listen=here", "has no port"},
		{"node.id=-3", "at least 0"},
		{"cluster.id=short", "22 characters"},
		{"log.retention.ms=x", "whole number"},
		{"default.replication.factor=0", "from 1"},
	} {
		_, _, err := config.Load(config.Sources{File: set(c.setting), Hostname: "box"})
		key, _, _ := strings.Cut(c.setting, "=")
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.setting, err, c.want)
		} else if key != "listeners" && !strings.HasPrefix(err.Error(), "test: "+key) {
			t.Errorf("%s: the error does not begin with place and name: %v", c.setting, err)
		}
	}
	_, _, err := config.Load(config.Sources{File: set("node.id=1", "broker.id=2")})
	if err == nil {
		t.Error("two node ids are accepted")
	}
}

// Kafka's lists of controllers say nothing that bootstrap does not say.
func TestLoad_KafkasControllersBesideBootstrap(t *testing.T) {
	for _, setting := range []string{"controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093", "controller.quorum.bootstrap.servers=a:9093,b:9093,c:9093"} {
		b, warnings := load(t, config.Sources{File: set(setting, "bootstrap=a:9092,b:9092,c:9092")})
		if len(b.Bootstrap) != 3 || len(warnings) != 1 || !strings.Contains(warnings[0].Text, "has no effect") {
			t.Errorf("%s: %v", setting, warnings)
		}
	}
}

func TestLoad_EveryRefusalIsReportedAtOnce(t *testing.T) {
	_, _, err := config.Load(config.Sources{File: set("log.segment.bytes=x", "max.connections=-1")})
	if err == nil || !strings.Contains(err.Error(), "log.segment.bytes") || !strings.Contains(err.Error(), "max.connections") {
		t.Errorf("got %v", err)
	}
}

// The file that Kafka ships for KRaft starts a broker.
func TestLoad_KafkasOwnServerProperties(t *testing.T) {
	data := `
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/var/lib/kafka
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
`
	settings, err := config.ParseProperties([]byte(data))
	if err != nil {
		t.Fatal(err)
	}
	b, warnings := load(t, config.Sources{File: settings, Hostname: "box"})
	if len(b.Listeners) != 1 || b.Listeners[0].String() != "PLAINTEXT://:9092" || b.Listeners[0].Advertised.String() != "localhost:9092" {
		t.Errorf("listeners %v", b.Listeners)
	}
	if b.DataDir != "/var/lib/kafka" || b.NodeID != 1 {
		t.Errorf("data directory %q, node %d", b.DataDir, b.NodeID)
	}
	for _, w := range warnings {
		if strings.Contains(w.Text, "unknown") {
			t.Errorf("%v", w)
		}
	}
}

func TestListeners_SeveralNamedOnes(t *testing.T) {
	b, _ := load(t, config.Sources{Hostname: "box", File: set(
		"listeners=inside://10.0.0.1:9092, OUTSIDE://[::]:9094,LOCAL://127.0.0.1:0",
		"advertised.listeners=OUTSIDE://kafka.example.org:443",
		"listener.security.protocol.map=INSIDE:PLAINTEXT,OUTSIDE:plaintext,LOCAL:PLAINTEXT",
		"inter.broker.listener.name=INSIDE")})
	var got []string
	for _, l := range b.Listeners {
		got = append(got, l.String()+"->"+l.Advertised.String())
	}
	want := "[INSIDE://10.0.0.1:9092->10.0.0.1:9092 OUTSIDE://[::]:9094->kafka.example.org:443 LOCAL://127.0.0.1:0->127.0.0.1:0]"
	if fmt.Sprint(got) != want {
		t.Errorf("got  %v\nwant %s", got, want)
	}
	if b.InterBrokerListener != "INSIDE" {
		t.Errorf("inter-broker listener %s", b.InterBrokerListener)
	}
	if !b.Listeners[1].Bind.Wildcard() || b.Listeners[0].Bind.Wildcard() || !b.Listeners[2].Bind.Loopback() {
		t.Error("wildcards and loopbacks are not told apart")
	}
}

func TestDescribeTopic_SourcesAndSynonyms(t *testing.T) {
	b, _ := load(t, config.Sources{File: set("log.retention.hours=1")})
	b = b.InForce(map[string]string{"log.retention.ms": "50"}, map[string]string{"log.retention.ms": "40"})
	if doubts := b.InvalidSettings(); len(doubts) > 0 {
		t.Fatal(doubts)
	}
	list := b.DescribeTopic(map[string]string{"retention.ms": "30", "message.format.version": "3.0"}, 5)
	find := func(name string) *config.Described {
		for i := range list {
			if list[i].Key.Name == name {
				return &list[i]
			}
		}
		return nil
	}
	var text []string
	for _, s := range find("retention.ms").Synonyms {
		text = append(text, fmt.Sprintf("%s=%s/%d", s.Name, *s.Value, s.Source))
	}
	want := "retention.ms=30/1 log.retention.ms=40/2 log.retention.ms=50/3 log.retention.hours=1/4 log.retention.hours=168/5"
	if got := strings.Join(text, " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if d := find("min.insync.replicas"); *d.Value != "3" || d.Source != config.SourceDefault {
		t.Errorf("derived min ISR: %s from %d", *d.Value, d.Source)
	}
	if find("message.format.version") == nil || find("message.timestamp.difference.max.ms") != nil {
		t.Error("a deprecated setting must be listed exactly where it is set")
	}
	// What is described is what holds.
	topic, err := config.ResolveTopic(b, nil)
	if err != nil || topic.RetentionMs != 40 {
		t.Errorf("retention %d (%v)", topic.RetentionMs, err)
	}
}

// In whatever layer a retention is set, the value described and the value in
// force are the same.
func TestDescribeTopic_AgreesWithResolveTopic(t *testing.T) {
	names := []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"}
	for mask := range 1 << 3 {
		var file []string
		for i, n := range names {
			if mask>>i&1 == 1 {
				file = append(file, fmt.Sprintf("%s=%d", n, i+11))
			}
		}
		b, _ := load(t, config.Sources{File: set(file...)})
		topic, err := config.ResolveTopic(b, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range b.DescribeTopic(nil, 1) {
			if d.Key.Name == "retention.ms" && *d.Value != fmt.Sprint(topic.RetentionMs) {
				t.Errorf("%v: described %s, in force %d", file, *d.Value, topic.RetentionMs)
			}
		}
	}
}

func TestDescribeBroker_DefaultsOfOurs(t *testing.T) {
	for _, d := range config.Default().DescribeBroker(2) {
		switch d.Key.Name {
		case "default.replication.factor":
			if *d.Value != "2" || d.ReadOnly {
				t.Errorf("default.replication.factor: %+v", d)
			}
		case "log.dirs":
			if d.Value != nil || !d.ReadOnly {
				t.Errorf("log.dirs: %+v", d)
			}
		}
	}
}

func TestDynamic_OnlyWhatMayChange(t *testing.T) {
	b := config.Default()
	if err := config.ValidateBroker(map[string]string{"log.dirs": "/etc"}); err == nil {
		t.Error("log.dirs was changed over the wire")
	}
	if err := config.ValidateBroker(map[string]string{"nonsense": "1"}); err == nil {
		t.Error("an unknown setting was accepted over the wire")
	}
	next := b.InForce(map[string]string{"acks.policy": "reject"}, nil)
	if doubts := next.InvalidSettings(); len(doubts) > 0 {
		t.Fatal(doubts)
	}
	topic, _ := config.ResolveTopic(next, nil)
	before, _ := config.ResolveTopic(b, nil)
	if topic.AcksPolicy != config.AcksReject || before.AcksPolicy != config.AcksUpgrade {
		t.Errorf("policy %v, before %v", topic.AcksPolicy, before.AcksPolicy)
	}
}

func TestCheck_NamesWhatCostsThePromise(t *testing.T) {
	for _, c := range []struct {
		file []string
		want string // verdicts in order
	}{
		{[]string{"unclean.leader.election.enable=true"}, "ignored unsafe"},
		{[]string{"unclean.leader.election.enable=false"}, "ignored"},
		{[]string{"min.insync.replicas=1"}, "unsafe"},
		{[]string{"min.insync.replicas=1", "default.replication.factor=1"}, "accepted unsafe"},
		{[]string{"min.insync.replicas=2", "default.replication.factor=3"}, "accepted accepted"},
		{[]string{"acks.policy=allow"}, "unsafe"},
		{[]string{"acks.policy=warn"}, "unsafe"},
		{[]string{"acks.policy=upgrade"}, "accepted"},
		{[]string{"acks.policy=reject"}, "accepted"},
		{[]string{"durability=page-cache"}, "unsafe"},
		{[]string{"durability=fsync"}, "accepted"},
		{[]string{"log.dirs=/tmp/kafka-logs"}, "unsafe"},
		{[]string{"log.dir=/dev/shm/x"}, "unsafe"},
		{[]string{"log.dirs=/var/lib/../../tmp"}, "unsafe"},
		{[]string{"log.dirs=/tmpfiles/kafka"}, "accepted"},
		{[]string{"log.dirs=/tmp/a,/b"}, "refused"},
		{[]string{"share.coordinator.state.topic.min.isr=1"}, "ignored unsafe"},
		{[]string{"transaction.state.log.min.isr=1"}, "ignored"},
		{[]string{"offsets.topic.replication.factor=1"}, "unsafe"},
		{[]string{"num.io.threads=8"}, "ignored"},
		{[]string{"num.io.threads=many"}, "refused"},
		{[]string{"socket.request.max.bytes=104857600"}, "accepted"},
		{[]string{"socket.request.max.bytes=104857601"}, "accepted"},
		{[]string{"socket.request.max.bytes=2000000000"}, "accepted"},
		{[]string{"sasl.enabled.mechanisms=PLAIN"}, "ignored"},
		{[]string{"sasl.kerberos.kinit.cmd=kinit"}, "ignored"},
		{[]string{"num.partitons=3"}, "unknown"},
		{[]string{"num.partitions=0"}, "refused"},
		{[]string{"acks.policy=allow", "acks.policy=upgrade"}, "accepted accepted"},
		{[]string{"listeners=CONTROLLER://:1", "controller.listener.names=CONTROLLER"}, "refused accepted"},
		{[]string{"listeners=9093", "log.dirs=/a,/b", "num.partitions=abc"}, "refused refused refused"},
	} {
		var got []string
		for _, f := range config.Check(set(c.file...)) {
			got = append(got, string(f.Verdict))
			if f.Verdict == config.VerdictUnsafe && len(f.Text) < 40 {
				t.Errorf("%v: the cost is not told: %q", c.file, f.Text)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%v: %v, want %s", c.file, got, c.want)
		}
	}
}

func TestCheck_ShowsNoSecret(t *testing.T) {
	for _, f := range config.Check(set("ssl.key.password=hush", "sasl.jaas.config=hush", "listener.name.a.sasl.jaas.config=hush", "my.secret=hush")) {
		if strings.Contains(fmt.Sprint(f), "hush") {
			t.Errorf("%+v", f)
		}
	}
}

// TestCleaner: whatever numbers earlier versions have accepted and ignored still start a broker.
func TestCleaner(t *testing.T) {
	var flags []config.Setting
	for key, value := range map[string]string{"threads": "-1", "dedupe.buffer.size": "0", "io.buffer.size": "-5",
		"io.buffer.load.factor": "7", "io.max.bytes.per.second": "0", "backoff.ms": "0"} {
		flags = append(flags, config.Setting{Key: "log.cleaner." + key, Value: value})
	}
	b, _, err := config.Load(config.Sources{Flags: flags})
	want := config.Cleaner{KeyMemory: 921, ReadBytes: 4096, BytesPerSecond: 1024, Backoff: 10 * time.Millisecond,
		ReplicaWait: 24 * time.Hour}
	if err != nil || b.Cleaner != want {
		t.Errorf("%+v, %v", b.Cleaner, err)
	}
}

func TestFetchSessions_FollowTheConnectionsUntilTheyAreSet(t *testing.T) {
	connections := config.Setting{Key: "max.connections", Value: "77"}
	for want, flags := range map[int][]config.Setting{10_000: nil, 77: {connections},
		0: {connections, {Key: "max.incremental.fetch.session.cache.slots", Value: "0"}}} {
		if b, _, err := config.Load(config.Sources{Flags: flags, Hostname: "h"}); err != nil || b.FetchSessions != want {
			t.Errorf("%v: want %d sessions: %v", flags, want, err)
		}
	}
}
