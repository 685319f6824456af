package cli_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// without fails the test if the command's output contains any of the texts.
func (r result) without(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(r.out+r.err, text) {
			t.Errorf("%q is in: %s%s", text, r.out, r.err)
		}
	}
}

func TestNamedGroups_PlansSayWhatWaits(t *testing.T) {
	t.Parallel()
	at, addr, _ := keepingBroker(t)
	at("produce orders").want(t, 0)
	at("group seek billing --to 1 --topic orders --execute").want(t, 0)
	at("topic create new -s retention.groups=billing,biling").want(t, 0, `no group "biling"`).without(t, `no group "billing"`)
	at("topic alter orders -s retention.groups=billing").want(t, 0, "empty -> billing").without(t, "warning")
	at("topic describe orders").want(t, 0, "Retention waits for: group billing  (without a limit)")
	at("topic delete orders --dry-run").want(t, 0, "also those that wait for group billing")
	at("topic alter orders -s retention.ms=0 --dry-run").want(t, 0, "except those that wait for group billing",
		"at most 1 existing record").
		without(t, "unread by")

	// A group in retention.groups that has no committed offsets blocks retention of all records.
	at("topic alter orders --append retention.groups=audit -s retention.ms=0").want(t, 0, `no group "audit"`).without(t, "exist now")
	at("topic alter orders --subtract retention.groups=audit --dry-run").
		want(t, 0, "no longer wait for group audit", "at most 1 existing record of orders (1 unread by group audit)")
	const all = "at most 4 existing records of orders (4 unread by group audit, 3 unread by group billing)"
	at("topic alter orders --delete retention.groups --dry-run").want(t, 0, all)
	at("topic alter orders -s retention.groups.max.ms=0 --dry-run").want(t, 0, all)
	at("topic alter orders -s retention.groups.max.ms=3600000 --dry-run").want(t, 0, "older than 1h no longer").without(t, "exist now")
	at("topic alter orders --subtract retention.groups=audit -s retention.groups.max.ms=3600000 --dry-run").
		want(t, 0, "at most 1 existing record")
	asked := newCall("no\n")
	asked.inTTY = true
	if code := asked.run(t, "topic", "alter", "orders", "--delete", "retention.groups", "-b", addr); code != 1 {
		t.Errorf("status %d: %s", code, asked.err)
	}
	hf(t, "name: orders\nconfigs: {retention.groups: []}\n", "topic", "apply", "-f", "-", "-b", addr).want(t, 0, all)
	at("loss list -O json").want(t, 0, "to nothing")
}

func TestNamedGroups_OnlyForceTrimsPastThem(t *testing.T) {
	t.Parallel()
	at, _, _ := keepingBroker(t)
	at("group seek billing --to 1 --topic orders --execute").want(t, 0)
	at("topic alter orders -s retention.groups=billing").want(t, 0)
	const passed = "group billing has not committed about 1 of these records"
	at("topic trim orders -o end --dry-run").want(t, 0, passed, "would-trim")
	at("topic trim orders -o end --yes").want(t, 1, passed, "Nothing was deleted", "--force")
	at("topic trim orders -o 1 --yes").want(t, 0, "begins at 1").without(t, "billing")
	// With retention.groups.max.ms set, the broker rejects the trim, not the CLI.
	at("topic alter orders -s retention.groups.max.ms=3600000").want(t, 0)
	at("topic trim orders -o end --yes").want(t, 1, "POLICY_VIOLATION: the records wait for group billing", "--force")
	at("topic trim orders -o end --force").want(t, 2, passed, "--yes")
	at("topic trim orders -o end --force --yes").want(t, 0, passed, "begins at 2")
}

func TestProduce_ShowsTheMessageOfARefusalThatItRetries(t *testing.T) {
	t.Parallel()
	c, addr := fake(t, "t")
	message := `this topic keeps its records until group "billing" has committed them`
	var released atomic.Bool
	c.ControlKey(int16(kmsg.Produce), func(request kmsg.Request) (kmsg.Response, error, bool) {
		if released.Load() {
			return nil, nil, false
		}
		c.KeepControl()
		asked, answer := request.(*kmsg.ProduceRequest).Topics[0], request.ResponseKind().(*kmsg.ProduceResponse)
		p := kmsg.NewProduceResponseTopicPartition()
		p.Partition, p.ErrorCode, p.ErrorMessage = asked.Partitions[0].Partition, kerr.NotEnoughReplicas.Code, &message
		answer.Topics = []kmsg.ProduceResponseTopic{{Topic: asked.Topic, TopicID: asked.TopicID}}
		answer.Topics[0].Partitions = append(answer.Topics[0].Partitions, p)
		return answer, nil, true
	})
	call, ended := newCall("a\n"), make(chan int)
	go func() { ended <- call.run(t, "produce", "t", "-b", addr) }()
	call.err.wait(t, "NOT_ENOUGH_REPLICAS: "+message)
	released.Store(true)
	if code := <-ended; code != 0 {
		t.Errorf("status %d: %s", code, call.err)
	}
}
