package schemas

import (
	"context"
	"net/http"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/registrar"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/audit"
)

const (
	// leaderWait outlasts an election: Flink's client fails at the first 503.
	leaderWait = 10 * time.Second
	retryPause = 50 * time.Millisecond
	// heldBytesMax is what requests may hold together. Each counts with requestBytes besides its body.
	heldBytesMax = 64 << 20
	requestBytes = 16 << 10
	turnsMax     = 2
)

// Right is what a request needs: on the topic of its subject, or on the cluster.
type Right uint8

// The rights.
const (
	Describe Right = iota
	Write
	AlterConfigs
	Delete
	AlterCluster
)

// Rights are the broker's ACLs and security.mode.
type Rights interface {
	// Refusal says what a caller lacks, and tells the audit log; empty: nothing.
	Refusal(by schema.Caller, right Right, topic string) string
	// Has is for what is left out of an answer without a word.
	Has(by schema.Caller, right Right, topic string) bool
}

// Options are what a service is made of. All fields are set.
type Options struct {
	Self      kafka.BrokerID
	Registrar *registrar.Registrar
	Send      peer.Send
	Rights    Rights
	Audit     audit.Log
	Clock     clock.Clock
}

// Service is the registry of one broker. It is safe for concurrent use.
type Service struct {
	o     Options
	cache cache
	held  *semaphore.Weighted
	turns *semaphore.Weighted
}

// New makes one. It has no goroutine.
func New(o Options) *Service {
	turns := min(turnsMax, max(1, runtime.GOMAXPROCS(0)/2))
	return &Service{o: o, held: semaphore.NewWeighted(heldBytesMax), turns: semaphore.NewWeighted(int64(turns))}
}

var errBusy = schema.Errorf(schema.Unavailable, "requests to the registry hold %d MiB on this broker: try again", heldBytesMax>>20)

// Answer has the leader answer a call.
func (s *Service) Answer(ctx context.Context, call schema.Call) schema.Answer {
	if call.Method == http.MethodGet && isOfID(call.Target) && !strings.HasSuffix(call.Target, schema.Uncached) {
		return s.answerForID(ctx, call)
	}
	if _, _, err := findRoute(call); err != nil { // serializers first ask for /associations, which need not wait for a leader
		return refusal(err)
	}
	return s.admit(ctx, call, s.pursue)
}

// AsBroker is a schemacopy.Registry with every right.
func (s *Service) AsBroker(ctx context.Context, call schema.Call) (schema.Answer, error) {
	call.By = schema.Caller{IsBroker: true}
	return s.Answer(ctx, call), nil
}

// AnswerHere is Answer for a call that another broker has passed on.
func (s *Service) AnswerHere(ctx context.Context, call schema.Call) schema.Answer {
	return s.admit(ctx, call, s.lead)
}

func (s *Service) admit(ctx context.Context, call schema.Call, answer func(context.Context, schema.Call) schema.Answer) schema.Answer {
	size := int64(requestBytes + len(call.Target) + len(call.Body))
	if !s.held.TryAcquire(size) {
		return refusal(errBusy)
	}
	defer s.held.Release(size)
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	return answer(ctx, call)
}

// pursue tries until ctx ends.
func (s *Service) pursue(ctx context.Context, call schema.Call) schema.Answer {
	if call.Method == http.MethodDelete {
		return s.deleteOnce(ctx, call)
	}
	var last schema.Answer
	for {
		a := s.try(ctx, call)
		if a.Status != http.StatusServiceUnavailable {
			return a
		}
		if last.Code != schema.Unsettled && (ctx.Err() == nil || last.Code == 0) || a.Code == schema.Unsettled {
			last = a // an attempt that was cut short says less than the one before it
		}
		if !clock.Wait(ctx, s.o.Clock, retryPause, nil) {
			return last
		}
	}
}

// deleteOnce waits for a leader with a call that changes nothing: deleting the latest version twice would delete two.
func (s *Service) deleteOnce(ctx context.Context, call schema.Call) schema.Answer {
	if a := s.pursue(ctx, schema.Call{Method: http.MethodGet, Target: "/mode", By: call.By}); a.Code != 0 {
		return a
	}
	if strings.HasPrefix(call.Target, schema.EraseRoute) {
		defer s.cache.expire()
	}
	return s.try(ctx, call)
}

func (s *Service) try(ctx context.Context, call schema.Call) schema.Answer {
	term := s.o.Registrar.Term()
	switch term.Leader {
	case s.o.Self:
		return s.lead(ctx, call)
	case kafka.NoBroker:
		return refusal(schema.Errorf(schema.Unavailable, "%s has no leader: `holdfast cluster health` says why", kafka.SchemasTopic))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(term.Lasts, cancel)() // a frozen leader would take all the time
	question, silence := peer.Question{To: term.Leader, Purpose: peer.SchemaChange, Tag: wire.SchemasTag, Call: call}, schema.Unsettled
	if call.Method == http.MethodGet {
		question.Purpose, silence = peer.SchemaRead, schema.Unavailable
	}
	a, err := peer.Ask[schema.Answer](ctx, s.o.Send, question)
	if err != nil {
		return refusal(schema.Errorf(silence, "broker %d leads %s, and has not answered: %v", term.Leader, kafka.SchemasTopic, err))
	}
	return a
}
