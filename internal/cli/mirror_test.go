package cli_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/tests/harness/brokertest"
)

// sites is a source cluster (old) and a destination cluster (new) with a mirror link named "old".
type sites struct{ old, new cliCluster }

var quickGroups = []string{"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"}

func startSites(t *testing.T, brokers int) sites {
	t.Helper()
	old := startCluster(t, brokertest.LoopbackOptions{Set: quickGroups})
	return sites{old, startLinked(t, brokers, "bootstrap.servers="+old.Addresses[0])}
}

func startLinked(t *testing.T, brokers int, link ...string) cliCluster {
	t.Helper()
	o := brokertest.LoopbackOptions{Brokers: brokers}
	for _, property := range link {
		o.Set = append(o.Set, "mirror.link.old."+property)
	}
	o.Set = append(o.Set, quickGroups...)
	return startCluster(t, o)
}

// mirror runs a `holdfast mirror` subcommand with the broker secret, as on a broker's host.
func (p cliCluster) mirror(line string) result {
	p.t.Helper()
	return p.operate("mirror " + line)
}

func (p cliCluster) operate(line string) result {
	p.t.Helper()
	return p.run(line + " -X broker.secret.file=" + filepath.Join(filepath.Dir(p.Dir(0)), "secret"))
}

func (p cliCluster) produce(line, input string) result {
	p.t.Helper()
	return hf(p.t, input, append(strings.Fields("produce "+line), "-b", strings.Join(p.Addresses, ","))...)
}

func numbered(from, to int) (lines string) {
	for i := from; i < to; i++ {
		lines += fmt.Sprintln(i)
	}
	return lines
}

func wantJSON(t *testing.T, r result) {
	t.Helper()
	if !json.Valid([]byte(r.out)) {
		t.Errorf("not one JSON document: %s", r.out)
	}
}

func TestMirror_LifeOfALink(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	s.old.run("topic create orders taken -p 1").want(t, 0)
	s.new.run("topic create taken -p 1").want(t, 0)
	s.old.produce("orders", numbered(0, 10)).want(t, 0)
	s.old.run("consume orders -g billing -o start -n 4").want(t, 0)

	s.new.run("mirror create old --topics .* -y").want(t, 1, "needs the ALTER permission on the cluster", "broker's secret")
	s.new.mirror("status").want(t, 0, "Link old copies nothing")
	s.new.mirror("check old").want(t, 10, "problem  topics: these names are taken here: taken", "1 problem")
	s.new.mirror("check other").want(t, 10, "mirror.link.other.bootstrap.servers")
	s.new.mirror("create old --topics order*").want(t, 1, "no topic at the source", "whole names")
	s.new.mirror("create old --topics orders --dry-run").want(t, 0, "orders  1", "are free", "nothing was changed")
	s.new.mirror("create old --topics orders").want(t, 2, "This copies 1 topic", "--yes")
	s.new.mirror("status old").want(t, 1, "copies nothing")

	s.new.mirror("create old --topics .* --throttle 1MiB -y").want(t, 1, "1 mirror created", "error: taken: topic taken exists here")
	wantJSON(t, s.new.mirror("create old --topics orders -O json").want(t, 0, `"result": "exists"`))
	s.new.mirror("throttle old none").want(t, 0, "is none (before: 1.0 MiB/s")
	wantJSON(t, s.new.mirror("verify --link old -O json").want(t, 0, `"result": "equal"`, `"records": 10`))
	wantJSON(t, s.new.mirror("status old -O json").want(t, 0, `"state": "caught-up"`))
	s.new.run("topic list").want(t, 0, "MIRROR OF\n", "1  old\n", "1  -\n")
	s.new.run("topic describe orders").want(t, 0, "Mirror:              of link old")
	s.new.produce("orders", "x\n").want(t, 1, "the topic is a mirror", "holdfast topic describe orders")
	s.new.produce("orders --transaction", "x\n").want(t, 1, "topic orders takes no writes here", "holdfast topic describe orders")
	s.new.mirror("remove old -y").want(t, 1, "still copies", "orders")

	s.new.mirror("move-group billing nobody --link old --dry-run").want(t, 1, "billing  1        1", "error: group nobody")
	s.new.mirror("promote --link old --topics nothing").want(t, 1, "no topic of link old matches")
	member, err := kgo.NewClient(kgo.SeedBrokers(s.old.Addresses...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit())
	if err != nil {
		t.Fatal(err)
	}
	s.old.awaitSays("group describe billing", "Stable")
	s.new.mirror("promote --link old --idle 0s -y").want(t, 1, "- group billing: it has members at the source", "Stop these consumers",
		"No topic was promoted")
	member.Close()
	s.new.mirror("promote --link old --idle 0s --dry-run").want(t, 0, "billing  1        1", "nothing was changed")
	s.new.mirror("promote --link old --idle 0s").want(t, 2, "ends the copying")
	wantJSON(t, s.new.mirror("promote --link old --idle 0s -y -O json").want(t, 0, `"open": true`))
	s.new.produce("orders", "10\n").want(t, 0)
	s.new.run(`consume orders -g billing -n 7 -f %v\n`).want(t, 0, numbered(4, 11))
	s.new.mirror("promote --link old").want(t, 0, "Promoted before: orders", "open for writes")
	s.new.mirror("create old --topics orders").want(t, 0, "is promoted already")

	s.new.mirror("remove old -y").want(t, 0, "removed")
	s.new.mirror("remove old").want(t, 0, "nothing was changed")
}

func TestMirror_SaysWhatIsLeftBehind(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	here := " -b " + s.new.Addresses[0] + "`"
	s.old.run("topic create orders shop.carts -p 1").want(t, 0)
	for line, code := range map[string]int{"check olf": 10, "status olf": 1, "create olf --topics a": 1, "promote olf": 1,
		"remove olf": 0} {
		r := s.new.mirror(line).want(t, code, s.new.Addresses[0]+` has no link "olf"; its links: old`, "that receives the copy")
		if strings.Contains(r.out+r.err, "restart") {
			t.Errorf("%s: %s%s", line, r.out, r.err)
		}
	}
	s.old.mirror("status old").want(t, 1, `has no link "old"; its links: none`)
	s.new.mirror("status --link old").want(t, 1, "`holdfast mirror check old"+here)
	for _, line := range []string{"check", "standby --dry-run", "create -y"} {
		s.new.mirror(line+" --link old --topics orders,paymnts,shop*").want(t, 0, `"paymnts" matches no topic`, "write 'shop.*'",
			"leaves out 1 ", "of the source: shop.carts")
	}
	s.old.run("topic create later -p 1").want(t, 0)
	const left = "of the source: later, shop.carts"
	s.new.mirror("check old").want(t, 0, "no mirror here for 2 "+left)
	s.new.mirror("throttle --link old 1GiB").want(t, 0, "is 1.0 GiB/s")
	s.new.mirror("verify old").want(t, 0, "equal")
	s.new.mirror("promote old --idle 0s --dry-run -O json").want(t, 0, `"unmirrored"`, `"later"`)
	s.new.mirror("promote old --idle 0s -y").want(t, 0, left, "`holdfast mirror status old"+here)
	s.new.mirror("remove --link old -y").want(t, 0, left, "removed")

	s.new.mirror(`standby old --topics shop\..* -y`).want(t, 0, `a standby of "shop\..*"`)
	s.new.mirror("standby old --topics later --dry-run").want(t, 0, `replaces "shop\..*"`)
}

func TestMirror_CheckOfALinkToItself(t *testing.T) {
	t.Parallel()
	address := freeAddress()
	p := startCluster(t, brokertest.LoopbackOptions{Set: []string{"listeners=PLAINTEXT://" + address,
		"mirror.link.old.bootstrap.servers=" + address}})
	p.mirror("check old").want(t, 10, "problem  source: the link leads to this very cluster")
}

// Promotion must raise committed offsets that are below the log start offset, although the broker secret has no
// permission to read group offsets. This also holds for a second run without --force.
func TestMirror_AFailOverRaisesOffsetsWithTheBrokersSecret(t *testing.T) {
	t.Parallel()
	old := startCluster(t, brokertest.LoopbackOptions{Set: quickGroups})
	old.run("topic create orders carts -p 1").want(t, 0)
	old.produce("orders", numbered(0, 10)).want(t, 0)
	old.run("group seek billing --topic orders --to 2 --execute").want(t, 0)
	p := startCluster(t, brokertest.LoopbackOptions{Secure: true,
		Set: append([]string{"mirror.link.old.bootstrap.servers=" + old.Addresses[0]}, quickGroups...)})
	p.mirror("create old --topics .* -y").want(t, 0)
	p.mirror("move-group billing --link old -y").want(t, 0)
	old.run("topic trim orders -o 6 -y").want(t, 0)
	const line = "group billing: orders-0: offset 2 is raised to 6"
	p.Await("the copy follows the start", func() bool { return strings.Contains(p.mirror("promote old --force --dry-run").out, line) })
	p.mirror("promote old --force --dry-run -O json").want(t, 0, `"kind": "raised"`)
	old.Stop(0)
	p.mirror("promote old --force --skip-offsets 5 --skip-topics cart -y").want(t, 1, "matches none")
	p.mirror("promote old --force --skip-offsets 5 --skip-topics carts -y").want(t, 0, line, "In each partition of carts, 5 offsets",
		"group billing: 1 offset raised")
	p.mirror("promote old --force --skip-offsets 5 -y").want(t, 1, "orders: promoted before, without skipping")

	p.AddUser("oncall")
	p.operate("acl grant admin oncall -y").want(t, 0)
	login := " -F " + properties(t, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=oncall",
		"sasl.password="+brokertest.Password)
	commitBelowStart(t, p, "billing", "orders", 2)
	p.mirror("promote old -y").want(t, 0, line, "open for writes")
	p.run("group seek billing --shift 0 --export"+login).want(t, 0, "orders,0,6")
}

func commitBelowStart(t *testing.T, p cliCluster, group, topic string, at int64) {
	t.Helper()
	login := scram.Auth{User: "oncall", Pass: brokertest.Password}
	cl, err := kgo.NewClient(kgo.SeedBrokers(p.Addresses...), kgo.SASL(login.AsSha256Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, at, -1)
	if err := kadm.NewClient(cl).CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
}

func TestMirror_ExcludesTopics(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	s.old.run("topic create orders carts tmp-1 -p 1").want(t, 0)
	s.new.mirror("check old --exclude tmp-.*,tpm").want(t, 0, "2 with 2 partitions", `"tpm" matches no topic`)
	s.new.mirror("create old --topics .* --exclude tmp-.* -y").want(t, 0, "2 mirrors created", "leaves out 1 topic of the source: tmp-1")
	if r := s.new.mirror("verify old --exclude carts").want(t, 0, "orders"); strings.Contains(r.out, "carts") {
		t.Error(r.out)
	}
	s.new.mirror("promote old --exclude carts --idle 0s -y").want(t, 0, "1 topic promoted", "take no writes here: carts")

	s.old.run("topic create later -p 1").want(t, 0)
	s.new.mirror("standby old --topics .* --exclude tmp-.*,orders -y").want(t, 0)
	s.new.Await("a round has ended", func() bool { return strings.Contains(s.new.mirror("status").out, "It has everything up to") })
	r := s.new.mirror("status").want(t, 0, `Standby of ".*" without "tmp-.*,orders"`, "later")
	if strings.Contains(r.out, "tmp-1") {
		t.Error(r.out)
	}
}

func TestMirror_CheckComparesWhoMayRead(t *testing.T) {
	t.Parallel()
	old := startCluster(t,
		brokertest.LoopbackOptions{Set: []string{"offsets.retention.minutes=43200", "log.retention.hours=-1"}})
	old.run("topic create orders -p 1").want(t, 0)
	old.operate("acl grant admin ANONYMOUS -y").want(t, 0)
	old.operate("cluster config set security.mode=enforce -y").want(t, 0)
	p := startLinked(t, 1, "bootstrap.servers="+old.Addresses[0])
	p.operate("acl grant admin ANONYMOUS -y").want(t, 0)
	p.mirror("check old").want(t, 10, "here everybody may read the copies", "offsets.retention.minutes is 43200 at the source and 10080",
		"log.retention.ms is -1 at the source")
	p.operate("cluster config set security.mode=enforce -y").want(t, 0)
	p.mirror("check old").want(t, 0, "the same logins may read")
	p.operate("acl create guest --allow read --topic ord*").want(t, 0)
	p.mirror("check old").want(t, 0, "may read here, and not at the source: User:guest (orders)")
	p.operate("acl create * --allow read --topic orders").want(t, 0)
	p.mirror("check old").want(t, 10, "User:* (orders)")
}

// The test follows the steps in the guide's section "To give up".
func TestMirror_GivingUpKeepsTheOffsets(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	s.old.run("topic create orders -p 1").want(t, 0)
	s.old.produce("orders", numbered(0, 10)).want(t, 0)
	s.old.run("consume orders -g billing -o start -n 4").want(t, 0)
	s.new.mirror("create old --topics orders -y").want(t, 0)
	s.new.mirror("move-group billing --link old -y").want(t, 0)
	s.new.mirror("offsets old").want(t, 0, "No group has read further")
	s.new.run("consume orders -g billing -n 3").want(t, 0)

	s.new.run("cluster config set topic.delete.retention.ms=0 -y").want(t, 0)
	s.new.run("topic delete orders -y").want(t, 1, "would be final", "billing", "mirror offsets old")
	s.new.run("cluster config set topic.delete.retention.ms=86400000").want(t, 0)
	s.new.Await("the mirror is deleted", func() bool { return strings.Contains(s.new.run("topic delete orders -y").out, "kept until") })
	s.new.mirror("remove old -y").want(t, 1, "offsets that the source lacks", "billing", "topic purge orders")
	s.new.mirror("offsets old").want(t, 0, "billing  orders  0          7     4")
	s.new.mirror("offsets old --export biling").want(t, 1, "has not read further")
	file := s.new.mirror("offsets old --export billing").want(t, 0).out
	s.old.run("group seek billing --execute --from-file "+properties(t, file)).want(t, 0)
	s.new.mirror("remove old -y").want(t, 0, "removed")
	s.old.run(`consume orders -g billing -n 1 -f next=%v\n`).want(t, 0, "next=7")
}

func TestMirror_WrongCommandLines(t *testing.T) {
	for line, text := range map[string]string{
		"create old":                              "topics",
		"create Old --topics a":                   "not the name of a link",
		"create old --topics (":                   "not a regular expression",
		"create old --topics a --throttle fast":   "not a rate",
		"create old --topics a -r 0":              "expected 1 or more",
		"throttle old NaN":                        "not a rate",
		"throttle old 0.5":                        "not a rate",
		"promote":                                 "link",
		"promote old --link new":                  "two links",
		"throttle 5MiB":                           "name the link",
		"status --link Old":                       "not the name of a link",
		`create old --topics \.(`:                 `"\.(" is not`,
		"promote --link old --topics=":            "not a regular expression",
		"promote old --force --skip-topics a":     "needs --skip-offsets",
		"promote old --groups=":                   "is empty",
		"verify old --exclude (":                  "--exclude",
		"promote --link old --skip-offsets 5":     "--force",
		"promote --link old --verified-at monday": "mirror verify",
		"verify --link old --wait -1s":            "expected a time",
	} {
		hf(t, "", append(strings.Fields("mirror "+line), "-b", freeAddress())...).want(t, 2, text)
	}
}

func TestMirror_CheckOfSourcesThatWillNotDo(t *testing.T) {
	t.Parallel()
	secured := startCluster(t, brokertest.LoopbackOptions{Secure: true, Set: quickGroups})
	secured.AddUser("mirror")
	if _, err := secured.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	secured.operate("acl create mirror --allow describe --topic orders").want(t, 0)
	withoutIDs, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"), kfake.MaxVersions(kversion.V2_7_0()))
	if err != nil {
		t.Fatal(err)
	}
	defer withoutIDs.Close()
	o := brokertest.LoopbackOptions{Set: []string{"mirror.link.down.bootstrap.servers=" + freeAddress(),
		"mirror.link.aged.bootstrap.servers=" + withoutIDs.ListenAddrs()[0]}}
	for name, password := range map[string]string{"wrong": "not the password", "weak": brokertest.Password} {
		for _, property := range []string{"bootstrap.servers=" + secured.Addresses[0], "security.protocol=SASL_PLAINTEXT",
			"sasl.mechanism=SCRAM-SHA-256", "sasl.username=mirror", "sasl.password=" + password} {
			o.Set = append(o.Set, "mirror.link."+name+"."+property)
		}
	}
	p := startCluster(t, o)
	p.mirror("check down").want(t, 10, "problem  source", "mirror.link.down.bootstrap.servers")
	p.mirror("create aged --topics orders --dry-run").want(t, 0, "warning: the source tells no topic ids")
	if r := p.mirror("check wrong").want(t, 10, "problem  source", "SASL settings"); strings.Contains(r.out+r.err, "not the password") {
		t.Errorf("the password is shown: %s", r.out)
	}
	p.mirror("check weak").want(t, 10, "may not read these: orders", "DESCRIBE_CONFIGS on them", "the size is not known",
		"warning  acls: they are not known")
	p.mirror("check weak --print-access").want(t, 1, "DESCRIBE and DESCRIBE_CONFIGS on the cluster")
}

func TestMirror_PrintsAFileThatUserApplyTakes(t *testing.T) {
	t.Parallel()
	s := startSites(t, 1)
	s.old.run("topic create orders -p 1").want(t, 0)
	for _, line := range []string{
		"user create billing",
		"acl create billing --allow read,describe --topic orders-* --group 010",
		"acl create billing --deny read --topic orders-raw --host 10.0.0.0/8",
		`acl create CN=shop,O=x --allow write --transactional-id yes\* --topic *`,
		"acl create * --allow describe-configs,idempotent-write --cluster",
		"acl create User:Group:x --allow all --group a:b",
		"quota set consumer_byte_rate=50MiB request_percentage=12.5 --user billing",
		"quota set producer_byte_rate=1GiB --user billing --default-client-id",
		"quota set producer_byte_rate=1000 --user other",
		"quota set connection_creation_rate=5 --ip 10.0.0.7",
	} {
		s.old.operate(line).want(t, 0)
	}
	s.new.mirror("check old").want(t, 10, "users: missing here: billing", "problem  acls: missing here", "warning  quotas: missing here")
	file := s.new.mirror("check old --print-access").want(t, 0, "add password_file for billing").out
	s.new.operate("user apply -f "+properties(t, file)).want(t, 0)
	s.new.operate("user create billing").want(t, 0)
	for _, line := range []string{"acl list -O json", "quota list -O json"} {
		if there, here := s.old.operate(line).want(t, 0).out, s.new.operate(line).out; here != there {
			t.Errorf("%s here:\n%s\nat the source:\n%s\nthe file:\n%s", line, here, there, file)
		}
	}
	s.new.mirror("check old").want(t, 0, "0 problems, 1 warning", "in a way that does not move: CN=shop,O=x, Group:x",
		"passwords cannot be copied or compared, so try a login of: billing")
}
