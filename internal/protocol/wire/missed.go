package wire

// MissedCause is why a group has a gap. The numbers are stored in __consumer_offsets.
type MissedCause int8

// The causes.
const (
	MissedByRetention MissedCause = 1
	MissedByTrim      MissedCause = 2
	MissedByExpiry    MissedCause = 3 // of the group's offset
	MissedByReuse     MissedCause = 4 // other records have got the offsets that a consumer had read, and it has gone on
	MissedByLoss      MissedCause = 5 // an operator has given the records up
)

// String is the cause as commands show it.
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

// LeavesRecords reports whether the records of such a gap may still be in the log.
func (c MissedCause) LeavesRecords() bool { return c == MissedByExpiry || c == MissedByReuse }

// RaisesStart reports whether such a gap comes from a log start that has risen.
func (c MissedCause) RaisesStart() bool { return c == MissedByRetention || c == MissedByTrim }

// MissedTag is the number of the tagged field with which DescribeGroups and ListGroups ask about gaps.
const MissedTag = 100
