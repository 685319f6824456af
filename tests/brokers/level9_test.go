package brokers_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
)

// A data directory of feature level 9 must open with its records, its loss ledger, and the default retention from
// the original broker's config file. testdata/level9/make.sh created the directory.
func TestLevel9_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	want := []string{
		"1 topic-deleted scratch by User:ANONYMOUS: ",
		"2 policy-shortened burnt by User:ANONYMOUS: retention.bytes from -1 to 1000000",
		"3 records-lost orders-0 offsets 3 to 8 accepted: replayed",
		"4 records-given-up burnt-0 offsets 0 to 6 by User:ANONYMOUS: rm on the wrong disk",
		"5 records-lost orders-0 offsets 5 to 5 open",
	}
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1, "admin.listen", brokertest.StandaloneAdminAddress, "metadata.migrate", "true")
		brokertest.Unpack(t, r.Env.Disk, "testdata/level9/level9.tar.gz")
		<-time.After(30 * 24 * time.Hour) // longer than the built-in retention, and this broker has no config file
		r.MustStart()
		<-time.After(10 * time.Minute)
		records, err := r.ReadAll("orders", 0)
		if err != nil {
			t.Fatal(err)
		}
		brokertest.WantValues(t, records, brokertest.Numbers(0, 6))
		if got := lossLedger(r); !slices.Equal(got, want) || r.Metrics()["holdfast_losses_unaccepted"] != 1 {
			t.Errorf("the loss ledger has %q, with %v open", got, r.Metrics()["holdfast_losses_unaccepted"])
		}
	})
}

// lossLedger returns one line for each entry of the loss ledger, the cluster's list of data losses.
func lossLedger(r *brokertest.Standalone) (lines []string) {
	r.T.Helper()
	var ledger report.LossLedger
	if _, body := r.Get(report.LossesRoute.Path); json.Unmarshal([]byte(body), &ledger) != nil {
		r.T.Fatalf("losses: %s", body)
	}
	for _, x := range ledger.Entries {
		state := fmt.Sprintf("by %s: %s", x.Principal, x.Reason)
		switch {
		case x.Open:
			state = "open"
		case x.Accepted != nil:
			state = "accepted: " + x.Accepted.Reason
		}
		lines = append(lines, fmt.Sprintf("%d %s %s %s", x.Number, x.Cause, x.Ranges[0].Text, state))
	}
	return lines
}
