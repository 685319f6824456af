package cli_test

import (
	"strings"
	"testing"

	"holdfast/internal/cli"
)

func TestWords_BothSpellingsSetOneFlag(t *testing.T) {
	for _, x := range []struct{ name, other, value, commands string }{
		{"replicas", "replication-factor", "2", "topic create,topic alter,mirror create,archive restore,bench,verify"},
		{"no-wait", "detach", "true", "cluster drain,cluster balance,cluster decommission,topic compact,archive restore"},
		{"yes", "execute", "true", "group seek,topic recover"},
	} {
		for path := range strings.SplitSeq(x.commands, ",") {
			for _, spelling := range []string{x.name, x.other} {
				cmd, _, err := cli.Commands(cli.Program{}).Find(strings.Fields(path))
				if err == nil {
					err = cmd.ParseFlags([]string{"--" + spelling + "=" + x.value})
				}
				if err != nil || !cmd.Flags().Changed(x.name) {
					t.Errorf("%s --%s does not set --%s: %v", path, spelling, x.name, err)
				}
			}
		}
	}
}

func TestWords_SlipsGetAHint(t *testing.T) {
	_, addr := fake(t, "orders")
	for _, x := range []struct {
		line string
		code int
		says string
	}{
		{"group produce orders", 2, "`holdfast produce`"},
		{"health", 2, "`holdfast cluster health`"},
		{"restore", 2, "`holdfast archive restore`"},
		{"topic delete orders --execute", 2, "Did you mean --yes?"},
		{"group seek g --to end --execute --dry-run", 2, "dry-run"},
		{"topic describe ord.*", 1, "takes a glob"},
		{"topic list ord.*", 0, "takes a glob"},
		{"consume ord*", 1, "use --regex"},
		{"consume -r ord*", 1, "not a glob"},
	} {
		hf(t, "", append(strings.Fields(x.line), "-b", addr)...).want(t, x.code, x.says)
	}
}

func TestWords_ClientFiles(t *testing.T) {
	_, addr := fake(t, "orders")
	hf(t, "", "topic", "list", "-F", properties(t, "bootstrap.servers=PLAINTEXT://"+addr)).want(t, 0, "orders")
	hf(t, "", "topic", "list", "-F", properties(t, "bootstrap.servers=SASL_SSL://"+addr)).want(t, 2, "set security.protocol=SASL_SSL")
	empty := properties(t, "")
	hf(t, "", "topic", "list", "-b", addr, "-F", empty).want(t, 0, empty+" has no client properties")
}

func TestWords_LinksTakeAProtocol(t *testing.T) {
	const link = "log.dirs=/var/lib/holdfast\nmirror.link.old.bootstrap.servers="
	_, addr := fake(t)
	hf(t, "", "config", "check", properties(t, link+"PLAINTEXT://"+addr)).want(t, 0)
	hf(t, "", "config", "check", properties(t, link+"SSL://"+addr)).want(t, 10, "set security.protocol=SSL")
}
