package console

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/produce"
)

// outcome is the sentence that says what became of a change that has failed.
type outcome string

const (
	notMade    outcome = "Nothing was changed"
	partlyMade outcome = "A part of the change was made"
	maybeMade  outcome = "It is not known whether the change was made"
)

// outcomeError is an error whose handler knows what became of the change.
type outcomeError struct {
	error
	outcome outcome
}

func (e outcomeError) Unwrap() error { return e.error }

// NotMade marks an error after which nothing has changed. It returns nil if err is nil.
func NotMade(err error) error { return withOutcome(err, notMade) }

// PartlyMade marks an error after which a part of the change is in effect. It returns nil if err is nil.
func PartlyMade(err error) error { return withOutcome(err, partlyMade) }

func withOutcome(err error, o outcome) error {
	if err == nil {
		return nil
	}
	return outcomeError{err, o}
}

// refusalsOfRepeats lists the errors that the client's retry gets if the first attempt has succeeded without a response.
var refusalsOfRepeats = []error{kerr.TopicAlreadyExists, kerr.InvalidPartitions, kerr.GroupIDNotFound, kerr.ResourceNotFound}

// outcomeOf says what became of a change that was tried. Only a refusal proves that the change was not made.
func outcomeOf(err error) outcome {
	marked, isMarked := errors.AsType[outcomeError](err)
	known, isExplained := errors.AsType[*failure.Failure](err)
	is := func(target error) bool { return errors.Is(err, target) }
	switch {
	case isMarked:
		return marked.outcome
	case slices.ContainsFunc(refusalsOfRepeats, is):
		return maybeMade
	case isExplained && known.Code == failure.Usage, is(plan.ErrRecreated), produce.OutcomeOf(err) == produce.Refused:
		return notMade
	}
	return maybeMade
}
