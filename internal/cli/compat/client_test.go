package compat

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/platform/clock"
)

// hangingClient cancels the request's context and then keeps blocking, ignoring the cancellation.
type hangingClient struct {
	cancel context.CancelFunc
	until  <-chan struct{}
}

func (d hangingClient) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	d.cancel()
	<-d.until
	return nil, net.ErrClosed
}

func TestMetadata_EndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	if _, err := metadata(ctx, hangingClient{cancel, t.Context().Done()}, noTopics); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestRetry_OutlastsAStartAndEndsAtARefusal(t *testing.T) {
	streams := command.Streams{Err: t.Output(), Clock: clock.Real{}}
	s := &session{tool: &tool{App: &command.App{Program: command.Program{Streams: streams}}}, timeout: apiTimeout}
	answers := []error{&net.OpError{Op: "dial", Err: &net.DNSError{IsNotFound: true}}, errNoBrokers, kerr.NotController,
		kerr.TopicAuthorizationFailed, nil}
	err := s.retry(t.Context(), func(context.Context) (next error) {
		next, answers = answers[0], answers[1:]
		return next
	})
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("got %v", err)
	}
}
