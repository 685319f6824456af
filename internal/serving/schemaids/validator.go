// Package schemaids validates the schema ids in produced batches, for the topics that demand it. It checks no payloads.
//
// # Invariants
//
//  1. An id is refused only by a lookup that began after its batch had arrived. Refusals are never cached.
//  2. An id that has passed keeps passing while the registry does not answer.
//  3. A batch with an id that could not be looked up gets a retriable error.
//
// # File map
//
//	validator.go  the verdict on a batch
//	walk.go       finding the ids in a batch
//	run.go        the cache of ids that have passed, and the lookups
package schemaids

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/schema"
)

const (
	// Wait is how long a request waits for the registry.
	Wait = 2 * time.Second
	// While more than waitingBytesMax of batches wait for the registry, further ones wait only for crowdedWait, because other
	// requests need their memory.
	waitingBytesMax = 32 << 20
	crowdedWait     = Wait / 10
	// unknownMax is how many ids are looked up for one attempt of a batch.
	unknownMax = 100
)

// Fits asks the registry whether an id belongs to a subject that fits the rule. It must end within a bounded time, and may
// return false only if the controller has confirmed the registry's leader.
type Fits func(ctx context.Context, rule schema.SubjectRule, id string) (bool, error)

// Validator validates the batches of one broker. It is safe for concurrent use.
type Validator struct {
	ids          cache
	decompressed *semaphore.Weighted
	waitingBytes atomic.Int64
}

// New returns a Validator whose lookups end with ctx.
func New(ctx context.Context, fits Fits, c clock.Clock) *Validator {
	return &Validator{decompressed: semaphore.NewWeighted(decompressedBytesMax),
		ids: cache{life: ctx, fits: fits, clock: c, refreshAt: map[ruledID]time.Time{}, lookups: map[ruledID]*lookup{}}}
}

// Validate returns nil if the batch keeps all rules. The code of a rejection is INVALID_RECORD, or NOT_ENOUGH_REPLICAS if the
// verdict is unknown at the deadline, because every client retries that code. The batch must have passed
// record.ValidateProduce, which bounds its decompressed size.
func (v *Validator) Validate(batch []byte, rules []schema.SubjectRule, deadline time.Time) *record.Rejection {
	w := walk{ids: &v.ids, rules: rules}
	if rejection := v.walk(batch, &w); rejection != nil || len(w.unknown) == 0 {
		return rejection
	}
	wait := deadline.Sub(v.ids.clock.Now())
	defer v.waitingBytes.Add(-int64(len(batch)))
	if v.waitingBytes.Add(int64(len(batch))) > waitingBytesMax {
		deadline = v.ids.clock.Now().Add(min(wait, crowdedWait))
	}
	for _, id := range w.unknown[:min(len(w.unknown), unknownMax)] {
		switch fits, err := v.ids.await(id, deadline); {
		case err != nil:
			return tryAgain("the schema id %s could not be looked up in the schema registry: %v", id.id, err)
		case !fits:
			return v.walk(batch, &walk{ids: &v.ids, rules: rules, refused: id})
		}
	}
	if len(w.unknown) > unknownMax {
		return tryAgain("only %d schema ids of a batch are looked up in the schema registry at a time", unknownMax)
	}
	return nil
}

func tryAgain(format string, args ...any) *record.Rejection {
	return &record.Rejection{Code: kafka.ErrNotEnoughReplicas, Message: fmt.Sprintf(format, args...) + "; send the batch again"}
}
