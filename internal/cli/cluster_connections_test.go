package cli_test

import (
	"encoding/json"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/connect"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/tests/harness/brokertest"
)

// leak opens connections with the client id "holdfast" until the broker refuses one. They stay open until the test
// ends.
func leak(t *testing.T, address string) {
	t.Helper()
	for range 100 {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		if _, err := connect.Exchange[*kmsg.ApiVersionsResponse](conn, kmsg.NewPtrApiVersionsRequest()); err != nil {
			return
		}
	}
	t.Fatal("the broker refuses no connection")
}

func TestConnections_ABrokerAtItsLimitIsAskedThroughAnother(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 3, Set: []string{"max.connections=60"}})
	p.run("topic create t -p 3").want(t, 0)
	p.settle()
	var health result
	p.Await("health names the limit", func() bool {
		leak(t, p.Addresses[1])
		health = p.run("cluster health")
		return strings.Contains(health.out, "broker 2, connections: new clients are refused")
	})
	health.want(t, 10, "max.connections is 60", "0 without a leader, 0 that refuse writes, 0 with a replica not in sync")
	if strings.Count(health.out, "\n  - ") != 1 {
		t.Errorf("one cause takes several lines:\n%s", health.out)
	}

	var all ops.Connections
	r := p.run("cluster connections -O json").want(t, 0)
	if err := json.Unmarshal([]byte(r.out), &all); err != nil || len(all.Brokers) != 3 {
		t.Fatalf("%v: %s", err, r.out)
	}
	if g := all.Brokers[1].Groups[0]; g.ClientID != "holdfast" || g.User != "User:ANONYMOUS" || g.Address != "127.0.0.1" ||
		g.Connections < 30 || g.BytesIn == 0 || g.BytesOut == 0 {
		t.Errorf("the largest group on broker 2 is %+v", g)
	}
	if r := p.run("cluster connections --by address").want(t, 0, "LIMIT", "ADDRESS"); strings.Contains(r.out, "CLIENT") {
		t.Errorf("the rows are not grouped by address only:\n%s", r.out)
	}
	p.run("cluster connections --by topic").want(t, 2, "client, user, address")
}

func TestConnections_TheSecretGetsIntoALoneBrokerAtItsLimit(t *testing.T) {
	t.Parallel()
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "max.connections", Value: "5"})
	leak(t, addr)
	hf(t, "", "cluster", "connections", "-b", addr, "-X", "broker.secret.file="+secret).want(t, 0, "User:ANONYMOUS")
	hf(t, "", "cluster", "health", "-b", addr, "-X", "broker.secret.file="+secret).want(t, 10, "max.connections is 5")
}

func TestConnections_NamesABrokerThatIsDown(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 3})
	p.Stop(2)
	const leftOut = "broker 3 is left out: it is down"
	p.awaitSays("cluster connections", leftOut)
	p.run("cluster connections").want(t, 0, leftOut)
	p.run("cluster connections -O json").want(t, 0, `"left_out"`, leftOut)
}
