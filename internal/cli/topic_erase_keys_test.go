//go:build unix

package cli_test

import (
	"regexp"
	"strings"
	"testing"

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
	const keys = "\ufeffann\r\n\r\nnobody\r\n"
	b.run(keys, erase+"--check").want(t, 1, "Not found: nobody", "people still has").without(t, "--cut-off", "cannot see")
	b.run(keys, erase).want(t, 2, "cannot be undone", "--yes")
	cutOff := cutOffFlag(t, b.run(keys, erase+"--yes").want(t, 1, "Wrote 2 tombstones", "Not found: nobody", "last-tombstone"))
	b.run("bob=5\n", produce+"0").want(t, 0)
	b.run("bob=6\n", produce+"1").want(t, 0)
	await(t, "nothing is left", func() bool { return b.run(keys, erase+cutOff).code == 0 })
	b.run(keys, erase+cutOff).want(t, 0, "Nothing is left of 2 keys", "cannot see").without(t, "archives", "bucket")

	b.run("ann=7\n", produce+"0").want(t, 0)
	b.run(keys, erase+"--yes"+cutOff).want(t, 10, "was written again").without(t, "Wrote")
	b.run("", `consume people -o :end -p 0 -f %k=%v\n`).want(t, 0).prints(t, "anna=2\nbob=5\nann=7\n")
	b.run("", `consume people -o :end -p 1 -f %k=%v\n`).want(t, 0).prints(t, "Ann=4\nbob=6\n")

	b.run(" cy=8\n", produce+"0").want(t, 0)
	b.run("", "topic erase people --key cy"+cutOff).want(t, 11, "the key ' cy' at offset", "is not erased")
	b.run("", "topic erase __consumer_offsets --key ann").want(t, 1, "the brokers' own state")
	b.run("", "topic erase nothing --key ann").want(t, 1, "no topic is called nothing")
	b.run("", "topic erase people --key=").want(t, 2, "--key is empty")
	b.run("\r\n", erase).want(t, 2, "no key is given")

	b.run("", "topic create orders -p 1").want(t, 0)
	b.run("bob=1\nann=2\nann=3\nbob=4\n", `produce orders -f %k=%v\n`).want(t, 0)
	b.run("", "topic erase orders --key ann --yes").want(t, 10, "topic trim orders -p 0 -o 3", "offsets 0 to 2").without(t, "--cut-off")
	b.wantCommitted("orders", "1\n2\n3\n4\n")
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
	b.run("", erase).want(t, 1, "add --decode").without(t, "--cut-off")
	b.run("", erase+" --decode").want(t, 11, "Wrote 2 tombstones", `'{"id":"c1","shop":0}' at offset 4 of partition 0 is similar`)
	b.run("", erase+` --decode --key {"shop":0,"id":"c1"}`).want(t, 10, "Wrote 1 tombstone.")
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
