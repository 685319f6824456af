package cli_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/cli"
	"holdfast/internal/cli/command"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/sizetest"
)

// badEnding is a command line that would change something, and an ending that makes it impossible. The ending is appended
// without a space, so it can also extend a list. `says` is a part of the error. $DIR is a directory of `cluster init`.
type badEnding struct{ valid, ending, says string }

var badEndings = []badEnding{
	{"topic create new", " orders", "TOPIC_ALREADY_EXISTS"},
	{"topic create new --if-not-exists", " orders a/b", "a/b"},
	{"topic create new --set segment.ms=1d", " retention.ms=-1", "--set retention.ms=-1"},
	{"topic create new", " new-*", "is a pattern"},
	{"topic alter --yes prices --set cleanup.policy=delete", " retention.ms=-1", "--set retention.ms=-1"},
	{"topic alter --yes prices --delete cleanup.policy", " retention.ms", "UNKNOWN_TOPIC"},
	{"topic alter --yes prices --set cleanup.policy=delete", " --delete retention.msec", "no such setting"},
	{"topic alter orders --set segment.ms=1d", " --set nonsense=1", "nonsense"},
	{"topic alter orders --set segment.ms=1d", " -p 1", "cannot be lowered"},
	{"topic alter -p 2 prices", " orders", "already has"},
	{"topic alter -r 2 orders", " absent", "nothing was changed"},
	{"topic add-partitions -n 1 orders", " absent", "UNKNOWN_TOPIC"},
	{"topic trim --yes orders -o end -p 0", ",9", "no partition 9"},
	{"topic compact prices", " orders", "not compacted"},
	{"topic compact prices -p 0", ",9", "no partition 9"},
	{"topic erase --yes prices --key k", " --key absent", "absent"},
	{"topic delete --yes orders", " absent", "UNKNOWN_TOPIC"},
	{"topic delete --yes orders", " __consumer_offsets", "Nothing was deleted"},
	{"topic purge --yes deleted", " absent", "absent"},
	{"topic move orders --to 1,2 -p 0", ",9", "no partition 9"},
	{"topic move orders --to 1,2", ",9", "9 is down, unknown"},
	{"topic elect wide --leader 1 -p 0,1", ",9", "no partition 9"},
	{"topic apply -f $DIR/topics.yaml", " -f $DIR/absent.yaml", "absent.yaml"},
	{"group delete --yes billing", " absent", "GROUP_ID_NOT_FOUND"},
	{"group delete --yes billing", " running", "Nothing was deleted"},
	{"group delete --yes billing", " bill*", "is a pattern"},
	{"group seek --yes billing --to end -p 0", ",9", "no partition 9"},
	{"group seek --yes billing --to end -t orders", ",absent", "UNKNOWN_TOPIC"},
	{"group seek --yes billing --shift 1 -t orders", ",prices", "--topic prices"},
	{"group seek --yes audit --shift 1 -p 0", ",1", "no offset to reset partition 1"},
	{"group offset-delete --yes billing -t orders", ",prices", "nothing for prices"},
	{"group offset-delete --yes jobs -t jobs", ",prices", "no state in prices"},
	{"group accept --yes audit", " absent", "absent"},
	{"group accept --yes audit -t wide", ",absent", "UNKNOWN_TOPIC"},
	{"group resend --yes jobs -t jobs", ",absent", "UNKNOWN_TOPIC"},
	{"group config set billing consumer.session.timeout.ms=50s", " nonsense=1", "nonsense"},
	{"consume orders -g new -n 1", " absent", "UNKNOWN_TOPIC"},
	{"user create bob --mechanism SCRAM-SHA-512", ",MD5", "MD5"},
	{"user alter ann --new-password --mechanism SCRAM-SHA-512", ",MD5", "MD5"},
	{"user delete --yes ann", " absent", "no user absent"},
	{"user apply --yes -f $DIR/users.yaml", " -f $DIR/absent.yaml", "absent.yaml"},
	{"acl create ann --allow write --topic orders", " --topic a/b", "No ACL was created"},
	{"acl create ann --allow write --topic orders --host 10.0.0.7", " --host nowhere", "No ACL was created"},
	{"acl grant --yes producer ann --topic prices", " --topic a/b", "No ACL was created"},
	{"acl revoke --yes consumer ann --group billing --topic orders", " --topic=", "the name is empty"},
	{"acl delete --yes ann", " orders", "User:orders has no ACLs"},
	{"quota set --user bob producer_byte_rate=1MiB", " nonsense=1", "nonsense"},
	{"quota delete --user ann producer_byte_rate", " consumer_byte_rate", "there is no consumer_byte_rate"},
	{"cluster config set max.connections=500", " nonsense=1", "nonsense"},
	{"cluster config set max.connections=500 --broker 1", ",9", "no such broker"},
	{"cluster log-level debug --broker 1", ",9", "9"},
	{"cluster drain --yes 4", " 9", "9"},
	{"cluster decommission --yes 4", " 9", "9"},
	{"cluster controllers --wait 5s --set 1,2,3", ",8,9", "8"},
	{"loss accept 1", " 999", "no entry 999"},
	{"mirror move-group --yes --link old mailer", " absent", "group absent"},
	{"mirror promote --yes old --groups mailer", ",absent", "absent"},
	{"archive restore --yes --topic deleted", ",absent", "absent"},
	{"cluster init --dir $DIR/new a.example", " b..example/", "b..example"},
	{"cert broker --dir $DIR a.example", " b..example/", "b..example"},
}

// These commands need no badEnding.
var (
	// readOnlyCommands change nothing, like all that are named as in readOnlyVerbs.
	readOnlyCommands = []string{"acl report", "api", "archive cat", "archive verify", "cluster can-stop", "cluster connections",
		"cluster health", "cluster info", "cluster moves", "config keys", "console", "doctor", "doctor connect", "log dump",
		"mirror losses", "mirror offsets", "mirror verify", "profile show", "topic account", "upgrade-check", "user usage", "version"}
	readOnlyVerbs = []string{"list", "describe", "get", "status", "check"}

	// commandsWithoutEnding take a list, but cannot apply a part of it, for the stated reason.
	commandsWithoutEnding = map[string]string{
		"bench":            "its only list are the settings of one new topic",
		"verify":           "its only list are the settings of one new topic",
		"dev":              "its only list are the settings with which the brokers start",
		"server":           "its only list are the settings with which the broker starts",
		"produce":          "its only list are the headers of each record",
		"lab run":          "it plays on a cluster of its own, which it removes",
		"profile create":   "it writes one file, once",
		"mirror move-back": "--groups is a condition of its plan, as for `mirror promote`",
		"schema register":  "its only list are the references of one schema",
		"topic recover":    "--without becomes one reassignment, of a partition that lacks records",
		"txn resolve":      "--other is checked by txns.Transaction.OtherIn before the first marker",
	}
)

// takesList reports whether a command takes any number of arguments, or has a flag with a list, apart from those that
// only say how to connect.
func takesList(cmd *cobra.Command) bool {
	isList := cmd.ValidateArgs(make([]string, 9)) == nil
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		_, isSlice := f.Value.(pflag.SliceValue)
		isConnection := strings.HasSuffix(f.Name, "brokers") || strings.HasSuffix(f.Name, "-option") || f.Name == "bootstrap-server"
		isList = isList || isSlice && !isConnection
	})
	return isList
}

// A command without a list cannot apply a part of one. Every other command that changes something needs a badEnding.
func TestArguments_EveryCommandHasACase(t *testing.T) {
	root := cli.Commands(cli.Program{Streams: command.Streams{Clock: unhurried{}}})
	hasCase := map[*cobra.Command]bool{}
	for _, c := range badEndings {
		hasCase[commandOf(t, root, c.valid)] = true
	}
	for _, path := range slices.Concat(readOnlyCommands, slices.Collect(maps.Keys(commandsWithoutEnding))) {
		hasCase[commandOf(t, root, path)] = true
	}
	var walk func(*cobra.Command)
	walk = func(parent *cobra.Command) {
		for _, cmd := range parent.Commands() {
			if cmd.Hidden || cmd.Name() == "help" || cmd.Name() == "completion" {
				continue
			}
			if !hasCase[cmd] && !slices.Contains(readOnlyVerbs, cmd.Name()) && takesList(cmd) {
				t.Errorf("`%s` takes a list, and must check all of it before its first change. In arguments_test.go, add a line to "+
					"badEndings; or add the command to readOnlyCommands, or with a reason to commandsWithoutEnding", cmd.CommandPath())
			}
			walk(cmd)
		}
	}
	walk(root)
}

func commandOf(t *testing.T, root *cobra.Command, line string) *cobra.Command {
	t.Helper()
	cmd, _, err := root.Find(strings.Fields(line))
	if err != nil || cmd == root || cmd.HasSubCommands() && cmd.Name() != "doctor" {
		t.Fatalf("%q names no command: %v", line, err)
	}
	return cmd
}

// argumentScene is a cluster with everything that badEndings name.
type argumentScene struct {
	cliCluster
	dir string
}

func startArgumentScene(t *testing.T) argumentScene {
	old := startCluster(t, brokertest.LoopbackOptions{Set: quickGroups})
	old.steps("topic create letters -p 1", "produce letters <<< a", "group seek mailer -t letters --to end --yes")
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 4, Set: append([]string{"archive.url=" + t.TempDir(),
		"mirror.link.old.bootstrap.servers=" + old.Addresses[0], "auto.leader.rebalance.enable=false"}, quickGroups...)})
	s := argumentScene{p, initCluster(t, "a.example").path}
	overwrite(t, s.dir, "topics.yaml", "topics:\n  - name: new\n")
	overwrite(t, s.dir, "users.yaml", "users:\n  - name: ann\n    quotas: {consumer_byte_rate: 1000}\n")
	p.steps("topic create orders -p 2 -r 1", "topic create wide -p 2 -r 2", "topic move wide --to 2,1 --wait 1m",
		"topic create prices -p 1 --set cleanup.policy=compact", "topic create deleted -p 1",
		"produce orders -p 0 <<< a\nb", "produce wide -p 0 <<< a\nb", "produce prices -k k <<< a\nb",
		"group seek billing -t orders --to start --yes", "group seek audit -t wide -p 0 --to start --yes",
		"topic trim wide -p 0 -o 1 --yes", "user create ann", "acl grant consumer ann --topic orders --group billing --yes",
		"quota set producer_byte_rate=1MiB --user ann", "archive init", "archive point", "topic delete deleted --yes",
		"mirror create old --topics letters --yes")
	queue{t, p.Addresses[0], "jobs"}.rejectOne()
	member(t, p.Addresses[0], "running", "prices", 1)
	await(t, "audit has missed a record", func() bool {
		return strings.Contains(p.run("group accept audit --dry-run").out, "would-accept")
	})
	return s
}

func (s argumentScene) try(line string) result {
	s.t.Helper()
	words := strings.Fields(strings.ReplaceAll(line, "$DIR", s.dir))
	if !slices.Contains(words, "--dir") {
		words = append(words, "-b", s.Addresses[0], "-X", "broker.secret.file="+filepath.Join(filepath.Dir(s.Dir(0)), "secret"))
	}
	return hf(s.t, "", words...)
}

// state returns the lines of the metadata, the groups' offsets, the records and the files. It leaves out what the brokers
// change by themselves.
func (s argumentScene) state() (lines []string) {
	s.t.Helper()
	text := s.Metadata().String() + s.steps("group accept audit --dry-run", `consume orders prices jobs -o :end -f %t/%p/%o\n`)
	for _, group := range []string{"billing", "audit", "mailer", "new"} {
		offsets, err := s.Admin.FetchOffsets(s.t.Context(), group)
		s.Must(err)
		for _, o := range offsets.Sorted() {
			text += fmt.Sprintln(group, o.Topic, o.Partition, o.At)
		}
	}
	text += fmt.Sprintln(len(queue{s.t, s.Addresses[0], "jobs"}.described().Offsets), "offsets of jobs")
	for name, content := range filesBelow(s.t, s.dir) {
		text += fmt.Sprintf("%s %q\n", name, content)
	}
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		kind, _, _ := strings.Cut(line, " ")
		return kind == "offset" || kind == "point" || kind == "walk" // The last two show how far backups have been verified.
	})
}

func linesNotIn(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}

func TestArguments_AnImpossibleLastOneChangesNothing(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	s, root := startArgumentScene(t), cli.Commands(cli.Program{Streams: command.Streams{Clock: unhurried{}}})
	var withoutDryRun []string
	before := s.state()
	for _, c := range badEndings {
		want := 0
		if strings.HasPrefix(c.valid, "topic erase") { // Its dry run reports that the key is still there.
			want = command.ExitBad
		}
		if commandOf(t, root, c.valid).Flags().Lookup("dry-run") == nil {
			withoutDryRun = append(withoutDryRun, c.valid)
		} else if r := s.try(strings.Replace(c.valid, " --yes", "", 1) + " --dry-run"); r.code != want {
			t.Errorf("%s: the dry run of the valid part has status %d, want %d\n%s%s", c.valid, r.code, want, r.out, r.err)
		}
		line := c.valid + c.ending
		if r := s.try(line); r.code == 0 || !strings.Contains(r.out+r.err, c.says) {
			t.Errorf("%s: status %d, want a failure that says %q\n%s%s", line, r.code, c.says, r.out, r.err)
		}
		after := s.state()
		if lost, gained := linesNotIn(before, after), linesNotIn(after, before); len(lost)+len(gained) > 0 {
			t.Errorf("%s has changed %q to %q", line, lost, gained)
		}
		before = after
	}
	for _, line := range withoutDryRun {
		if r := s.try(line); r.code != 0 {
			t.Errorf("%s: the valid part has status %d, want 0\n%s%s", line, r.code, r.out, r.err)
		}
	}
}

func TestArguments_MistakesGetAHint(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Set: quickGroups})
	p.steps("topic create orders salaries -p 1", "user create ann", "produce orders <<< a")
	for _, line := range []string{"topic describe odrers", "topic alter odrers -p 2", "topic delete orders odrers", "consume odrers",
		"produce odrers", "topic trim odrers -o end", "group seek g --to end -t odrers"} {
		p.run(line).want(t, 1, "Did you mean orders?", "topic list")
	}
	p.run("topic describe invoices").want(t, 1).without(t, "Did you mean")
	for _, line := range []string{"topic delete ord*", "topic trim ord* -o end", "produce ord*", "group seek g --to end -t ord*",
		"user delete a*"} {
		p.run(line).want(t, 2, "is a pattern, but only names are allowed here").without(t, "topic create")
	}
	hf(t, "", "status").want(t, 2, "did you mean `holdfast cluster health`?")
	p.run("group config set share.isolation.level=read_committed share.delivery.count.limit=3").want(t, 2, "the group comes first")
	p.run("acl grant producer anne --topic odrers --dry-run").want(t, 0, "unknown user: anne", "unknown topic: odrers")
	p.run("acl grant producer ann --topic orders --topic new-* --dry-run").want(t, 0).without(t, "unknown")
	p.run("producer list").want(t, 0, "counts WRITTEN from its start; the latest start was at 2")

	p.steps("acl create ANONYMOUS --allow describe --topic orders --topic salarie")
	p.operate("cluster config set security.mode=enforce").want(t, 0)
	p.run("topic describe salarie").want(t, 1, "UNKNOWN_TOPIC").without(t, "salaries")
}
