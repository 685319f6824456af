//go:build unix

package cli_test

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// start runs a command line in the background. The function `wait` blocks until the command ends and returns its
// result.
func (b txnBroker) start(in io.Reader, line string) (c *call, wait func() result) {
	c, code := newCall(""), make(chan int, 1)
	c.in = in
	go func() { code <- c.run(b.t, append(strings.Fields(line), "-b", b.address)...) }()
	return c, func() result { return result{<-code, c.out.String(), c.err.String()} }
}

func TestConsume_AStaticMemberComesBackAtOnce(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	b.run("", "topic create t -p 1").want(t, 0)
	b.run("a\nb\nc\n", "produce t").want(t, 0)
	const member = "consume t -g g -X group.protocol=consumer -X group.instance.id=i1"
	b.run("", member+" -n 1").want(t, 0, `"value": "a"`)
	if b.run("", member+" -n 1").want(t, 0, `"value": "b"`); t.Failed() {
		return
	}

	running, wait := b.start(strings.NewReader(""), member)
	running.out.wait(t, `"value": "c"`)
	if r := b.run("", member).want(t, 1, "UNRELEASED_INSTANCE_ID", "its own group.instance.id"); strings.Contains(r.err, ".:") {
		t.Errorf("two messages in one: %s", r.err)
	}
	// the rejected member must not have removed the running one from the group
	b.run("", member).want(t, 1, "UNRELEASED_INSTANCE_ID")
	b.run("", "group describe g").want(t, 0, "Recent events", "Cause: duplicate instance id", `group.instance.id "i1"`)

	classic, waitForClassic := b.start(strings.NewReader(""), "consume t -g g")
	await(t, "the classic member is marked", func() bool {
		out := b.run("", "group describe g").out
		return strings.Contains(out, "PROTOCOL") && strings.Contains(out, " classic")
	})
	classic.interrupts <- os.Interrupt
	waitForClassic().want(t, 0)

	running.interrupts <- os.Interrupt
	wait().want(t, 0)
	b.run("d\n", "produce t").want(t, 0)
	b.run("", member+" -n 1 -X session.timeout.ms=6000").want(t, 0, `"value": "d"`, "session.timeout.ms has no effect")
	b.run("", "consume t -n 1 -X group.protocol=consumer").want(t, 0, "no effect without --group")
}

func TestTransaction_ReaderAndWriterSayWhatHappened(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	b.run("", "topic create t -p 1").want(t, 0)
	b.run("", "produce t -X transactional.id=x").want(t, 2, "--transaction --transactional-id")
	b.run("", "consume t --isolation-level read_committed").want(t, 2, "--read-committed")

	// The producer discovers the abort when it commits (first round) or when it sends another record (second
	// round).
	for _, rest := range []string{"", "more\n"} {
		in, feed := io.Pipe()
		_, wait := b.start(in, "produce t --transaction --transactional-id x")
		if _, err := io.WriteString(feed, "first\n"); err != nil {
			t.Fatal(err)
		}
		await(t, "it is open", func() bool { return strings.Contains(b.run("", "txn list").out, "Ongoing") })
		if rest == "" {
			reader, waitForReader := b.start(strings.NewReader(""), "consume t --read-committed")
			reader.err.wait(t, "topic t partition 0 from offset 0 on wait for an open transaction")
			reader.interrupts <- os.Interrupt
			waitForReader().want(t, 0)
		}
		b.run("", "txn abort x --yes").want(t, 0)
		b.settle()
		if _, err := io.WriteString(feed, rest); err != nil {
			t.Fatal(err)
		}
		feed.CloseWithError(io.EOF)
		r := wait().want(t, 1, "--transaction-timeout", "txn abort", "nothing was committed")
		for _, untrue := range []string{kerr.ProducerFenced.Description, kerr.InvalidProducerEpoch.Description, "readers may wait"} {
			if strings.Contains(r.err, untrue) {
				t.Errorf("%q in: %s", untrue, r.err)
			}
		}
	}
}

// Pending transactional offsets are reported even without broker reports of transactions. The fake has none, and a
// user without cluster permissions sees none either.
func TestGroupDescribe_TellsOfPendingOffsetsThatNobodyNames(t *testing.T) {
	t.Parallel()
	c, address := fake(t, "t")
	b := txnBroker{t, address}
	b.run("a\n", "produce t -p 1").want(t, 0)
	b.run("", "consume t -g g -n 1").want(t, 0)
	id := c.TopicInfo("t").TopicID
	c.ControlKey(kmsg.OffsetFetch.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		q := request.(*kmsg.OffsetFetchRequest)
		pending := []kmsg.OffsetFetchResponseGroupTopicPartition{{Partition: 1, Offset: -1, ErrorCode: kerr.UnstableOffsetCommit.Code}}
		answer := q.ResponseKind().(*kmsg.OffsetFetchResponse)
		answer.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "g",
			Topics: []kmsg.OffsetFetchResponseGroupTopic{{Topic: "t", TopicID: id, Partitions: pending}}}}
		return answer, nil, q.RequireStable
	})
	b.run("", "group describe g").want(t, 0, "Protocol:        classic", "group g has pending offsets for t-1")
}
