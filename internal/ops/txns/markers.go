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

// In transaction version 2, the markers of a transaction carry the next producer epoch, which no other
// transaction's markers have. A marker in any partition therefore reveals a decision that the coordinator has lost.
// A search that finds no marker proves nothing: retention, compaction, a data loss or the deletion of the topic may
// have removed the marker.

const (
	// markerSearchTimeout limits the search for markers in all partitions together.
	markerSearchTimeout = 10 * time.Second
	// clockSkewMargin is how long before the transaction's start time the search for its marker begins, because the
	// brokers' clocks may differ. The older records are searched afterwards.
	clockSkewMargin = 5 * time.Second
)

var errTopicDeleted = errors.New("its topic is deleted; `holdfast topic undelete` may bring it back")

// MarkerSearch is the result of searching for a transaction's marker in a partition in which the transaction is not
// open.
type MarkerSearch struct {
	Result string `json:"result,omitempty"` // Result is "commit" or "abort", or empty if no marker was found.
	Offset int64  `json:"offset"`           // Offset is the offset of the marker, or -1.
	Error  string `json:"error,omitempty"`  // Error says why the search did not reach the end of the partition.
}

func (e *MarkerSearch) note() string {
	if e.Result == "" {
		return "not known to be open here, and no marker was found: " + cmp.Or(e.Error, "it may have been deleted, or never written")
	}
	return fmt.Sprintf("ended here, and stays so: %s marker at offset %d", e.Result, e.Offset)
}

// FindMarkers searches for the transaction's marker in the partitions where it is not open, and sets
// Partition.Ended. It does so only for a version 2 transaction that is in doubt and known to its coordinator,
// because only then does a marker prove the outcome.
func (t *Transaction) FindMarkers(ctx context.Context, cl *kgo.Client) {
	if !t.hasProvingMarkers() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, markerSearchTimeout)
	defer cancel()
	for _, p := range t.Partitions {
		if p.First >= 0 {
			continue
		}
		p.Ended = &MarkerSearch{Offset: -1}
		if err := t.findMarker(ctx, cl, p); err != nil {
			p.Ended.Error = err.Error()
		}
	}
}

func (t *Transaction) findMarker(ctx context.Context, cl *kgo.Client, p *Partition) error {
	topic, err := scan.OpenTopic(ctx, cl, p.Topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return errTopicDeleted
	}
	if err != nil {
		return err
	}
	since := time.UnixMilli(t.Began).Add(-clockSkewMargin)
	sought := scan.MarkerQuery{Partition: p.Partition, Since: since, Producer: t.Producer, Epoch: t.Epoch + 1}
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

// CheckMarkers returns an error if a partition has a marker that contradicts the chosen outcome. Unless a marker
// or a stored decision confirms the choice, it also fails if the transaction is not known to be open in all its
// partitions. FindMarkers must be called first.
func (t *Transaction) CheckMarkers(commit bool) error {
	choice, other := resultOf(commit), resultOf(!commit)
	if p := t.firstWithSearch(func(e *MarkerSearch) bool { return e.Result == other }); p != nil {
		return failure.WithFix(
			fmt.Errorf("nothing was changed: transaction %s has ended the other way, since %s-%d has its %s marker at offset %d",
				t.Name(), p.Topic, p.Partition, other, p.Ended.Offset),
			"`%s` ends it alike everywhere. If that is refused, --force leaves it half committed.",
			t.CommandLine("txn resolve", false).With("--"+other))
	}
	if t.Decision == choice || t.firstWithSearch(func(e *MarkerSearch) bool { return e.Result == choice }) != nil {
		return nil
	}
	if p := t.firstWithSearch(func(e *MarkerSearch) bool { return e.Error != "" }); p != nil {
		return failure.WithFix(
			fmt.Errorf("nothing was changed: transaction %s may have ended the other way, since %s-%d may have its marker, but could not "+
				"be searched (%s)", t.Name(), p.Topic, p.Partition, display.Clean(p.Ended.Error)),
			"Bring that partition back or repair it, and repeat the command with a login that may read it. "+
				"If you know the outcome from elsewhere, add --force.")
	}
	if p := t.firstWithSearch(func(*MarkerSearch) bool { return true }); p != nil {
		return failure.WithFix(
			fmt.Errorf("nothing was changed: transaction %s may have ended the other way, since %s-%d has neither its open records nor "+
				"its marker; they were never written, or they were deleted or lost", t.Name(), p.Topic, p.Partition),
			"Find out from the producer's log whether it committed, and add --force.")
	}
	if hidden := t.hiddenPartitions(); hidden > 0 {
		return failure.WithFix(
			fmt.Errorf("nothing was changed: transaction %s may have ended the other way, since this login may not describe %d of its "+
				"partitions", t.Name(), hidden),
			"Repeat the command with a login that may read all of its topics. If you know the outcome from elsewhere, add --force.")
	}
	return nil
}

// hasProvingMarkers reports whether a marker in any partition would prove the outcome of a transaction in doubt.
func (t *Transaction) hasProvingMarkers() bool {
	return t.IsInDoubt() && t.Version >= 2 && t.Coordinator >= 0
}

// hiddenPartitions returns how many partitions may have a proving marker, but were left out of the coordinator's
// description because the user may not describe their topics.
func (t *Transaction) hiddenPartitions() int {
	if !t.hasProvingMarkers() {
		return 0
	}
	hidden := t.partitionCount
	for _, p := range t.Partitions {
		if p.Joined {
			hidden--
		}
	}
	return hidden
}

// firstWithSearch returns the first partition whose marker search result satisfies `is`, or nil if there is none.
func (t *Transaction) firstWithSearch(is func(*MarkerSearch) bool) *Partition {
	for _, p := range t.Partitions {
		if p.Ended != nil && is(p.Ended) {
			return p
		}
	}
	return nil
}
