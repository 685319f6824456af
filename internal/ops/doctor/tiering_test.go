package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/storage/objects"
)

func TestTiering_WhatHealthAndDoctorSay(t *testing.T) {
	const day = 24 * time.Hour
	in := []archivecall.PartitionError{{Topic: "orders", Partition: 2, Error: objects.Error{Text: "why"}}}
	for _, c := range []struct {
		work                   archivecall.TierWork
		scrub                  time.Duration
		severity, doctor, says string
	}{
		{archivecall.TierWork{WaitingBytes: 9, FullIn: time.Hour, Fill: 0.79}, 7 * day, "", "", ""},
		{archivecall.TierWork{Stuck: in, StuckCount: 3, StuckFor: time.Hour, FullIn: 3 * day}, 0, "warning", "tier-eviction-stuck",
			"stuck for 1h in orders-2 and 2 more: why; at the present rate, the broker's disk is full in 3d"},
		{archivecall.TierWork{Stuck: in, StuckCount: 1, FullIn: time.Hour}, 0, "problem", "tier-eviction-stuck", "full in 1h"},
		{archivecall.TierWork{FailedReads: in, FailedReadCount: 1}, 0, "problem", "tier-unreadable", "get errors in orders-2: why"},
		{archivecall.TierWork{RetentionWaits: in, RetentionWaitCount: 1}, 0, "warning", "tier-retention-stuck", "stuck in orders-2: why"},
		{archivecall.TierWork{Fill: 0.8, Fullest: "orders-2"}, 0, "warning", "tier-near-limit", "orders-2 has used 80%"},
		{archivecall.TierWork{NeverEvict: []string{"b", "a", "b"}}, 0, "passing", "tier-never-evicts", "disks: a, b."},
		{archivecall.TierWork{}, 8 * day, "passing", "tier-scrub-too-slow", "archive.scrub.interval.ms=241h"},
	} {
		// The cluster has no archive of its own, as after a restore that has attached the history.
		findings := archivestatus.Findings(archivecall.Status{Tier: &archivecall.TierStatus{ScrubTime: c.scrub},
			Summary: archivecall.Summary{Reading: &archivecall.ReadBackStatus{ScrubInterval: 7 * day}},
			Brokers: []archivecall.BrokerStatus{{Broker: 1}, {Broker: 2, Tier: &c.work}}})
		var cluster risk.Cluster
		addBackups(&cluster, findings, nil)
		severity, doctor, says := "", "", ""
		for i, f := range findings {
			severity, doctor, says = severity+f.Severity.String(), doctor+cluster.BackupFindings[i].Kind.Code, says+f.TextAndFix()
		}
		if severity != c.severity || doctor != c.doctor || !strings.Contains(says, c.says) {
			t.Errorf("%+v: got %s, %s: %s", c, severity, doctor, says)
		}
	}
}

func TestTiering_ALostObjectIsMoreThanALateBackup(t *testing.T) {
	var c risk.Cluster
	addBackups(&c, []finding.Finding{finding.EvictedLost.New("gone")}, nil)
	if f := c.TierFindings[0]; f.Severity != finding.CanLose || f.Kind != finding.TierUnreadable || !strings.Contains(f.Text, "are lost") {
		t.Errorf("%+v", f)
	}
}

func TestTiering_DoctorCountsEvictedRecords(t *testing.T) {
	for _, isDeleted := range []bool{false, true} {
		// The disks are empty, and the group has not read 9,000 of the 10,000 bytes that retention keeps.
		c := risk.Cluster{Topics: []risk.Topic{{Name: "orders", RetentionMs: -1, RetentionBytes: 10_000,
			Readers: []risk.GroupPosition{{Group: "away", Committed: 100, End: 1000}}}}}
		addTiers(&c, map[string]archivecall.TieredTopic{
			"id": {Topic: "orders", IsDeleted: isDeleted, StoredBytes: 10_000, StoredOffsets: 1000}})
		report := fmt.Sprintf("%+v", risk.Assess(c))
		for _, text := range []string{"of retention.bytes", "the store keeps the evicted records"} {
			if strings.Contains(report, text) == isDeleted {
				t.Errorf("deleted: %v; %q in %s", isDeleted, text, report)
			}
		}
	}
}
