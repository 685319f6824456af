package txns_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/txns"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

func TestAdvice_DamageComesFirst(t *testing.T) {
	for _, doubt := range []string{"", "no coordinator knows it"} {
		var status report.TransactionStatus
		status.Open = []healthcheck.OpenTransaction{{Topic: "orders", Partition: 2, AgeMs: 60_000, Doubt: doubt}}
		status.Held = []kafka.TopicPartition{{Topic: "orders", Partition: 2}}
		advice := txns.Merge(nil, []report.TransactionStatus{status}, time.Time{})[0].Advice(false)
		if !strings.Contains(advice, "topic recover orders -p 2") || strings.Contains(advice, "txn resolve") {
			t.Errorf("with the doubt %q: %s", doubt, advice)
		}
	}
}
