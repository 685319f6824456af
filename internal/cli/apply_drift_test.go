package cli_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
)

// randomCluster holds the commands that fill a cluster, and single changes of it by hand.
type randomCluster struct {
	*rand.Rand
	fill    []string
	changes []handChange
}

// handChange is a command that makes a cluster differ from its export, and a text by which --check names the difference.
type handChange struct{ line, shown string }

func (c *randomCluster) pick(words string) string {
	list := strings.Fields(words)
	return list[c.IntN(len(list))]
}

func (c *randomCluster) change(shown, format string, args ...any) {
	c.changes = append(c.changes, handChange{fmt.Sprintf(format, args...), shown})
}

func (c *randomCluster) addTopic(name string) {
	line := fmt.Sprintf("topic create %s -p %d", name, 1+c.IntN(3))
	settings := [][3]string{{"retention.ms", "-1", "3600000"}, {"cleanup.policy", "compact,delete", "compact"},
		{"min.insync.replicas", "1", ""}, {"archive.enable", "false", "true"}, {"segment.bytes", "1073741824", "4096"},
		{"min.cleanable.dirty.ratio", "0.25", "0.5"}, {"leader.replication.throttled.replicas", "*", "0:1"}}
	for _, s := range settings {
		switch key, value, other := s[0], s[1], s[2]; c.IntN(4) {
		case 0:
			line += " -c " + key + "=" + value
			c.change(key, "topic alter %s -y --delete %s", name, key)
		case 1:
			line += " -c " + key + "=" + value
			if other != "" {
				c.change(key, "topic alter %s -y --set %s=%s", name, key, other)
			}
		case 2:
			c.change(key+"="+value, "topic alter %s -y --set %s=%s", name, key, value)
		}
	}
	c.fill = append(c.fill, line)
}

func (c *randomCluster) addUser(name string) {
	for i := range 3 {
		place := c.pick(`--topic=orders --topic=orders-* --topic=* --group=010 --group=yes\* --transactional-id=a:b --subject=s --cluster`)
		acl := fmt.Sprintf("%s --%s %s %s --host %s", name, c.pick("allow deny"), []string{"describe", "alter", "all"}[i], place,
			c.pick("* 10.0.0.7 10.0.0.0/8"))
		if i == 0 || c.IntN(2) == 0 {
			c.fill = append(c.fill, "acl create "+acl)
			c.change("missing", "acl delete -y %s", acl)
		} else {
			c.change("extra", "acl create %s", acl)
		}
	}
	if name == "*" || strings.HasPrefix(name, "Group:") {
		return
	}
	if c.IntN(2) == 0 {
		c.fill = append(c.fill, "user create "+name)
	}
	for _, who := range []string{"--user " + name, "--user " + name + " " + c.pick("--default-client-id --client-id=010")} {
		if c.IntN(2) == 0 {
			c.addQuota(who)
		} else {
			c.change("extra", "quota set producer_byte_rate=7 %s", who)
		}
	}
}

func (c *randomCluster) addQuota(who string) {
	key := c.pick("consumer_byte_rate producer_byte_rate controller_mutation_rate")
	if strings.Contains(who, "ip") {
		key = "connection_creation_rate"
	}
	c.fill = append(c.fill, fmt.Sprintf("quota set %s=%d %s", key, 1_000_000+c.IntN(1<<30), who))
	if c.IntN(2) == 0 {
		c.change("missing", "quota delete %s", who)
	} else {
		c.change("differs", "quota set %s=999999 %s", key, who)
	}
}

func newRandomCluster(seed uint64) *randomCluster {
	c := &randomCluster{Rand: rand.New(rand.NewPCG(seed, 0))}
	for _, name := range []string{"orders", c.pick("010 true 1e3 a.b")} {
		c.addTopic(name)
	}
	for _, name := range []string{c.pick("billing CN=shop,O=x 007 null"), c.pick("* Group:payments app")} {
		c.addUser(name)
	}
	c.addQuota(c.pick("--default-user --client-id=no --ip=10.0.0.7 --default-ip"))
	return c
}

// declarable returns what files can declare of a cluster, read by other commands than those that export and compare.
func (p cliCluster) declarable() string {
	p.t.Helper()
	var lines []string
	for _, topic := range p.Metadata().Served().Topics() {
		lines = append(lines, fmt.Sprintln(topic.Name, len(topic.Partitions), len(topic.Partitions[0].Replicas), topic.Configs))
	}
	slices.Sort(lines)
	return strings.Join(lines, "") + p.operate("acl list -O json").want(p.t, 0).out + p.operate("quota list -O json").want(p.t, 0).out
}

func TestApply_AnExportRebuildsARandomClusterAndCheckFindsEveryChange(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			c := newRandomCluster(seed)
			from, to := startCluster(t, brokertest.LoopbackOptions{}), startCluster(t, brokertest.LoopbackOptions{})
			for _, line := range c.fill {
				from.operate(line).want(t, 0)
			}
			topics := "topic apply -f " + properties(t, from.run("topic describe * -O yaml").want(t, 0).out)
			users := "user apply -f " + properties(t, from.operate("user export").want(t, 0).out)
			for _, line := range c.fill { // An export has no passwords.
				if strings.HasPrefix(line, "user create") {
					to.operate(users).want(t, 0, "missing")
					to.operate(users+" --check").want(t, 10, "password for SCRAM-SHA-512")
					to.operate(line).want(t, 0)
				}
			}
			want := from.declarable()
			for _, apply := range []string{topics, users} {
				for _, p := range []cliCluster{from, to} {
					p.operate(apply+" --prune").want(t, 0)
					p.operate(apply+" --check").want(t, 0)
				}
			}
			if there, here := from.declarable(), to.declarable(); there != want || here != want {
				t.Fatalf("after applying the export, its source has\n%s\nand the empty cluster\n%s\nwant\n%s", there, here, want)
			}
			for _, change := range c.changes {
				apply := users
				if strings.HasPrefix(change.line, "topic") {
					apply = topics
				}
				to.operate(change.line).want(t, 0)
				to.undo(apply, to.operate(apply+" --check").want(t, 10, change.shown))
				to.operate(apply+" --check").want(t, 0)
			}
			if got := to.declarable(); got != want {
				t.Errorf("after --prune, the cluster has\n%s\nwant\n%s", got, want)
			}
			to.run("topic add-partitions orders -n 1").want(t, 0)
			to.run(topics+" --check").want(t, 10, "orders: differs (it has ")
			to.run("topic delete orders -y").want(t, 0)
			to.run(topics+" --check").want(t, 10, "orders: missing")
		})
	}
}

// undo prunes, and then removes by hand what --prune only lists.
func (p cliCluster) undo(apply string, check result) {
	p.t.Helper()
	pruned := p.operate(apply+" --prune --yes").want(p.t, 0)
	if left := regexp.MustCompile(`(\S+): unchanged \(not in the files: ([a-z.]+)=`).FindStringSubmatch(pruned.out); left != nil {
		if left[2] != "archive.enable" && !strings.Contains(left[2], "throttled") {
			p.t.Errorf("--prune has left %s, want it removed", left[2])
		}
		p.run("topic alter -y "+left[1]+" --delete "+left[2]).want(p.t, 0)
	}
	if deletion := regexp.MustCompile(`to delete: holdfast (quota .*)`).FindStringSubmatch(check.out); deletion != nil {
		p.operate(strings.ReplaceAll(deletion[1], "'", "")).want(p.t, 0)
	}
}

func TestTopicApply_PruneKeepsRecordsAndProtectedSettings(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{})
	p.run("topic create t -c retention.ms=-1 -c archive.enable=false -c local.retention.ms=5000 -c segment.bytes=4096").want(t, 0)
	p.run("topic create scratch app-counts-changelog connect-offsets _schemas").want(t, 0)
	p.Must(p.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Timestamp: time.Now().AddDate(0, -1, 0)}).FirstErr())
	apply := "topic apply -f " + properties(t, "{name: t}")
	const stays = "not in the files: archive.enable=false, local.retention.ms=5000"
	const all = stays + ", retention.ms=-1, segment.bytes=4096"
	p.run(apply).want(t, 0, "1 topic is not in the files: scratch\n").prints(t, "t: unchanged ("+all+")\n")
	p.run(apply+" --prune").want(t, 2, "removing retention.ms of t would delete records", "--yes")
	p.run(apply+" --prune --yes --keep-records").want(t, 1, "nothing was changed")
	p.run(apply+" --prune --dry-run").want(t, 0, "would-alter (retention.ms: -1 -> the broker's default")
	p.run(apply+" --prune --yes --check").want(t, 10).prints(t, "t: differs ("+all+")\nscratch: undeclared\n")
	p.run(apply+" --prune --yes").want(t, 0, "t: altered", stays+")", "kept out of the archive", "--delete archive.enable")
	p.run("topic describe t --all-configs").want(t, 0, "holdfast.removed.retention.ms")
	p.run(apply+" --check").want(t, 10).prints(t, "t: differs (retention.ms=-1 was removed, but keeps its records until "+
		"topic.delete.retention.ms has passed; "+stays+")\nscratch: undeclared\n")

	p.run("topic apply -f "+properties(t, "{name: a.b}")+" -f "+properties(t, "{name: a_b}")).want(t, 1, "nothing was changed")
	p.run("topic list a.b").want(t, 1)
}

func TestTopicApply_CapCountsBrokersThatAreDownAndLowersNothing(t *testing.T) {
	t.Parallel()
	file := func(name string, replicas, minISR int) string {
		return "topic apply -f " + properties(t, fmt.Sprintf("{name: %s, replicas: %d, configs: {%s: %d}}", name, replicas,
			"min.insync.replicas", minISR))
	}
	dev := startCluster(t, brokertest.LoopbackOptions{})
	dev.run(file("t", 3, 2)).want(t, 1, "nothing was changed")
	dev.run(file("t", 3, 2)+" --cap-replicas").want(t, 0, "t: created (replicas: 1; min.insync.replicas: 1)")
	dev.run(file("t", 3, 2)+" --cap-replicas --check").want(t, 0)
	dev.run(file("t", 3, 2)+" --check").want(t, 10, "the file says 3 replicas", "min.insync.replicas: 1 -> 2")

	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 3})
	p.run(file("t", 5, 3)+" --cap-replicas").want(t, 0, "t: created (replicas: 3; min.insync.replicas: 3)")
	p.Stop(2)
	p.Await("broker 3 is fenced", func() bool { return p.Metadata().Broker(3).Fenced })
	p.run(file("t", 5, 3)+" --cap-replicas").want(t, 0).prints(t, "t: unchanged\n")
	p.run(file("t", 1, 1)+" --cap-replicas").want(t, 0, "t: unchanged (replicas: 3, which --cap-replicas does not lower to 1; min")
	p.run(file("new", 5, 3)+" --cap-replicas --check").want(t, 10, "new: missing (replicas: 3; min.insync.replicas: 3)")
	p.run("topic apply --cap-replicas --prune -f "+properties(t, "{name: t}")).want(t, 0, "unchanged (not in the files: min.insync")
}

func TestUserApply_ListsWhomTheFilesLack(t *testing.T) {
	t.Parallel()
	x := newApplyRig(t)
	x.apply(x.run("", "user", "export").want(t, 0, "users: []").out, "--check").want(t, 0)
	const file = "{name: billing, password_env: UNSET}"
	x.apply(file, "--check").want(t, 10, "user billing | missing | password for SCRAM-SHA-512")
	x.apply("[{name: billing, password: hunter}, {name: o l d, password: hunter, acls: [{allow: read, topic: t}], "+
		"quotas: {request_percentage: 5}}]").want(t, 0)
	before := x.state()
	deletions := []string{"holdfast user delete 'o l d'", "holdfast acl delete 'o l d'", "holdfast quota delete --user 'o l d'"}
	x.apply(file, "--check").want(t, 0, deletions...).want(t, 0, "user billing | unchanged", "user o l d | undeclared | 1 ACL")
	x.apply(file, "--prune", "--yes").want(t, 0, deletions...)
	x.apply("{name: o l d}", "--check", "--prune", "--yes").want(t, 10, "extra | allow read on topic t", "extra | request_percentage 5")
	x.apply("{name: o l d}").want(t, 0, "NOT IN THE FILES", "allow read on topic t")
	if got := x.state(); got != before {
		t.Errorf("the cluster has\n%s\nwant it unchanged:\n%s", got, before)
	}
	x.run("", "user", "create", "padded ").want(t, 0)
	x.run("", "user", "export").want(t, 11, `not in the file: the user "padded "`, "name: billing")
}

func TestTopicApply_PartitionsThatStopAStreamsGroupNeedAConfirmation(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Set: append([]string{"group.streams.initial.rebalance.delay.ms=0"}, quickGroups...)})
	p.run("topic create orders -p 1").want(t, 0)
	brokertest.NewStreamsMember(t, p.Client, "words", "thread-1", "orders").AwaitTasks("0_0 1_0").Leave()
	apply := "topic apply -f " + properties(t, "[{name: new}, {name: orders, partitions: 2}]")
	p.run(apply).want(t, 2, "stop the streams group words", "--yes")
	p.run(apply+" --dry-run").want(t, 0, "new: would-create", "cannot run with the new partitions")
	p.run(apply+" --yes").want(t, 0, "new: created", "partitions: 1 -> 2")
}

func TestTopicApply_ComparesParsedValuesAndNamesTheDelay(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{})
	p.run("topic create t -c cleanup.policy=compact,delete -c preallocate=true -c min.cleanable.dirty.ratio=0.5").want(t, 0)
	file := `{name: t, configs: {cleanup.policy: "delete, compact", preallocate: "TRUE", min.cleanable.dirty.ratio: "0.50"}}`
	p.run("topic apply --check -f "+properties(t, file)).want(t, 0).prints(t, "t: unchanged\n")
	p.run("topic apply --check -f "+properties(t, strings.Replace(file, "0.50", "0.51", 1))).want(t, 10, "0.5 -> 0.51")
	for name, setting := range map[string]string{"a": "cleanup.policy=compact", "b": "retention.ms=-1"} {
		p.run("topic create "+name+" -c "+setting).want(t, 0)
		apply := "topic apply -f " + properties(t, "{name: "+name+"}")
		p.run(apply+" --prune").want(t, 0, "a day by default", "topic alter "+name, "--set "+setting)
		p.run(apply+" --check").want(t, 0, name+": unchanged (", "was removed, but keeps its records")
	}
	p.run("topic apply -f "+properties(t, "{name: wide, replicas: 3}")).want(t, 1, "add --cap-replicas")
}

func TestUserApply_ChecksMechanismsAndUnits(t *testing.T) {
	t.Parallel()
	x := newApplyRig(t)
	x.apply("{name: ann, password: hunter, quotas: {request_percentage: 50%}}").want(t, 0)
	export := hf(t, "", "user", "export", "-b", x.addr, "-X", "broker.secret.file="+x.secret).want(t, 0, "SCRAM-SHA-512").out
	x.apply(export, "--prune", "--set-passwords").want(t, 0, "user ann | unchanged")
	x.apply(strings.Replace(export, "512", "256", 1), "--prune", "--yes").want(t, 0, "missing | password for SCRAM-SHA-256")
	x.apply(export, "--check").want(t, 0)
	x.run("", "user", "delete", "ann", "-y").want(t, 0)
	x.apply(export, "--check").want(t, 10, "missing | password for SCRAM-SHA-512")
	x.apply("{name: ann, quotas: {request_percentage: 10MiB}}").want(t, 2, "50 or 50%")
	x.run("", "quota", "set", "request_percentage=10MiB", "--user", "ann").want(t, 2, "50 or 50%")
	x.run("", "quota", "set", "request_percentage=50%", "--user", "ann").want(t, 0)
}
