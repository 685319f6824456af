package cli_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/cli"
	"holdfast/internal/config"
)

// crcKeys are lines of partition, key and value, as librdkafka places the keys in six partitions.
const crcKeys = "3 a 1\n5 b 1\n3 c 1\n0 d 1\n"

func TestPartitioner_WarnsOfKeysInOtherPartitions(t *testing.T) {
	t.Parallel()
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"})
	run := func(input, line string) result { return hf(t, input, append(strings.Fields(line), "-b", addr)...) }
	run("", "topic create users -p 6 -c cleanup.policy=compact").want(t, 0)
	run("", "topic create events -p 6").want(t, 0)
	for _, topic := range []string{"users", "events"} {
		hf(t, crcKeys, "produce", topic, "-f", `%p %k %v\n`, "-b", addr).want(t, 0)
	}
	const remove = `produce users -f %k\n -Z --ack-format %k@%p, `
	run("a\nb\n", remove).want(t, 0, "warning", "match the partitioner librdkafka")
	run("users:a\n", `produce events -f %t:%k\n -Z`).want(t, 0, "warning")
	for _, choice := range []string{"--partitioner librdkafka", "-X partitioner=consistent_random"} {
		run("a\nb\n", remove+choice).want(t, 0, "a@3", "b@5").without(t, "warning")
	}
	run("a\n", remove+"-p 3").want(t, 0).without(t, "warning")
	run("a\n", remove+"--partitioner random").want(t, 2, "sarama")
	run("1\n", "produce events -X partitioner=random").want(t, 0, "has no effect")
	run("1\n", "produce events -k a").want(t, 0).without(t, "warning")

	left := filepath.Join(t.TempDir(), "left")
	run("b\n", `produce later -f %k\n --partitioner librdkafka --unacked-file `+left).want(t, 1)
	run("", "topic create later -p 6").want(t, 0)
	run("", "produce --ack-format %k@%p --resume "+left).want(t, 0, "b@5")

	run("", "topic alter users -p 7 --yes").want(t, 0)
	run("a\n", remove+"--partitioner librdkafka").want(t, 0, "partitions were added")

	run("", "acl create ANONYMOUS --allow write --topic users -X broker.secret.file="+secret).want(t, 0)
	run("", "cluster config set security.mode=enforce -X broker.secret.file="+secret).want(t, 0)
	run("a\n", remove).want(t, 0).without(t, "warning")
}

func TestGolden_HabitsOfKcatAndRpk(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	b.run("", "topic create t -p 2").want(t, 0)
	b.run("1769860800000,a\n", `produce t -f %d,%v\n -H url=http://x -H query:a=b`).want(t, 0)
	golden(t, "habits", transcript(t, b.address,
		"group seek g -t t --to 1769860800 --yes", "group seek g -t t --to 1769860800000000000 --yes",
		"group seek g -t t --to 20260131 --yes", "group seek g --to-file x",
		`consume t -o :end -f %h{[%k](%v)}\n`, `consume t -o :end -f %T,%s\n`, `consume t -o :end -f %T,%v\n`,
		`consume t -o :end -f %%T,%d{strftime[%S]},%s\n`, `consume t -o :end -f %]\n`, `consume t -o :end -f %h\n`,
		`consume t -o :end -f %R%s`, "consume t -o s@1769860800000", "consume t -o stored", "consume t -G g", "consume t -J",
		`1,a\n | produce t -p 0 -f %p,%v\n`, "produce t -o x", "topic trim t -o 1 --no-confirm",
		"topic config t", "mirror failover old --force"))
}

func TestUnits_AreTheSameEverywhere(t *testing.T) {
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			typed, want := "1w1d", "192h0m0s"
			if strings.HasSuffix(f.Name, "-size") {
				typed, want = "2KiB", "2048"
			} else if f.Value.Type() != "duration" {
				return
			}
			if err := f.Value.Set(typed); err != nil || f.Value.String() != want {
				t.Errorf("%s --%s %s is %s: %v", cmd.CommandPath(), f.Name, typed, f.Value, err)
			}
		})
		for _, sub := range cmd.Commands() {
			check(sub)
		}
	}
	check(cli.Commands(cli.Program{}))
	b := startTxnBroker(t)
	b.run("", "topic create t").want(t, 0)
	b.run("tea\n", "produce t -X request.timeout.ms=1min").want(t, 0)
	b.run("", "consume t -o @-7d:end").want(t, 0, "tea")
	b.run("", "topic trim t -o @-1w --dry-run").want(t, 0)
	b.run("", "quota set producer_byte_rate=10MB/s --client-id x").want(t, 0)
}

func TestAliases_OfTheManualsWords(t *testing.T) {
	for alias, name := range map[string]string{"topic reassign": "topic move", "group lag": "group describe",
		"mirror failback": "mirror move-back", "backup list": "archive list"} {
		hf(t, "", strings.Fields("help "+alias)...).want(t, 0, "Usage:\n  holdfast "+name)
	}
	_, addr := fake(t, "t")
	hf(t, "", "broker", "list", "-b", addr).want(t, 0, hf(t, "", "cluster", "info", "-b", addr).out)
	hf(t, "", "--help").want(t, 0, "backup")
}

func TestTopic_SaysOnlyWhatApplies(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	b.run("", "topic create read unread").want(t, 0)
	b.run("", "topic create table -c cleanup.policy=compact").want(t, 0)
	b.run("", "topic describe read").want(t, 0, "durability=fsync", "\nretention.ms ").without(t, "\ndurability ", "\nacks.policy ")
	b.run("", "topic describe read -a").want(t, 0, "\ndurability ")
	b.run("", "topic describe read -O jsonl").want(t, 0, `"key":"durability"`).without(t, "retention.ms")
	b.run("", "topic describe table").want(t, 0).without(t, "\nretention.ms ")
	b.run("", "group seek g -t read --to start --yes").want(t, 0)
	b.run("", "topic delete unread --yes").want(t, 0).without(t, "consumers")
	b.run("", "topic delete read --yes").want(t, 0, "Stop the consumers")
}
