//go:build rig

package kubernetes

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/stores"
	"holdfast/tests/manual/pages"
)

// upgrade installs the chart and the image of oldVersion, upgrades both, goes back, and upgrades again.
func upgrade(t *testing.T, r *release) {
	must(t, os.RemoveAll(filepath.Join(r.workDir, chartPath)))
	r.sh(t, fmt.Sprintf("git -c safe.directory='*' -C %q archive %s %s | tar -x", rig.Root(), oldCommit, chartPath))
	r.install(t, "--set image.repository="+oldRegistry+"/holdfast")
	r.useCurrentChart(t)
	commands := replace(t, recipe(t, "upgrade-or-change-a-setting"), helmUpgrade, helmUpgrade+"--set image.repository=REGISTRY/holdfast ")
	wantImage := func(t *testing.T, from string) {
		t.Helper()
		r.awaitHealth(t, 3)
		said := r.sh(t, "kubectl -n logs get pods logs-holdfast-{0,1,2} -o jsonpath={..containers[0].image}")
		if strings.Count(said, from) != 3 {
			t.Fatalf("the pods have the images %s, want those from %s", said, from)
		}
	}
	r.step("UpgradeAndRollBack", func(t *testing.T, r *release) {
		r.sh(t, commands)
		wantImage(t, registry)
		r.awaitWrites(t)
		r.sh(t, quoted(t, guide, "helm rollback")+" logs -n logs")
		wantImage(t, oldRegistry)
	})
	r.step("UpgradeAndFinalise", func(t *testing.T, r *release) {
		r.sh(t, commands)
		wantImage(t, registry)
		r.sh(t, "hf cluster upgrade --yes", fmt.Sprint("the cluster uses feature level ", meta.FeatureLevelMax))
	})
	r.audit(t, "the chart and the image upgraded from version "+oldVersion)
}

// migrate follows the migration guide. The source cluster is a single Holdfast broker in another namespace.
func migrate(t *testing.T, r *release) {
	const page = "move-from-kafka.md#on-kubernetes"
	source := r.newRelease(t, "source")
	source.ledger = r.ledger // A mirror keeps the offsets, so one ledger can follow the records of both clusters.
	source.install(t, "--set replicas=1")

	values := pages.Blocks(t, page, "yaml")[0]
	writeFile(t, filepath.Join(r.workDir, "move.yaml"), replace(t, values, "my-cluster-kafka-bootstrap.kafka.svc:9092", source.address))
	r.sh(t, pages.Blocks(t, page, "sh")[0])
	function, check, _ := strings.Cut(pages.Blocks(t, "move-from-kafka.md#check-the-link-and-create-the-users", "sh")[0], "\n")
	r.functions += function + "\n"
	r.sh(t, check)
	for command := range strings.Lines(pages.Blocks(t, "move-from-kafka.md#copy-and-switch", "sh")[0]) {
		if strings.Contains(command, "mirror status") {
			r.awaitSmallLag(t, command)
		} else {
			r.sh(t, command)
		}
	}
	source.stopLoad(t)
	r.sh(t, quoted(t, page, "hf mirror promote old --yes"))
	r.startLoad(t, quoted(t, page, plaintextAddress), false)
	r.sh(t, quoted(t, page, "hf mirror remove old --yes"))
	r.steps = append(r.steps, "Mirror")

	r.step("BackupToS3", backupToS3)
	r.audit(t, "a migration from another cluster, and backups to S3")
}

// awaitSmallLag repeats a `mirror status` command until fewer than 100 offsets are left to copy.
func (r *release) awaitSmallLag(t *testing.T, command string) {
	t.Helper()
	small := regexp.MustCompile(`: (caught-up|copying, \d\d? offsets? behind)`)
	await(t, "the mirror's lag is small", func() error {
		said, err := r.try(command)
		if err == nil && !small.MatchString(said) {
			return fmt.Errorf("the status is:\n%s", said)
		}
		return err
	})
}

// backupToS3 runs the guide's commands against Garage.
func backupToS3(t *testing.T, r *release) {
	garage := stores.StartGarage(t)
	store := stores.Parse(t, garage.Settings()...)
	// Garage listens on the node's loopback address, which pods cannot reach.
	listener, err := net.Listen("tcp", nodeIP+":0")
	must(t, err)
	proxy := &http.Server{Handler: httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: garage.Addr})}
	go func() { _ = proxy.Serve(listener) }() // Serve returns an error when the proxy is closed.
	defer proxy.Close()

	writeFile(t, filepath.Join(r.workDir, "credentials"),
		fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", store.AccessKey, store.SecretKey))
	r.sh(t, replace(t, recipe(t, "backups"), "archive.region=eu-west-1",
		fmt.Sprintf("archive.region=%s,archive.endpoint=http://%s", store.Region, listener.Addr())))
	r.sh(t, "hf archive point --timeout 4m")
}
