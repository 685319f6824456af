//go:build unix

package cli_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/config"
	"holdfast/tests/harness/brokertest"
)

func startForKeys(t *testing.T) txnBroker {
	c := brokertest.StartLoopback(t, brokertest.LoopbackOptions{Brokers: 1})
	b := txnBroker{t, c.Addresses[0]}
	b.run("", "topic create people -p 2 --set cleanup.policy=compact --set delete.retention.ms=0 --set file.delete.delay.ms=0").want(t, 0)
	return b
}

// cutOffFlag returns the flag with which a run says to continue.
func cutOffFlag(t *testing.T, r result) string {
	t.Helper()
	flag := regexp.MustCompile(`Continue with .*( --cut-off [\w:.-]+)`).FindStringSubmatch(r.out)
	if flag == nil {
		t.Fatalf("no command with a cut-off is in:\n%s%s", r.out, r.err)
	}
	return flag[1]
}

func TestTopicErase_Keys(t *testing.T) {
	t.Parallel()
	b := startForKeys(t)
	const produce, erase = `produce people -f %k=%v\n -p `, "topic erase people --keys-file - "
	b.run("ann=1\nanna=2\n", produce+"0").want(t, 0)
	b.run("ann=3\nAnn=4\n", produce+"1").want(t, 0)
	const keys = "\ufeffann\r\n\r\n"
	b.run(keys+"nobody\r\n", erase+"--yes").want(t, 1, "Not found: nobody", "No tombstone was written").without(t, "--cut-off")
	b.run(keys, erase+"--check").want(t, 10, "people still has", "--keys-file - --check").without(t, "--cut-off", "cannot see")
	b.run(keys, erase).want(t, 2, "cannot be undone", "--yes")
	cutOff := cutOffFlag(t, b.run(keys, erase+"--yes").want(t, 10, "Wrote 2 tombstones", "last-tombstone"))
	b.run("bob=5\n", produce+"0").want(t, 0)
	b.run("bob=6\n", produce+"1").want(t, 0)
	await(t, "nothing is left", func() bool { return b.run(keys, erase+cutOff).code == 0 })
	b.run(keys, erase+cutOff).want(t, 0, "Nothing is left of 1 key in people: ann.", "cannot see").without(t, "archives", "bucket")
	b.run("", "topic erase people --key mistyped"+cutOff).want(t, 0, "cannot tell whether such a key ever existed")
	b.run("", "topic erase people --check"+cutOff).want(t, 0, "This run erased no key")
	b.run(keys, erase+"-O json"+cutOff).want(t, 0, `"nothing-left"`, `"ann"`, `"checked_at_ms"`)

	b.run("ann=7\n", produce+"0").want(t, 0)
	b.run(keys, erase+"--yes"+cutOff).want(t, 10, "was written again").without(t, "Wrote")
	b.run("", `consume people -o :end -p 0 -f %k=%v\n`).want(t, 0).prints(t, "anna=2\nbob=5\nann=7\n")
	b.run("", `consume people -o :end -p 1 -f %k=%v\n`).want(t, 0).prints(t, "Ann=4\nbob=6\n")

	b.run(" cy=8\n", produce+"0").want(t, 0)
	b.run("", "topic erase people --key cy"+cutOff).want(t, 11, "The key ' cy' at offset", "is not erased", "--key ' cy' -b", cutOff)
	b.run("", "topic erase __consumer_offsets --key ann").want(t, 1, "the brokers' own state")
	b.run("", "topic erase nothing --key ann").want(t, 1, "no topic is called nothing")
	b.run("", "topic erase people --key=").want(t, 2, "--key is empty")
	b.run("\r\n", erase).want(t, 2, "no key is given")

	b.run("", "topic create orders -p 1").want(t, 0)
	b.run("bob=1\nann=2\nann=3\nbob=4\n", `produce orders -f %k=%v\n`).want(t, 0)
	cutOff = cutOffFlag(t, b.run("", "topic erase orders --key ann --yes").want(t, 10, "topic trim orders -p 0 -o 3", "offsets 0 to 2"))
	cutOff = cutOffFlag(t, b.run("", "topic erase orders --key ann"+cutOff).want(t, 10))
	b.wantCommitted("orders", "1\n2\n3\n4\n")
	b.run("", "topic trim orders -p 0 -o 3 --yes").want(t, 0)
	b.run("", "topic erase orders --key ann"+cutOff).want(t, 10, "trimmed-records").without(t, "Not found")
}

// printed returns the command that follows a text in a run's output.
func printed(t *testing.T, r result, before string) string {
	t.Helper()
	line := regexp.MustCompile(before + " `holdfast ([^`]*)`").FindStringSubmatch(r.out)
	if line == nil {
		t.Fatalf("no command follows %q in:\n%s%s", before, r.out, r.err)
	}
	return strings.ReplaceAll(line[1], "'", "")
}

func TestTopicErase_KeysOfOtherTypesAndFieldNames(t *testing.T) {
	t.Parallel()
	b := startForKeys(t)
	write := func(subject, name, field, key string) {
		id := registeredID(t, b.address, subject, `{"type":"record","name":"`+name+`","fields":[{"type":"string",`+field+`}]}`)
		b.run(fmt.Sprintf(`{"key_base64":%q,"value":%q}`, base64.StdEncoding.EncodeToString(behindID(id, "\x02"+key)), subject+key),
			"produce people -p 0 -f jsonl").want(t, 0)
	}
	write("customer", "Customer", `"name":"id"`, "7")
	write("order", "Order", `"name":"id"`, "7")
	write("customer", "Customer", `"name":"cid","aliases":["id"]`, "7")
	const erase = `topic erase people --decode --key {"id":"7"}`
	refused := b.run("", erase+" --yes").want(t, 1, "--key-type Customer", "--key-type Order")
	refused.without(t, "Wrote", "--cut-off")
	chosen := printed(t, refused, "--key-type:\n ")
	b.run("", chosen).want(t, 2, `'{"cid":"7"}' of type Customer`, "answer no", "SCHEMA ID").without(t, "Order")
	first := b.run("", chosen+" --yes").want(t, 11, "Wrote 1 tombstone.", "--cut-off")
	awaitGone(t, b, chosen)
	second := b.run("", printed(t, first, "erase them with")+" --yes").want(t, 10, "Wrote 1 tombstone.")
	second.without(t, "--missing-ok")
	write("customer", "Customer", `"name":"id"`, "8")
	await(t, "nothing is left", func() bool { return b.run("", printed(t, second, "Continue with")).code == 0 })
	b.run("", printed(t, second, "Continue with")).want(t, 0, "Nothing is left of 2 keys")
	b.run("", `consume people -o :end -p 0 -f %v;`).want(t, 0, "order7;", "customer8;").without(t, "customer7")
	b.run("", `topic erase people --decode --key {"id":"8"`+cutOffFlag(t, first)).want(t, 1, "is not JSON").without(t, "--cut-off")
}

// awaitGone compacts the tombstones of partition 0 away, until a first run does not find its key.
func awaitGone(t *testing.T, b txnBroker, erase string) {
	t.Helper()
	b.run("other=1\n", `produce people -p 0 -f %k=%v\n`).want(t, 0)
	await(t, "the key has gone", func() bool {
		b.run("", "topic compact people")
		return strings.Contains(b.run("", erase+" --check").out, "Not found")
	})
}

func TestTopicErase_TheCommandToRepeatOutlastsTheKey(t *testing.T) {
	t.Parallel()
	b := startForKeys(t)
	b.run("\x01\x02=1\nann=2\n", `produce people -p 0 -f %k=%v\n`).want(t, 0)
	const erase = "topic erase people --decode --key ann"
	first := b.run("", erase+" --yes").want(t, 11, "Wrote 1 tombstone.", "1 key was not compared")
	awaitGone(t, b, erase)
	b.run("", printed(t, first, "Continue with")).want(t, 11, "1 key was not compared", "--missing-ok").without(t, "Not found")
}

func TestTopicErase_TheTitleIsTheTypeOfAJSONSchema(t *testing.T) {
	t.Parallel()
	b := startForKeys(t)
	for _, title := range []string{"Customer", "Supplier"} {
		text := `{"title":"` + title + `","type":"object","properties":{"id":{"type":"string"}}}`
		var schema struct{ ID uint32 }
		answer := schemaAt(t, b.address)(text, "register "+title+" - --type json -O json").want(t, 0)
		if err := json.Unmarshal([]byte(answer.out), &schema); err != nil {
			t.Fatal(err)
		}
		b.run(fmt.Sprintf(`{"key_base64":%q,"value":%q}`, base64.StdEncoding.EncodeToString(behindID(schema.ID, `{"id":"c1"}`)), title),
			"produce people -p 0 -f jsonl").want(t, 0)
	}
	const erase = `topic erase people --yes --decode --key {"id":"c1"}`
	b.run("", erase).want(t, 1, "--key-type Customer", "--key-type Supplier").without(t, "Wrote")
	b.run("", erase+" --key-type Customer").want(t, 10, "Wrote 1 tombstone.")
	b.run("", `consume people -o :end -p 0 -f %v;`).want(t, 0, "Supplier;").without(t, "Customer")
}

func TestTopicErase_TheRemedyReplacesAStaleReplica(t *testing.T) {
	t.Parallel()
	anyDisk := config.Setting{Key: "move.disk.max.percent", Value: "98"}
	c := startTrio(t, anyDisk, anyDisk, anyDisk)
	b := txnBroker{t, c.addresses[0]}
	b.run("", "cluster health --wait 5m")
	b.run("", "topic create people -p 1 -r 3 --set file.delete.delay.ms=0").want(t, 0)
	b.run("ann=old\n", `produce people -f %k=%v\n`).want(t, 0)
	c.stop(2, forever)
	b.run("", "topic alter people --set cleanup.policy=compact --yes").want(t, 0)
	b.run("ann=new\nbob=last\n", `produce people -f %k=%v\n`).want(t, 0)
	await(t, "the old value is gone", func() bool {
		b.run("", "topic compact people")
		return b.run("", "consume people -o :end -f %v;").out == "new;last;"
	})
	b.run("", "topic alter people --set cleanup.policy=delete --yes").want(t, 0)
	c.start(2)
	b.run("", "cluster health --wait 5m")
	c.await("topic erase people", "stale-replica", "on broker 3")
	listed := b.run("", "topic erase people")
	b.run("", printed(t, listed, "Replace it:")).want(t, 0)
	b.run("", printed(t, listed, "removes it, and")).want(t, 0)
	c.await("topic erase people", "No copy is left")
}

func TestTopicErase_NeedsPermissionToWrite(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Secure: true})
	p.AddUser("app")
	_, err := p.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"cleanup.policy": new("compact")}, "people")
	p.Must(err)
	p.operate("acl create app --allow delete,describe-configs,read --topic people").want(t, 0)
	login := properties(t, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=app",
		"sasl.password="+brokertest.Password)
	p.run("topic erase people --key ann --yes -F "+login).want(t, 1, "write tombstones to people", "holdfast acl create")
}

func TestTopicErase_ALongAsKey(t *testing.T) {
	t.Parallel()
	b := startForKeys(t)
	b.run(`{"key_base64":"AAAAAAAABNI=","value":"v"}`, "produce people -p 0 -f jsonl").want(t, 0)
	refused := b.run("", "topic erase people --key 1234 --yes").want(t, 1, "is similar to 1234")
	refused.without(t, "--cut-off")
	b.run("", printed(t, refused, "erase them with")+" --yes").want(t, 10, "0x00000000000004d2 ", "Wrote 1 tombstone").without(t, "NAME")
	b.run("", "topic erase people --key-hex 4d2").want(t, 2, "two hex digits")
}

func TestTopicErase_KeysUnderEverySchemaID(t *testing.T) {
	t.Parallel()
	b := startForKeys(t)
	const id, erase = `{"name":"id","type":"string"}`, `topic erase people --yes --key {"id":"c1"}`
	for _, rest := range []string{`"fields":[` + id + `]`, `"doc":"a customer","fields":[` + id + `]`,
		`"fields":[` + id + `,{"name":"shop","type":"int","default":0}]`} {
		schema := registeredID(t, b.address, "people-key", `{"type":"record","name":"Key",`+rest+`}`)
		shop := strings.Repeat("\x00", strings.Count(rest, "shop"))
		for _, key := range []string{"\x04c1", "\x04c2"} {
			b.run(string(behindID(schema, key+shop))+"=value\n", `produce people -p 0 -f %k=%v\n`).want(t, 0)
		}
	}
	b.run("", erase).want(t, 1, "add --decode", "' --decode -b").without(t, "--cut-off")
	b.run("", erase+" --decode").want(t, 11, "Wrote 2 tombstones", `"shop":0}' of type Key at offset 4 of partition 0 is similar`)
	b.run("", `consume people -o :end --decode --key {"shop":0,"id":"c1"} -f %v;`).want(t, 0).prints(t, "value;")
	b.run("id\nc9\n", "produce people -p 1 -Z --csv --key-column id").want(t, 0, "warning: subject people-key exists")
	b.run("", `topic erase people --yes --decode --key {"shop":0,"id":"c1"}`).want(t, 10, "Wrote 1 tombstone.")
	values := b.run("", `consume people -o :end --decode -f %k=%v\n`).want(t, 0).out
	if strings.Count(values, "=value") != 3 || len(regexp.MustCompile(`"c2".*=value`).FindAllString(values, -1)) != 3 {
		t.Errorf("the topic has\n%swant the three values of c2 and no other", values)
	}
}

func TestTopicAlter_RemovesTheExclusionFromBackups(t *testing.T) {
	t.Parallel()
	b := startForKeys(t)
	b.run("", "topic create cards --set archive.enable=false --set segment.ms=1h").want(t, 0)
	b.run("", "topic alter cards --delete archive.enable --delete segment.ms").want(t, 2, "needs --yes")
	b.run("", "topic alter cards --delete archive.enable").want(t, 0)
	b.run("", "topic describe cards").want(t, 0, "segment.ms").without(t, "archive.enable")
}
