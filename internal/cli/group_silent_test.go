package cli_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/tests/harness/sizetest"
)

func TestGroupDescribe_AsksAgainAfterASilentCoordinator(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	addr := c.ListenAddrs()[0]
	hf(t, "", "group", "seek", "g", "--topic", "t", "--to", "start", "--yes", "-b", addr).want(t, 0)
	// No request for offsets is answered during the command's first round of requests.
	silentUntil := time.Now().Add(ops.RequestTimeout / 3)
	c.ControlKey(int16(kmsg.OffsetFetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return nil, nil, time.Now().Before(silentUntil)
	})
	describe := newCall("")
	describe.answerTimeout = 0
	result{describe.run(t, "group", "describe", "g", "-b", addr), describe.out.String(), describe.err.String()}.want(t, 0, "Empty")
}
