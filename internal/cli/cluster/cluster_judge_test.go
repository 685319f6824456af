package cluster

import (
	"bytes"
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/topics"
	"holdfast/internal/ops/health"
	"holdfast/internal/platform/clock"
)

// If the check is canceled before a broker was queried, it returns an error and does not report the broker as
// paused.
func TestJudge_TimeIsUp(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var said bytes.Buffer
	with := connect.New(command.Program{Streams: command.Streams{Clock: clock.Real{}, Err: &said, Env: []string{"HOME=" + t.TempDir()}}})
	with.Brokers = c.ListenAddrs()
	a := &app{App: &topics.App{App: with}}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	adm, _, err := a.Admin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer adm.Close()
	c.ControlKey(int16(kmsg.DescribeConfigs), func(kmsg.Request) (kmsg.Response, error, bool) {
		cancel()
		return nil, nil, false
	})
	if h, err := health.CheckOnce(ctx, a.Conn, adm, false); err == nil {
		t.Errorf("a verdict without answers: %+v", h)
	}
}
