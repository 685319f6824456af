package txns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/display"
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
	if errors.Is(err, kerr.UnknownTopicOrPartition) { // it was deleted, with its markers
		return nil
	}
	if err != nil {
		return err
	}
	since := time.UnixMilli(t.Began).Add(-clocksDiffer)
	sought := scan.Sought{Partition: p.Partition, Since: since, Producer: t.Producer, Epoch: t.Epoch + 1}
	marker, found, err := scan.FindMarker(ctx, topic, sought)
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

// CheckMarkers refuses a choice that a partition has carried out the opposite of, or may have. It follows FindMarkers.
func (t *Transaction) CheckMarkers(commit bool) error {
	choice, other := resultOf(commit), resultOf(!commit)
	if p := t.whereEnded(func(e *Ended) bool { return e.Result == other }); p != nil {
		return failure.WithFix(
			fmt.Errorf("nothing was changed: transaction %s has ended the other way, since %s-%d has its %s marker at offset %d",
				t.Name(), p.Topic, p.Partition, other, p.Ended.Offset),
			"`%s` ends it alike everywhere. If that is refused, --force leaves it half committed.",
			t.Named("txn resolve", false).With("--"+other))
	}
	if t.whereEnded(func(e *Ended) bool { return e.Result == choice }) != nil {
		return nil
	}
	if p := t.whereEnded(func(e *Ended) bool { return e.Error != "" }); p != nil {
		return failure.WithFix(
			fmt.Errorf("nothing was changed: transaction %s may have ended the other way, since %s-%d may have its marker, but could not "+
				"be searched (%s)", t.Name(), p.Topic, p.Partition, display.Clean(p.Ended.Error)),
			"Bring that partition back or repair it, and repeat the command with a login that may read it. "+
				"If you know the outcome from elsewhere, add --force.")
	}
	return nil
}

// whereEnded is the first partition with such a finding; nil: there is none.
func (t *Transaction) whereEnded(is func(*Ended) bool) *Partition {
	for _, p := range t.Partitions {
		if p.Ended != nil && is(p.Ended) {
			return p
		}
	}
	return nil
}
