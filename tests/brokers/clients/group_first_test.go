package clients_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/polling"
)

// librdkafka asks for its coordinator twice, and waits for seconds if its JoinGroup is refused.
func TestJoinGroup_TheFirstConsumerIsNotRefused(t *testing.T) {
	for _, asks := range []bool{true, false} { // A consumer may have asked another broker.
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 17004})
			f.CreateTopic(f.Client(), "orders", 1, 1)
			f.Brokers[0].SlowDisk(20 * time.Millisecond)
			first, second := f.Dial(f.Brokers[0]), f.Dial(f.Brokers[0])
			defer first.Close()
			defer second.Close()
			created := make(chan struct{})
			go func() {
				defer close(created)
				brokertest.RoundTrip[*kmsg.FindCoordinatorResponse](first, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "a"})
			}()
			polling.Within(time.Minute).Every(time.Millisecond).Until(t, "the metadata has the topic", func() bool {
				return f.Brokers[0].Node.PeekMetadata().TopicByName(kafka.OffsetsTopic) != nil
			})
			if asks {
				brokertest.RoundTrip[*kmsg.FindCoordinatorResponse](second, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "b"})
				if _, code := second.Offset("b", "orders", false); code != kafka.ErrNone {
					t.Errorf("OffsetFetch after FindCoordinator: %v, want no error", code)
				}
			}
			joined := brokertest.RoundTrip[*kmsg.JoinGroupResponse](second, &kmsg.JoinGroupRequest{Version: 5, Group: "b",
				SessionTimeoutMillis: 30_000, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}})
			if code := kafka.ErrorCode(joined.ErrorCode); code != kafka.ErrMemberIDRequired {
				t.Errorf("JoinGroup (after FindCoordinator: %t): %v, want MEMBER_ID_REQUIRED", asks, code)
			}
			<-created
		})
	}
}

// The first FindCoordinator creates __consumer_offsets. Another broker may name the coordinator while its logs are being created.
func TestOffsetFetch_ANamedCoordinatorNeverDeniesIt(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 11803})
		f.CreateTopic(f.Client(), "orders", 1, 1)
		f.Brokers[0].SlowDisk(20 * time.Millisecond)
		first, second := f.Dial(f.Brokers[0]), f.Dial(f.Brokers[0])
		defer first.Close()
		defer second.Close()
		created := make(chan struct{})
		go func() {
			defer close(created)
			brokertest.RoundTrip[*kmsg.FindCoordinatorResponse](first, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "a"})
		}()
		polling.Within(time.Minute).Every(time.Millisecond).Until(t, "the metadata has the topic", func() bool {
			return f.Brokers[0].Node.PeekMetadata().TopicByName(kafka.OffsetsTopic) != nil
		})
		codes := map[kafka.ErrorCode]bool{}
		polling.Within(time.Minute).Until(t, "the offsets are fetched", func() bool {
			_, code := second.Offset("b", "orders", false)
			codes[code] = true
			return code == kafka.ErrNone
		})
		<-created
		if len(codes) != 2 || !codes[kafka.ErrCoordinatorLoadInProgress] {
			t.Errorf("the answers were %v, want only COORDINATOR_LOAD_IN_PROGRESS before the offsets", codes)
		}
	})
}
