package cli_test

import (
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/sizetest"
)

// emptyBalancer accepts connections and closes them at once, as a load balancer does for a dead broker.
type emptyBalancer struct{ net.Listener }

func (l emptyBalancer) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		conn.Close()
	}
}

func TestHealth_CallsAFencedBrokerRunningOnlyIfItAnswers(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l
	}
	silent, closing := listen(), listen()
	go func() { _, _ = emptyBalancer{closing}.Accept() }()
	_, answering := fake(t)
	for name, x := range map[string]struct {
		address string
		link    reach.State // link is what broker 0 says of its link to the fenced broker.
		want    string
	}{
		"dead behind a balancer": {closing.Addr().String(), reach.NoConnection, "is down: nothing answers there"},
		"starting or just dead":  {closing.Addr().String(), reach.Healthy, "is fenced and has not answered, but passed"},
		"just frozen":            {silent.Addr().String(), reach.Healthy, "accepts connections but does not answer"},
		"frozen":                 {silent.Addr().String(), reach.Unverified, "accepts connections but does not answer"},
		"cut off":                {answering, reach.NoConnection, "is running, but fenced"},
	} {
		host, port := hostPort(t, x.address)
		c := statusCluster{registered: []kmsg.DescribeClusterResponseBroker{{NodeID: 6, Host: host, Port: port, IsFenced: true}}}
		c.status.Quorum = report.QuorumStatus{Leader: 0, Voters: []kafka.BrokerID{0}}
		c.status.Checks = []report.CheckStatus{{Name: "serving", OK: true}}
		c.status.BrokerLinks = []reach.Link{{From: 0, To: 6, State: x.link}}
		r := hf(t, "", "cluster", "health", "-b", c.start(t))
		if want := "broker 6 (" + x.address + ") " + x.want; !strings.Contains(r.out, want) {
			t.Errorf("%s: health says\n%s\nwant %q", name, r.out, want)
		}
	}
}

// Without an active controller, a dead broker is not fenced.
func TestHealth_AnUnfencedBrokerBehindAnEmptyBalancerIsDown(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	var all []net.Listener
	listen := func(network, _ string) (net.Listener, error) {
		l, err := net.Listen(network, "127.0.0.1:0")
		if len(all) > 0 {
			l = emptyBalancer{l}
		}
		all = append(all, l)
		return l, err
	}
	c, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.ListenFn(listen))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	hf(t, "", "cluster", "health", "-b", all[0].Addr().String()).want(t, 10, "broker 1 ("+all[1].Addr().String()+") is down")
}
