package doctor

import (
	"holdfast/internal/cluster/risk"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/trouble"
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

// addBackups adds a finding, which applies to all topics, for each problem that makes the backups lag or could
// destroy them together with a replica.
func addBackups(c *risk.Cluster, problems []archivestatus.Finding, err error) {
	if err != nil {
		c.UnknownOfClients = append(c.UnknownOfClients, display.Clean(err.Error()))
	}
	for _, x := range problems {
		f := risk.Finding{Level: risk.Warning, Cause: risk.BackupBehind, What: "a restore would lack records", Why: display.Clean(x.Text),
			Advice: x.Fix}
		switch {
		case x.Cause == archivestatus.SharesDisk:
			f.Cause, f.What = risk.BackupSharesDisk, "one disk takes a replica and the backup with it"
		case x.Cause == archivestatus.LifecycleRule:
			f.Cause, f.What = risk.BackupLifecycleRule, "the bucket removes objects that the archive needs"
		case x.Cause == archivestatus.RetrievalFees:
			f.Cause, f.What = risk.BackupRetrievalFees, "the store charges for every byte that the scrub reads"
		case x.Cause == archivestatus.TokenExpires:
			f.Cause, f.What = risk.BackupTokenExpires, "the brokers will lose access to the store"
		case x.Cause == archivestatus.Unversioned:
			f.Cause, f.What = risk.TierUnversioned, "a mistaken deletion in the bucket loses old records of tiered topics"
		case x.Cause == archivestatus.RulesUnchecked:
			f.Cause, f.What = risk.TierRulesUnchecked, "a lifecycle rule could remove old records of tiered topics unnoticed"
		case x.Cause == archivestatus.EvictionStuck, x.Cause == archivestatus.BacklogGrows:
			f.Cause, f.What = risk.TierEvictionStuck, "tiered topics fill the disks"
		case x.Cause == archivestatus.RetentionStuck:
			f.Cause, f.What = risk.TierRetentionStuck, "tiered topics keep records beyond their retention"
		case x.Cause == archivestatus.TierUnreadable:
			f.Cause, f.What = risk.TierUnreadable, "consumers cannot read old records of tiered topics"
		case x.Cause == archivestatus.EvictedLost:
			f.Cause, f.What = risk.TierUnreadable, "acknowledged records of tiered topics are lost, unless their objects are put back"
			f.Level = risk.CanLose
			c.TierFindings = append(c.TierFindings, f)
			continue
		case x.Cause == archivestatus.TierNearLimit:
			f.Cause, f.What = risk.TierNearLimit, "a tiered partition will stop evicting, and fill the disks"
		case x.Cause == archivestatus.NeverEvicts:
			f.Cause, f.What = risk.TierNeverEvicts, "tiering frees no disk space"
		case x.Cause == archivestatus.ScrubTooSlow:
			f.Cause, f.What = risk.TierScrubTooSlow, "damage to evicted records is found later than the settings ask"
		case x.Cause == archivestatus.Unanswered:
			c.UnknownOfClients = append(c.UnknownOfClients, f.Why)
			continue
		case x.Severity == trouble.Passing, x.Restore != 0, x.Cause == archivestatus.TooManyPoints, x.Cause == archivestatus.ExpiryBlocked:
			continue
		}
		c.BackupFindings = append(c.BackupFindings, f)
	}
}
