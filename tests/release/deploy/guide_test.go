//go:build rig

package deploy

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

const asAdmin = "--command-config=/etc/holdfast/settings/admin.properties"

// issue returns the Secret that cert-manager would create for the chart's Certificate with these values.
func issue(t *testing.T, name string, sets ...string) core.Secret {
	t.Helper()
	var asked struct{ Spec struct{ DNSNames []string } }
	if err := yaml.Unmarshal([]byte(install(t, sets...).others["Certificate"]), &asked); err != nil {
		t.Fatal(err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	own := &x509.Certificate{Subject: pkix.Name{CommonName: "brokers"}, DNSNames: asked.Spec.DNSNames,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(90 * 24 * time.Hour)}
	signed, err := x509.CreateCertificate(rand.Reader, own, own, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})
	s := core.Secret{Data: map[string][]byte{"tls.crt": certificate, "ca.crt": certificate,
		"tls.key": pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: private})}}
	s.Name = name
	return s
}

// logIn makes the test's later commands authenticate as the user, over SASL_SSL on port 9093.
func (k *kubelet) logIn(certificate core.Secret, mechanism, user, password string) {
	authority := filepath.Join(k.dir, "ca.crt")
	k.write(authority, string(certificate.Data["ca.crt"]), 0, 0o644)
	k.port, k.login = "9093", []string{"-X", "security.protocol=SASL_SSL", "-X", "ssl.truststore.location=" + authority,
		"-X", "sasl.mechanism=" + mechanism, "-X", "sasl.username=" + user, "-X", "sasl.password=" + password}
}

// refused runs a holdfast command that must fail with the text `why`.
func (k *kubelet) refused(why string, args ...string) {
	k.t.Helper()
	if out, err := k.command(args...).CombinedOutput(); err == nil || !strings.Contains(string(out), why) {
		k.t.Errorf("holdfast %s: %v, want a failure with %q\n%s", strings.Join(args, " "), err, why, out)
	}
}

// The test runs the commands of the guide's section "Secure a running cluster" while a client writes. The client is
// unauthenticated at first, and from step 3 on is the user that the guide creates.
func TestPods_SecuredAsInTheGuide(t *testing.T) {
	if os.Getenv(inside) == "" {
		enter(t)
		return
	}
	guide, err := os.ReadFile("../../../docs/guide/kubernetes.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(guide), "\n## Secure a running cluster\n")
	section, _, _ = strings.Cut(section, "\n## ")
	certificate := issue(t, "logs-tls", "tls.enabled=true,tls.issuerRef.name=ca")
	k := newKubelet(t, install(t), certificate)
	k.holdfast("topic", "create", "orders", "--partitions", "6")
	k.holdfast("topic", "create", "salaries")
	w := k.startWriting()
	var values []string
	var user struct{ Password string }
	var before int
	for line := range strings.Lines(section) {
		words := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "upgrade --set "):
			values = append(values, words[2])
			k.apply(install(t, values...))
			k.roll()
		case strings.HasPrefix(line, "hf user create "):
			k.must(yaml.Unmarshal([]byte(k.exec(append(words[1:], asAdmin, "-O", "json")...)), &user))
		case strings.HasPrefix(line, "hf "):
			t.Logf("%s%s", line, k.exec(append(words[1:], asAdmin)...))
		case strings.HasPrefix(line, "**3. Move the clients"):
			before = w.finish()
			k.logIn(certificate, "SCRAM-SHA-512", "billing", user.Password)
			w = k.startWriting()
		}
	}
	k.expect(before, w.finish())
	k.refused("AUTHORIZATION_FAILED", "consume", "salaries", "-o", ":end")
	k.exec("cluster", "health", "--wait", "1m") // This command authenticates with the broker secret alone.
	k.port, k.login = "9092", nil
	k.refused("9092", "topic", "list")
}

// Two of five brokers, which hold replicas and most of the quorum's votes, are removed while a client writes, and
// one is added again. The chart's optional features are enabled.
func TestPods_ScaleDown(t *testing.T) {
	if os.Getenv(inside) == "" {
		enter(t)
		return
	}
	values := []string{secured, "external.enabled=true,external.domain=" + outside, "console.enabled=true",
		"racks.fromZones=true,racks.podLabel=topology.kubernetes.io/zone", `settings.move\.disk\.max\.percent=98`}
	with := func(more string) release { return install(t, append(slices.Clone(values), more)...) }
	certificate := issue(t, "test-holdfast-tls", values...)
	k := newKubelet(t, with("replicas=5"), certificate)
	k.logIn(certificate, "PLAIN", "holdfast-admin", k.files["test-holdfast-admin"]["password"])
	k.holdfast("topic", "create", "orders", "--partitions", "10")
	k.holdfast("cluster", "controllers", "--set", "0,3,4")
	k.holdfast("cluster", "controllers", "--set", "auto")
	w := k.startWriting()

	if said, err := k.job(with("replicas=2,scaleDown.from=5"), "decommission"); err == nil || !strings.Contains(said, "keep more brokers") {
		t.Fatalf("two brokers are to hold three replicas: %v", err)
	}
	three := with("replicas=3,scaleDown.from=5")
	_, err := k.job(three, "decommission")
	k.must(err)
	k.apply(three)
	for _, p := range k.pods[3:] { // Kill the pods at once, without a controlled shutdown.
		k.signal(p, syscall.SIGKILL)
	}
	all := k.pods
	k.pods = all[:3]
	_, err = k.job(three, "unregister")
	k.must(err)
	if said := k.holdfast("cluster", "health", "--wait", "1m"); !strings.Contains(said, "3 broker(s)") {
		t.Errorf("after the scale-down: %s", said)
	}
	if said := k.holdfast("cluster", "config", "get", "controller.voters"); strings.Contains(said, "0,1,2") {
		t.Errorf("the cluster no longer chooses its voters:\n%s", said)
	}

	four := with("replicas=4,scaleUp.from=3") // The fourth broker reuses its old volume.
	k.apply(four)
	k.pods = all[:4]
	_, err = k.job(four, "readmit")
	k.must(err)
	k.start(3)
	if said, err := k.job(four, "balance"); err != nil || !strings.Contains(said, "begun") || strings.Contains(said, "warning") {
		t.Errorf("no balance has begun: %v", err)
	}
	k.awaitReady(3)
	k.holdfast("cluster", "balance", "--yes", "--wait", "2m")
	k.expect(w.finish())
	k.exec("user", "create", "ann", "--password-file", "/etc/holdfast/admin/password")
	k.exec("acl", "grant", "admin", "ann", "--yes")
	k.logIn(certificate, "SCRAM-SHA-512", "ann", k.files["test-holdfast-admin"]["password"])
	k.port = "9094"
	if said := k.holdfast("cluster", "info"); !strings.Contains(said, "test-holdfast-3."+outside) || !strings.Contains(said, "zone-2") {
		t.Errorf("from outside:\n%s", said)
	}
}

// Each broker must advertise the node port of its own Service to external clients.
func TestPods_NodePorts(t *testing.T) {
	if os.Getenv(inside) == "" {
		enter(t)
		return
	}
	values := []string{secured, "replicas=1,external.enabled=true,external.type=NodePort,external.domain=" + outside}
	k := newKubelet(t, install(t, values...), issue(t, "test-holdfast-tls", values...))
	if said := k.exec("cluster", "config", "get", "advertised.listeners", asAdmin); !strings.Contains(said, outside+":31091") {
		t.Errorf("%s\n%s", said, k.tail(k.pods[0]))
	}
}
