package wire

// The numbers of the tagged fields for retention.groups, the topic setting that makes retention wait for consumer
// groups.
const (
	ForceTag    = 100 // ForceTag, in DeleteRecords, allows deleting records that the listed groups have not consumed.
	DiskFillTag = 102 // DiskFillTag, in a follower's Fetch request, reports how full the follower's disk is.
)
