package api_test

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/api"
	"holdfast/tests/harness/largest"
	"holdfast/tests/harness/logtest"
	"holdfast/tests/harness/sizetest"
)

func startInContainer(t *testing.T, memory int64) *live {
	t.Helper()
	l := newLive(t, everybodyMay)
	l.memory = memory
	l.start()
	return l
}

func allocated() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.TotalAlloc
}

// The bound counts garbage too, and the client's copy of the response. The rig in tests/input/badinput measures what
// is in memory at once.
func TestLargestRequests_AllocateABoundedAmount(t *testing.T) {
	sizetest.Slow(t)
	if sizetest.RaceSubset() {
		t.Skip("the race detector changes what is allocated")
	}
	bubble(t, func(t *testing.T) {
		l := startInContainer(t, 1<<30)
		defer l.stop()
		first := l.dial()
		defer first.c.Close()
		first.createTopic("t", 1)
		first.coordinated("g")
		for _, served := range api.Served() {
			for _, q := range largest.Requests(served.Key, served.Max, "t", largest.EntriesInOneGiB(served.Key)) {
				c := l.dial()
				before := allocated()
				_, _ = c.c.Write(q.Frame) // A closed connection shows at the read.
				_, response, err := c.read()
				got := allocated() - before
				t.Logf("%s, %d bytes: %d MiB allocated, response of %d bytes, error %v", q.Name, len(q.Frame), got>>20, len(response), err)
				if err != nil {
					t.Errorf("%s is not answered: %v", q.Name, err)
				}
				most := uint64(640 << 20)
				if served.Key == wire.KeyDescribeConfigs || served.Key == wire.KeyCreateTopics {
					most = 1536 << 20 // They resolve all settings of each resource, and keep only the result.
				}
				if got > most {
					t.Errorf("%s allocates %d MiB, want at most %d", q.Name, got>>20, most>>20)
				}
				_ = c.c.Close()
			}
		}
	})
}

func TestTooManyEntries_AreRefusedWithTheReason(t *testing.T) {
	bubble(t, func(t *testing.T) {
		var said logtest.Buffer
		l := newLive(t)
		l.memory, l.log = 32<<20, slog.NewTextHandler(&said, nil)
		l.start()
		defer l.stop()
		for key, entries := range map[kafka.APIKey]int{wire.KeyDeleteGroups: 10_000, wire.KeyProduce: 110_000} {
			c := l.dial()
			defer c.c.Close()
			_, _ = c.c.Write(largest.Requests(key, wire.MaxVersion(key), "t", entries)[0].Frame) // A closed connection shows at the read.
			if _, _, err := c.read(); !errors.Is(err, errClosed) {
				t.Errorf("%s with %d entries: %v, want a closed connection", wire.Name(key), entries, err)
			}
		}
		if !strings.Contains(said.String(), "ask for less in one request") {
			t.Errorf("the log lacks the reason: %s", said.String())
		}
		c := l.dial()
		defer c.c.Close()
		q := kmsg.NewPtrCreateTopicsRequest()
		for i := range 1000 {
			q.Topics = append(q.Topics, kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("t", i), NumPartitions: 1, ReplicationFactor: 1})
		}
		if got := ask[*kmsg.CreateTopicsResponse](c, q).Topics[0]; kafka.ErrorCode(got.ErrorCode) != kafka.ErrPolicyViolation {
			t.Errorf("1,000 topics in 32 MiB: code %d, want POLICY_VIOLATION", got.ErrorCode)
		}
	})
}

func describing(version int16, groups int) *kmsg.DescribeConfigsRequest {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Version, q.IncludeSynonyms, q.IncludeDocumentation = version, true, true
	for i := range groups {
		q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig,
			ResourceName: fmt.Sprint("group-", i)})
	}
	return q
}

func TestDescribeConfigs_RefusesOnlyWhatCanNeverFit(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startInContainer(t, 32<<20)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		for version := range int16(5) {
			got := ask[*kmsg.DescribeConfigsResponse](c, describing(version, 200)).Resources
			if len(got) != 200 || got[199].ResourceName != "group-199" || len(got[199].Configs) == 0 {
				t.Fatalf("version %d: %d resources, want 200 with their settings", version, len(got))
			}
		}
		got := ask[*kmsg.DescribeConfigsResponse](c, describing(4, 6000)).Resources
		last := got[len(got)-1]
		if len(got) != 6000 || kafka.ErrorCode(last.ErrorCode) != kafka.ErrInvalidRequest ||
			!strings.Contains(*last.ErrorMessage, "fewer resources") {
			t.Errorf("%d resources, the last with code %d; want all refused with advice", len(got), last.ErrorCode)
		}
	})
}

func TestDescribeConfigs_TenThousandTopicsFitOneGiB(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startInContainer(t, 1<<30)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic(strings.Repeat("t", 100), 1)
		q := describing(3, 0)
		q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic,
			ResourceName: strings.Repeat("t", 100)}}
		c.send(q)
		_, response, err := c.read()
		if most := (192 << 20) / 10_000; err != nil || len(response) < 1000 || len(response) > most {
			t.Errorf("one topic takes %d bytes (error %v), want at most %d", len(response), err, most)
		}
	})
}
