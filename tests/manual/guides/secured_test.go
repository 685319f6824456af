//go:build rig

package guides_test

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/rig"
	"holdfast/tests/manual/pages"
)

const (
	installGuide = "install.md#start-a-new-cluster"
	renewalGuide = "security.md#renew-a-certificate"
	newCAGuide   = "security.md#replace-the-ca"
	listTopics   = "java -XX:TieredStopAtLevel=1 org.apache.kafka.tools.TopicCommand --list --bootstrap-server a.example:9093"
	// strictTLS prefers Python 3.13. An older one is told to make the same checks.
	strictTLS = "$(command -v python3.13 || echo $PYTHON) $TESTDATA/strict_tls.py"
)

// The administrator's files work unchanged on a machine that has neither the cluster directory nor a profile.
func TestInstall_ClientsAcceptTheFiles(t *testing.T) {
	withOperator(t, func(o *operator) {
		o.follow(installGuide)
		o.run("holdfast topic create avro; mv holdfast-cluster/admin laptop; rm -r holdfast-cluster .config")
		o.want("holdfast topic list -F laptop/root.properties", "orders")
		o.want(listTopics+" --command-config laptop/root.properties", "orders")
		o.want("cd laptop; kcat -F root.kcat.conf -C -t orders -e -q | wc -l", "1000")
		o.run(strictTLS + " laptop/ca.pem b.example 9093 9644 8081")
		o.run("$PYTHON $TESTDATA/produce_avro.py laptop https://c.example:8081")
		o.want("holdfast consume avro --decode -o :end -f %v -F laptop/root.properties", `{"item":"tea"}`)
		o.want("curl -fsSL --cacert laptop/ca.pem https://a.example:9644/", `type="password"`)

		o.want("! holdfast topic create denied -F laptop/root.properties -X sasl.username=prometheus "+
			"-X sasl.password=$(cat prometheus.password)", "AUTHORIZATION_FAILED")
		o.want("! echo another-password | ssh root@b.example holdfast cluster create-admin --password-stdin", "user root exists")
		o.run("holdfast cluster health --wait 1m -F laptop/root.properties")
	})
}

func TestInstall_AddingAHostAndRenewingLoseNoWrite(t *testing.T) {
	withOperator(t, func(o *operator) {
		o.follow(installGuide)
		password, err := os.ReadFile(o.path("holdfast-cluster/admin/root.password"))
		must(t, err)
		const seed = hostA + ":9093"
		login := scram.Auth{User: "root", Pass: strings.TrimSpace(string(password))}
		rig.SetLogin(seed, kgo.DialTLSConfig(o.tls()), kgo.SASL(login.AsSha512Mechanism()))
		topics, ledger := []rig.Topic{{Name: "load", Partitions: 8, Replicas: 3}}, rig.NewLedger()
		rig.CreateTopics(t, rig.NewClient(t, seed), topics...)
		load := rig.StartLoad(t, seed, ledger, rig.Seed(t),
			[]rig.WriterSpec{{Name: "writer", Topics: topics, SizeMin: 64, SizeMax: 1000, Window: 100, Rate: 200}})
		defer load.Stop()
		load.StopAskingForEnds()

		for _, step := range []func(){o.rotateSecret, o.addHost, o.renewAll} {
			must(t, load.WaitAcks(200, patience))
			step()
			o.run("holdfast cluster health --wait 2m")
		}
		must(t, load.WaitAcks(200, patience))
		must(t, load.Pause(patience))
		must(t, rig.Audit(seed, ledger, topics, patience))
		if report, failed := ledger.Report(), load.Complaints(); !report.OK() || len(failed) > 0 {
			t.Errorf("%s\nfailed writes: %q", report, failed)
		}
		t.Log(ledger.Report())
	})
}

// rotateSecret outdates the secret in the cluster directory.
func (o *operator) rotateSecret() {
	old := o.run("cat machines/a.example/etc/broker.secret")
	fresh := strings.Repeat("5a", 32) + "\n"
	for i, text := range []string{old + fresh, fresh + old, fresh} {
		for host := range o.brokers {
			must(o.t, os.WriteFile(o.path("machines", host, "etc/broker.secret"), []byte(text), 0o600))
		}
		for host, broker := range o.brokers {
			polling.Backoff(patience).Until(o.t, host+" reads the secret", func() bool {
				return strings.Count(broker.Tail(1<<20), "the broker secret was changed") > i
			})
		}
	}
}

// forHosts returns a block of a guide with other hosts.
func forHosts(block, hosts string) string {
	return strings.ReplaceAll(block, "a.example b.example c.example", hosts)
}

func (o *operator) addHost() {
	o.follow("grow.md#add-a-broker")
	o.run(forHosts(pages.Blocks(o.t, installGuide, "sh")[2], "d.example"))
	o.startEnabled()
	polling.Backoff(patience).Until(o.t, "the fourth broker is ready", func() bool {
		return strings.Contains(o.brokers[hostD].Tail(1<<20), "msg=ready")
	})
	o.run("holdfast cluster health --wait 2m")
	o.want("holdfast cluster info", hostD)
	o.run("holdfast cluster balance --yes --wait 2m")
}

func (o *operator) renewAll() {
	const others = "cat machines/*/etc/{server.properties,broker.secret,ca.pem} | cksum"
	before := o.run(others)
	o.run(forHosts(pages.Blocks(o.t, renewalGuide, "sh")[0], "a.example b.example c.example d.example"))
	if o.run(others) != before {
		o.t.Error("the renewal has changed settings, a secret or a CA")
	}
	o.brokers[hostA].Signal(syscall.SIGHUP) // The others must notice the file by themselves.
	for host := range o.brokers {
		o.awaitCertificate(host, "9093", "9644", "8081")
	}
}

// The CA's key is lost. Clients that trust both CAs connect before and after the renewal.
func TestSecurity_ReplaceTheCA(t *testing.T) {
	withOperator(t, func(o *operator) {
		o.follow(installGuide)
		o.run("rm holdfast-cluster/ca.key")
		o.follow(newCAGuide)
		o.run(`cp holdfast-cluster/ca.pem holdfast-cluster/admin
			sed -i '/^ssl.truststore.certificates=/,/END CERTIFICATE/d' holdfast-cluster/admin/root.properties
			echo "ssl.truststore.location=$PWD/holdfast-cluster/ca.pem" >> holdfast-cluster/admin/root.properties
			holdfast profile create prod --force -F holdfast-cluster/admin/root.properties`)
		wantClientsToWork := func() {
			o.want("cd holdfast-cluster/admin; kcat -F root.kcat.conf -L", "orders")
			o.want("holdfast topic list", "orders")
		}
		wantClientsToWork()
		o.follow(renewalGuide)
		o.run(`find holdfast-cluster machines/*/etc -name ca.pem -exec cp new-ca/ca.pem {} \;`)
		for host := range o.brokers {
			o.awaitCertificate(host, "9093", "9644", "8081")
		}
		wantClientsToWork()
	})
}

// configure appends the first settings of a guide's section to those of a host.
func (o *operator) configure(host, section string) {
	etc := o.path("machines", host, "etc")
	here := strings.NewReplacer("/etc/holdfast", etc, "a.example", host, "//:", "//"+host+":")
	settings := here.Replace(pages.Blocks(o.t, section, "properties")[0])
	o.run("mkdir -p " + etc + "; cat >> " + etc + "/server.properties <<'END'\n" + settings + "END")
}

// A broker that `cluster init` did not set up gets a certificate.
func TestSecurity_TLS(t *testing.T) {
	withOperator(t, func(o *operator) {
		o.configure(hostA, "security.md#scram")
		o.follow("security.md#tls")
		o.start(hostA)
		o.awaitCertificate(hostA, "9093")
	})
}

// A cluster from `cluster init` admits clients by their certificates, and keeps its other logins.
func TestSecurity_MTLS(t *testing.T) {
	withOperator(t, func(o *operator) {
		o.follow(installGuide)
		o.run("holdfast acl grant consumer billing --topic orders --group billing --yes")
		for _, host := range []string{hostA, hostB, hostC} {
			o.configure(host, "security.md#mtls")
			o.brokers[host].Kill()
			o.start(host)
		}
		o.run("holdfast cluster health --wait 2m")
		o.want("curl -fsSL --cacert holdfast-cluster/ca.pem https://a.example:9644/", `type="password"`)
		o.run("curl -fsS --cacert holdfast-cluster/ca.pem -u root:$(cat holdfast-cluster/admin/root.password) " +
			"https://a.example:8081/subjects")
		blocks := pages.Blocks(t, "security.md#mtls", "sh")
		o.run(blocks[0])
		o.want("cd holdfast-cluster/clients/billing; export HOME=$PWD\n"+blocks[1], "orders")

		const files = " holdfast-cluster/clients/billing/billing"
		o.want(strings.Replace(listTopics, "9093", "9094", 1)+" --command-config"+files+".properties", "orders")
		o.want(`$PYTHON -c 'import json, sys, confluent_kafka as k
config = json.load(open(sys.argv[1])) | {"bootstrap.servers": "a.example:9094"}
print(k.Producer(config).list_topics(timeout=60).topics)'`+files+".librdkafka.json", "orders")
	})
}
