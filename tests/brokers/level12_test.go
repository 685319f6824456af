package brokers_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
)

// A data directory of feature level 12 must open with a deleted topic, a new topic of the same name, an undeleted
// topic, and a draining broker, which has lost its disk. testdata/level12/make.sh created the directory.
func TestLevel12_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 2, Seed: 3612, Directory: "level12"})
		c := f.Client()
		<-time.After(5 * time.Second)
		brokertest.WantValues(t, f.ReadAll("orders", 0, 2), brokertest.Numbers(10, 12))
		brokertest.WantValues(t, f.ReadAll("final", 0, 5), brokertest.Numbers(0, 5))
		if m, err := brokertest.Metadata(c); err != nil || len(m.Topics) != 2 {
			t.Errorf("topics %v, %v", m.Topics.Names(), err)
		}
		brokers := brokertest.ReportAs[reassignment.Status](t, c, 1, report.MovesRoute.Path).Brokers
		if len(brokers) != 2 || brokers[0].Stage != "staying" || brokers[1].Stage != "draining" {
			t.Errorf("brokers %+v", brokers)
		}
		deleted := brokertest.ReportAs[reassignment.Deletions](t, c, 1, report.DeletedRoute.Path).Topics
		if len(deleted) != 1 || deleted[0].Topic != "orders" || !deleted[0].Reused {
			t.Fatalf("deleted topics %+v", deleted)
		}
		id, err := kafka.ParseUUID(deleted[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		brokertest.UndeleteAs(t, c, id, "before")
		brokertest.WantValues(t, f.ReadAll("before", 0, 3), brokertest.Numbers(0, 3))
		if check := brokertest.CheckOf(t, c, 1, "directories"); check.Reason != "" {
			t.Error(check.Reason)
		}
	})
}
