package backups_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// wantAlerting waits for a round of the controller. It checks that exactly one of the brokers exports the cluster's
// findings, and that those with an alert have the codes in `want`. It returns that broker.
func wantAlerting(t *testing.T, brokers []*brokertest.Broker, want string) *brokertest.Broker {
	t.Helper()
	<-time.After(80 * time.Second)
	var codes []string
	var exporters []*brokertest.Broker
	for _, b := range brokers {
		families := b.MetricFamilies()
		if brokertest.ValueOf(families["holdfast_cluster_findings_rounds"].GetMetric()[0]) > 0 {
			exporters = append(exporters, b)
		}
		for _, m := range families["holdfast_cluster_findings"].GetMetric() {
			if alert, code := m.GetLabel()[0], m.GetLabel()[1]; alert.GetValue() != "" {
				codes = append(codes, code.GetValue())
			}
		}
	}
	slices.Sort(codes)
	if got := strings.Join(codes, " "); got != want || len(exporters) != 1 {
		t.Fatalf("%d brokers export %q, want one that exports %q", len(exporters), got, want)
	}
	return exporters[0]
}

func TestAlerts_ARestoredClusterWithoutBackups(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		lost := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(lost)
		lost.StopAll()
		v := lost.Another(3)
		v.AwaitRestore(v.BeginRestore(fixture.RestoreWith(archivecall.RestoreOptions{All: true, Replicas: 3}, "")))
		v.StopAll()
		v.AdminListeners = true
		v.StartAll()
		controller := wantAlerting(t, v.Brokers, "backup-not-begun")

		controller.Kill(1)
		others := slices.DeleteFunc(slices.Clone(v.Brokers), func(b *brokertest.Broker) bool { return b == controller })
		wantAlerting(t, others, "backup-not-begun broker-down out-of-sync")

		v.StartAll()
		v.Call(claimCall)
		wantAlerting(t, v.Brokers, "")
	})
}
