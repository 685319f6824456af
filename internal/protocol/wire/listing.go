package wire

// These are the numbers of tagged fields with which Holdfast's tools learn what a list or an OffsetFetch leaves out.
const (
	// CoverageTag makes ListGroups and ListTransactions return Partitions, the partition count of the coordinators'
	// topic, and Listed, the partitions that the response covers.
	CoverageTag = 101
	// UnstartedGroupsTag makes ListGroups also return the groups that no longer exist because their topics were purged,
	// and whose members would read a new topic of that name from its start.
	UnstartedGroupsTag = 102
	// UnstartedTag, in a group of OffsetFetch, requests the partitions in which the group has no offset, and in which
	// its members would begin at the log start.
	UnstartedTag = 100
)
