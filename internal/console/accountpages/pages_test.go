package accountpages_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/accountpages"
	"holdfast/internal/console/consoletest"
)

func TestAccount_DrawsWhatAGroupHasRead(t *testing.T) {
	c := consoletest.Start(t, consoletest.Options{Secure: true, Set: []string{"offsets.topic.num.partitions=1"}}, accountpages.Pages())
	_, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	for range 4 {
		err = errors.Join(err, c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	}
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 3, -1)
	if err := errors.Join(err, c.Admin.CommitAllOffsets(t.Context(), "<b>billing", offsets)); err != nil {
		t.Fatal(err)
	}
	admin := c.Login("admin")
	page := admin.Await("/topics/orders/account", "read 3 offsets")
	for _, want := range []string{`"fill-warn" x="75.00%" width="25.00%"`, "Group &lt;b&gt;billing", "account-unknown", "0 entries",
		"0 records", `href="/topics/orders/account"`} {
		if !strings.Contains(page.Body, want) {
			t.Errorf("no %s in %s", want, page.Body)
		}
	}
	for _, caveat := range []string{"are not records", "counted by Java clients"} {
		admin.Await("/topics/orders/account?explain=1", caveat)
		if strings.Contains(page.Text(), caveat) {
			t.Errorf("the page of figures says %q", caveat)
		}
	}
	if got := admin.Get("/topics/absent/account"); got.Status != http.StatusNotFound {
		t.Errorf("a topic that does not exist: status %d", got.Status)
	}
	c.AddUser("stranger")
	if got := c.Login("stranger").Get("/topics/orders/account"); got.Status != http.StatusForbidden {
		t.Errorf("a user without rights: status %d", got.Status)
	}
}
