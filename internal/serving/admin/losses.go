package admin

import "net/http"

// lossLedger returns the handler for GET /v1/losses.
func lossLedger(getView func() View) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		v := getView()
		if v.Losses == nil {
			http.Error(w, "the broker is starting", http.StatusServiceUnavailable)
			return
		}
		answer(w, v.Losses())
	}
}

// losses emits the metrics of the loss ledger. Every broker emits the same values, so that an alert survives the
// failure of any one broker.
func (e emitter) losses(v *View) {
	if v.Losses == nil {
		return
	}
	open, tails, kept := int64(0), 0, map[string]int{}
	for _, x := range v.Losses().Entries {
		kept[x.Cause]++
		switch {
		case x.Open && x.Unproven:
			tails++
		case x.Open:
			open += max(1, x.Folded)
		}
	}
	e.gauge("holdfast_losses_unaccepted", "Losses of acknowledged records in the cluster that no operator has accepted.", float64(open))
	e.gauge("holdfast_tails_unaccepted", "Entries of the loss ledger with the cause tail-set-aside that no operator has accepted.",
		float64(tails))
	for cause, n := range kept {
		e.gauge("holdfast_loss_ledger_entries", "Entries that the cluster's loss ledger holds, by cause.", float64(n), "cause", cause)
	}
}
