package admin

import (
	"cmp"
	"net/http"
	"slices"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/serving/report"
)

// TxnOutcomes counts the transactions that this broker's coordinators have ended since the broker started.
type TxnOutcomes struct {
	Committed, Aborted, TimedOut int64
}

// transactionsShown is the maximum length of each list in a TransactionStatus.
const transactionsShown = 10_000

// transactionStatus returns the handler for GET /v1/transactions.
func transactionStatus(getView func() View) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		v := getView()
		if refusedForHang(w, &v) {
			return
		}
		if v.Transactions == nil {
			http.Error(w, "the broker is starting", http.StatusServiceUnavailable)
			return
		}
		s := report.TransactionStatus{Broker: v.Broker, Transactions: *v.Transactions}
		s.Unfinished = mostUrgent(s.Unfinished, &s.Hidden, func(t healthcheck.Transaction) (bool, int64) { return t.InDoubt, t.AgeMs })
		s.Open = mostUrgent(s.Open, &s.Hidden, func(o healthcheck.OpenTransaction) (bool, int64) { return o.Doubt != "", o.AgeMs })
		s.Pending = mostUrgent(s.Pending, &s.Hidden, func(p healthcheck.PendingOffset) (bool, int64) { return false, p.AgeMs })
		answer(w, s)
	}
}

// mostUrgent returns up to transactionsShown entries, with in-doubt transactions first and then the oldest. It adds
// the number of omitted entries to `hidden`.
func mostUrgent[T any](list []T, hidden *int, of func(T) (inDoubt bool, age int64)) []T {
	list = slices.SortedStableFunc(slices.Values(list), func(x, y T) int {
		xDoubt, xAge := of(x)
		yDoubt, yAge := of(y)
		return cmp.Or(cmp.Compare(number(yDoubt), number(xDoubt)), cmp.Compare(yAge, xAge))
	})
	shown := min(len(list), transactionsShown)
	*hidden += len(list) - shown
	return list[:shown]
}

// transactions emits the transaction metrics. They have no label for the transactional id, because clients can
// create any number of ids.
func (e emitter) transactions(v *View) {
	t := v.Transactions
	if t == nil {
		return
	}
	const ended = "Transactions that coordinators here have decided, by result. Those that timed out are not among the aborted."
	e.counter("holdfast_transactions_total", ended, float64(v.Endings.Committed), "result", "committed")
	e.counter("holdfast_transactions_total", ended, float64(v.Endings.Aborted), "result", "aborted")
	e.counter("holdfast_transactions_total", ended, float64(v.Endings.TimedOut), "result", "timed_out")
	e.gauge("holdfast_transactional_ids", "Transactional ids that are coordinated here, also idle ones.", float64(t.IDs))
	e.gauge("holdfast_transactional_id_room_used_ratio",
		"Share of its room for transactional ids that the fullest coordinator here uses. At 1, new ids are refused.", t.Fill)
	e.gauge("holdfast_transactions_unfinished", "Transactions that are open or ending at a coordinator here.", float64(len(t.Unfinished)))
	c := t.Counts()
	e.gauge("holdfast_transactions_in_doubt",
		"Transactions that only an operator can end, counted at their coordinator and in each partition that says so.", float64(c.InDoubt))
	e.gauge("holdfast_transactions_stuck",
		"Transactions whose markers are more than 30 s late, or that are open in a partition for longer than any timeout.",
		float64(c.Stuck))
	e.gauge("holdfast_transactions_long",
		"Transactions coordinated here that have been open for five minutes, and for 80 % of their own timeout.", float64(c.Long))
	e.gauge("holdfast_transaction_oldest_seconds", "Age of the oldest transaction that is open in a partition led here; 0: none is.",
		float64(c.OldestMs)/1000)
	const troubled = "Partitions of __transaction_state led here that refuse requests: unloaded, unwritable, or full of ids."
	e.gauge("holdfast_transaction_coordinators_refusing", troubled, float64(len(t.Unloaded)), "reason", "unloaded")
	e.gauge("holdfast_transaction_coordinators_refusing", troubled, float64(len(t.Unwritable)), "reason", "unwritable")
	e.gauge("holdfast_transaction_coordinators_refusing", troubled, float64(len(t.Full)), "reason", "full")
}
