//go:build faults

package node

import (
	"strings"

	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/copying/archivesvc"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/dropsvc"
)

// planted are the faults that Options.Faults names, separated by commas:
//
//	ack-before-write    acknowledge a batch before it is written
//	ack-before-high-watermark  acknowledge what the leader alone has
//	no-fsync            every sync does nothing, and synchronous writes are ordinary ones
//	no-producer-table   forget every producer at start
//	commit-early        answer an offset commit before it is written
//	commit-before-high-watermark  answer an offset commit that the leader alone has
//	added-ignored       tell a group "no offset" in an added partition
//	queue-begins-unconfirmed  begin a queue, and give jobs up, by settings that may be stale
//	any-crash-counts    let a job's last attempt count although its worker has held others
//	pauses-forgotten    end the pauses of a queue when it is loaded
//	forget-reaped       let a replica go on that has missed tombstones
//	clean-drops-latest  compact as if different keys were one, without a receipt
//	empty-answer-counts take a source that sends nothing for one that has nothing
//	window-covers-all   state a loss window although a topic or group is outside the last round
//	all-is-equal        let mirror verify compare the source with itself
//	half-copy-counts    take a copy that a restore has not completed for its original
//	purge-before-expiry    delete the backup of a purged topic while points have it
//	listing-without-claim  believe a list of points that lacks the own claim
//	delete-for-any-owner   delete in an archive that another cluster has claimed
//	objects-before-points  delete the objects of expired points that are still listed
//	chunks-unread          call objects read back without reading them
//	schemas-settled-early  take the schemas of a point before its records are fixed
//	sweep-by-newest        keep only what the newest manifest names
//	deposed-mark-counts    make a point by the mark of a deposed leader; a second guard makes that harmless
//	point-without-check    announce a point although the archive was claimed while it was stored
//	connection-unchecked   copy from a new connection to a source without a check
//	trim-unchecked         follow the start of a source before the check has passed
//	trim-ahead-of-rounds   let a standby follow the start of its source before its groups do
//	ranges-forgotten       store neither skipped nor unchecked offsets of a mirror
//	old-site-trusted       compare no promoted partition with its source
//	leaders-stay           move no leader that reaches too few replicas
//	links-hidden           tell health and can-stop of no broken link
//	retries-unseen         tell a broker that has refused a batch of no retry
//	evict-unread           evict records that are uploaded but not read back
//	evict-unsettled        read a point back, and so allow eviction, before archive.settle.ms has passed
//	start-at-disk          tell clients that a tiered log starts where the local log starts
//	trim-only-disk         trim a tiered partition without raising its start in the metadata
//	expire-all-evicted     let retention delete evicted records that are not due
//	forced-log-stays       lead with a log that ends below the evicted records
type planted struct{ names string }

func plantedFaults(names string) planted { return planted{names} }

func (p planted) has(name string) bool {
	for _, n := range strings.Split(p.names, ",") {
		if n == name {
			return true
		}
	}
	return false
}

func (p planted) fs(real vfs.FS) vfs.FS {
	if p.has("no-fsync") {
		return lyingFS{real}
	}
	return real
}

func (p planted) partition() partition.Faults {
	return partition.Faults{AckBeforeWrite: p.has("ack-before-write"), AckEarly: p.has("ack-before-high-watermark"),
		ForgetProducers: p.has("no-producer-table"),
		ForgetReaped:    p.has("forget-reaped"), EvictsUnread: p.has("evict-unread"), StartsAtDisk: p.has("start-at-disk"),
		TrimsOnlyDisk: p.has("trim-only-disk"), ExpiresEvicted: p.has("expire-all-evicted"), KeepsForcedLog: p.has("forced-log-stays")}
}

func (p planted) lifecycle() lifecycle.Faults {
	return lifecycle.Faults{LeadersStay: p.has("leaders-stay"), HidesLinks: p.has("links-hidden")}
}

func (p planted) dispatch() sharepartitionsvc.Faults {
	return sharepartitionsvc.Faults{Unconfirmed: p.has("queue-begins-unconfirmed"), AnyCrashCounts: p.has("any-crash-counts"),
		PausesForgotten: p.has("pauses-forgotten")}
}

func (p planted) cleaner() compactionsvc.Faults {
	return compactionsvc.Faults{Collide: p.has("clean-drops-latest"), NoReceipt: p.has("clean-drops-latest")}
}

func (p planted) coord() groupsvc.Faults {
	return groupsvc.Faults{Faults: coordruntime.Faults{CommitEarly: p.has("commit-early"),
		CommitAtLeader: p.has("commit-before-high-watermark")},
		IgnoresAdded: p.has("added-ignored")}
}

func (p planted) mirror() mirrorsvc.Faults {
	return mirrorsvc.Faults{WindowCoversAll: p.has("window-covers-all"), ComparesWithItself: p.has("all-is-equal"),
		TrustsEmptyFetch: p.has("empty-answer-counts"), TrustsNewConnection: p.has("connection-unchecked"),
		TrimsUnchecked: p.has("trim-unchecked"), TrimsAhead: p.has("trim-ahead-of-rounds"),
		ForgetsRanges: p.has("ranges-forgotten"), TrustsOldSite: p.has("old-site-trusted")}
}

func (p planted) archiver() archivesvc.Faults {
	return archivesvc.Faults{ChunksUnread: p.has("chunks-unread"), SchemasSettledEarly: p.has("schemas-settled-early"),
		ReadsUnsettled: p.has("evict-unsettled"),
		HalfCopyCounts: p.has("half-copy-counts"), EmptiesEarly: p.has("purge-before-expiry"),
		AnyListing: p.has("listing-without-claim"), AnyOwner: p.has("delete-for-any-owner"),
		ObjectsFirst: p.has("objects-before-points"), SweepsByNewest: p.has("sweep-by-newest"),
		StaleOffsetsCount: p.has("deposed-mark-counts"), NoLastCheck: p.has("point-without-check")}
}

func (p planted) bookkeeper() dropsvc.Faults {
	return dropsvc.Faults{RetriesUnseen: p.has("retries-unseen")}
}

// lyingFS claims that everything is on stable storage.
type lyingFS struct{ vfs.FS }

func (l lyingFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := l.FS.OpenFile(name, flag&^(vfs.DataSync|vfs.Direct))
	if err != nil {
		return nil, err
	}
	return lyingFile{f}, nil
}

func (l lyingFS) SyncDir(string) error { return nil }

func (l lyingFS) HoldAll(string) (vfs.Whole, error) { return lyingWhole{}, nil }

type lyingWhole struct{}

func (lyingWhole) SyncAll() error { return nil }

func (lyingWhole) Covers(string) bool { return true }

func (lyingWhole) Close() error { return nil }

type lyingFile struct{ vfs.File }

func (lyingFile) SyncData() error { return nil }

func (lyingFile) Sync() error { return nil }
