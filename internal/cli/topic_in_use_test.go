package cli_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestDeletedTopicInUse_IsShownUntilItIsBackOrAccepted(t *testing.T) {
	t.Parallel()
	at, addr, _ := keepingBroker(t)
	at("group seek billing --to 1 --topic orders --execute").want(t, 0)
	isShown := func() bool {
		return strings.Contains(at("cluster health").want(t, 0).out, `deleted topic in use: client "checkout"`)
	}
	deleteAndAsk := func() {
		at("topic delete orders --yes").want(t, 0)
		client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ClientID("checkout"))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if _, err := kadm.NewClient(client).Metadata(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		await(t, "health names the deleted topic", isShown)
	}
	deleteAndAsk()
	at("group describe billing").want(t, 0, "Topic orders was deleted", "\n  holdfast topic undelete orders")
	at("topic undelete orders").want(t, 0)
	if isShown() {
		t.Error("health warns after the undelete")
	}
	deleteAndAsk()
	at("topic create orders -p 1").want(t, 0)
	at("cluster health").want(t, 0, "holdfast topic undelete orders --as orders-old")
	at("producer accept --topic orders").want(t, 0, "accepted: the deletion of topic orders")
	if isShown() {
		t.Error("health warns after the acceptance")
	}
}

func TestTopic_RefusesTwoValuesOfOneSetting(t *testing.T) {
	t.Parallel()
	at, _, _ := keepingBroker(t)
	for _, command := range []string{"topic alter orders", "topic create other"} {
		at(command+" --set retention.ms=9d --set retention.ms=10d").want(t, 2, "retention.ms is set twice")
	}
}
