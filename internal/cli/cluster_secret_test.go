package cli_test

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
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

// pausing is a clock that calls a function whenever --wait pauses.
type pausing struct {
	unhurried
	meanwhile func()
}

func (p pausing) NewTimer(d time.Duration) clock.Timer {
	if d == ops.HealthEvery {
		p.meanwhile()
	}
	return p.unhurried.NewTimer(d)
}

// The first login with the secret fails, as it does while a broker starts: here its file appears late. One listener asks for a
// login, and the other refuses those who have none.
func TestWait_TriesTheSecretAgain(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"SASL_PLAINTEXT", "PLAINTEXT"} {
		addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: protocol + "://127.0.0.1:0"})
		hf(t, "", "cluster", "config", "set", "security.mode=enforce", "-b", addr, "-X", "broker.secret.file="+secret).want(t, 0)
		for _, words := range [][]string{{"cluster", "health"}, {"upgrade-check"}} {
			c, late := newCall(""), filepath.Join(t.TempDir(), "secret")
			c.clock = pausing{meanwhile: sync.OnceFunc(func() {
				if err := os.Link(secret, late); err != nil {
					t.Error(err)
				}
			})}
			if code := c.run(t, append(words, "--wait", "1m", "-b", addr, "-X", "broker.secret.file="+late)...); code != 0 {
				t.Errorf("%s, %s: status %d: %s", protocol, words, code, c.err)
			}
		}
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
