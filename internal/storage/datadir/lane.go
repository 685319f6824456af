package datadir

// lane is the way in which an append becomes durable.
type lane uint8

const (
	// journalLane copies the bytes into the next write of the journal.
	journalLane lane = iota
	// bulkLane syncs the bytes in their segment. The journal then records their position and checksum.
	bulkLane
	// bulkLaneForNow is bulkLane for an append that the journal would take, but that must not overtake an earlier entry of
	// its log. It may still move to the journal: see leave_bulk.go.
	bulkLaneForNow
)

// laneFacts is what chooseLane knows of an append and its log.
type laneFacts struct {
	// length is the size of the append, and room what its log may still queue for the journal (router.maxPerLog), in bytes.
	length, room int64

	hasGap        bool // Earlier bytes of the log are only in the page cache.
	isWrittenOnce bool // The disk is saturated, and the log is busy (write_once.go).
	hasNoPayload  bool // A benchmark keeps all records out of the journal.
	isInBulkLane  bool // An earlier append of the log is in the bulk lane.
	isFenceQueued bool // A fence of the log waits for its flush round.
}

// chooseLane returns the lane of the first case that applies.
//
//	case                                  lane            why
//	a gap lies before the append          bulkLane        only a sync of the segment covers the gap
//	the log is written once               bulkLane        the disk's bandwidth is the limit
//	the journal takes no records          bulkLane        a benchmark measures the lane alone
//	the append is larger than the room    bulkLane        a second write would cost more than a sync
//	an earlier append is in the lane      bulkLaneForNow  a log's entries reach the journal in order
//	a fence is queued                     bulkLaneForNow  a round writes its fences after its records
//	otherwise                             journalLane
func chooseLane(f laneFacts) lane {
	switch {
	case f.hasGap, f.isWrittenOnce, f.hasNoPayload, f.length > f.room:
		return bulkLane
	case f.isInBulkLane, f.isFenceQueued:
		return bulkLaneForNow
	}
	return journalLane
}
