//go:build rig

package deploy

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The control plane listens on loopback, on ports below the kernel's ephemeral range.
const (
	etcdURL     = "http://127.0.0.1:28710"
	etcdPeerURL = "http://127.0.0.1:28711"
	apiPort     = "28712"
)

// controlPlane is a real Kubernetes API server, scheduler and StatefulSet controller. Nodes are only API objects,
// so pods are scheduled but never run.
type controlPlane struct {
	t   *testing.T
	dir string
}

func newControlPlane(t *testing.T) *controlPlane {
	for _, program := range []string{"etcd", "kube-apiserver", "kube-scheduler", "kube-controller-manager", "kubectl", "helm"} {
		if _, err := exec.LookPath(program); err == nil {
			continue
		}
		if slices.Contains(strings.Split(os.Getenv("HOLDFAST_ALLOW_MISSING"), ","), "kubernetes") {
			t.Skipf("NOT SHOWN: %s is missing", program)
		}
		t.Fatalf("%s is missing. Run `micromamba create -p DIR -c conda-forge kubernetes-server kubernetes-client kubernetes-helm etcd` "+
			"and add DIR/bin to PATH; HOLDFAST_ALLOW_MISSING=kubernetes runs the rest without it", program)
	}
	c, token := &controlPlane{t: t, dir: t.TempDir()}, rand.Text()
	c.write("accounts.key", string(issue(t, "", secured).Data["tls.key"]))
	c.write("tokens", token+",test,1,system:masters\n")
	c.write("kubeconfig", fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "test",
		"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
		"users": [{"name": "test", "user": {"token": %q}}],
		"clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:%s", "certificate-authority": "certs/apiserver.crt"}}]}`,
		token, apiPort))
	c.serve("etcd", "--data-dir=etcd", "--unsafe-no-fsync", "--listen-client-urls="+etcdURL, "--advertise-client-urls="+etcdURL,
		"--listen-peer-urls="+etcdPeerURL, "--initial-advertise-peer-urls="+etcdPeerURL, "--initial-cluster=default="+etcdPeerURL)
	c.serve("kube-apiserver", "--etcd-servers="+etcdURL, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--secure-port="+apiPort, "--cert-dir=certs", "--token-auth-file=tokens", "--authorization-mode=RBAC",
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24", "--service-account-issuer=https://test.invalid",
		"--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
		"--feature-gates=PodTopologyLabelsAdmission=true", // enabled by default from Kubernetes 1.35
		"--disable-admission-plugins=ServiceAccount,TaintNodesByCondition")
	c.await("ok", "get", "--raw", "/readyz")
	common := []string{"--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false"}
	c.serve("kube-scheduler", common...)
	c.serve("kube-controller-manager", append(common, "--controllers=statefulset,persistentvolume-binder")...)
	return c
}

func (c *controlPlane) write(name, text string) {
	if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// command returns a command whose environment gives it access only to the test's Kubernetes cluster.
func (c *controlPlane) command(program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(c.t.Context(), program, args...)
	cmd.Env = []string{"HOME=" + c.dir, "KUBECONFIG=" + filepath.Join(c.dir, "kubeconfig")}
	return cmd
}

func (c *controlPlane) serve(program string, args ...string) {
	var said strings.Builder
	cmd := c.command(program, args...)
	cmd.Dir, cmd.Stderr, cmd.SysProcAttr = c.dir, &said, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		if _ = cmd.Wait(); c.t.Failed() { // Wait returns an error, because the end of the test kills the process.
			c.t.Logf("%s: ...%s", program, said.String()[max(0, said.Len()-600):])
		}
	})
}

func (c *controlPlane) kubectl(args ...string) string {
	c.t.Helper()
	out, err := c.command("kubectl", args...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("kubectl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// await repeats a kubectl command until the sorted words of its output equal `want`.
func (c *controlPlane) await(want string, args ...string) {
	c.t.Helper()
	var out []byte
	for range 180 {
		out, _ = c.command("kubectl", args...).CombinedOutput() // An error counts as wrong output and is retried.
		if strings.Join(slices.Sorted(strings.FieldsSeq(string(out))), " ") == want {
			return
		}
		time.Sleep(time.Second)
	}
	c.t.Fatalf("kubectl %s: %s, want %s", strings.Join(args, " "), out, want)
}

func (c *controlPlane) awaitPods(release, field, want string) {
	c.t.Helper()
	c.await(want, "get", "pods", "-l", "app.kubernetes.io/instance="+release, "-o", "jsonpath={.items[*]"+field+"}")
}

// helm installs or upgrades a release. If `refusal` is not empty, the command must fail with that text.
func (c *controlPlane) helm(release, refusal string, args ...string) {
	c.t.Helper()
	out, err := c.command("helm", append([]string{"upgrade", "--install", "--reuse-values", release, chart}, args...)...).CombinedOutput()
	if (err == nil) != (refusal == "") || !strings.Contains(string(out), refusal) {
		c.t.Fatalf("helm upgrade %s %s: %v, want %q\n%s", release, strings.Join(args, " "), err, refusal, out)
	}
}

// furnish creates persistent volumes, and nodes of very different sizes. One node is tainted, as control plane
// nodes are.
func (c *controlPlane) furnish() {
	var all strings.Builder
	for name, cpus := range map[string]int{"large": 256, "small1": 8, "small2": 8, "tainted": 8} {
		fmt.Fprintf(&all, "---\nkind: Node\napiVersion: v1\nmetadata: {name: %s, labels: {kubernetes.io/hostname: %[1]s}}\n"+
			"status: {capacity: {cpu: %d, memory: %dGi, pods: 100}}\n", name, cpus, 4*cpus)
	}
	for i := range 20 {
		fmt.Fprintf(&all, "---\nkind: PersistentVolume\napiVersion: v1\nmetadata: {name: disk%d}\n"+
			"spec: {accessModes: [ReadWriteOnce], capacity: {storage: 100Gi}, hostPath: {path: /unused}}\n", i)
	}
	c.write("objects.yaml", all.String())
	c.kubectl("create", "-f", filepath.Join(c.dir, "objects.yaml"))
	c.kubectl("taint", "node", "tainted", "reserved:NoSchedule")
}

// The test installs and upgrades releases with the real Helm against a real control plane.
func TestControlPlane(t *testing.T) {
	c := newControlPlane(t)
	c.furnish()

	c.helm("plain", "")
	// The pods must spread over the nodes even without zone labels.
	c.awaitPods("plain", ".spec.nodeName", "large small1 small2")
	c.helm("strict", "", "--set=replicas=4,sameNode=DoNotSchedule")
	c.awaitPods("strict", ".status.conditions[0].status", "False True True True")
	c.awaitPods("strict", ".spec.nodeName", "large small1 small2")

	c.scale()
	c.helm("plain", "tls.enabled=true first", "--set=replicas=5,plaintext.enabled=false,tls.enabled=true,tls.existingSecret=mine")

	for _, node := range []string{"large", "small1", "small2"} {
		c.kubectl("label", "node", node, "topology.kubernetes.io/zone=at-"+node)
	}
	c.helm("all", "", "--set="+strings.Replace(everything, "tls.issuerRef.name", "tls.existingSecret", 1),
		"--set=serviceMonitor.enabled=false,racks.fromZones=true,racks.podLabel=topology.kubernetes.io/zone")
	c.awaitPods("all", `.metadata.labels.topology\.kubernetes\.io/zone`, "at-large at-small1 at-small2")
	password := []string{"get", "secret", "all-holdfast-admin", "-o", "jsonpath={.data.password}"}
	before := c.kubectl(password...)
	c.helm("all", "", "--set=replicas=4")
	c.await(before, password...)
}

// scale scales the release "plain" to five brokers, back to three, and then to four.
func (c *controlPlane) scale() {
	set := func(field string) []string {
		return []string{"get", "statefulset", "plain-holdfast", "-o", "jsonpath={" + field + "}"}
	}
	revision := c.kubectl(set(".status.updateRevision")...)
	c.helm("plain", "", "--set=replicas=5")
	c.awaitPods("plain", ".status.conditions[0].status", "True True True True True") // more brokers than nodes
	for i := range 5 {
		c.kubectl("patch", "pod", fmt.Sprint("plain-holdfast-", i), "--subresource=status", "-p", `{"status": {"phase": "Running",
			"conditions": [{"type": "Ready", "status": "True"}], "containerStatuses": [{"name": "holdfast", "ready": true}]}}`)
	}

	c.helm("plain", "pre-upgrade", "--set=replicas=3", "--timeout=2s") // The hook times out, because no node runs its job.
	c.await("5", set(".spec.replicas")...)
	args := c.kubectl("get", "job", "plain-holdfast-decommission", "-o", "jsonpath={..args}")
	if !strings.Contains(args, `"decommission","3","4",`) {
		c.t.Errorf("the job runs %s", args)
	}

	c.helm("plain", "", "--set=replicas=3", "--no-hooks")
	c.await("plain-holdfast-3 plain-holdfast-4", "get", "pods", "-o", "jsonpath={.items[?(@.metadata.deletionTimestamp)].metadata.name}")
	c.await(revision, set(".status.updateRevision")...)

	c.helm("plain", "post-upgrade", "--set=replicas=4", "--timeout=2s")
	c.await("4", set(".spec.replicas")...)
	if args := c.kubectl("get", "job", "plain-holdfast-readmit", "-o", "jsonpath={..args}"); !strings.Contains(args, `"3","--cancel"`) {
		c.t.Errorf("the job runs %s", args)
	}
}
