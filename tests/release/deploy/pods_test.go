//go:build rig

package deploy

import (
	"bufio"
	"bytes"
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

	core "k8s.io/api/core/v1"
)

// inside says to the test that it runs in namespaces of its own.
const inside = "HOLDFAST_TEST_INSIDE"

// TestPods_RollingUpdate runs the pods of the chart as processes: with their command line,
// variables, user, mounts and names, each in its own network. Then it updates them as a
// StatefulSet does, the last one first and the next one when /readyz says yes, while records
// are written. No write fails, and every record is there once.
func TestPods_RollingUpdate(t *testing.T) {
	if os.Getenv(inside) == "" {
		enter(t)
		return
	}
	r := install(t)
	k := newKubelet(t, r)
	for i := range k.pods {
		k.start(i) // podManagementPolicy: Parallel
	}
	for i := range k.pods {
		k.awaitReady(i)
	}
	k.holdfast("topic", "create", "orders", "--partitions", "6")

	written := k.command("produce", "orders")
	lines, err := written.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	var said bytes.Buffer
	written.Stdout, written.Stderr = &said, &said
	if err := written.Start(); err != nil {
		t.Fatal(err)
	}
	stop, count := make(chan struct{}), make(chan int)
	go func() { count <- writeLines(lines, stop) }()
	for range 2 {
		for i := len(k.pods) - 1; i >= 0; i-- {
			k.stop(i)
			k.start(i)
			k.awaitReady(i)
		}
	}
	close(stop)
	n := <-count
	if err := written.Wait(); err != nil || !strings.Contains(said.String(), fmt.Sprintf("acknowledged=%d failed=0 unknown=0", n)) {
		t.Errorf("produce of %d records: %v\n%s", n, err, said.String())
	}
	var got []int
	for line := range strings.Lines(k.holdfast("consume", "orders", "-o", ":end", "-f", `%v\n`)) {
		number, err := strconv.Atoi(strings.TrimSpace(line))
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, number)
	}
	slices.Sort(got)
	for i := range n {
		if i >= len(got) || got[i] != i {
			t.Fatalf("%d records were acknowledged, %d are there, and number %d is missing or there twice", n, len(got), i)
		}
	}
	t.Logf("%d records through %d restarts", n, 2*len(k.pods))
	for i := range k.pods {
		k.stop(i)
	}
}

// enter runs the test again, in namespaces that end with it.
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

// writeLines writes numbers from 0 on until it is stopped, and returns how many.
func writeLines(to io.WriteCloser, stop <-chan struct{}) (n int) {
	defer to.Close()
	w := bufio.NewWriter(to)
	for {
		select {
		case <-stop:
			_ = w.Flush() // produce says what it has got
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

// kubelet runs the pods of a StatefulSet.
type kubelet struct {
	t    *testing.T
	dir  string
	spec core.PodSpec
	pods []*pod
}

type pod struct {
	name, address, root string
	volumes             map[string]string // directories by the names of volumes
	cmd                 *exec.Cmd
	log                 string
}

func newKubelet(t *testing.T, r release) *kubelet {
	set := r.sets[0]
	k := &kubelet{t: t, dir: t.TempDir(), spec: set.Spec.Template.Spec}
	k.run("mount", "-t", "tmpfs", "tmpfs", "/run") // for the names of networks
	k.run("ip", "link", "add", "nodes", "type", "bridge")
	k.run("ip", "address", "add", "10.99.0.1/24", "dev", "nodes")
	k.run("ip", "link", "set", "nodes", "up")
	k.run("ip", "link", "set", "lo", "up")
	hosts := "127.0.0.1 localhost\n"
	for i := range int(*set.Spec.Replicas) {
		p := &pod{name: fmt.Sprintf("%s-%d", set.Name, i), address: fmt.Sprintf("10.99.0.%d", 10+i), volumes: map[string]string{}}
		p.root, p.log = filepath.Join(k.dir, p.name), filepath.Join(k.dir, p.name+".log")
		hosts += fmt.Sprintf("%s %s.%s.%s.svc.cluster.local %[2]s\n", p.address, p.name, set.Spec.ServiceName, namespace)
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
	k.run("mount", "--bind", filepath.Join(k.dir, "hosts"), "/etc/hosts") // for clients
	build := exec.CommandContext(t.Context(), "go", "build", "-o", filepath.Join(k.dir, "holdfast"), "./cmd/holdfast")
	build.Dir, build.Env = "../../..", append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	for _, p := range k.pods {
		k.fill(p, r)
	}
	return k
}

// fill makes the file system of the image, and the volumes as Kubernetes makes them for a pod
// with a group.
func (k *kubelet) fill(p *pod, r release) {
	group := int(*k.spec.SecurityContext.FSGroup)
	for _, dir := range []string{"usr/bin", "proc", "tmp", "etc"} {
		k.must(os.MkdirAll(filepath.Join(p.root, dir), 0o755))
	}
	k.must(os.Link(filepath.Join(k.dir, "holdfast"), filepath.Join(p.root, "usr/bin/holdfast")))
	k.must(os.Link(filepath.Join(k.dir, "hosts"), filepath.Join(p.root, "etc/hosts")))
	volume := func(name string) string {
		dir := filepath.Join(k.dir, p.name+"."+name)
		k.must(os.MkdirAll(dir, 0o755))
		p.volumes[name] = dir
		return dir
	}
	for _, claim := range r.sets[0].Spec.VolumeClaimTemplates {
		dir := volume(claim.Name)
		k.must(os.Mkdir(filepath.Join(dir, "lost+found"), 0o700)) // as in a new file system
		k.must(os.Chown(dir, 0, group))
		k.must(os.Chmod(dir, 0o775|os.ModeSetgid))
	}
	for _, v := range k.spec.Volumes {
		switch {
		case v.ConfigMap != nil:
			dir := volume(v.Name)
			for name, text := range r.configs[0].Data {
				k.write(filepath.Join(dir, name), text, group, 0o644)
			}
		case v.Secret != nil:
			dir := volume(v.Name)
			for name, text := range r.secrets[0].Data {
				k.write(filepath.Join(dir, name), string(text), group, os.FileMode(*v.Secret.DefaultMode))
			}
		default:
			k.t.Fatalf("volume %s is of a kind that nobody here knows", v.Name)
		}
	}
	for _, m := range k.spec.Containers[0].VolumeMounts {
		k.must(os.MkdirAll(filepath.Join(p.root, m.MountPath), 0o755))
	}
}

// start starts the container of a pod as process 1.
func (k *kubelet) start(i int) {
	k.t.Helper()
	p, c := k.pods[i], k.spec.Containers[0]
	script := []string{"set -e", "mount --bind $ROOT $ROOT", "mount -t proc proc $ROOT/proc"}
	for _, m := range c.VolumeMounts {
		at := "$ROOT" + m.MountPath
		script = append(script, fmt.Sprintf("mount --bind %s %s", p.volumes[m.Name], at))
		if m.ReadOnly {
			script = append(script, "mount -o remount,bind,ro "+at)
		}
	}
	if *c.SecurityContext.ReadOnlyRootFilesystem {
		script = append(script, "mount -o remount,bind,ro $ROOT")
	}
	s := k.spec.SecurityContext
	script = append(script, fmt.Sprintf(`exec chroot --userspec=%d:%d --groups=%d $ROOT /usr/bin/holdfast "$@"`, *s.RunAsUser, *s.RunAsGroup, *s.FSGroup))
	env := []string{"PATH=" + os.Getenv("PATH"), "ROOT=" + p.root}
	var expand []string
	for _, e := range c.Env {
		value := e.Value
		if e.ValueFrom != nil {
			switch path := e.ValueFrom.FieldRef.FieldPath; path {
			case "metadata.name":
				value = p.name
			case "metadata.labels['apps.kubernetes.io/pod-index']":
				value = strconv.Itoa(i)
			default:
				k.t.Fatalf("%s comes from %s, which nobody here knows", e.Name, path)
			}
		}
		env, expand = append(env, e.Name+"="+value), append(expand, "$("+e.Name+")", value)
	}
	args := []string{"netns", "exec", p.name, "unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", strings.Join(script, "\n"), "sh"}
	for _, a := range c.Args {
		args = append(args, strings.NewReplacer(expand...).Replace(a))
	}
	out, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	k.must(err)
	defer out.Close()
	p.cmd = exec.Command("ip", args...)
	p.cmd.Env, p.cmd.Stdout, p.cmd.Stderr = env, out, out
	k.must(p.cmd.Start())
}

// awaitReady asks as the readiness probe does, only more often.
func (k *kubelet) awaitReady(i int) {
	k.t.Helper()
	p, c := k.pods[i], k.spec.Containers[0]
	port := c.Ports[slices.IndexFunc(c.Ports, func(x core.ContainerPort) bool { return x.Name == c.ReadinessProbe.HTTPGet.Port.StrVal })].ContainerPort
	url := fmt.Sprintf("http://%s:%d%s", p.address, port, c.ReadinessProbe.HTTPGet.Path)
	client := http.Client{Timeout: time.Duration(c.ReadinessProbe.TimeoutSeconds) * time.Second}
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

// stop ends a pod within its time of grace.
func (k *kubelet) stop(i int) {
	k.t.Helper()
	p := k.pods[i]
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", p.cmd.Process.Pid))
	k.must(err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(children)))
	k.must(err)
	k.must(syscall.Kill(pid, syscall.SIGTERM))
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

// command is a client's, who knows the names of the brokers.
func (k *kubelet) command(args ...string) *exec.Cmd {
	var brokers []string
	for _, p := range k.pods {
		brokers = append(brokers, p.name+":9092")
	}
	cmd := exec.CommandContext(k.t.Context(), filepath.Join(k.dir, "holdfast"), append(args, "-b", strings.Join(brokers, ","))...)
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
