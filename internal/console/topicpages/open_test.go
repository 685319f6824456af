package topicpages_test

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/recordpages"
	"holdfast/internal/console/topicpages"
)

func TestTopic_OpensOnItsRecords_AndChartsItsTraffic(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true}, topicpages.Pages(), recordpages.Pages())
	create(t, c, 1, nil, "orders", "salaries")
	c.AddUser("ann")
	rule := kadm.NewACLs().Topics("orders").Allow("User:ann").Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral)
	_, err := c.Admin.CreateACLs(t.Context(), rule)
	must(t, err)
	admin, ann := c.Login("admin"), c.Login("ann")
	shows(t, c, ann, "/topics", "orders")
	for _, x := range []struct {
		b          *consoletest.Browser
		path, want string
	}{
		{admin, "/topics/orders", "/topics/orders/records"},
		{admin, "/topics/orders?show=trouble", "/topics/orders/partitions?show=trouble"},
		{admin, "/topics/orders?page=1", "/topics/orders/partitions?page=1"},
		{ann, "/topics/orders", "/topics/orders/partitions"},
	} {
		if got := x.b.Get(x.path); got.Status != http.StatusOK || got.URL.RequestURI() != x.want {
			t.Errorf("%s leads to %s with status %d, want %s", x.path, got.URL, got.Status, x.want)
		}
	}

	hasRate := regexp.MustCompile(`Written [1-9][\d.]* (Ki)?B/s`)
	c.Await("a user without permissions on the cluster sees the traffic", func() bool {
		write(t, c.Client, "orders", 1)
		return hasRate.MatchString(ann.Get("/topics/orders/traffic").Text())
	})
	says(t, ann.Get("/topics/salaries/traffic"), http.StatusForbidden)
}
