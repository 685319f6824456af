package cli_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
)

// Retention deletes without asking, as no other command does: what exists now is counted,
// a person is asked, and a script is warned.
func TestTopicAlter_CountsWhatItDeletes(t *testing.T) {
	_, addr := fake(t, "t")
	hf(t, "a\nb\nc\n", "produce", "t", "-p", "0", "-b", addr).want(t, 0)
	hf(t, "", "consume", "t", "-g", "billing", "-n", "1", "-b", addr).want(t, 0)
	counted := "This permanently deletes at most 3 existing records of t (2 unread by group billing) on " + addr
	line := []string{"topic", "alter", "t", "--set", "retention.ms=1", "-b", addr}
	hf(t, "", append(line, "--dry-run")...).want(t, 0, counted, "would-alter")
	asked := func(answer string, code int, says string, args ...string) {
		t.Helper()
		c := newCall(answer)
		c.inTTY = true
		if got := c.run(t, args...); got != code || !strings.Contains(c.err.String(), counted) || !strings.Contains(c.out.String()+c.err.String(), says) {
			t.Errorf("%v: status %d, want %d and %q: %s%s", args, got, code, says, c.out, c.err)
		}
	}
	asked("no\n", 1, "nothing was changed", line...)
	if r := hf(t, "", "topic", "describe", "t", "-b", addr); strings.Contains(r.out, "dynamic_topic") {
		t.Errorf("it was changed all the same: %s", r.out)
	}
	asked("", 0, "altered", append(line, "--yes")...)
	hf(t, "", "topic", "alter", "t", "--set", "retention.ms=-1", "-b", addr).want(t, 0)
	file := "name: t\nconfigs: {retention.ms: 1}\n"
	hf(t, file, "topic", "apply", "-f", "-", "-b", addr).want(t, 0, counted, "t: altered")
	// What is younger stays, and nobody is asked for it.
	if r := hf(t, "", "topic", "alter", "t", "--set", "retention.ms=3600000", "-b", addr).want(t, 0); strings.Contains(r.err, "exist now") {
		t.Errorf("%s", r.err)
	}
}

func TestRetention_AsksBeforeItDeletesWhatWasNotCounted(t *testing.T) {
	c, addr := fake(t, "t")
	c.ControlKey(int16(kmsg.ListOffsets), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		answer := request.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, asked := range request.(*kmsg.ListOffsetsRequest).Topics {
			topic := kmsg.ListOffsetsResponseTopic{Topic: asked.Topic}
			for _, p := range asked.Partitions {
				topic.Partitions = append(topic.Partitions,
					kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.UnknownServerError.Code})
			}
			answer.Topics = append(answer.Topics, topic)
		}
		return answer, nil, true
	})
	for _, line := range []string{"topic alter t --set retention.ms=1", "cluster config set log.retention.ms=1"} {
		call := newCall("no\n")
		call.inTTY = true
		code := call.run(t, append(strings.Fields(line), "-b", addr)...)
		said := call.err.String()
		asked := strings.Contains(said, "an unknown number of records of t")
		if code != 1 || !asked || !strings.Contains(said, "nothing was changed") {
			t.Errorf("%s: status %d: %s%s", line, code, call.out, said)
		}
	}
}

func TestLowerRetention_NamesTheGroupsOfEachTopic(t *testing.T) {
	addr, _ := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"})
	at := func(input, line string) result { return hf(t, input, append(strings.Fields(line), "-b", addr)...) }
	at("", "topic create a b -p 1").want(t, 0)
	at("1\n2\n", "produce a").want(t, 0)
	at("1\n2\n3\n", "produce b").want(t, 0)
	at("", "group seek audit --topic a --to 1 --yes").want(t, 0)
	at("", "group seek billing --topic b --to 1 --yes").want(t, 0)
	const file = "[{name: a, configs: {retention.ms: 0}}, {name: b, configs: {retention.ms: 0}}]"
	for _, line := range []string{"topic alter a b --set retention.ms=0", "topic apply -f -", "cluster config set log.retention.ms=0"} {
		at(file, line+" --dry-run").want(t, 0, "records of a (1 unread by group audit)", "records of b (2 unread by group billing)")
	}
}
