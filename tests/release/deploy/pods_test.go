//go:build rig

package deploy

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
)

// outside is the DNS domain of the pods for clients outside Kubernetes.
const outside = "kafka.example"

// inside is the environment variable that tells the test that it already runs in its own Linux namespaces.
const inside = "HOLDFAST_TEST_INSIDE"

// The chart's pods run as processes, each in its own network namespace and with its real command line, environment,
// user, mounts and host names. While records are written, the pods restart as in a StatefulSet update: the last one
// first, and the next one once /readyz succeeds. No write may fail, and every record must be stored once.
func TestPods_RollingUpdate(t *testing.T) {
	if os.Getenv(inside) == "" {
		enter(t)
		return
	}
	k := newKubelet(t, install(t))
	k.holdfast("topic", "create", "orders", "--partitions", "6")
	w := k.startWriting()
	for range 2 {
		k.roll()
	}
	k.expect(w.finish())
	for i := range k.pods {
		k.stop(i)
	}
}

// writer is a `holdfast produce` process that writes the numbers 0, 1, 2, ... to the topic "orders".
type writer struct {
	t     *testing.T
	cmd   *exec.Cmd
	said  bytes.Buffer
	stop  chan struct{}
	count chan int
}

func (k *kubelet) startWriting() *writer {
	w := &writer{t: k.t, cmd: k.command("produce", "orders"), stop: make(chan struct{}), count: make(chan int, 1)}
	lines, err := w.cmd.StdinPipe()
	k.must(err)
	w.cmd.Stdout, w.cmd.Stderr = &w.said, &w.said
	k.must(w.cmd.Start())
	go func() { w.count <- writeLines(lines, w.stop) }()
	return w
}

// finish stops the writer, checks that no write failed, and returns the number of records written.
func (w *writer) finish() int {
	w.t.Helper()
	close(w.stop)
	n := <-w.count
	if err := w.cmd.Wait(); err != nil || !strings.Contains(w.said.String(), fmt.Sprintf("acknowledged=%d failed=0 unknown=0", n)) {
		w.t.Errorf("produce of %d records: %v\n%s", n, err, w.said.String())
	}
	return n
}

// expect checks that the topic "orders" holds each writer's numbers exactly once. `counts` has the number of
// records of each writer.
func (k *kubelet) expect(counts ...int) {
	k.t.Helper()
	var got, want []int
	for line := range strings.Lines(k.holdfast("consume", "orders", "-o", ":end", "-f", `%v\n`)) {
		number, err := strconv.Atoi(strings.TrimSpace(line))
		k.must(err)
		got = append(got, number)
	}
	for _, n := range counts {
		for i := range n {
			want = append(want, i)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		k.t.Fatalf("%d records were acknowledged, %d are there, and some are missing or there twice", len(want), len(got))
	}
	k.t.Logf("all %d records are there", len(want))
}

// enter runs the test again in new network, mount and pid namespaces, which end with the test.
func enter(t *testing.T) {
	if os.Geteuid() != 0 && slices.Contains(strings.Split(os.Getenv("HOLDFAST_ALLOW_MISSING"), ","), "root") {
		t.Skip("NOT SHOWN: only root makes networks for pods")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", self, "-test.run", "^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), inside+"=1")
	out, err := cmd.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Errorf("in namespaces, which needs root (HOLDFAST_ALLOW_MISSING=root runs the rest without it), util-linux and iproute2: %v", err)
	}
}

// writeLines writes the numbers 0, 1, 2, ... as lines until stop is closed, and returns their count.
func writeLines(to io.WriteCloser, stop <-chan struct{}) (n int) {
	defer to.Close()
	w := bufio.NewWriter(to)
	for {
		select {
		case <-stop:
			_ = w.Flush() // A failed flush shows in the count that `produce` reports.
			return n
		case <-time.After(time.Millisecond):
		}
		for range 5 {
			fmt.Fprintln(w, n)
			n++
		}
		_ = w.Flush()
	}
}

// kubelet imitates a Kubernetes kubelet. It runs the pods of a StatefulSet as local processes.
type kubelet struct {
	t    *testing.T
	dir  string
	spec core.PodSpec
	pods []*pod
	// files has the contents of the ConfigMaps and Secrets, by object name and key.
	files map[string]map[string]string
	// port and login are the port and the client options that the method `command` uses.
	port  string
	login []string
}

type pod struct {
	name, address, root string
	cmd                 *exec.Cmd
	log                 string
}

// newKubelet starts the pods of a release and waits until they are ready. `existing` are Secrets that were created
// before the release.
func newKubelet(t *testing.T, r release, existing ...core.Secret) *kubelet {
	set := r.sets[0]
	k := &kubelet{t: t, dir: t.TempDir(), files: map[string]map[string]string{}, port: "9092"}
	k.apply(release{sets: r.sets, configs: r.configs, secrets: slices.Concat(existing, r.secrets)})
	k.run("mount", "-t", "tmpfs", "tmpfs", "/run") // `ip netns` stores the namespace names in /run.
	k.run("ip", "link", "add", "nodes", "type", "bridge")
	k.run("ip", "address", "add", "10.99.0.1/24", "dev", "nodes")
	k.run("ip", "link", "set", "nodes", "up")
	k.run("ip", "link", "set", "lo", "up")
	hosts := "127.0.0.1 localhost\n"
	for i := range int(*set.Spec.Replicas) {
		p := &pod{name: fmt.Sprintf("%s-%d", set.Name, i), address: fmt.Sprintf("10.99.0.%d", 10+i)}
		p.root, p.log = filepath.Join(k.dir, p.name), filepath.Join(k.dir, p.name+".log")
		hosts += fmt.Sprintf("%s %s.%s.%s.svc.cluster.local %[2]s\n", p.address, p.name, set.Spec.ServiceName, namespace)
		hosts += fmt.Sprintf("%s %s.%s.svc.cluster.local %s.%s\n", p.address, set.Name, namespace, p.name, outside)
		k.pods = append(k.pods, p)
		link := fmt.Sprintf("pod%d", i)
		k.run("ip", "netns", "add", p.name)
		k.run("ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", p.name)
		k.run("ip", "link", "set", link, "master", "nodes", "up")
		k.run("ip", "-n", p.name, "address", "add", p.address+"/24", "dev", "eth0")
		k.run("ip", "-n", p.name, "link", "set", "eth0", "up")
		k.run("ip", "-n", p.name, "link", "set", "lo", "up")
	}
	k.write(filepath.Join(k.dir, "hosts"), hosts, 0, 0o644)
	k.run("mount", "--bind", filepath.Join(k.dir, "hosts"), "/etc/hosts") // This lets the test's clients resolve the pod names.
	build := exec.CommandContext(t.Context(), "go", "build", "-o", filepath.Join(k.dir, "holdfast"), "./cmd/holdfast")
	build.Dir, build.Env = "../../..", append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	for i := range k.pods {
		k.start(i) // podManagementPolicy: Parallel
	}
	for i := range k.pods {
		k.awaitReady(i)
	}
	return k
}

// apply installs the objects of a release. An existing Secret keeps its contents, as it does with the chart's
// `lookup`.
func (k *kubelet) apply(r release) {
	k.spec = r.sets[0].Spec.Template.Spec
	for _, c := range r.configs {
		k.files[c.Name] = c.Data
	}
	for _, s := range r.secrets {
		if k.files[s.Name] != nil {
			continue
		}
		k.files[s.Name] = map[string]string{}
		for key, data := range s.Data {
			k.files[s.Name][key] = string(data)
		}
	}
}

// roll restarts the pods one at a time, the last first, as a StatefulSet does.
func (k *kubelet) roll() {
	k.t.Helper()
	for i := len(k.pods) - 1; i >= 0; i-- {
		k.stop(i)
		k.start(i)
		k.awaitReady(i)
	}
}

// fill creates the image's file system at root, and the volumes as Kubernetes creates them for a pod with an
// fsGroup. Each volume is a sibling directory of root, named root.NAME.
func (k *kubelet) fill(root string, spec core.PodSpec) {
	group := int(*spec.SecurityContext.FSGroup)
	if _, err := os.Stat(root); err != nil {
		for _, dir := range []string{"usr/bin", "proc", "tmp", "etc"} {
			k.must(os.MkdirAll(filepath.Join(root, dir), 0o755))
		}
		k.must(os.Link(filepath.Join(k.dir, "holdfast"), filepath.Join(root, "usr/bin/holdfast")))
		k.must(os.Link(filepath.Join(k.dir, "hosts"), filepath.Join(root, "etc/hosts")))
		k.must(os.Mkdir(root+".data", 0o755))
		k.must(os.Mkdir(root+".data/lost+found", 0o700)) // A newly formatted volume has this directory.
		k.must(os.Chown(root+".data", 0, group))
		k.must(os.Chmod(root+".data", 0o775|os.ModeSetgid))
	}
	for _, v := range spec.Volumes {
		files, mode := k.content(v)
		for name, text := range files {
			name = filepath.Join(root+"."+v.Name, name)
			k.must(os.MkdirAll(filepath.Dir(name), 0o755))
			k.write(name, text, group, os.FileMode(mode))
		}
	}
	for _, m := range spec.Containers[0].VolumeMounts {
		k.must(os.MkdirAll(filepath.Join(root, m.MountPath), 0o755))
	}
}

// content returns the files of a volume and their mode.
func (k *kubelet) content(v core.Volume) (files map[string]string, mode int32) {
	switch {
	case v.ConfigMap != nil:
		return k.files[v.ConfigMap.Name], 0o644
	case v.Secret != nil:
		return k.files[v.Secret.SecretName], *v.Secret.DefaultMode
	case v.Projected == nil:
		k.t.Fatalf("volume %s is of a kind that nobody here knows", v.Name)
	}
	files = map[string]string{}
	take := func(name string, items []core.KeyToPath) {
		for _, item := range items {
			files[item.Path] = k.files[name][item.Key]
		}
	}
	for _, s := range v.Projected.Sources {
		if s.ConfigMap != nil {
			take(s.ConfigMap.Name, s.ConfigMap.Items)
		} else {
			take(s.Secret.Name, s.Secret.Items)
		}
	}
	return files, *v.Projected.DefaultMode
}

// container returns a command that runs holdfast as pid 1, in a root directory prepared by fill and in the network
// of pod i.
func (k *kubelet) container(i int, root string, spec core.PodSpec, arguments []string) *exec.Cmd {
	k.t.Helper()
	p, c := k.pods[i], spec.Containers[0]
	script := []string{"set -e", "mount --bind $ROOT $ROOT", "mount -t proc proc $ROOT/proc"}
	for _, m := range c.VolumeMounts {
		at := "$ROOT" + m.MountPath
		script = append(script, fmt.Sprintf("mount --bind $ROOT.%s %s", m.Name, at))
		if m.ReadOnly {
			script = append(script, "mount -o remount,bind,ro "+at)
		}
	}
	if *c.SecurityContext.ReadOnlyRootFilesystem {
		script = append(script, "mount -o remount,bind,ro $ROOT")
	}
	s := spec.SecurityContext
	script = append(script,
		fmt.Sprintf(`exec chroot --userspec=%d:%d --groups=%d $ROOT /usr/bin/holdfast "$@"`, *s.RunAsUser, *s.RunAsGroup, *s.FSGroup))
	env := []string{"PATH=" + os.Getenv("PATH"), "ROOT=" + root}
	var expand []string
	for _, e := range c.Env {
		value := strings.NewReplacer(expand...).Replace(e.Value)
		if e.ValueFrom != nil {
			switch path := e.ValueFrom.FieldRef.FieldPath; path {
			case "metadata.name":
				value = p.name
			case "metadata.labels['apps.kubernetes.io/pod-index']":
				value = strconv.Itoa(i)
			case "metadata.labels['topology.kubernetes.io/zone']":
				value = fmt.Sprint("zone-", i%3)
			default:
				k.t.Fatalf("%s comes from %s, which nobody here knows", e.Name, path)
			}
		}
		env, expand = append(env, e.Name+"="+value), append(expand, "$("+e.Name+")", value)
	}
	args := []string{"netns", "exec", p.name, "unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", strings.Join(script, "\n"), "sh"}
	for _, a := range arguments {
		args = append(args, strings.NewReplacer(expand...).Replace(a))
	}
	cmd := exec.Command("ip", args...)
	cmd.Env = env
	return cmd
}

// start starts the container of a pod.
func (k *kubelet) start(i int) {
	k.t.Helper()
	p := k.pods[i]
	k.fill(p.root, k.spec)
	out, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	k.must(err)
	defer out.Close()
	p.cmd = k.container(i, p.root, k.spec, k.spec.Containers[0].Args)
	p.cmd.Stdout, p.cmd.Stderr = out, out
	k.must(p.cmd.Start())
}

// exec runs a holdfast command in the first pod, like `kubectl exec`.
func (k *kubelet) exec(args ...string) string {
	k.t.Helper()
	out, err := k.container(0, k.pods[0].root, k.spec, args).CombinedOutput()
	if err != nil {
		k.t.Fatalf("holdfast %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// job runs one of the chart's pre-upgrade or post-upgrade hook jobs.
func (k *kubelet) job(r release, name string) (string, error) {
	k.t.Helper()
	at := slices.IndexFunc(r.jobs, func(j batch.Job) bool { return strings.HasSuffix(j.Name, "-"+name) })
	if at < 0 {
		k.t.Fatalf("there is no job %s", name)
	}
	root, spec := filepath.Join(k.dir, r.jobs[at].Name), r.jobs[at].Spec.Template.Spec
	k.fill(root, spec)
	out, err := k.container(0, root, spec, spec.Containers[0].Args).CombinedOutput()
	k.t.Logf("%s:\n%s", name, out)
	return string(out), err
}

// awaitReady polls the pod's readiness probe, more often than Kubernetes would, until it succeeds.
func (k *kubelet) awaitReady(i int) {
	k.t.Helper()
	p, c := k.pods[i], k.spec.Containers[0]
	port := c.Ports[slices.IndexFunc(c.Ports, func(x core.ContainerPort) bool { return x.Name == c.ReadinessProbe.HTTPGet.Port.StrVal })].ContainerPort
	scheme := strings.ToLower(string(c.ReadinessProbe.HTTPGet.Scheme))
	url := fmt.Sprintf("%s://%s:%d%s", scheme, p.address, port, c.ReadinessProbe.HTTPGet.Path)
	client := http.Client{Timeout: time.Duration(c.ReadinessProbe.TimeoutSeconds) * time.Second}
	// A real kubelet does not verify the certificate either.
	client.Transport = &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	last := ""
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(20 * time.Millisecond) {
		reply, err := client.Get(url)
		if err != nil {
			last = err.Error()
			continue
		}
		text, _ := io.ReadAll(reply.Body)
		reply.Body.Close()
		if last = string(text); reply.StatusCode == http.StatusOK {
			k.t.Logf("%s is ready after %v: %s", p.name, time.Since(began).Round(time.Millisecond), strings.TrimSpace(last))
			return
		}
	}
	k.t.Fatalf("%s is not ready after a minute: %s\n%s", p.name, last, k.tail(p))
}

// signal sends a signal to pid 1 of a pod.
func (k *kubelet) signal(p *pod, signal syscall.Signal) {
	k.t.Helper()
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", p.cmd.Process.Pid))
	k.must(err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(children)))
	k.must(err)
	k.must(syscall.Kill(pid, signal))
}

// stop terminates a pod, which must exit cleanly within its grace period.
func (k *kubelet) stop(i int) {
	k.t.Helper()
	p := k.pods[i]
	k.signal(p, syscall.SIGTERM)
	grace := time.AfterFunc(time.Duration(*k.spec.TerminationGracePeriodSeconds)*time.Second, func() { _ = p.cmd.Process.Kill() })
	if err := p.cmd.Wait(); err != nil || !grace.Stop() {
		k.t.Fatalf("%s does not stop in order: %v\n%s", p.name, err, k.tail(p))
	}
}

func (k *kubelet) tail(p *pod) string {
	text, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-4000):])
}

// command returns a holdfast client command that bootstraps from the brokers' DNS names.
func (k *kubelet) command(args ...string) *exec.Cmd {
	domain := "test-holdfast-brokers." + namespace + ".svc.cluster.local"
	if k.port == "9094" {
		domain = outside
	}
	var brokers []string
	for _, p := range k.pods {
		brokers = append(brokers, p.name+"."+domain+":"+k.port)
	}
	args = slices.Concat(args, k.login, []string{"-b", strings.Join(brokers, ",")})
	cmd := exec.CommandContext(k.t.Context(), filepath.Join(k.dir, "holdfast"), args...)
	cmd.Env = []string{"HOME=" + k.dir}
	return cmd
}

func (k *kubelet) holdfast(args ...string) string {
	k.t.Helper()
	var out, said bytes.Buffer
	cmd := k.command(args...)
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Run(); err != nil {
		k.t.Fatalf("holdfast %s: %v\n%s", strings.Join(args, " "), err, said.String())
	}
	return out.String()
}

func (k *kubelet) run(name string, args ...string) {
	k.t.Helper()
	if out, err := exec.CommandContext(k.t.Context(), name, args...).CombinedOutput(); err != nil {
		k.t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}

func (k *kubelet) write(name, text string, group int, mode os.FileMode) {
	k.t.Helper()
	k.must(os.WriteFile(name, []byte(text), mode))
	k.must(os.Chown(name, 0, group))
	k.must(os.Chmod(name, mode))
}

func (k *kubelet) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}
