package txns

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// StatusLabel returns the transaction's state for display, followed by its stored decision and the flags "stuck" and
// "weak" where they apply.
func (t *Transaction) StatusLabel() string {
	text := t.State
	if t.Decision != "" && t.Coordinator >= 0 {
		text += ", " + t.Decision + " is decided"
	}
	if t.Stuck {
		text += ", stuck"
	}
	if t.Weak {
		text += ", weak"
	}
	return text
}

// Where formats the transaction's first three partitions, and the number of further ones.
func (t *Transaction) Where() string {
	const shown = 3
	var names []string
	for _, p := range t.Partitions[:min(shown, len(t.Partitions))] {
		names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
	}
	if more := len(t.Partitions) - shown; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return display.Dash(strings.Join(names, " "))
}

// MillisOrDash formats the age or the timeout of a transaction, or "-" if it has none.
func MillisOrDash(ms int64) string {
	if ms < 0 {
		return "-"
	}
	return units.Millis(ms)
}

// Note returns remarks on one of the transaction's partitions for display, such as an outstanding marker or lost
// records.
func (t *Transaction) Note(p *Partition) string {
	var notes []string
	if t.State == statePrepareCommit || t.State == statePrepareAbort {
		notes = append(notes, "marker outstanding: "+cmp.Or(p.Marker, "under way"))
	}
	if p.Doubt != "" {
		notes = append(notes, "in doubt: "+p.Doubt)
	}
	if p.Ended != nil {
		notes = append(notes, display.Clean(p.Ended.note()))
	}
	if p.Truncated {
		notes = append(notes, "lost records since it joined: the transaction cannot commit")
	}
	if p.Weak {
		notes = append(notes, "weak: durability=page-cache")
	}
	return strings.Join(notes, "; ")
}

// Ambiguity returns a warning that lists the partitions in which the open records may belong to another transaction
// of the same producer epoch. The result is empty if there are none.
func (t *Transaction) Ambiguity() string {
	var lines strings.Builder
	for _, p := range t.Partitions {
		if p.Ambiguous {
			fmt.Fprintf(&lines, "  %s-%d from offset %d\n", p.Topic, p.Partition, p.First)
		}
	}
	if lines.Len() == 0 {
		return ""
	}
	other := "a later transaction than the coordinator's, which began at the time above"
	if t.Coordinator < 0 {
		other = "any transaction of this producer epoch, unless the producer uses version 2"
	}
	return "\nWarning: in version 1 the transactions of a producer epoch look alike. What is open in\n" + lines.String() +
		"may be " + other + ".\nA commit makes these records visible. Only the producer's own log, or the records themselves, " +
		"prove their result.\n"
}

// CommandLine returns the holdfast subcommand `words` with arguments that select this transaction. If `exactly` is
// true, it uses the producer id and epoch, to distinguish the transaction from others with the same transactional
// id.
func (t *Transaction) CommandLine(words string, exactly bool) shell.Command {
	if exactly || t.ID == "" || !shell.CanPass(t.ID) {
		return shell.Holdfast(words).With("--producer-id", t.Producer, "--producer-epoch", t.Epoch)
	}
	return shell.Holdfast(words, t.ID)
}

// AbortLoss says what an abort of a transaction would lose.
const AbortLoss = "An abort discards the records and offsets that the transaction has written. Most applications write them again.\n" +
	"A job that runs or has stopped between its checkpoint and its commit counts them as written, so it loses them.\n" +
	"Flink works that way: restart it from its checkpoint before the timeout, and never abort its transactions."

// Advice tells the operator how the transaction will end, or how to end it. `several` is true if its transactional
// id has other transactions, from which the suggested commands must distinguish it.
func (t *Transaction) Advice(several bool) string {
	if p := t.Damaged; p != nil && (t.IsInDoubt() || t.State == stateUnknown) {
		return fmt.Sprintf("Corrupt records may hide its marker. Wait for their repair, or see `%s`.\nThen describe it again.",
			shell.Holdfast("topic recover", p.Topic).With("-p", p.Partition))
	}
	if t.Behind {
		return "It is not the transaction that its coordinator is in doubt about, and may have another result.\n" +
			"Resolve that one first, which leaves this one open. Then describe this one again."
	}
	switch t.State {
	case StateOngoing:
		return "Its producer ends it, or its timeout aborts it. If the producer has stopped, restart it with the same id.\n" + AbortLoss
	case statePrepareCommit, statePrepareAbort:
		return "It is decided, and nobody can change that. It ends by itself when these partitions take writes."
	case stateInDoubt:
		resolve := t.CommandLine("txn resolve", several)
		if t.Decision != "" {
			return t.adviceOfDecided(resolve)
		}
		proof := "from its log or from\nthe records"
		if t.Version >= 2 {
			proof = "or whether its other\npartitions have a commit marker"
		}
		return fmt.Sprintf("It is in doubt: %s.\nNo timeout ends it. Find out whether its producer was told that it committed, "+
			"%s. Then run one of:\n  %s\n  %s", display.Clean(t.Doubt), proof, resolve.With("--commit"), resolve.With("--abort"))
	case stateUnknown:
		return "No coordinator has named it. One may be down (`holdfast cluster health`), or this login may not describe its id.\n" +
			"If all are up and none knows it, it is in doubt seconds after a recovery of theirs, or else in about a minute."
	}
	return "Nothing of this id is open at its coordinator."
}

// adviceOfDecided returns the advice for a transaction in doubt whose coordinator has a stored decision.
func (t *Transaction) adviceOfDecided(resolve shell.Command) string {
	return fmt.Sprintf("It is in doubt: %s.\nThe last stored decision of this producer is to %s. This carries it out:\n  %s\n"+
		"If the records show that a partition has another transaction open, end that one first:\n"+
		"  %s --other TOPIC-PARTITION, with --commit or --abort",
		display.Clean(t.Doubt), t.Decision, resolve.With("--"+t.Decision), resolve)
}
