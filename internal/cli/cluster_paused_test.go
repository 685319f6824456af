package cli_test

import (
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"holdfast/tests/harness/sizetest"
)

// halting is the listener of a fake broker that can be killed or paused. While it is paused, the kernel accepts
// connections but nothing responds.
type halting struct {
	net.Listener
	halted, closed chan struct{}
	once           sync.Once
}

func (l *halting) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	select {
	case <-l.halted:
		<-l.closed
		return nil, net.ErrClosed
	default:
		return c, err
	}
}

func (l *halting) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// One broker is dead and one is paused. The health check must report both, and must not blame the third broker.
func TestHealth_OthersAreSilent(t *testing.T) {
	sizetest.Slow(t)
	var all []*halting
	listen := func(network, _ string) (net.Listener, error) {
		l, err := net.Listen(network, freeAddress())
		all = append(all, &halting{Listener: l, halted: make(chan struct{}), closed: make(chan struct{})})
		return all[len(all)-1], err
	}
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(3, "t"), kfake.ListenFn(listen))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	for _, l := range all[1:] {
		close(l.halted)
	}
	all[1].Listener.Close() // broker 1 is dead, and broker 2 is paused
	t.Parallel()
	r := hf(t, "", "cluster", "health", "-b", all[0].Addr().String())
	r.want(t, 10, "broker 1 ("+all[1].Addr().String()+") is down",
		"broker 2 ("+all[2].Addr().String()+") accepts connections but does not answer")
	if strings.Contains(r.out, "broker 0 ") {
		t.Errorf("the healthy one is called ill: %s", r.out)
	}
}
