package doctor

import (
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/display"
)

// addTiers marks the tiered topics. `tiered` may also have a deleted topic with the name of a live topic.
func addTiers(c *risk.Cluster, tiered map[string]archivecall.TieredTopic) {
	topics := byName(c.Topics)
	for _, x := range tiered {
		if t := topics[x.Topic]; t != nil && !x.IsDeleted {
			if t.IsTiered = true; x.StoredOffsets > 0 {
				t.StoredBytesPerOffset = float64(x.StoredBytes) / float64(x.StoredOffsets)
			}
		}
	}
}

// backupEffects says what follows from the findings about backups that the doctor reports under their own code.
var backupEffects = map[*finding.Kind]string{
	finding.BackupSharesDisk:    "one disk takes a replica and the backup with it",
	finding.BackupLifecycleRule: "the bucket removes objects that the archive needs",
	finding.BackupRetrievalFees: "the store charges for every byte that the scrub reads",
	finding.BackupTokenExpires:  "the brokers will lose access to the store",
	finding.TierUnversioned:     "a mistaken deletion in the bucket loses old records of tiered topics",
	finding.TierRulesUnchecked:  "a lifecycle rule could remove old records of tiered topics unnoticed",
	finding.TierEvictionStuck:   "tiered topics fill the disks",
	finding.TierRetentionStuck:  "tiered topics keep records beyond their retention",
	finding.TierUnreadable:      "consumers cannot read old records of tiered topics",
	finding.TierNearLimit:       "a tiered partition will stop evicting, and fill the disks",
	finding.TierNeverEvicts:     "tiering frees no disk space",
	finding.TierScrubTooSlow:    "damage to evicted records is found later than the settings ask",
}

// addBackups adds a finding, which applies to all topics, for each problem that makes the backups lag or could
// destroy them together with a replica.
func addBackups(c *risk.Cluster, problems []finding.Finding, err error) {
	if err != nil {
		c.UnknownOfClients = append(c.UnknownOfClients, display.Clean(err.Error()))
	}
	for _, x := range problems {
		if x.Kind == finding.TierBacklogGrows || x.Kind == finding.RestoreEvictionBlocked {
			x.Kind = finding.TierEvictionStuck
		}
		f := finding.Finding{Severity: finding.Warning, Text: backupEffects[x.Kind], Why: display.Clean(x.Text), Fix: x.Fix}
		switch {
		case f.Text != "":
			c.BackupFindings = append(c.BackupFindings, x.Kind.With(f))
		case x.Kind == finding.EvictedLost:
			f.Text = "acknowledged records of tiered topics are lost, unless their objects are put back"
			c.TierFindings = append(c.TierFindings, finding.TierUnreadable.With(f).As(finding.CanLose))
		case x.Kind == finding.BackupUnanswered:
			c.UnknownOfClients = append(c.UnknownOfClients, f.Why)
		case x.Severity == finding.Passing, x.Restore != 0, x.Kind == finding.BackupTooManyPoints, x.Kind == finding.BackupExpiryBlocked:
		default:
			f.Text = "a restore would lack records"
			c.BackupFindings = append(c.BackupFindings, finding.BackupBehind.With(f))
		}
	}
}
