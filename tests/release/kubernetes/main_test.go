//go:build rig

package kubernetes

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/stores"
)

const kubernetesVersion = "1.34.3"

// setupVariable is the environment variable that passes the setup, as JSON, into the namespaces.
const setupVariable = "HOLDFAST_TEST_KUBERNETES"

// setup is what the test prepares on the machine for its run in the namespaces.
type setup struct {
	Dir     string   `json:"dir"`     // Dir holds all files of the run.
	Plugins string   `json:"plugins"` // Plugins is the directory of the CNI plugins.
	Cgroups []cgroup `json:"cgroups"`
}

// inherited returns the setup if this process runs in the namespaces.
func inherited() (s setup, isInside bool) {
	return s, json.Unmarshal([]byte(os.Getenv(setupVariable)), &s) == nil
}

func TestMain(m *testing.M) {
	if s, isInside := inherited(); isInside && os.Getpid() == 1 {
		status, err := runAsInit(s)
		if err != nil {
			fmt.Fprintln(os.Stderr, "process 1 of the namespaces:", err)
		}
		os.Exit(status)
	}
	os.Exit(m.Run())
}

// Each group has its own Kubernetes namespace and Helm release, so that the groups can run side by side.
func TestKubernetes(t *testing.T) {
	s, isInside := inherited()
	if !isInside {
		runInNamespaces(t)
		return
	}
	isolate(t, s)
	n := startNode(t, s)
	for _, group := range []struct {
		name string
		run  func(*testing.T, *release)
	}{
		{"Operate", operate}, {"Scale", scale}, {"Upgrade", upgrade}, {"Secure", secure}, {"Migrate", migrate},
		{"StartSecured", startSecured}, {"SlowDNS", slowDNS}, {"RootVolume", rootVolume}, {"Placement", placement},
	} {
		t.Run(group.name, func(t *testing.T) {
			t.Parallel()
			group.run(t, n.newRelease(t, strings.ToLower(group.name)))
		})
	}
}

// runInNamespaces fetches the programs, builds the images, and runs the selected tests again in new namespaces. The
// kernel ends every process of Kubernetes when that run ends.
func runInNamespaces(t *testing.T) {
	requireMachine(t)
	path := []string{
		filepath.Dir(stores.Program(t, "kubernetes-client", kubernetesVersion, "kubectl")),
		filepath.Dir(stores.Program(t, "kubernetes-server", kubernetesVersion, "kubelet")),
		filepath.Dir(stores.Program(t, "kubernetes-helm", "4.2", "helm")),
		filepath.Dir(stores.Program(t, "etcd", "3.4", "etcd")),
		filepath.Dir(stores.Program(t, "coredns", "1.8", "coredns")),
		filepath.Join(stores.DebianPackage(t, "containerd"), "usr/bin"),
		filepath.Join(stores.DebianPackage(t, "runc"), "usr/sbin"),
		os.Getenv("PATH"),
	}
	stores.Program(t, "garage", "2.2", "garage") // Nothing can be downloaded in the namespaces.
	s := setup{Dir: rig.TempDir(t), Plugins: filepath.Join(stores.DebianPackage(t, "containernetworking-plugins"), "usr/lib/cni")}
	writeImages(t, s.Dir)
	s.Cgroups = createCgroups(t)

	encoded, err := json.Marshal(s)
	must(t, err)
	cache, err := os.UserCacheDir()
	must(t, err)
	self, err := os.Executable()
	must(t, err)
	args := []string{"-test.v", "-test.parallel=3", "-test.run=" + flag.Lookup("test.run").Value.String()}
	if deadline, has := t.Deadline(); has { // The inner run times out first, so that the outer run can still clean up.
		args = append(args, fmt.Sprint("-test.timeout=", time.Until(deadline)*9/10))
	}
	cmd := exec.CommandContext(t.Context(), self, args...)
	// The user's other variables stay outside, because they may point to another Kubernetes cluster.
	cmd.Env = []string{setupVariable + "=" + string(encoded), "PATH=" + strings.Join(path, ":"), "HOME=" + s.Dir,
		"XDG_CACHE_HOME=" + cache, "HELM_CACHE_HOME=" + s.Dir, "KUBECONFIG=" + filepath.Join(s.Dir, "kubeconfig")}
	for _, variable := range os.Environ() {
		if strings.HasPrefix(variable, "HOLDFAST_RIG_") {
			cmd.Env = append(cmd.Env, variable)
		}
	}
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL,
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC}
	must(t, cmd.Run())
}

// requireMachine ends the test if this machine cannot run the rig.
func requireMachine(t *testing.T) {
	if os.Geteuid() != 0 {
		rig.Missing(t, "root", "only root can run a kubelet")
	}
	for _, program := range []string{"micromamba", "apt-get", "ip", "nft"} {
		if _, err := exec.LookPath(program); err != nil {
			rig.Missing(t, "kubernetes", "the rig needs the program "+program)
		}
	}
	if len(ownCgroups(t)) == 0 {
		rig.Missing(t, "kubernetes", "the rig needs cgroups of version 1")
	}
}

// waitLimit bounds every command and every wait of the rig.
const waitLimit = 5 * time.Minute

// await calls `condition` every second until it returns nil.
func await(t *testing.T, what string, condition func() error) {
	t.Helper()
	polling.Within(waitLimit).Every(time.Second).UntilNil(t, what, condition)
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	must(t, os.WriteFile(name, []byte(text), 0o600))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
