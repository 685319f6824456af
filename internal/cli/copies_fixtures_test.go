package cli_test

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/meta"
	"holdfast/tests/harness/brokertest"
)

// copyFixture is state that an application may depend on, and that a copy must therefore have too.
type copyFixture struct {
	// kinds names the kinds of records that the steps write: a metadata kind by its name, and a coordinator's by its constant.
	kinds string
	// steps are command lines. " <<< " is followed by the input.
	steps []string
}

const tenRecords = " <<< 1\n2\n3\n4\n5\n6\n7\n8\n9\n10"

// copyFixtures begins with the pause, so that no later fixture loses records.
var copyFixtures = []copyFixture{
	{"config stated-defaults stored-defaults", []string{"cluster config set deletion.paused=true"}},
	{"topic partition producer-ids group.keyOffset group.keyGroup txn.keyVersion", []string{
		"topic create orders bulky -p 1", "produce orders --transaction" + tenRecords, "consume orders -g billing -o start -n 4"}},
	{"", append([]string{"topic create sized -p 1 -c retention.bytes=1024 -c segment.bytes=1024"},
		slices.Repeat([]string{"produce sized <<< " + strings.Repeat("x", 600)}, 6)...)},
	{"topic-fate", []string{"topic create remade -p 1", "produce remade" + tenRecords, "consume remade -g remade -o start -n 10",
		"topic delete remade -y", "topic create remade -p 1", "produce remade" + tenRecords}},
	{"leader-epochs", []string{"topic create purged -p 1", "produce purged" + tenRecords, "consume purged -g purged -o start -n 10",
		"group seek ended --topic purged --to end -y", "topic delete purged --now -y",
		"topic create purged -p 1", "produce purged" + tenRecords}},
	{"added-partitions", []string{"topic create grown -p 1", "group seek grown --topic grown --to end -y",
		"topic add-partitions grown -n 1", "produce grown -p 1" + tenRecords}},
	{"", []string{"topic create halves -p 2", "produce halves -p 1" + tenRecords, "group seek halves --topic halves -p 0 --to end -y"}},
	{"group.keyMissed", []string{"topic create trimmed -p 1", "produce trimmed" + tenRecords, "consume trimmed -g late -o start -n 1",
		"topic trim trimmed -o 5 -y", "group seek late --topic trimmed --to start -y"}},
	{"sharegroup.keyGroup sharegroup.keyMember sharegroup.keyTopic sharegroup.keyState", []string{"topic create jobs -p 1",
		"produce jobs" + tenRecords, "group config set workers share.auto.offset.reset=earliest",
		"consume jobs --share-group workers -n 10", "produce jobs <<< 11\n12"}},
	{"", []string{"topic create strict -p 1 -c acks.policy=reject"}},
	{"access-rule credential quota", []string{"user create ann", "acl grant consumer ann --topic orders --group billing -y",
		"quota set producer_byte_rate=10MiB --user ann"}},
	{"schemastore.schemaKind schemastore.versionKind schemastore.useKind schemastore.settingsKind", []string{
		`schema register checked-value - --type avro <<< "int"`, "schema compatibility checked-value --set FULL",
		"topic create checked -p 1 -c confluent.value.schema.validation=true", "schema mode --set READONLY"}},
	{"removed-settings incident", []string{"topic create prices -p 1 -c cleanup.policy=compact", "produce prices -k tea" + tenRecords,
		"remove-settings prices", "topic create aged -p 1 -c retention.ms=-1", "produce aged" + tenRecords, "remove-settings aged"}},
	{"groupconsumer.keyGroup groupconsumer.keyProfile groupconsumer.keyAssignment", []string{"consume-with-kip-848 orders"}},
	{"archive manifest point tier", []string{"archive init", "topic create tiered -p 1 -c remote.storage.enable=true",
		"produce tiered" + tenRecords, "archive point"}},
}

// kindsWithoutFixture says why the other kinds of records need no fixture.
var kindsWithoutFixture = map[string]string{
	"they describe the cluster's own machines": "cluster feature-level broker departure balancing demotion " +
		"broken-links balance-spending",
	"they only change or end a record of another kind": "partition-change remove-topic remove-broker remove-access-rule " +
		"remove-credential empty-incident",
	"they record what an operator has read or asked":       "acceptance cut-off",
	"they are the state of a copy, which the test makes":   "link remove-link mirror omission loss-ranges restore",
	"they describe the objects in the cluster's own store": "remove-point retired walk flaw remove-flaw",
	"only older brokers write them":                        "group.keyOffsetOld",
	"an application sends them again when it joins a copy": "groupconsumer.keyTopology",
}

// coordinatorKinds reads the kinds of records from the constants in the coordinators' source, and returns their values.
func coordinatorKinds(t *testing.T) map[string]string {
	files, err := filepath.Glob("../coordinator/*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	kinds, set := map[string]string{}, token.NewFileSet()
	for _, name := range files {
		if !strings.HasSuffix(name, "codec.go") && filepath.Base(name) != "records.go" {
			continue
		}
		file, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		// Errors are expected, because the file is checked without its package and its imports.
		checked, _ := (&types.Config{Error: func(error) {}}).Check("", set, []*ast.File{file}, nil)
		for _, id := range checked.Scope().Names() {
			if c, is := checked.Scope().Lookup(id).(*types.Const); is && (strings.HasPrefix(id, "key") || strings.HasSuffix(id, "Kind")) {
				kinds[file.Name.Name+"."+id] = strings.Trim(c.Val().ExactString(), `"`)
			}
		}
	}
	return kinds
}

func TestCopies_EveryKindOfRecordHasAFixture(t *testing.T) {
	t.Parallel()
	all, covered := slices.Collect(maps.Keys(coordinatorKinds(t))), strings.Join(slices.Collect(maps.Values(kindsWithoutFixture)), " ")
	for kind := range meta.Kind(1000) {
		if kind.String() != "unknown" {
			all = append(all, kind.String())
		}
	}
	for _, f := range copyFixtures {
		covered += " " + f.kinds
	}
	for _, kind := range all {
		if !slices.Contains(strings.Fields(covered), kind) {
			t.Errorf("records of the kind %s have no fixture: add one to copyFixtures, and a question about it to copyQuestions", kind)
		}
	}
	for kind := range strings.FieldsSeq(covered) {
		if !slices.Contains(all, kind) {
			t.Errorf("there is no kind of record named %s", kind)
		}
	}
}

// copySettings make retention run at once.
var copySettings = append([]string{"log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0"}, quickGroups...)

// startOriginal starts a broker and a dedicated controller with all fixtures, and backs them up to `store`.
func startOriginal(t *testing.T, store string) cliCluster {
	p := startCluster(t, brokertest.LoopbackOptions{Controllers: 1, Set: append([]string{"archive.url=" + store}, copySettings...),
		SetOnBrokers: []string{"message.max.bytes=3000000"}})
	for _, f := range copyFixtures {
		p.steps(f.steps...)
	}
	if t.Failed() {
		t.FailNow()
	}
	return p
}

// step runs a command line with the broker secret. Two words stand for what only other clients do.
func (p cliCluster) step(line string) result {
	p.t.Helper()
	line, input, _ := strings.Cut(line, " <<< ")
	words := strings.Fields(line)
	switch words[0] {
	case "remove-settings":
		p.removeSettings(words[1])
		return result{}
	case "consume-with-kip-848":
		p.commitWithKIP848(words[1])
		return result{}
	case "archive", "mirror", "user", "acl":
		words = append(words, "-X", "broker.secret.file="+filepath.Join(filepath.Dir(p.Dir(0)), "secret"))
	}
	return hf(p.t, input+"\n", append(words, "-b", p.Addresses[0])...)
}

// steps runs command lines that must succeed, and returns their output.
func (p cliCluster) steps(lines ...string) (said string) {
	p.t.Helper()
	for _, line := range lines {
		r := p.step(line)
		if r.code != 0 {
			p.t.Fatalf("%.100s: exit status %d\n%s%s", line, r.code, r.out, r.err)
		}
		said += r.out + r.err
	}
	return said
}

func (p cliCluster) removeSettings(topic string) {
	answers, err := p.Admin.AlterTopicConfigsState(p.t.Context(), nil, topic)
	p.Must(err)
	p.Must(answers[0].Err)
}

func (p cliCluster) commitWithKIP848(topic string) {
	c, err := kgo.NewClient(kgo.SeedBrokers(p.Addresses...), kgo.ConsumerGroup("modern"), kgo.ConsumeTopics(topic),
		kgo.ServerSideBalancer(), kgo.DisableAutoCommit())
	p.Must(err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(p.t.Context(), forever)
	defer cancel()
	fetched := c.PollRecords(ctx, 1)
	p.Must(fetched.Err())
	p.Must(c.CommitRecords(ctx, fetched.Records()...))
}

// wantAllKinds checks that the fixtures have written the kinds of records that they claim.
func (p cliCluster) wantAllKinds() {
	kinds, topics := coordinatorKinds(p.t), map[string]string{"txn": "__transaction_state", "schemastore": "__schemas"}
	found := map[string]bool{}
	for _, r := range p.Metadata().Records() {
		found[r.Kind().String()] = true
	}
	for _, topic := range []string{"__consumer_offsets", "__transaction_state", "__schemas"} {
		for key := range strings.SplitSeq(p.steps("consume "+topic+" -o :end -f %k|||"), "|||") {
			if kind, _, _ := strings.Cut(key, "/"); topic == "__schemas" {
				found[topic+kind] = true
			} else if len(key) >= 2 {
				found[fmt.Sprint(topic, binary.BigEndian.Uint16([]byte(key)))] = true
			}
		}
	}
	for _, f := range copyFixtures {
		for kind := range strings.FieldsSeq(f.kinds) {
			owner, _, _ := strings.Cut(kind, ".")
			if !found[kind] && !found[cmp.Or(topics[owner], "__consumer_offsets")+kinds[kind]] {
				p.t.Errorf("no fixture has written a record of the kind %s", kind)
			}
		}
	}
}
