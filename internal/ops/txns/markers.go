package txns

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
)

// In version 2 the markers of a transaction have the next producer epoch, and no other transaction's have. So a partition that
// has ended it knows the decision that its coordinator has lost.

const (
	// markersReadFor bounds the search in all partitions together.
	markersReadFor = 10 * time.Second
	// clocksDiffer is how long before the transaction's beginning the search begins.
	clocksDiffer = 5 * time.Second
)

// Ended is what was found in a partition where a transaction in doubt is not open.
type Ended struct {
	Result string `json:"result,omitempty"` // commit or abort; empty: no marker was found
	Offset int64  `json:"offset"`           // of the marker, or -1
	Error  string `json:"error,omitempty"`  // why the search did not reach the end
}

func (e *Ended) note() string {
	if e.Result == "" {
		return "not known to be open here, and no marker was found: " + cmp.Or(e.Error, "it may have been deleted, or never written")
	}
	return fmt.Sprintf("ended here, and stays so: %s marker at offset %d", e.Result, e.Offset)
}

// FindMarkers fills Partition.Ended, where a marker would prove something.
func (t *Transaction) FindMarkers(ctx context.Context, cl *kgo.Client) {
	if !t.IsInDoubt() || t.Version < 2 || t.Coordinator < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, markersReadFor)
	defer cancel()
	for _, p := range t.Partitions {
		if p.First >= 0 {
			continue
		}
		p.Ended = &Ended{Offset: -1}
		if err := t.findMarker(ctx, cl, p); err != nil {
			p.Ended.Error = err.Error()
		}
	}
}

func (t *Transaction) findMarker(ctx context.Context, cl *kgo.Client, p *Partition) error {
	topic, err := scan.OpenTopic(ctx, cl, p.Topic)
	if err != nil {
		return err
	}
	since := time.UnixMilli(t.Began).Add(-clocksDiffer)
	marker, found, err := scan.FindMarker(ctx, topic, scan.Sought{Partition: p.Partition, Since: since, Producer: t.Producer, Epoch: t.Epoch + 1})
	if found {
		p.Ended.Result, p.Ended.Offset = resultOf(marker.Outcome == scan.Committed), int64(marker.BaseOffset)
	}
	return err
}

func resultOf(commit bool) string {
	if commit {
		return "commit"
	}
	return "abort"
}

// CheckMarkers refuses a choice that a partition has already carried out the opposite of. It follows FindMarkers.
func (t *Transaction) CheckMarkers(commit bool) error {
	other := resultOf(!commit)
	at := slices.IndexFunc(t.Partitions, func(p *Partition) bool { return p.Ended != nil && p.Ended.Result == other })
	if at < 0 {
		return nil
	}
	p := t.Partitions[at]
	return failure.WithFix(
		fmt.Errorf("nothing was changed: transaction %s has ended the other way, since %s-%d has its %s marker at offset %d",
			t.Name(), p.Topic, p.Partition, other, p.Ended.Offset),
		"`%s` ends it alike everywhere. If that is refused, --force leaves it half committed.",
		t.Named("txn resolve", false).With("--"+other))
}
