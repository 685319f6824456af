package grouppages_test

import (
	"bytes"
	"cmp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/protocol/wire"
)

func TestHistory_IsForThoseWhoMayDescribeTheGroup(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Secure: true})
	d.topic("hidden-topic")
	join := func(cl *kgo.Client, group, reason string) {
		q := kmsg.NewPtrJoinGroupRequest()
		q.Group, q.SessionTimeoutMillis, q.Reason = group, 1, &reason
		_, err := q.RequestWith(t.Context(), cl.SeedBrokers()[0])
		d.must(err)
	}
	for _, group := range []string{"hers", "secret"} {
		d.commit(group, "hidden-topic", 4)
		join(d.Client, group, "<b>reason</b>")
	}
	d.AddUser("alice")
	made, err := d.Admin.CreateACLs(t.Context(), kadm.NewACLs().Groups("hers").Allow("User:alice").AllowHosts("*").
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe))
	d.must(cmp.Or(err, made[0].Err))
	alice := d.client(kgo.SASL(scram.Auth{User: "alice", Pass: consoletest.Password}.AsSha256Mechanism()))
	join(alice, "hers", "without Read")

	d.b = d.Login("alice")
	page := d.shows("/group?name=hers", "The group has refused", "its session.timeout.ms is 1,", "<b>reason</b>", "Recent events")
	if strings.Contains(page.Body, "<b>reason") || strings.Contains(page.Body, "without Read") {
		t.Error(page.Body)
	}
	for group, mayDescribe := range map[string]bool{"hers": true, "secret": false} {
		q := kmsg.NewPtrDescribeGroupsRequest()
		q.Groups = []string{group}
		q.UnknownTags.Set(wire.HistoryTag, []byte{1})
		response, err := q.RequestWith(t.Context(), alice.SeedBrokers()[0])
		d.must(err)
		raw := response.AppendTo(nil)
		if bytes.Contains(raw, []byte("reason")) != mayDescribe || bytes.Contains(raw, []byte("hidden-topic")) {
			t.Errorf("%s: %q", group, raw)
		}
	}
}
