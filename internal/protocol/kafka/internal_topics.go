package kafka

// The topics in which coordinators keep their state. No client writes to them.
const (
	OffsetsTopic      = "__consumer_offsets"
	TransactionsTopic = "__transaction_state"
)
