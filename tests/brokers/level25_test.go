package brokers_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestLevel25_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.WithRegistry(brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 2}))
		f.Unpack("testdata/level25/level25.tar.gz")
		f.StartAll()
		defer f.StopAll()
		c := f.Client()
		defer c.Close()
		brokertest.WantValues(t, f.ReadAll("orders", 1, 10), brokertest.Numbers(0, 10))
		for group, want := range map[string]int64{"early": 0, "late": -1} {
			if got := offsetGivenToMember(f, group, "orders", 1); got != want {
				t.Errorf("a member of %s gets the offset %d in the added partition, want %d", group, got, want)
			}
		}
		weak := map[string]*string{"durability": new("page-cache")}
		if _, err := kadm.NewClient(c).CreateTopic(t.Context(), 1, 1, weak, "weak"); !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("creating a topic below the floor: %v", err)
		}
		acls := f.ACLs(c, f.Brokers[0])
		if !slices.ContainsFunc(acls, func(acl string) bool { return strings.HasPrefix(acl, "/subjects/shop/money.proto ") }) {
			t.Errorf("the ACL for the subject is missing in %q", acls)
		}
		fixture.Registry(f.Brokers[0]).Want("GET /subjects/json/versions/2", "", `~"owner":"shop"`)
	})
}

// offsetGivenToMember joins the group, and returns the offset that the coordinator gives the member in a partition.
func offsetGivenToMember(f *brokertest.Cluster, group, topic string, partition int32) int64 {
	f.T.Helper()
	given := make(chan int64, 1)
	member := f.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.OnOffsetsFetched(func(_ context.Context, _ *kgo.Client, r *kmsg.OffsetFetchResponse) error {
			for _, t := range r.Topics {
				for _, p := range t.Partitions {
					if p.Partition == partition && len(given) == 0 {
						given <- p.Offset
					}
				}
			}
			return nil
		}))
	defer member.Close()
	select {
	case offset := <-given:
		return offset
	case <-time.After(time.Minute):
		f.T.Fatalf("the member of %s has not fetched its offsets", group)
		return 0
	}
}
