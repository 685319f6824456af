//go:build rig

package compat_test

import (
	"context"
	_ "embed" // for the list of artifacts
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

//go:embed testdata/share-tools.xml
var shareTools []byte

// Kafka's tools run against a share group, first with a member and then without. In the commands, $G is the group
// and $T is its topic of ten records.
func TestShareTools(t *testing.T) {
	if !tools.chosen() {
		t.Skip("belongs to full runs (HOLDFAST_RIG_FULL=1)")
	}
	began, jars := time.Now(), rig.KafkaOf(t, shareTools)
	b := bench{client: client{name: "Apache Kafka's tools for share groups"}, version: string(sites.Kafka44), broker: start(t)}
	topic, group := b.topic(t, 1), topicName("workers")
	names, runs := strings.NewReplacer("$G", group, "$T", topic), 0
	runTo := func(status int, name, args, says string) {
		runs++
		b.feature(t, "tool "+name, func(t *testing.T) error {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			tool := exec.CommandContext(ctx, "java", slices.Concat(sites.Small, []string{"-cp", jars},
				strings.Fields(names.Replace(args)), []string{"--bootstrap-server", b.broker.addr})...)
			out, err := tool.CombinedOutput()
			text := strings.Join(strings.Fields(string(out)), " ")
			if tool.ProcessState.ExitCode() != status || !regexp.MustCompile(names.Replace(says)).MatchString(text) {
				t.Errorf("%s says, with the error %v:\n%s\nwant the status %d and %s", args, err, out, status, says)
			}
			return nil
		})
	}
	run := func(name, args, says string) { runTo(0, name, args, says) }
	const command = "org.apache.kafka.tools.consumer.group.ShareGroupCommand "
	const configs = "org.apache.kafka.tools.ConfigCommand --entity-type groups --entity-name $G "
	run("configs alter", configs+"--alter --add-config share.auto.offset.reset=earliest,share.record.lock.duration.ms=60000", "Completed")
	run("configs describe", configs+"--describe", "share.auto.offset.reset=earliest")

	member := rig.NewClient(t, b.broker.addr, kgo.DefaultProduceTopic(topic), kgo.ShareGroup(group), kgo.ConsumeTopics(topic),
		kgo.ShareMaxRecords(4), kgo.ShareMaxRecordsStrict(), kgo.ClientID("worker"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for i := range 10 {
		if err := member.ProduceSync(ctx, kgo.StringRecord(value(i))).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for left := 4; left > 0 && ctx.Err() == nil; {
		left -= member.PollRecords(ctx, left).NumRecords()
		member.MarkAcks(kgo.AckAccept)
	}
	if err := member.FlushAcks(ctx); err != nil {
		t.Fatal(err)
	}
	run("list", command+"--list --state", "$G Stable")
	run("groups", "org.apache.kafka.tools.GroupsCommand --list", "$G Share share")
	run("describe", command+"--describe --group $G", "START-OFFSET LAG $G $T 0 4 6")
	run("members", command+"--describe --group $G --members --verbose", `$G \S+ /127.0.0.1 worker 1 \d+ $T:0`)
	run("state", command+"--describe --group $G --state", `$G \S+ \(\d\) Stable 1`)
	runTo(1, "reset with a member", command+"--reset-offsets --group $G --topic $T --to-earliest --execute", "not empty")
	// When a delete or describe request is rejected, the tool prints the error but exits with status 0.
	run("delete with a member", command+"--delete --group $G", "not EMPTY|GroupNotEmpty")
	member.Close()
	run("console consumer", "org.apache.kafka.tools.consumer.ConsoleShareConsumer --group $G --topic $T --max-messages 6",
		"value 4 .* value 9 .*Processed a total of 6 messages")
	run("reset", command+"--reset-offsets --group $G --all-topics --to-earliest --execute", "NEW-OFFSET $G $T 0 0")
	run("describe after the reset", command+"--describe --group $G", "$G $T 0 0 10")
	run("verifiable consumer", "org.apache.kafka.tools.VerifiableShareConsumer --group-id $G --topic $T --max-messages 10",
		`"name":"offsets_acknowledged".*"success":true.*shutdown_complete`)
	run("delete offsets", command+"--delete-offsets --group $G --topic $T", "$T Successful")
	run("delete", command+"--delete --group $G", "was successful")
	run("describe no group", command+"--describe --group $G", "not found|not exist")
	rig.Record(t, rig.Result{What: "kafka-share-groups.sh and the share consumers among Kafka's tools" + onBrokers(), Rounds: runs,
		Seconds: time.Since(began).Seconds()})
}
