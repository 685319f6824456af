package grouppages_test

import (
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
)

// The first request for the page after the failover must succeed. A reload would succeed anyway.
func TestGroup_OpensAfterItsCoordinatorHasDied(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Brokers: 3})
	_, err := d.Admin.CreateTopic(t.Context(), 1, 3, nil, "t")
	d.must(err)
	d.commit("billing", "t", 0)
	found := d.Admin.FindGroupCoordinators(t.Context(), "billing")["billing"]
	d.must(found.Err)
	dead := found.NodeID
	survivor := int(dead % 3)
	d.b.Base = d.URL(survivor)
	d.shows("/group?name=billing", "billing")

	d.Stop(int(dead - 1))
	d.Await("another broker has taken over", func() bool {
		cl, err := kgo.NewClient(kgo.SeedBrokers(d.Addresses[survivor])) // d.Admin remembers the dead coordinator.
		d.must(err)
		defer cl.Close()
		groups, err := kadm.NewClient(cl).DescribeGroups(t.Context(), "billing")
		return err == nil && groups.Error() == nil
	})
	d.b.Post("/forget", nil)
	if got := d.b.Get("/group?name=billing"); got.Status != http.StatusOK {
		t.Errorf("status %d: %s", got.Status, got.Text())
	}
}
