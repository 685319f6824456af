package api_test

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// saidLines collects log output, and can be read while the broker is running.
type saidLines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (s *saidLines) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(line)
}

func (s *saidLines) take() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.text.Reset()
	return s.text.String()
}

func TestComplaints_OfHeartbeatsAndTransactionalBatches(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, said := newLive(t, fewCoordinators), &saidLines{}
		l.log = slog.NewTextHandler(said, nil)
		l.start()
		t.Cleanup(l.stop)
		c := l.dialUntilEnd()
		c.createTopic("paid", 1)
		p := c.firstEpoch("shop")
		ask[kmsg.Response](c, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"})
		<-time.After(time.Second) // wait for the group coordinator to load
		join := func(member, pattern string) kmsg.Request {
			return &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g", MemberID: member, InstanceID: text("i"),
				RebalanceTimeoutMillis: 1000, SubscribedTopicRegex: &pattern, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}
		}
		ask[kmsg.Response](c, join("first", "paid"))
		byID := dialogue{id: "shop"}.write(13, producer{p.id + 1, 0}, 0).(*kmsg.ProduceRequest)
		byID.Topics[0].TopicID = ask[*kmsg.MetadataResponse](c,
			&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: text("paid")}}}).Topics[0].TopicID
		for _, x := range []struct {
			q    kmsg.Request
			want []string
		}{
			{join("second", "("), []string{"INVALID_REGULAR_EXPRESSION", `group \"g\"`, "missing closing )"}},
			{join("second", "paid"), []string{"UNRELEASED_INSTANCE_ID", `group \"g\"`, "group.instance.id"}},
			{byID, []string{"INVALID_PRODUCER_ID_MAPPING", "topic=paid", `id \"shop\"`, "another producer id"}},
			{dialogue{id: "shop"}.write(11, p, 0), []string{"TRANSACTION_ABORTABLE", "topic=paid", `id \"shop\"`, "not open"}},
			{dialogue{id: "shop"}.write(12, p, 5), []string{"OUT_OF_ORDER_SEQUENCE_NUMBER", "topic=paid", `id \"shop\"`}},
		} {
			said.take()
			ask[kmsg.Response](c, x.q)
			got := said.take()
			for _, want := range x.want {
				if !strings.Contains(got, want) {
					t.Errorf("the log lacks %s: %s", want, got)
				}
			}
		}
	})
}
