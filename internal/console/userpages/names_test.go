package userpages_test

import (
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/userpages"
)

func TestDialogs_TrimNewNames_AndKeepExistingOnes(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true,
		Set: []string{"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"}}, userpages.Pages())
	b := c.Login("admin")
	c.AddUser("odd ")
	c.AddUser("User:odd")
	_, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 0, -1)
	c.Await("the group exists", func() bool { return c.Admin.CommitAllOffsets(t.Context(), "old ", offsets) == nil })
	setQuota := func(kind, name string) {
		_, err := c.Admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: kind, Name: &name}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}}}})
		must(t, err)
	}
	setQuota("client-id", "etl ")
	setQuota("user", "*")

	const quota = "/change/set-quota?plan=1&quota=producer_byte_rate&limit=+1MiB+&"
	const acl = "/change/create-acl?plan=1&operation=read&"
	for path, command := range map[string]string{
		quota + "user=app+":                                   "--user app",
		quota + "user=+User:app":                              "--user app",
		quota + "user=odd+":                                   "--user 'odd '",
		quota + "user=User:odd+":                              "--user 'odd '",
		quota + "user=User:odd":                               "--user User:odd",
		quota + "client-id=+web":                              "--client-id web",
		quota + "client-id=etl+":                              "--client-id 'etl '",
		"/change/create-user?plan=1&user=User:ann+":           "user create ann --ask-password",
		acl + "user=User:+ann+&resource=topic&name=orders+":   "acl create ann --allow read --topic orders",
		acl + "user=odd+&resource=group&name=old+":            "acl create 'odd ' --allow read --group 'old '",
		acl + "user=ann&resource=transactional-id&name=+new+": "--transactional-id new",
		acl + "user=ann&resource=subject&name=pay-value+":     "--subject pay-value",
		"/change/grant-role?plan=1&role=consumer&user=odd+&topics=+orders&groups=new+%0D%0Aold+": "acl grant consumer 'odd ' " +
			"--topic orders --group new --group 'old '",
	} {
		want(t, b.Await(path, command), http.StatusOK)
	}
	want(t, b.Get(quota+"user=app+"), http.StatusOK, "!does not limit")
	want(t, b.Get(quota+"user=odd+"), http.StatusOK, `"odd " does not limit "odd"`)
	want(t, b.Get("/change/create-user?plan=1&user=odd+"), http.StatusUnprocessableEntity, "exists")
	for _, wildcard := range []string{"user=*", "user=User:*+", "client-id=*"} {
		want(t, b.Get(quota+wildcard), http.StatusUnprocessableEntity, "would limit nobody", "default quota")
	}

	// A deletion takes its name literally.
	const deletion = "/change/delete-quota?quota=producer_byte_rate&"
	want(t, b.Confirm(b.Get(quota+"user=app")), http.StatusOK, "was set")
	want(t, b.Get(deletion+"user=app+"), http.StatusNotFound)
	want(t, b.Get("/change/delete-user?user=admin+"), http.StatusNotFound)
	want(t, b.Confirm(b.Get(deletion+"user=*")), http.StatusOK, "was deleted")
}
