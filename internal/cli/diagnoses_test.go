package cli_test

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDoctorConnect_NamesTheLoginByCertificate(t *testing.T) {
	ca := newAuthority(t, "test authority")
	cert, own, ownKey := ca.pair(forThisMachine())
	pool := x509.NewCertPool()
	pool.AddCert(ca.cert)
	c, err := kfake.NewCluster(kfake.NumBrokers(1),
		kfake.TLS(&tls.Config{Certificates: []tls.Certificate{cert}, ClientAuth: tls.RequireAnyClientCert, ClientCAs: pool}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	line := []string{"doctor", "connect", c.ListenAddrs()[0], "-X", "security.protocol=SSL", "-X", "ssl.ca.location=" + ca.file}
	hf(t, "", line...).want(t, 10, "this client has sent none")
	hf(t, "", append(line, "-X", "ssl.certificate.location="+own, "-X", "ssl.key.location="+ownKey)...).
		want(t, 0, "by this client's certificate")
}

func TestClusterControllers_SaysWhatToDoWithoutAMajority(t *testing.T) {
	c, addr := fake(t)
	c.ControlKey(int16(kmsg.ApiVersions), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		answer := request.ResponseKind().(*kmsg.ApiVersionsResponse)
		for _, key := range []kmsg.Key{kmsg.ApiVersions, kmsg.Metadata, kmsg.DescribeQuorum} {
			answer.ApiKeys = append(answer.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: 2})
		}
		return answer, nil, true
	})
	c.ControlKey(int16(kmsg.DescribeQuorum), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		answer := request.ResponseKind().(*kmsg.DescribeQuorumResponse)
		answer.ErrorCode = kerr.NotController.Code
		return answer, nil, true
	})
	hf(t, "", "cluster", "controllers", "-b", addr).want(t, 1, "only while most voters run", "Start the brokers that are down")
}
