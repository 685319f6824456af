package cli_test

import (
	"io"
	"net"
	"sync/atomic"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/serving/admin"
)

func TestOperator_ChecksAnUpgradeAndSeesLosses(t *testing.T) {
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "SASL_PLAINTEXT://127.0.0.1:0"})
	for _, command := range [][]string{{"upgrade-check", "--wait", "5m"}, {"loss", "list"}, {"loss", "accept", "--all"}} {
		hf(t, "", append(command, "-b", addr, "-X", "broker.secret.file="+secret)...).want(t, 0)
	}
}

// TestHealth_WaitsForAStartWithoutTryingTLS, of which a broker would warn in its log.
func TestHealth_WaitsForAStartWithoutTryingTLS(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	started := newPair(admin.Member{}).start(t)
	var triedTLS atomic.Bool
	go func() {
		for resets := 0; ; resets++ {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			if resets >= 10 {
				go relay(conn, started)
				continue
			}
			first := make([]byte, 1)
			if n, _ := conn.Read(first); n == 1 && first[0] != 0 { // a request begins with its length
				triedTLS.Store(true)
			}
			vnet.ResetOnClose(conn)
			_ = conn.Close() // as a broker that starts
		}
	}()
	hf(t, "", "cluster", "health", "--wait", "5m", "-b", l.Addr().String()).want(t, 0)
	if triedTLS.Load() {
		t.Error("it has tried TLS")
	}
}

// relay joins a connection to another address, until one side ends.
func relay(conn net.Conn, address string) {
	defer conn.Close()
	to, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer to.Close()
	go func() { _, _ = io.Copy(conn, to) }() // ends with to
	_, _ = io.Copy(to, conn)
}
