package cli_test

import (
	"crypto/x509/pkix"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/certs/certstest"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/polling"
)

func TestOperator_ChecksAnUpgradeAndSeesLosses(t *testing.T) {
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "SASL_PLAINTEXT://127.0.0.1:0"})
	for _, command := range [][]string{{"upgrade-check", "--wait", "5m"}, {"loss", "list"}, {"loss", "accept", "--all"}} {
		hf(t, "", append(command, "-b", addr, "-X", "broker.secret.file="+secret)...).want(t, 0)
	}
}

// While waiting for a starting broker, the health check must not probe with TLS, because the broker would log a
// warning.
func TestHealth_WaitsForAStartWithoutTryingTLS(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	started := newPair(report.Member{}).start(t)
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
			// a plaintext request begins with its length, whose first byte is 0
			if n, _ := conn.Read(first); n == 1 && first[0] != 0 {
				triedTLS.Store(true)
			}
			vnet.ResetOnClose(conn)
			_ = conn.Close() // reset the connection, as a starting broker does
		}
	}()
	hf(t, "", "cluster", "health", "--wait", "5m", "-b", l.Addr().String()).want(t, 0)
	if triedTLS.Load() {
		t.Error("it has tried TLS")
	}
}

// pausing is a clock that calls `meanwhile` whenever --wait sleeps between health checks.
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

// --wait retries a failed login with the broker secret, as is needed while a broker starts. Here the secret file
// appears late. One listener requires a login, and the other denies anonymous requests.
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

// A new broker waits for the others, and meanwhile resets logins with the secret. That is no reason to doubt the login.
func TestWait_DoesNotBlameTheLoginWhileASecuredBrokerStarts(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), freeAddress()
	own := certstest.New(t).Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
	for name, text := range map[string]string{"secret": strings.Repeat("5a", 32), "broker.pem": own.KeyPEM(t) + own.PEM()} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	secret := "broker.secret.file=" + filepath.Join(dir, "secret")
	broker := program(t, "server", "--node-id", "1", "--data-dir", filepath.Join(dir, "data"), "--admin-listen", "none",
		"--listeners", "SASL_SSL://"+address, "--bootstrap", address+","+freeAddress(),
		"--set", secret, "--set", "ssl.keystore.location="+filepath.Join(dir, "broker.pem"))
	if err := broker.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = broker.Process.Kill(), broker.Wait() }() // Wait only reports the kill.
	polling.Backoff(forever).UntilNil(t, "the wait is silent until its end", func() error {
		said := hf(t, "", "cluster", "health", "--wait", "1s", "-b", address, "-X", secret).want(t, 1).err
		if !strings.Contains(said, "secret has failed") || strings.Contains(said, "check the login") {
			return errors.New(said)
		}
		if strings.Contains(said, "security.protocol") || !strings.Contains(said, "until it has joined") {
			t.Errorf("the error does not point to the broker: %s", said)
		}
		return nil
	})
}

// relay proxies conn to `address` until one side closes.
func relay(conn net.Conn, address string) {
	defer conn.Close()
	to, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer to.Close()
	go func() { _, _ = io.Copy(conn, to) }() // ends when the connection `to` is closed
	_, _ = io.Copy(to, conn)
}
