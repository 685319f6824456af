package wire

// MissedCause is the reason why a consumer group has a gap, which is a range of offsets that the group has missed.
// The numeric values are stored in __consumer_offsets.
type MissedCause int8

// The reasons why a consumer group can miss records.
const (
	MissedByRetention MissedCause = 1
	MissedByTrim      MissedCause = 2
	MissedByExpiry    MissedCause = 3 // MissedByExpiry means that the group's committed offset expired.
	// MissedByReuse means that offsets which a consumer had already read were assigned to other records, and the
	// consumer continued after them.
	MissedByReuse MissedCause = 4
	MissedByLoss  MissedCause = 5 // MissedByLoss means that an operator has recorded the records as lost.
)

// String returns the cause as the CLI displays it.
func (c MissedCause) String() string {
	switch c {
	case MissedByRetention:
		return "retention"
	case MissedByTrim:
		return "trim"
	case MissedByExpiry:
		return "offsets-expired"
	case MissedByReuse:
		return "offsets-reused"
	case MissedByLoss:
		return "records-given-up"
	}
	return "unknown"
}

// MayKeepRecords reports whether records that a group has missed for this reason may still be in the log.
func (c MissedCause) MayKeepRecords() bool { return c == MissedByExpiry || c == MissedByReuse }

// RaisesStart reports whether this cause is an advance of the log start offset, by retention or by DeleteRecords.
func (c MissedCause) RaisesStart() bool { return c == MissedByRetention || c == MissedByTrim }

// MissedTag is the number of the tagged field with which DescribeGroups and ListGroups request the offset ranges
// that a group has missed.
const MissedTag = 100
