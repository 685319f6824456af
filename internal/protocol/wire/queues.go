package wire

// QueueTag is the tag of a partition's figures in DescribeShareGroupOffsets.
const QueueTag = 100

// QueueTrouble is why a share-partition does not get on. It is QueueFigures.Trouble.
type QueueTrouble int8

// The troubles.
const (
	NoTrouble           QueueTrouble = iota
	StateUnstored                    // its state cannot be loaded or written, so nothing is delivered
	LettersRefused                   // its dead letters cannot be written, so these records stay unfinished
	SettingsUnconfirmed              // no controller confirms the settings for a step that cannot be undone
)

// Reservation is a broker's answer to ReserveWorker.
type Reservation int8

// The answers. With the first two, the worker gets nothing there for the time that was asked for.
const (
	WorkerIdle  Reservation = iota + 1 // it holds nothing there, and owes no answer
	WorkerBusy                         // it does
	WorkerTaken                        // that broker has reserved it for itself
)

// Lag is how many offsets are unfinished (KIP-1226).
func (f *QueueFigures) Lag() int64 { return f.Waiting + f.InFlight + f.Archiving }
