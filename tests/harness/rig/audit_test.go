package rig

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
)

func TestAudit_FailsWithoutAnAcknowledgedWrite(t *testing.T) {
	err := Audit(startWithFallenEnd(t, 1), NewLedger(), []Topic{{Name: "t", Partitions: 1}}, time.Second)
	if err == nil || !strings.Contains(err.Error(), "no write was acknowledged") {
		t.Errorf("got the error %v", err)
	}
}

// The fake cluster reports the end offset 5, and serves no record.
func TestAudit_UnreadRecordsAreNotLost(t *testing.T) {
	ledger := NewLedger()
	var v history.Value
	ledger.Do(func(c *history.Checker) { v = c.Invoke(c.AddWriter(true), kafka.TopicPartition{Topic: "t"}) })
	ledger.Acknowledge(v, 3)
	err := Audit(startWithFallenEnd(t, 1), ledger, []Topic{{Name: "t", Partitions: 1}}, time.Second)
	if report := ledger.Report(); err == nil || !report.OK() {
		t.Errorf("want an error and no finding, got %v and %s", err, report)
	}
}
