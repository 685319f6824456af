package wire

// The numbers of the tagged fields that have to do with retention.groups.
const (
	ForceTag    = 100 // of DeleteRecords: a trim may pass the groups
	DiskFillTag = 102 // of a follower's Fetch
)
