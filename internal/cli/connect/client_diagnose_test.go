package connect

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"holdfast/internal/ops"
	"holdfast/internal/security/certs/certstest"
)

// withLogin returns a client configuration with SASL/PLAIN credentials.
func withLogin(t *testing.T, address string, options ...string) ops.ClientConfig {
	t.Helper()
	a := asks(t, t.TempDir(), &bytes.Buffer{}, address)
	a.options = append([]string{"sasl.mechanism=PLAIN", "sasl.username=ann", "sasl.password=secret"}, options...)
	c, err := a.ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// A broker that waits for its cluster completes the TLS handshake and then closes the connection. That must not be
// reported as a wrong password.
func TestExplainSecured_AStartIsNoWrongPassword(t *testing.T) {
	authority := certstest.New(t)
	own := authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour).TLS()
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{own}})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_, _ = conn.Read(make([]byte, 1))
			_ = conn.Close()
		}
	}()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	c := withLogin(t, "localhost:"+port, "security.protocol=SASL_SSL", "ssl.truststore.type=PEM",
		"ssl.truststore.certificates="+authority.PEM())
	if why := ExplainSecured(t.Context(), c, io.EOF); why != nil {
		t.Errorf("the client is blamed: %v", why)
	}
}

func TestExplainSecured_ALoginThatIsHeldBack(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "ann", "other"))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	c := withLogin(t, broker.ListenAddrs()[0], "security.protocol=SASL_PLAINTEXT")
	why := ExplainSecured(t.Context(), c, context.DeadlineExceeded)
	if why == nil || !strings.Contains(why.Error(), "has not answered the login of ann") {
		t.Errorf("the explanation is %v", why)
	}
}

func TestLoginProblem_NamesADelayedLogin(t *testing.T) {
	c := withLogin(t, "a.example:9093", "security.protocol=SASL_PLAINTEXT")
	seen := listenerInfo{speaks: ops.SpokenKafka, mechanisms: []string{"PLAIN"}}
	if got, _ := loginProblem(c, c.Brokers[0], seen, context.DeadlineExceeded); !strings.Contains(got.fix, "wrong passwords") {
		t.Errorf("the problem is %+v", got)
	}
}

func TestTLSProblem_AnAddressGivenAsADNSName(t *testing.T) {
	err := (&x509.Certificate{DNSNames: []string{"192.0.2.1"}}).VerifyHostname("192.0.2.1")
	if got, _ := tlsProblem("192.0.2.1:9093", err); !strings.Contains(got.fix, "IP:192.0.2.1") {
		t.Errorf("the problem is %+v", got)
	}
}

func TestExplainSecured_ATimeoutIsNoWrongPassword(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "ann", "secret"))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	c := withLogin(t, broker.ListenAddrs()[0], "security.protocol=SASL_PLAINTEXT")
	if why := ExplainSecured(t.Context(), c, context.DeadlineExceeded); why != nil {
		t.Errorf("the client is blamed: %v", why)
	}
}

// The client dials the next bootstrap broker even if the previous ones have used up its time.
func TestExplain_ADialAfterTheDeadlineIsNoDNSFailure(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	const address = "localhost:0"
	_, err := ops.Secured{}.Dial(ctx, "tcp", address)
	if why := Explain([]string{address}, err); why == nil || !strings.Contains(why.Error(), "no answer from") {
		t.Errorf("the explanation is %v", why)
	}
}
