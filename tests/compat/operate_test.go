//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// These are the command prefixes of Apache Kafka's tools for transactions and groups.
const (
	transactionsTool = "org.apache.kafka.tools.TransactionsCommand --bootstrap-server $B "
	groupsTool       = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server $B "
	groupConfigsTool = configs + "--entity-type groups --entity-name $G "
)

// operation is a tool command and a pattern for its output, in which runs of spaces are collapsed. $B stands for
// the brokers, $T for the topic, and $G for a KIP-848 group whose only member has committed offset 1 in $T/0. The
// transactional ids $T-1 and $T-2 have open transactions at offset 1 of $T/0 and at offset 0 of $T/1.
type operation struct {
	name, args, want string
	then             func(*operated) error // optional check or step after the command
}

var operations = []operation{
	{name: "transactions list", args: transactionsTool + "list", want: `\n$T-1 \d+ \d+ Ongoing\n`},
	{name: "transactions describe", args: transactionsTool + "describe --transactional-id $T-1",
		want: `\n\d+ $T-1 \d+ 0 Ongoing 600000 \d+ \d+ $T-0\n`},
	{name: "transactions describe-producers", args: transactionsTool + "describe-producers --topic $T --partition 0",
		want: `\n\d+ 0 -?\d+ 0 \d+ 1\n`},
	{name: "transactions find-hanging", args: transactionsTool + "find-hanging --topic $T --max-transaction-timeout 0",
		want: `\nTopic Partition ProducerId .*\n$`},
	{name: "transactions abort", args: transactionsTool + "abort --topic $T --partition 0 --start-offset 1", want: `^\n+$`,
		then: func(o *operated) error { return o.aborted(0) }},
	{name: "transactions forceTerminateTransaction", args: transactionsTool + "forceTerminateTransaction --transactionalId $T-2",
		want: `^\n+$`, then: func(o *operated) error { return o.aborted(1) }},
	{name: "consumer-groups list type", args: groupsTool + "--list --type consumer --state", want: `\n$G Consumer Stable\n`},
	{name: "consumer-groups describe", args: groupsTool + "--describe --group $G", want: `\n$G $T 0 1 \d+ \d+ \S+ /?127.0.0.1 kgo\n`},
	{name: "consumer-groups describe members", args: groupsTool + "--describe --group $G --members --verbose",
		want: `\n$G \S+ /?127.0.0.1 kgo 2 \d+ $T:0,1 \d+ $T:0,1\n`},
	{name: "consumer-groups describe state", args: groupsTool + "--describe --group $G --state --verbose",
		want: `\n$G \S+ \(\d+\) uniform Stable \d+ \d+ 1\n`},
	{name: "consumer-groups delete in use", args: groupsTool + "--delete --group $G", want: `GroupNotEmptyException`},
	{name: "configs alter group", args: groupConfigsTool + "--alter --add-config consumer.session.timeout.ms=50000",
		want: `Completed updating config for group $G`},
	{name: "configs alter group invalid", args: groupConfigsTool + "--alter --add-config consumer.session.timeout.ms=1",
		want: `InvalidConfigurationException: .*consumer.session.timeout.ms`},
	{name: "configs describe group", args: groupConfigsTool + "--describe", want: `\n ?consumer.session.timeout.ms=50000 sensitive=false`},
	{name: "configs remove from group", args: groupConfigsTool + "--alter --delete-config consumer.session.timeout.ms",
		want: `Completed updating config for group $G`},
	{name: "configs describe group all", args: groupConfigsTool + "--describe --all",
		want: `\n ?consumer.session.timeout.ms=45000 sensitive=false`, then: (*operated).leave},
	{name: "consumer-groups reset", args: groupsTool + "--group $G --topic $T:0 --reset-offsets --to-earliest --execute",
		want: `\n$G $T 0 0\n`},
	{name: "consumer-groups delete", args: groupsTool + "--delete --group $G", want: `Deletion of .*$G.* was successful`},
}

// Apache Kafka's tools must describe and end open transactions and a live KIP-848 group. The test is only part of
// full runs.
func TestToolsOfTransactionsAndGroups(t *testing.T) {
	if !tools.chosen() {
		t.Skip("belongs to full runs (HOLDFAST_RIG_FULL=1)")
	}
	rig.Kafka(t)
	began := time.Now()
	o := &operated{t: t, addr: start(t).addr, topic: topicName("tools"), group: topicName("group")}
	if err := o.prepare(); err != nil {
		t.Fatal(err)
	}
	fill := strings.NewReplacer("$B", o.addr, "$T", o.topic, "$G", o.group).Replace
	spaces, trailing := regexp.MustCompile(`[ \t]+`), regexp.MustCompile(` \n`)
	for _, op := range operations {
		bench{client: tools, version: toolsVersion}.feature(t, "tool "+op.name, func(t *testing.T) error {
			out := normals[0].what.ReplaceAllString(tool(t, "", strings.Fields(fill(op.args))), "")
			out = trailing.ReplaceAllString(spaces.ReplaceAllString("\n"+out+"\n", " "), "\n")
			if !regexp.MustCompile(fill(op.want)).MatchString(strings.ReplaceAll(out, "\n\n", "\n")) {
				return fmt.Errorf("no %s in %s", fill(op.want), out)
			}
			if strings.Contains(out, toolFailed) && !strings.Contains(op.want, "Exception") {
				return fmt.Errorf("the tool has failed: %s", out)
			}
			if op.then != nil {
				return op.then(o)
			}
			return nil
		})
	}
	rig.Record(t, rig.Result{
		What:    "Apache Kafka's tools show and end transactions and a group of KIP-848" + onBrokers(),
		Figures: fmt.Sprintf("%d commands", len(operations)), Seconds: time.Since(began).Seconds(),
	})
}

// operated is the topic and the group on which the tool commands act.
type operated struct {
	t                  *testing.T
	addr, topic, group string
	member             *kgo.Client
}

func (o *operated) prepare() error {
	ctx, cancel := context.WithTimeout(context.Background(), rig.Limit(time.Minute))
	defer cancel()
	plain := rig.NewClient(o.t, o.addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite())
	rig.CreateTopics(o.t, plain, rig.Topic{Name: o.topic, Partitions: 2, Replicas: rig.DefaultReplicas})
	if err := plain.ProduceSync(ctx, &kgo.Record{Topic: o.topic, Value: []byte("plain")}).FirstErr(); err != nil {
		return err
	}
	for partition := range int32(2) {
		cl := rig.NewClient(o.t, o.addr, kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.TransactionalID(fmt.Sprintf("%s-%d", o.topic, partition+1)), kgo.TransactionTimeout(10*time.Minute))
		if err := cl.BeginTransaction(); err != nil {
			return err
		}
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: o.topic, Partition: partition, Value: []byte("open")}).FirstErr(); err != nil {
			return err
		}
	}
	o.member = rig.NewClient(o.t, o.addr, kgo.ConsumerGroup(o.group), kgo.ServerSideBalancer(), kgo.ConsumeTopics(o.topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.DisableAutoCommit())
	fetches := o.member.PollFetches(ctx)
	return errors.Join(fetches.Err(), o.member.CommitRecords(ctx, fetches.Records()...))
}

// aborted waits until the partition has an abort marker and the LSO has advanced past the marker.
func (o *operated) aborted(partition int32) error {
	log, adm := follow(o.t, o.addr, o.topic, kgo.ReadUncommitted()), kadm.NewClient(rig.NewClient(o.t, o.addr))
	ctx, cancel := context.WithTimeout(context.Background(), rig.Limit(15*time.Second))
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		stable, err := adm.ListCommittedOffsets(ctx, o.topic)
		end, _ := stable.Lookup(o.topic, partition)
		for _, e := range log.read() {
			if err == nil && e.partition == partition && e.marker == abortMarker && end.Offset > e.offset {
				return nil
			}
		}
	}
	return fmt.Errorf("the transaction in partition %d is not aborted", partition)
}

func (o *operated) leave() error {
	ctx, cancel := context.WithTimeout(context.Background(), rig.Limit(15*time.Second))
	defer cancel()
	return o.member.LeaveGroupContext(ctx)
}
