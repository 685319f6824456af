package cli_test

import (
	"context"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
)

func TestCanStop(t *testing.T) {
	t.Parallel()
	same := config.Setting{Key: "log.retention.hours", Value: "1"}
	c := startTrio(t, same, same, same)
	ask := func(line string) result { return hf(t, "", append(strings.Fields(line), "-b", c.addresses[0])...) }
	ask("topic create orders -p 3 -r 3").want(t, 0)
	ask("cluster can-stop 2 --wait 5m").want(t, 0, "yes: broker 2 can be stopped now", "headroom: 0 more may fail")
	c.await("cluster can-stop 2 -O json", `"can_stop": true`, `"headroom": 0`, `"obstacles": []`)
	ask("cluster can-stop 3 2,3").want(t, 10, "NO: do not stop brokers 2, 3 together now", "1 of 3 controllers would run",
		"topic orders, partition 0,1,2: writes would be refused", "to do: stop fewer of them at once")
	ask("cluster can-stop 9 --wait 1h -O yaml").want(t, 1, "no member with the id 9")
	ask("cluster can-stop two").want(t, 2, "not a broker id")
	ask("cluster can-stop").want(t, 2, "missing argument")

	ask("topic create lone -p 3 -r 1").want(t, 0)
	c.await("cluster can-stop 2", "NO:", "its only copy is there", "holdfast topic alter lone -r 3")
	ask("topic delete lone --yes").want(t, 0)
	c.await("cluster can-stop 2", "yes:", "! topic lone, partition", "it is deleted")

	c.stop(2, forever)
	c.await("cluster can-stop 2", "NO:", "to do: start broker 3")
	ask("cluster can-stop 3 --wait 5m").want(t, 0)
}

func TestCanStop_Rack(t *testing.T) {
	t.Parallel()
	inA, inB := config.Setting{Key: "broker.rack", Value: "a"}, config.Setting{Key: "broker.rack", Value: "1"}
	c := startTrio(t, inA, inA, inB)
	ask := func(line string) result { return hf(t, "", append(strings.Fields(line), "-b", c.addresses[0])...) }
	ask("cluster can-stop --rack 1 --wait 5m").want(t, 0, "yes: broker 3 can be stopped now")
	ask("cluster can-stop --rack a").want(t, 10, "NO: do not stop brokers 1, 2 together now")
	ask("cluster can-stop --rack 1 2").want(t, 10, "NO: do not stop brokers 2, 3 together now")
	ask("cluster can-stop --rack 1 --rack b --wait 1h").want(t, 1, `is known to be in the rack "b"`)
	ask("cluster can-stop a").want(t, 2, "--rack names a rack")
	ask("cluster can-stop --rack=").want(t, 2, "missing argument")
}

func TestCanStop_OtherBrokersAreNeverAYes(t *testing.T) {
	t.Parallel()
	addr, _ := levelled(t, 3, 3, 3, 3)
	if r := hf(t, "", "cluster", "can-stop", "1", "-b", addr, "--wait", "1h"); r.code < 10 || !strings.Contains(r.out, "not Holdfast's") {
		t.Errorf("%+v", r)
	}
}

// lingering is a fake broker whose Stop blocks until EndWait is called.
type lingering struct {
	pretend
	ended chan struct{}
	waits atomic.Bool
}

func (l *lingering) Stop(context.Context) error {
	l.waits.Store(true)
	<-l.ended
	return nil
}

func (l *lingering) EndWait() bool {
	if l.waits.Swap(false) {
		close(l.ended)
	}
	return true
}

func TestServer_ASecondSignalEndsTheWaitAndTheStopIsClean(t *testing.T) {
	t.Parallel()
	l, c := &lingering{ended: make(chan struct{})}, newCall("")
	c.start = func(ctx context.Context, o command.BrokerOptions) (command.Running, error) {
		_, err := l.start(ctx, o)
		return l, err
	}
	status := make(chan int, 1)
	go func() { status <- c.run(t, "server", "--data-dir", "/d") }()
	await(t, "it has stopped", func() bool {
		select {
		case c.interrupts <- os.Interrupt: // all signals within the first second count as one
		default:
		}
		return len(status) > 0
	})
	if code := <-status; code != 0 || !strings.Contains(c.err.String(), "msg=stopped") {
		t.Errorf("status %d: %s", code, c.err)
	}
}
