package cli_test

import (
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/config"
)

// An authorization error names the resource and the missing permissions, and the command succeeds once the
// suggested ACL exists.
func TestRefusal_LeadsToTheRule(t *testing.T) {
	t.Parallel()
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "offsets.topic.num.partitions", Value: "1"},
		config.Setting{Key: "group.initial.rebalance.delay.ms", Value: "0"})
	at := func(line string) result { return hf(t, "a\n", append(strings.Fields(line), "-b", addr)...) }
	operate := func(line string) { at(line+" -X broker.secret.file="+secret).want(t, 0) }
	at("topic create written seen read listed described altered grown deleted trimmed sought -p 1").want(t, 0)
	at("topic create compacted -p 1 -c cleanup.policy=compact").want(t, 0)
	at("produce read").want(t, 0)
	for _, group := range []string{"g-described", "g-deleted", "g-forgets"} {
		at("group seek "+group+" --to start --topic read --execute").want(t, 0)
	}
	operate("acl create ANONYMOUS --allow describe --topic seen")
	operate("cluster config set security.mode=enforce")
	operate("user create bob")
	for _, line := range []string{"user alter bob --new-password", "user delete bob -y"} {
		at(line).want(t, 1, "ALTER on the cluster")
	}
	advised := regexp.MustCompile("`holdfast (acl create USER [^`]*)`")
	for _, c := range [][2]string{
		{"produce seen", "WRITE on topic seen"}, // without WRITE on any topic, the client gets no producer ID
		{"produce written", "WRITE on topic written"},
		{"consume read -n 1 -g g-reads", "READ on topic read"},
		{"consume read -n 1 --share-group g-works", "READ on group g-works"},
		{"topic list listed", "on topic listed"},
		{"topic describe described", "DESCRIBE and DESCRIBE_CONFIGS on topic described"},
		{"topic alter altered --set max.message.bytes=5000", "ALTER_CONFIGS on topic altered"},
		{"topic add-partitions grown -n 1", "on topic grown"},
		{"topic delete deleted -y", "on topic deleted"},
		{"topic trim trimmed --offset 0 -y", "on topic trimmed"},
		{"group describe g-described", "DESCRIBE on group g-described"},
		{"group delete g-deleted -y", "DELETE on group g-deleted"},
		{"group seek g-seeks --to start --topic sought --execute", "READ on group g-seeks"},
		{"group offset-delete g-forgets --topic read -y", "DELETE on group g-forgets"},
		{"topic compact compacted --no-wait", "on topic compacted"},
		{"topic apply -y -f " + properties(t, "{name: applied, partitions: 1}"), "on each topic"},
		{"cluster config get", "DESCRIBE_CONFIGS on the cluster"},
		{"user list", "DESCRIBE on the cluster"},
		{"user create ann", "ALTER on the cluster"},
	} {
		r := at(c[0]).want(t, 1, c[1], "A deny ACL")
		for range 2 { // a command may need both a topic ACL and a group ACL
			if rule := advised.FindStringSubmatch(r.err); rule != nil {
				operate(strings.NewReplacer("USER", "ANONYMOUS", "NAME", "applied").Replace(rule[1]))
				r = at(c[0])
			}
		}
		if r.code != 0 && r.code != 11 { // 11 means incomplete: broker status needs DESCRIBE on the cluster
			t.Errorf("%s, after the advice: status %d: %s", c[0], r.code, r.err)
		}
	}
}

func TestRefusal_ARegistrationNamesWrite(t *testing.T) {
	t.Parallel()
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"})
	hf(t, "", "cluster", "config", "set", "security.mode=enforce", "-b", addr, "-X", "broker.secret.file="+secret).want(t, 0)
	register := []string{"schema", "register", "orders-value", "-", "--type", "avro", "-b", addr}
	hf(t, `"int"`, register...).want(t, 1, "needs the WRITE permission")
	hf(t, `"int"`, append(register, "--dry-run")...).want(t, 1, "needs the DESCRIBE permission")
}

func TestRefusal_OfOneNameChangesNothing(t *testing.T) {
	t.Parallel()
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "offsets.topic.num.partitions", Value: "1"})
	at := func(line string) result { return hf(t, "", append(strings.Fields(line), "-b", addr)...) }
	for _, line := range []string{"topic create a b a-old b-old hidden -p 1", "topic delete a-old b-old -y",
		"group seek a --to start --topic hidden --execute", "group seek b --to start --topic hidden --execute"} {
		at(line).want(t, 0)
	}
	for _, line := range []string{"acl create ANONYMOUS --allow all --topic a* --group a",
		"acl create ANONYMOUS --allow describe --topic b* --group b --cluster", "cluster config set security.mode=enforce"} {
		at(line+" -X broker.secret.file="+secret).want(t, 0)
	}
	for _, flag := range []string{" --dry-run", " --yes"} {
		at("topic delete a b"+flag).want(t, 1, "lacks DELETE on topic b", "Nothing was deleted")
		at("topic purge a-old b-old"+flag).want(t, 1, "lacks DELETE on topic b-old", "Nothing was deleted")
		at("group delete a b"+flag).want(t, 1, "lacks DELETE on group b", "Nothing was deleted")
		at("topic trim b -o end"+flag).want(t, 1, "lacks DELETE on topic b")
	}
	at("topic delete b --dry-run").want(t, 0, "warning: this user lacks DELETE")
	at("topic apply --check -f "+properties(t, "{name: hidden}")).want(t, 1, "needs DESCRIBE and DESCRIBE_CONFIGS")
	at("group delete a --yes").want(t, 0, "0 committed offsets in visible topics", "are not counted", "a: deleted")
	at("topic delete a --yes").want(t, 0, "a: deleted")
	at("topic purge a-old --yes").want(t, 0, "a-old: purged")
}
