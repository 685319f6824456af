//go:build rig

package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/tests/harness/rig"
	"holdfast/tests/manual/pages"
)

// tlsAddress is the guide's bootstrap address for clients that use TLS.
const tlsAddress = "logs-holdfast.logs.svc.cluster.local:9093"

// secure follows the guide's six steps while a client writes.
func secure(t *testing.T, r *release) {
	r.install(t, "")
	r.issueCertificate(t)
	r.step("ClosingTheOnlyPortIsRefused", func(t *testing.T, r *release) {
		r.fails(t, helmUpgrade+"--set plaintext.enabled=false,tls.enabled=true,tls.existingSecret=logs-tls", "tls.enabled=true first")
	})
	blocks := pages.Blocks(t, guide+"#secure-a-running-cluster", "sh")
	if len(blocks) != 6 {
		t.Fatalf("the section has %d blocks of commands, want the shell functions and the steps 1, 2, 4, 5 and 6", len(blocks))
	}
	r.sh(t, blocks[1])
	r.createUser(t, quoted(t, guide, tlsAddress))
	r.stopLoad(t)
	r.startLoad(t, tlsAddress, false)
	for _, commands := range blocks[3:] {
		r.sh(t, commands)
		r.awaitWrites(t)
	}
	r.steps = append(r.steps, "SixSteps")
	r.step("OthersAreLockedOut", othersAreLockedOut)
	r.step("RenewCertificate", renewCertificate)
	r.audit(t, "a running cluster secured with TLS, authentication and ACLs")
}

// issueCertificate puts a new certificate with the guide's DNS names into the Secret logs-tls.
func (r *release) issueCertificate(t *testing.T) *x509.Certificate {
	names := []string{r.own(quoted(t, guide, "logs-holdfast.logs.svc.cluster.local")),
		r.own(quoted(t, guide, "*.logs-holdfast-brokers.logs.svc.cluster.local")), "*." + outsideDomain}
	issued := r.authority.IssueWith(t, pkix.Name{CommonName: "brokers"}, 90*24*time.Hour, func(c *x509.Certificate) { c.DNSNames = names })
	for name, text := range map[string]string{"tls.crt": issued.PEM(), "tls.key": issued.KeyPEM(t), "ca.crt": r.authority.PEM()} {
		writeFile(t, filepath.Join(r.workDir, "tls", name), text)
	}
	r.sh(t, "kubectl -n logs create secret generic logs-tls --from-file=tls --dry-run=client -o json | kubectl apply -f -")
	return issued.Cert
}

func (r *release) clientTLS() *tls.Config { return &tls.Config{RootCAs: r.authority.Pool()} }

// createUser runs step 2 of the guide, and makes later clients of the address log in as the new user.
func (r *release) createUser(t *testing.T, address string) {
	commands := pages.Blocks(t, guide+"#secure-a-running-cluster", "sh")[2]
	r.sh(t, replace(t, commands, "hf user create billing", "hf user create billing -O json > user.json"))
	rig.SetLogin(r.own(address), kgo.DialTLSConfig(r.clientTLS()),
		kgo.SASL(scram.Auth{User: "billing", Pass: r.newPassword(t)}.AsSha512Mechanism()))
}

// newPassword returns the password that `user create` has written to user.json.
func (r *release) newPassword(t *testing.T) string {
	var user struct {
		Password string `json:"password"`
	}
	must(t, json.Unmarshal([]byte(r.sh(t, "cat user.json")), &user))
	return user.Password
}

func othersAreLockedOut(t *testing.T, r *release) {
	r.sh(t, "hf topic create salaries")
	client, err := kgo.NewClient(append(rig.Login(r.address), kgo.SeedBrokers(r.address), kgo.RecordDeliveryTimeout(time.Minute))...)
	must(t, err)
	defer client.Close()
	err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "salaries"}).FirstErr()
	if err == nil || !strings.Contains(err.Error(), "TOPIC_AUTHORIZATION_FAILED") {
		t.Errorf("a write without an ACL ends with %v", err)
	}
	if conn, err := net.DialTimeout("tcp", r.brokerHost(0)+":9092", time.Minute); err == nil {
		conn.Close()
		t.Error("port 9092 is still open")
	}
}

func (r *release) brokerHost(id int) string {
	return r.own(fmt.Sprintf("logs-holdfast-%d.logs-holdfast-brokers.logs.svc.cluster.local", id))
}

func renewCertificate(t *testing.T, r *release) {
	r.withoutRestart(t, func() {
		renewed := r.issueCertificate(t)
		for id := range 3 {
			await(t, "the brokers serve the new certificate", func() error {
				conn, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Minute}, "tcp", r.brokerHost(id)+":9093", r.clientTLS())
				if err != nil {
					return err
				}
				defer conn.Close()
				if !conn.ConnectionState().PeerCertificates[0].Equal(renewed) {
					return fmt.Errorf("broker %d serves the old certificate", id)
				}
				return nil
			})
		}
	})
}

// startSecured installs a cluster with the guide's optional values. The load comes in through the node ports.
func startSecured(t *testing.T, r *release) {
	r.sh(t, "kubectl create namespace logs")
	r.sh(t, "kubectl -n logs create secret generic logs-passwords --from-literal=shop=a-password-for-the-shop")
	r.issueCertificate(t)
	claim := resource("v1", "PersistentVolumeClaim", object{"name": "backups", "namespace": r.namespace})
	claim["spec"] = object{"accessModes": []string{"ReadWriteMany"}, "resources": object{"requests": object{"storage": "1Gi"}}}
	create(t, claim)
	values := func(anchor string) string { return pages.Blocks(t, guide+"#"+anchor, "yaml")[0] }
	writeFile(t, filepath.Join(r.workDir, "values.yaml"),
		replace(t, values("start-secured"), "issuerRef: {name: company-ca, kind: ClusterIssuer}", "existingSecret: logs-tls")+
			values("access-from-outside")+values("the-console")+values("topics-and-users")+
			quoted(t, guide, "archive: {url: /mnt/backups, volume: {persistentVolumeClaim: {claimName: backups}}}"))
	r.sh(t, installation(t, "-f values.yaml --set external.type=NodePort,racks.podLabel=topology.kubernetes.io/zone,"+
		quoted(t, guide, "racks.fromZones=true")+","+quoted(t, guide, "schemaRegistry.enabled=true")), "healthy")
	const outsideAddress = "logs-holdfast." + outsideDomain + ":31090"
	r.createUser(t, outsideAddress)
	r.sh(t, "hf topic create orders --partitions 6")
	r.startLoad(t, outsideAddress, false)

	r.step("Racks", func(t *testing.T, r *release) { r.sh(t, "hf cluster info", nodeZone) })
	r.step("TopicsAndUsers", topicsAndUsers)
	r.step("HTTPServices", httpServices)
	r.step("BackupToDirectory", func(t *testing.T, r *release) { r.sh(t, "hf archive init --yes; hf archive point --timeout 4m") })
	r.step("CheckAcceptsTheValues", func(t *testing.T, r *release) { r.withoutRestart(t, func() { r.sh(t, helmUpgrade) }) })
	r.audit(t, "a cluster that starts secured, with clients outside Kubernetes")
}

// topicsAndUsers checks that the guide's topic and user were created, and that a topic stays when the values no longer list it.
func topicsAndUsers(t *testing.T, r *release) {
	r.withoutRestart(t, func() { r.sh(t, helmUpgrade+`--set-json 'apply.topics=[{"name":"refunds"}]'`) })
	r.sh(t, "hf topic list", "invoices", "refunds")
	r.sh(t, "hf topic list -X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=shop -X sasl.password=a-password-for-the-shop", "invoices")
}

// httpServices checks that the schema registry and the metrics need a login, and that the console's Service answers.
func httpServices(t *testing.T, r *release) {
	r.sh(t, "hf user create prometheus -O json > user.json; hf acl create prometheus --allow describe --cluster")
	login := url.UserPassword("prometheus", r.newPassword(t)).String()
	config := r.clientTLS()
	config.ServerName = r.brokerHost(0) // The certificate does not have the name of the console's Service.
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	for _, target := range []string{r.own("logs-holdfast.logs.svc.cluster.local:8081/subjects"), r.brokerHost(1) + ":9644/metrics"} {
		must(t, get(client, "https://"+target, http.StatusUnauthorized))
		await(t, target+" answers", func() error { return get(client, "https://"+login+"@"+target, http.StatusOK) })
	}
	must(t, get(client, r.own("https://logs-holdfast-console.logs.svc.cluster.local/"), http.StatusOK))
}
