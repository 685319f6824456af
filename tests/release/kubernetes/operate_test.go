//go:build rig

package kubernetes

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/manual/pages"
)

// helmUpgrade begins a command that changes values of the release.
const helmUpgrade = "helm upgrade logs " + chartPath + " -n logs --reuse-values "

const refusedValue = `--set 'settings.log\.retention\.hours=7d'`

// drainLabel marks the only pods that `kubectl drain` may evict, because the other tests share the node.
const drainLabel = "drained=by-test"

// operate covers everyday tasks. The guide's second command runs at once after the first.
func operate(t *testing.T, r *release) {
	r.install(t, "--set podLabels."+drainLabel)
	r.step("DoctorSeesOneNode", doctorSeesOneNode)
	r.step("Console", console)
	r.step("RefusedSettingFailsUpgrade", refusedSettingFailsUpgrade)
	r.step("ChangeSetting", changeSetting)
	r.step("PodsKeepTheirSettings", podsKeepTheirSettings)
	r.step("DeleteAllPods", deleteAllPods)
	r.step("Drain", drain)
	r.step("EnlargeVolumes", enlargeVolumes)
	r.step("InstallAgain", installAgain)
	r.audit(t, "the Helm chart through changed settings and disruptions")
}

func doctorSeesOneNode(t *testing.T, r *release) {
	r.fails(t, "hf doctor --topic orders", "can lose", "host "+nodeName)
}

func console(t *testing.T, r *release) {
	forward, err := rig.Start(rig.Command{Path: "bash", Log: r.path("logs/port-forward.log"),
		Args: []string{"-c", r.own(quoted(t, guide, "kubectl -n logs port-forward logs-holdfast-0 9644"))},
		Env:  []string{"KUBECONFIG=" + os.Getenv("KUBECONFIG")}})
	must(t, err)
	defer forward.KillGroup()
	said := r.sh(t, quoted(t, guide, "kubectl -n logs exec logs-holdfast-0 -- holdfast console --url http://localhost:9644"))
	link := regexp.MustCompile(`http://localhost:9644\S*`).FindString(said)
	await(t, "the console answers", func() error { return get(&http.Client{Timeout: time.Minute}, link, http.StatusOK) })
}

// get returns an error unless the URL answers with the status.
func get(client *http.Client, url string, status int) error {
	response, err := client.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != status {
		return fmt.Errorf("%s answers %s, want %d", response.Request.URL.Redacted(), response.Status, status)
	}
	return nil
}

func refusedSettingFailsUpgrade(t *testing.T, r *release) {
	const state = "kubectl -n logs get sts,configmaps -o 'jsonpath={.items[*].metadata.generation} {.items[*].data}'"
	before := r.sh(t, state)
	r.withoutRestart(t, func() { r.fails(t, helmUpgrade+refusedValue, "pre-upgrade") })
	r.sh(t, quoted(t, guide, "kubectl -n logs logs job/logs-holdfast-check"), "log.retention.hours=7d")
	if after := r.sh(t, state); after != before {
		t.Errorf("the failed upgrade has changed\n%s\nto\n%s", before, after)
	}
}

func changeSetting(t *testing.T, r *release) {
	r.sh(t, recipe(t, "upgrade-or-change-a-setting"))
	r.sh(t, "hf cluster config get log.retention.hours", "72")
	// The next upgrade deletes the ConfigMap with the earlier settings.
	r.withoutRestart(t, func() { r.sh(t, helmUpgrade) })
	if said := r.sh(t, "kubectl -n logs get configmaps -o name"); strings.Count(said, "-settings-") != 1 {
		t.Errorf("want one ConfigMap with settings:\n%s", said)
	}
}

// Without the check, a refused value stops the rolling update at broker 2. Broker 0 must still be able to restart.
func podsKeepTheirSettings(t *testing.T, r *release) {
	r.sh(t, helmUpgrade+"--no-hooks "+refusedValue)
	r.awaitOutput(t, "kubectl -n logs logs logs-holdfast-2", "log.retention.hours", "7d")
	// A changed annotation makes the kubelet refresh the pod's files at once.
	r.sh(t, "kubectl -n logs annotate pod logs-holdfast-0 refresh=now")
	r.awaitWrites(t)
	run(t, "ctr", "--namespace=k8s.io", "tasks", "kill", "--signal=SIGKILL", strings.TrimPrefix(r.containers(t)[0], "containerd://"))
	r.awaitOutput(t, "kubectl -n logs get pod logs-holdfast-0 -o 'jsonpath=restarts={..restartCount} {..ready}'", "restarts=1 true")
	r.awaitWrites(t)
	r.sh(t, "helm rollback logs -n logs")
	r.awaitHealth(t, 3)
}

func deleteAllPods(t *testing.T, r *release) {
	r.sh(t, "kubectl -n logs delete pods logs-holdfast-{0,1,2}")
	r.awaitHealth(t, 3)
}

// The evicted broker has no other node to go to, so the drain must not evict a second broker.
func drain(t *testing.T, r *release) {
	r.sh(t, "kubectl -n logs wait --for=jsonpath={.status.disruptionsAllowed}=1 pdb/logs-holdfast --timeout=4m")
	before := r.containers(t)
	func() {
		defer r.sh(t, "kubectl uncordon "+nodeName)
		r.fails(t, quoted(t, guide, "kubectl drain")+" "+nodeName+" --timeout=12s --pod-selector="+drainLabel, "disruption budget")
	}()
	r.awaitHealth(t, 3)
	evicted := 0
	for i, id := range r.containers(t) {
		if id != before[i] {
			evicted++
		}
	}
	if evicted != 1 {
		t.Errorf("the drain has evicted %d brokers, want 1", evicted)
	}
}

func enlargeVolumes(t *testing.T, r *release) {
	r.withoutRestart(t, func() {
		for _, commands := range pages.Blocks(t, "../reference/kubernetes.md#enlarge-the-volumes", "sh") {
			r.sh(t, commands)
		}
		r.awaitHealth(t, 3)
	})
	r.sh(t, "kubectl -n logs get sts logs-holdfast -o jsonpath={..volumeClaimTemplates..storage}", "200Gi")
}

// The volumes and the Secrets outlive the release, so a new installation continues with the same records.
func installAgain(t *testing.T, r *release) {
	r.sh(t, quoted(t, guide, "helm uninstall")+" logs -n logs --wait --cascade=foreground")
	r.sh(t, installation(t, ""), "healthy")
}

// slowDNS replaces pods while the DNS keeps old addresses for 30 s. No broker may blame another cause for the wait.
func slowDNS(t *testing.T, r *release) {
	r.install(t, "")
	r.step("ReplacePod", func(t *testing.T, r *release) {
		since, began := time.Now().UTC().Format(time.RFC3339), time.Now()
		r.sh(t, "kubectl -n logs delete pod logs-holdfast-1")
		r.awaitHealth(t, 3)
		said := r.sh(t, "kubectl -n logs logs -l app.kubernetes.io/name=holdfast --prefix --tail=-1 --since-time="+since)
		t.Logf("the cluster was healthy after %v", time.Since(began).Round(time.Second))
		otherCause, reached := regexp.MustCompile("cluster recover|firewall"), firstTime(said, `msg="connected to a broker" broker=1 `)
		for line := range strings.Lines(said) {
			// Once a broker has connected to the new pod, nothing tells that pod of an outdated address.
			isEarly := reached == "" || logTime.FindString(line) < reached
			if strings.Contains(line, "DNS") {
				t.Log(line)
			} else if otherCause.MatchString(line) || isEarly && strings.Contains(line, "waiting for the controller") {
				t.Errorf("a message about the wait does not name the DNS: %s", line)
			}
		}
	})
	r.audit(t, "a replaced pod while the DNS caches its old address")
}

var logTime = regexp.MustCompile(`time=\S+`)

// firstTime returns the earliest time of the log lines that contain a text, or "". Such times sort as strings.
func firstTime(logs, text string) (first string) {
	for line := range strings.Lines(logs) {
		if at := logTime.FindString(line); strings.Contains(line, text) && (first == "" || at < first) {
			first = at
		}
	}
	return first
}

// rootVolume gives a broker a hostPath volume of root, to which Kubernetes does not apply fsGroup.
func rootVolume(t *testing.T, r *release) {
	dir := r.path("volumes/of-root")
	must(t, os.Mkdir(dir, 0o755))
	create(t, volume("of-root", "host", object{"hostPath": object{"path": dir}}))
	r.sh(t, "helm install logs "+chartPath+" -n logs --create-namespace --set image.repository=REGISTRY/holdfast "+
		"--set replicas=1,storage.className=host")
	said := r.awaitOutput(t, "kubectl -n logs logs logs-holdfast-0", "permission denied")
	if !strings.Contains(said, "chown") || !strings.Contains(said, "65532") || strings.Contains(said, "`user:`") {
		t.Errorf("the advice does not fit Kubernetes:\n%s", said)
	}
	r.sh(t, "chown -R 65532:65532 "+dir)
	r.awaitHealth(t, 1)
	r.startLoad(t, plaintextAddress, true)
	r.step("AnotherUser", func(t *testing.T, r *release) {
		r.sh(t, helmUpgrade+"--set podSecurityContext.runAsUser=1000,podSecurityContext.runAsGroup=1000,podSecurityContext.fsGroup=1000")
		r.awaitOutput(t, "kubectl -n logs logs logs-holdfast-0", "permission denied", "1000")
		r.sh(t, "chown -R 1000:1000 "+dir)
		r.awaitHealth(t, 1)
	})
	r.audit(t, "one broker on a volume that belonged to root")
}
