package cluster_test

import (
	"crypto/x509/pkix"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/security/certs/certstest"
	"holdfast/tests/harness/brokertest"
)

// The inter-broker listener gets TLS, SASL and client certificates, one broker at a time. Secured and plaintext
// brokers must work together meanwhile, in any order, and neither ACLs nor quotas may apply to inter-broker
// traffic.
func TestCluster_SecuredOneByOne(t *testing.T) {
	for _, order := range [][]int{{0, 1, 2}, {2, 0, 1}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 91, Settings: []string{"super.users", "User:ANONYMOUS"}})
				authority := certstest.New(t)
				own := authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
				listen := func(b *brokertest.Broker, protocol string) {
					b.Settings = []config.Setting{
						brokertest.Setting("listeners", "INSIDE://"+b.Address()+",CLIENTS://"+b.Host+":9192"),
						brokertest.Setting("listener.security.protocol.map", "CLIENTS:PLAINTEXT,INSIDE:"+protocol),
						brokertest.Setting("ssl.keystore.key", own.KeyPEM(t)), brokertest.Setting("ssl.keystore.certificate.chain",
							own.PEM()),
						brokertest.Setting("ssl.truststore.certificates", authority.PEM()),
						brokertest.Setting("listener.name.inside.ssl.client.auth", "required"),
					}
				}
				var addresses []string
				for _, b := range f.Brokers {
					listen(b, "PLAINTEXT")
					addresses = append(addresses, b.Host+":9192")
				}
				f.StartAll()
				c := f.Client(kgo.SeedBrokers(addresses...))
				f.CreateTopic(c, "orders", 1, 3)
				brokertest.AlterCluster(t, kadm.NewClient(c), "security.mode", "enforce")
				one := []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1}, {Key: "request_percentage", Value: 0.1}}
				answers, err := kadm.NewClient(c).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{
					{Entity: kadm.ClientQuotaEntity{{Type: "client-id"}}, Ops: one[:1]},
					{Entity: kadm.ClientQuotaEntity{{Type: "user"}}, Ops: one}})
				if err != nil || answers[0].Err != nil || answers[1].Err != nil {
					t.Fatal(err, answers)
				}
				f.Produce(c, "orders", 0, 0, 10)
				protocols := []string{"SASL_SSL", "SSL", "SASL_SSL"}
				for n, i := range slices.Concat(order, order) { // the second pass returns to plaintext
					protocol := protocols[i]
					if n >= len(order) {
						protocol = "PLAINTEXT"
					}
					b := f.Brokers[i]
					if err := b.Stop(); err != nil {
						t.Fatal(err)
					}
					listen(b, protocol)
					f.StartAll()
					f.AwaitISR(c, "orders", 0, 3)
					f.Produce(c, "orders", 0, 10*(n+1), 10*(n+2))
				}
			})
		})
	}
}
