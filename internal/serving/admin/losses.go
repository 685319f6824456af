package admin

import (
	"net/http"
	"time"

	"holdfast/internal/protocol/kafka"
)

// LossesRoute is the path of LossLedger.
const LossesRoute = "/v1/losses"

// LossLedger is what GET /v1/losses answers: the loss ledger in the metadata that this broker has applied.
type LossLedger struct {
	// Kept is false until the feature level allows a ledger.
	Kept bool `json:"kept"`
	// Offset is that of the metadata: of two answers, the higher one is the newer.
	Offset  kafka.Offset `json:"metadata_offset"`
	Entries []Incident   `json:"entries"` // the oldest first
}

// Incident is one entry of the loss ledger.
type Incident struct {
	Number int64  `json:"number"`
	Cause  string `json:"cause"`
	// Loss: a partition went on without acknowledged records, or may have. Otherwise it is a change.
	Loss bool `json:"loss"`
	// Open: it waits for an operator to accept it.
	Open bool `json:"open"`
	// Unproven: the records were acknowledged only if a data directory was restored.
	Unproven bool `json:"unproven,omitempty"`
	Statement
	Partitions int             `json:"partitions"`
	Ranges     []IncidentRange `json:"ranges"`           // of the first partitions
	Folded     int64           `json:"folded,omitempty"` // how many losses it stands for, after the ledger overflowed
	Accepted   *Statement      `json:"accepted,omitempty"`
}

// Statement is who did something, when and why.
type Statement struct {
	Time      time.Time       `json:"time"`
	Principal kafka.Principal `json:"principal"` // empty: nobody asked for it, or it was done offline
	Reason    string          `json:"reason"`
}

// IncidentRange is the offsets [From, To) of a partition. -1 stands for every partition, or an unknown offset.
type IncidentRange struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	From      kafka.Offset         `json:"from"`
	To        kafka.Offset         `json:"to"`
	Text      string               `json:"text"` // the same for people
}

// lossLedger answers GET /v1/losses.
func lossLedger(look func() View) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		v := look()
		if v.Losses == nil {
			http.Error(w, "the broker is starting", http.StatusServiceUnavailable)
			return
		}
		answer(w, v.Losses())
	}
}

// losses are the same on every broker, so that an alert outlives any one of them.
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
