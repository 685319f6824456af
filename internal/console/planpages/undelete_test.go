package planpages_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/protocol/kafka"
)

// softDelete deletes a topic, and returns the URL of the plan page for undeleting it.
func (d fixture) softDelete(topic string) string {
	d.t.Helper()
	all, err := d.Admin.ListTopics(kadm.WithAuthorizedOps(d.t.Context()), topic) // bypasses the client's metadata cache
	d.must(err)
	_, err = d.Admin.DeleteTopic(d.t.Context(), topic)
	d.must(err)
	return "/change/undelete-topic?plan&id=" + url.QueryEscape(kafka.TopicID(all[topic].ID).String())
}

func TestUndelete_UnderItsNameOrAnother(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{})
	d.want(d.b.Get("/change/undelete-topic"), http.StatusBadRequest)
	d.want(d.b.Get("/change/undelete-topic?id=%3Cb%3E"), http.StatusNotFound, "No deleted topic has the id <b>")
	d.topic("pay", 0, 0, 0)
	d.commit("reader", "pay", 2)
	form := d.softDelete("pay")
	shown := d.get(form, "comes back with its records", "Partitions 1", "holdfast topic undelete pay --id=",
		"continue at their committed offsets")
	d.want(d.b.Do(http.MethodPost, form, "", "Origin", "http://other.example"), http.StatusForbidden, "other origins")
	d.want(d.b.Post(form, nil), http.StatusConflict, grown)
	if d.setting("pay", "retention.ms") != "" {
		t.Fatal("it is back without a confirmation")
	}
	d.done(shown, "", "/topics/pay")
	d.Await("the group has its offset", func() bool { return d.committed("reader", "pay") == 2 })
	d.want(d.confirmInOtherTab(shown), http.StatusNotFound, "is back already")

	form = d.softDelete("pay")
	ticked := d.get(form+"&force=1", "comes back with its records")
	d.want(d.confirmInOtherTab(shown), http.StatusConflict, grown) // the confirmed plan was for the earlier deletion
	_, err := d.Admin.CreateTopic(t.Context(), 1, 1, nil, "pay")
	d.must(err)
	d.want(d.b.Get(form), http.StatusUnprocessableEntity, "topic pay exists", "To have both topics")
	for name, why := range map[string]string{"": "needs a name", "a/b": "INVALID_TOPIC", "__transaction_state": "reserved"} {
		d.want(d.b.Get(form+"&as="+name), http.StatusUnprocessableEntity, why)
	}
	other := d.softDelete("pay")
	d.want(d.b.Get(form), http.StatusUnprocessableEntity, "another topic has had the name pay since", "I have stopped")
	forced := d.want(d.confirm(ticked, "pay"), http.StatusConflict, grown, "Stop the other topic's clients first", "--force")
	d.want(d.confirm(forced, ""), http.StatusConflict, "is not pay")
	d.done(forced, "pay", "/topics/pay")
	d.Await("the group has its offset", func() bool { return d.committed("reader", "pay") == 2 })
	d.done(d.get(other+"&as=pay-new", "Was called pay", "already ask for the new name", "--as=pay-new"), "", "/topics/pay-new")
	d.Await("both are there", func() bool { return d.setting("pay-new", "retention.ms") != "" })
}

func TestUndelete_TakesTheRightsOfTheUser(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Secure: true})
	d.AddUser("alice")
	d.topic("pay")
	form := d.softDelete("pay")
	d.b = d.Login("admin")
	shown := d.get(form)
	d.b = d.Login("alice")
	d.want(d.b.Get(form), http.StatusForbidden, "Describe permission on the cluster")
	allow := func(rules *kadm.ACLBuilder) {
		_, err := d.Admin.CreateACLs(t.Context(), rules.Allow("User:alice").ResourcePatternType(kadm.ACLPatternLiteral))
		d.must(err)
	}
	allow(kadm.NewACLs().Clusters().Operations(kadm.OpAlter))
	allow(kadm.NewACLs().Topics("pay").Operations(kadm.OpCreate, kadm.OpDelete))
	d.b.Await(form, "READ")
	d.want(d.confirm(shown, ""), http.StatusForbidden)
	allow(kadm.NewACLs().Topics("pay").Operations(kadm.OpRead))
	d.done(d.b.Await(form, "This is the plan"), "", "/topics/pay")
}
