//go:build unix

package cli_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// txnBroker runs command lines against the broker at `address`.
type txnBroker struct {
	t       *testing.T
	address string
}

func startTxnBroker(t *testing.T) txnBroker {
	cmd, address := brokerProcess(t, filepath.Join(t.TempDir(), "data"), "127.0.0.1:0", "--set", "transaction.state.log.num.partitions=2")
	t.Cleanup(func() { end(t, cmd) })
	return txnBroker{t, address}
}

func (b txnBroker) run(input, line string) result {
	b.t.Helper()
	return hf(b.t, input, append(strings.Fields(line), "-b", b.address)...)
}

// wantCommitted reads a topic to its end with read_committed, and compares the values with `want`.
func (b txnBroker) wantCommitted(topic, want string) {
	b.t.Helper()
	if got := b.run("", "consume "+topic+` --read-committed -o :end -f %v\n`).want(b.t, 0).out; got != want {
		b.t.Errorf("committed in %s: %q, want %q", topic, got, want)
	}
}

// settle waits until the markers of all committed and aborted transactions are written.
func (b txnBroker) settle() {
	b.t.Helper()
	await(b.t, "no transaction is ending", func() bool { return !strings.Contains(b.run("", "txn list").out, "Prepare") })
}

// open begins a transaction with one record, and leaves it open.
func (b txnBroker) open(id, topic, value string) *kgo.Client {
	b.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.address), kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(cl.Close)
	if _, _, err := cl.ProducerID(b.t.Context()); err != nil { // lets the client discover transaction version 2
		b.t.Fatal(err)
	}
	if err := cl.BeginTransaction(); err != nil {
		b.t.Fatal(err)
	}
	if err := cl.ProduceSync(b.t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr(); err != nil {
		b.t.Fatal(err)
	}
	return cl
}

func TestTxn_AnOperatorFindsAndEndsOne(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	b.run("", "topic create t -p 1").want(t, 0)
	b.run("", "txn list").want(t, 0, "TRANSACTIONAL-ID")
	b.run("", "txn describe nobody").want(t, 1, "TRANSACTIONAL_ID_NOT_FOUND", "txn list --all")
	b.run("plain\n", "produce t").want(t, 0)
	b.run("", "group seek g --topic t --to start --execute").want(t, 0)
	stalled := b.open("stalled", "t", "never")
	b.run("later\n", "produce t").want(t, 0)

	b.run("", "txn list").want(t, 0, "stalled", "Ongoing", "10m", "t-0")
	const loss = "between its checkpoint and its commit"
	if r := b.run("", "txn describe stalled").want(t, 0, "transaction version 2", loss); strings.Contains(r.out, "txn abort") {
		t.Errorf("an abort is offered for an open transaction: %s", r.out)
	}
	b.run("", "group describe g").want(t, 0, "Lag:             3 records", "Stable lag:      1 record",
		"Held back by:    transaction stalled (Ongoing) for ", "STABLE-LAG")
	b.run("", "group seek g --to end").want(t, 0, "a transaction has been open since offset 1")
	b.run("", "consume t --read-committed -o :end").want(t, 0, "is read up to offset 1")
	b.wantCommitted("t", "plain\n")
	b.run("", "topic trim t -o 2 --yes").want(t, 1, "an open transaction begins at offset 1")
	b.run("", "topic trim t -o end --dry-run").want(t, 0, "keeps offsets 1 and later", "offsets 0 to 1")

	b.run("", "txn resolve stalled").want(t, 2, "either --commit or --abort")
	b.run("", "txn resolve stalled --commit --yes").want(t, 1, "is not in doubt")
	b.run("", "txn abort stalled").want(t, 2, "--yes", "would never get", loss)
	b.run("", "topic trim __transaction_state -o end --dry-run").want(t, 1, "the brokers keep their own state")
	b.run("", "txn abort stalled --dry-run").want(t, 0, "stalled: would-abort", loss)
	b.wantCommitted("t", "plain\n")
	b.run("", "txn abort stalled --yes").want(t, 0, "stalled: aborted")
	b.settle()
	b.wantCommitted("t", "plain\nlater\n")
	const refused = "1 commit refused because an operator had aborted the transaction"
	if r := b.run("", "cluster health").want(t, 0); strings.Contains(r.out, "failed sends") {
		t.Errorf("health warns before the producer has tried to commit: %s", r.out)
	}
	if err := stalled.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
		t.Error("the producer has committed what was aborted")
	}
	b.run("", "cluster health").want(t, 0, refused, "records are lost unless", "holdfast producer describe kgo")
	b.run("", "producer describe kgo").want(t, 0, refused, "earlier checkpoint")
	b.run("", "producer accept kgo").want(t, 0, refused)
	if r := b.run("", "cluster health").want(t, 0); strings.Contains(r.out, "failed sends") {
		t.Errorf("health still warns: %s", r.out)
	}
	b.run("", "txn abort stalled --yes").want(t, 1, "is not open")
	b.run("", "txn list --all").want(t, 0, "stalled", "CompleteAbort")

	b.run("", "group seek g --to 3 --execute").want(t, 0) // only the transaction marker is left unread
	b.run("", "group describe g").want(t, 0, "Lag:             0 records, 0s behind")
}

func TestProduceTransaction_WritesAllOrNothing(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	b.run("", "topic create t -p 1 --set max.message.bytes=1000").want(t, 0)
	b.run("a\nb\n", "produce t --transaction").want(t, 0, "acknowledged=2 failed=0 unknown=0")
	b.wantCommitted("t", "a\nb\n")
	b.run("", "produce t --transaction").want(t, 0, "acknowledged=0 failed=0 unknown=0")
	b.run("{\"value\":\"c\"}\nnonsense\n", "produce t --transaction -f jsonl").want(t, 1,
		"nothing was committed", "acknowledged=0 failed=1")
	b.run("d\n"+strings.Repeat("x", 2000)+"\n", "produce t --transaction").want(t, 1, "MESSAGE_TOO_LARGE", "acknowledged=0 failed=2")
	b.run("e\n", "produce t --transaction --transaction-timeout 1h").want(t, 1, "transaction.max.timeout.ms")
	for _, flags := range []string{"--transaction --acks 1", "--transaction --unacked-file f", "--transactional-id x"} {
		b.run("e\n", "produce t "+flags).want(t, 2, "--transaction")
	}

	// Ctrl-C also ends the program that pipes into produce, so EOF may arrive before the signal. The transaction
	// must not commit.
	in, feed := io.Pipe()
	c, code := newCall(""), make(chan int)
	c.in = in
	go func() { code <- c.run(t, "produce", "t", "--transaction", "-b", b.address) }()
	if _, err := io.WriteString(feed, "interrupted\n"); err != nil {
		t.Fatal(err)
	}
	await(t, "the record is written", func() bool { return strings.Contains(b.run("", "consume t -o :end").out, "interrupted") })
	c.interrupts <- os.Interrupt
	feed.CloseWithError(io.EOF)
	result{<-code, "", c.err.String()}.want(t, 1, "interrupted", "nothing was committed")

	b.open("killed", "t", "half") // an open transaction, as left by kill -9
	b.run("f\n", "produce t --transaction --transactional-id killed").want(t, 0)
	b.wantCommitted("t", "a\nb\nf\n")

	// The last record before the LSO is aborted, and its marker comes after the start of an open transaction. The
	// consumer must still finish.
	aborted := b.open("aborted", "t", "g")
	b.open("open", "t", "h")
	if err := aborted.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	b.settle()
	b.wantCommitted("t", "a\nb\nf\n")
}

// If the first EndTxn response is lost, the commit may have succeeded. The outcome must be reported as unknown,
// even if the retry gets PRODUCER_FENCED.
func TestProduceTransaction_NeverCallsAnUnknownCommitAborted(t *testing.T) {
	t.Parallel()
	for lost, want := range map[int]result{0: {code: 1, err: "failed=1 unknown=0"}, 1: {code: 11, err: "failed=0 unknown=1"}} {
		c, address := fake(t, "t")
		seen := 0
		c.ControlKey(kmsg.EndTxn.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			if seen++; seen <= lost {
				return nil, io.ErrClosedPipe, true
			}
			answer := q.ResponseKind().(*kmsg.EndTxnResponse)
			answer.ErrorCode = kerr.ProducerFenced.Code
			return answer, nil, true
		})
		hf(t, "a\n", "produce", "t", "--transaction", "-b", address).want(t, want.code, want.err)
	}
}

func TestTxn_EndsNothingOnOtherBrokers(t *testing.T) {
	t.Parallel()
	_, address := fake(t, "t")
	b := txnBroker{t, address}
	b.open("theirs", "t", "x")
	b.run("", "txn list").want(t, 0, "theirs", "Ongoing")
	b.run("", "txn abort theirs --yes").want(t, 1, "not Holdfast's")
}

func TestGroupConfig_IsSetAndShown(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	shown := func(line string) result { // collapses the column padding in the output
		r := b.run("", line)
		r.out = strings.Join(strings.Fields(r.out), " ")
		return r
	}
	const byDefault = "consumer.session.timeout.ms 45000 default"
	shown("group config get g").want(t, 0, byDefault, "share.delivery.count.limit 5 default")
	b.run("", "group config set g consumer.session.timeout.ms=1").want(t, 1, "expected 45000 to 60000")
	b.run("", "group config set g consumer.session.timeout.ms=50000 --dry-run").want(t, 0, "nothing was changed")
	b.run("", "group config set h consumer.session.timeout.ms=60000").want(t, 0)
	if r := shown("group config get").want(t, 0, "60000 group"); strings.Contains(r.out, "50000") {
		t.Errorf("a dry run has set something:\n%s", r.out)
	}
	b.run("", "group config set h --delete consumer.session.timeout").want(t, 2, "such as consumer.session.timeout.ms")
	b.run("", "group config set h --delete consumer.session.timeout.ms").want(t, 0)
	shown("group config get h").want(t, 0, byDefault)
}

func TestGroup_OfTheConsumerProtocol(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	b.run("", "topic create t -p 2").want(t, 0)
	b.run("a\n", "produce t -p 0").want(t, 0)
	b.run("", "consume t -g g -n 1 -X group.protocol=consumer").want(t, 0, `"value": "a"`)
	b.run("", "group list -O json").want(t, 0, `"type": "consumer"`, `"state": "Empty"`)

	release := make(chan struct{})
	join := func(client string, more ...kgo.Opt) *kgo.Client {
		cl, err := kgo.NewClient(append(more, kgo.SeedBrokers(b.address), kgo.ClientID(client), kgo.ConsumerGroup("g"),
			kgo.ConsumeTopics("t"), kgo.ServerSideBalancer())...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		return cl
	}
	shows := func(text string) {
		t.Helper()
		await(t, "group describe shows "+text, func() bool { return strings.Contains(b.run("", "group describe g").out, text) })
	}
	var reads atomic.Int32 // counts assigned partitions, since the first assignment may be empty
	slow := join("slow", kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, got map[string][]int32) {
		reads.Add(int32(len(got["t"])))
	}),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
			if len(gone) > 0 {
				select {
				case <-release:
				case <-t.Context().Done():
				}
			}
		}))
	await(t, "the first member has both partitions", func() bool { return reads.Load() >= 2 })
	quick := join("quick")
	shows("Rebalance held up by: ")
	r := b.run("", "group describe g").want(t, 0, "Reconciling", "(slow at /127.0.0.1), which has yet to give up t:", "CURRENT", "TARGET")
	if owned := strings.Count(strings.Split(r.out, "Recent events")[0], " slow "); owned != 3 {
		t.Errorf("slow holds both partitions and is a member, but has %d rows:\n%s", owned, r.out)
	}
	b.run("", "group describe g -O json").want(t, 0, `"target_assignment"`, `"releasing_ms"`)
	b.run("", "group seek g --to start --yes").want(t, 1, "is Reconciling with 2 members")
	b.run("", "group delete g --yes").want(t, 1, "NON_EMPTY_GROUP")
	b.run("", "group offset-delete g --topic t --yes").want(t, 1, "GROUP_SUBSCRIBED_TO_TOPIC")
	close(release)
	slow.Close()
	quick.Close()
	shows("Empty")
	b.run("", "group seek g --to start --execute").want(t, 0, "offsets reset")
	b.run("", "group offset-delete g --topic t --yes").want(t, 0, "deleted")
}

// A partition loses a commit marker after the producer has begun another transaction, so neither the partition nor
// the coordinator knows the outcome.
func TestTxn_InDoubtIsNamedAndResolved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	b, running := txnBroker{t: t}, map[int]*exec.Cmd{}
	start := func(id int, more ...string) (address string) {
		running[id], address = brokerProcess(t, filepath.Join(dir, fmt.Sprint(id)), "127.0.0.1:0", append(more, "--node-id", fmt.Sprint(id),
			"--set", "broker.secret.file="+secret, "--set", "transaction.state.log.num.partitions=1")...)
		return address
	}
	join := func(id int) { start(id, "--bootstrap", b.address, "--set", "process.roles=broker") }
	stop := func(id int) {
		end(t, running[id])
		delete(running, id)
	}
	t.Cleanup(func() {
		for id := 3; id > 0; id-- {
			if running[id] != nil {
				stop(id)
			}
		}
	})
	b.address = start(1)
	b.run("", "topic create other -p 1").want(t, 0)
	b.run("x\n", "produce other --transaction").want(t, 0) // creates the transaction log while broker 1 is the only broker
	join(2)
	join(3)
	b.run("", "topic create t -p 1 -r 2 --set min.insync.replicas=1").want(t, 0)
	payer := b.open("payer", "t", "paid")
	stop(2)
	if err := payer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	b.run("y\n", "produce other --transaction --transactional-id payer").want(t, 0)
	stop(3)
	join(2)
	await(t, "the recovery is accepted", func() bool {
		r := b.run("", "topic recover t -p 0 --from 2 --reason test --execute")
		return r.code == 0 && strings.Contains(r.out, "`holdfast txn resolve` ends it")
	})
	await(t, "it is in doubt", func() bool { return strings.Contains(b.run("", "txn list").out, "InDoubt") })
	b.run("", "cluster health").want(t, 10, "is in doubt", "holdfast txn resolve")
	b.wantCommitted("t", "")
	b.run("", "txn abort payer --yes").want(t, 1, "may have been committed")
	b.run("", "txn resolve payer --commit").want(t, 2, "--yes")
	b.run("", "txn resolve payer --commit --yes").want(t, 0, "payer: committed")
	b.wantCommitted("t", "paid\n")
}
