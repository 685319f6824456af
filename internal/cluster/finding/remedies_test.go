package finding

import (
	"regexp"
	"testing"
)

// lossyAdvice matches a remedy that can destroy or skip records, or that ends the report of a loss.
var lossyAdvice = regexp.MustCompile(`(?i)\b(abort|resolve|seek|trim|delete|purge|erase|drop|force|recover|accept|promote|finish|` +
	`lower|expire sooner|give-up|remove the (topic|group)|end the transaction)\b`)

// whyNoHealthyApplication says, for each kind whose remedy matches lossyAdvice, why following it harms no healthy
// application.
var whyNoHealthyApplication = map[string]string{
	"corrupt-data":              "only if every replica is corrupt",
	"deleted-topic-in-use":      "accepting only ends the warning",
	"deleted-topics-incomplete": "only for a damaged replica of a deleted topic",
	"diverged":                  "replicas have different records",
	"dropped-records":           "accepting only clears the producer errors",
	"evicted-lost":              "the store has lost the only copy",
	"failback-unfinished":       "giving up opens the topics with all their records",
	"failed-sends":              "accepting only clears the producer errors",
	"group-memory":              "groups use seven eighths of their memory limit",
	"held-retention":            "a disk is nearly full after a forced promotion",
	"holds-weak-acks":           "a leader is cut off from its followers",
	"leader-isolated":           "a leader has lost the controller",
	"logs-closed":               "a log cannot be opened",
	"many-transactional-ids":    "only idle ids expire, and they have no open transaction",
	"marker-unreadable":         "records are corrupt",
	"metadata-forked":           "the controller was restored from a backup",
	"mirror-diverged":           "the source has lost or rewritten records",
	"mirror-missed-records":     "the source has deleted the records already",
	"mirror-missed-tombstones":  "the mirror has fallen behind the source's compaction",
	"mirror-name-taken":         "two topics compete for one name",
	"missing-topic":             "accepting only ends the warning",
	"no-controller":             "most controllers are down",
	"no-leader":                 "the partition is offline",
	"old-copies-kept":           "only after a loss",
	"records-lost":              "the records are lost already",
	"restore-point-expired":     "the topics are incomplete copies that take no writes",
	"restore-stopped":           "a backup file is missing or corrupt",
	"schema-memory":             "the registry is nearly full",
	"tail-set-aside":            "all replicas were down, and a follower has saved records that the leader lacks",
	"tier-near-limit":           "eviction is about to stop, which would fill the disks",
	"topic-name-collision":      "one of the two topics cannot be opened",
	"transaction-in-doubt":      "the outcome was lost",
	"unread-records":            "the disk is nearly full, and the topic refuses writes",
	"unsafe-setting":            "the word names no command",
	"upgrade-unfinished":        "finishing an upgrade removes no record",
}

func TestRemedies_NeverChangeAGroupOrConfirmThemselves(t *testing.T) {
	forbidden := regexp.MustCompile(`group (seek|delete|offset-delete)|--yes`)
	for k := range Kinds {
		if found := forbidden.FindString(k.Remedy); found != "" {
			t.Errorf("the remedy of %s has %q, want a pointer to a command that only shows", k, found)
		}
	}
}

func TestRemedies_LoseRecordsOnlyWithAReason(t *testing.T) {
	lossy := map[string]bool{}
	for k := range Kinds {
		word := lossyAdvice.FindString(k.PlainRemedy())
		lossy[k.Code] = word != ""
		if word != "" && whyNoHealthyApplication[k.Code] == "" {
			t.Errorf("the remedy of %s says %q: change it, or say why no healthy application has this finding", k, word)
		}
	}
	for code := range whyNoHealthyApplication {
		if !lossy[code] {
			t.Errorf("%s needs no reason any more", code)
		}
	}
}
