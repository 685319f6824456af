package wire

// QueueTag is the number of the tagged field in DescribeShareGroupOffsets that carries a share-partition's
// statistics (QueueFigures).
const QueueTag = 100

// QueueProblem is the reason why a share-partition makes no progress. It is sent in QueueFigures.Trouble.
type QueueProblem int8

// The reasons why a share-partition can be stalled.
const (
	NoProblem QueueProblem = iota
	// StateUnavailable means that the share-partition's state cannot be loaded or written, so no records are
	// delivered.
	StateUnavailable
	// DeadLettersRefused means that writes to the dead letter topic fail, so the affected records stay unfinished.
	DeadLettersRefused
	// SettingsUnconfirmed means that an irreversible step is waiting for a controller to confirm the settings.
	SettingsUnconfirmed
)

// Reservation is a broker's reply to ReserveWorker, with which another broker reserves a share consumer to test a
// suspected poison record.
type Reservation int8

// The replies to ReserveWorker. After ConsumerIdle or ConsumerBusy, the replying broker delivers no records to the
// share consumer for the requested time.
const (
	// ConsumerIdle means that the consumer holds no records from the replying broker, and owes it no
	// acknowledgement.
	ConsumerIdle Reservation = iota + 1
	// ConsumerBusy means that the consumer holds records from the replying broker, or owes it an acknowledgement.
	ConsumerBusy
	// ConsumerTaken means that the replying broker has reserved the consumer for its own test.
	ConsumerTaken
)

// Lag returns the number of unfinished offsets in the share-partition (KIP-1226).
func (f *QueueFigures) Lag() int64 { return f.Waiting + f.InFlight + f.Archiving }
