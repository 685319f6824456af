package compat

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/security/client"
)

const (
	apiTimeout     = time.Minute      // Kafka's default.api.timeout.ms
	requestTimeout = 30 * time.Second // Kafka's request.timeout.ms
	retryPause     = 100 * time.Millisecond
)

// clientConfig reads what every kind of client has: brokers, name and security.
func clientConfig(line options.Line, p *properties, id string) (ops.ClientConfig, error) {
	p.override(line, map[string]string{"bootstrap-server": "bootstrap.servers"})
	c := ops.DefaultClient()
	c.ClientID = p.text("client.id", id)
	c.RequestMax = max(p.millis("request.timeout.ms", requestTimeout), time.Second)
	var err error
	if c.Brokers, err = parseAddresses(p.text("bootstrap.servers", "")); err != nil {
		return c, err
	}
	for _, s := range p.list {
		if _, ok := client.Find(s.Key); !ok {
			continue
		}
		if c.Security, err = c.Security.With(s.Key, p.exact(s.Key, "")); err != nil {
			return c, fmt.Errorf("property %s: %w", s.Key, err)
		}
	}
	if err := c.Security.Check(); err != nil { // Secure would give it the status of holdfast's wrong usage
		return c, err
	}
	c.Secured, err = connect.Secure(c.Security)
	return c, err
}

// parseAddresses reads a list such as "PLAINTEXT://kafka:9092, :9093".
func parseAddresses(list string) (all []string, err error) {
	for _, address := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		if _, rest, ok := strings.Cut(address, "://"); ok {
			address = rest
		}
		host, port, err := net.SplitHostPort(address)
		if err == nil {
			_, err = strconv.ParseUint(port, 10, 16)
		}
		if err != nil {
			return nil, fmt.Errorf("invalid address %q: expected HOST:PORT", address)
		}
		if host == "" {
			host = "localhost"
		}
		all = append(all, net.JoinHostPort(host, port))
	}
	if len(all) == 0 {
		return nil, errors.New("no address is given: expected HOST:PORT")
	}
	return all, nil
}

// session is a client that waits for brokers.
type session struct {
	*tool
	client   *kgo.Client
	config   ops.ClientConfig
	patience time.Duration // of one question, with all its tries
}

// admin is the session of a tool that only asks and answers.
func (t *tool) admin(line options.Line) (*session, error) {
	p, err := t.readProperties(line, "command-config", "")
	if err != nil {
		return nil, err
	}
	c, err := clientConfig(line, p, "adminclient-1")
	if err != nil {
		return nil, err
	}
	patience := p.millis("default.api.timeout.ms", max(apiTimeout, c.RequestMax))
	if err := t.check(p); err != nil {
		return nil, err
	}
	return t.open(c, patience)
}

// open makes a session. It connects at its first question.
func (t *tool) open(c ops.ClientConfig, patience time.Duration) (*session, error) {
	cl, err := kgo.NewClient(append(c.Options(), kgo.RequestRetries(0), kgo.RequestTimeoutOverhead(min(c.RequestMax, apiTimeout)))...)
	return &session{tool: t, client: cl, config: c, patience: patience}, err
}

func (s *session) close() { s.client.Close() }

// timeoutError ends a question that no broker has answered in time.
type timeoutError struct {
	after time.Duration
	last  error // of the last try that the deadline did not cut short
}

func (e *timeoutError) Error() string { return fmt.Sprintf("timed out after %s: %v", e.after, e.last) }

// retry asks until there is an answer that another try would not change, or the session's patience ends.
func (s *session) retry(ctx context.Context, ask func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	began, told := s.Streams.Clock.Now(), false
	last := errors.New("no answer")
	for ctx.Err() == nil {
		err := ask(ctx)
		if err == nil || isFinal(err) {
			return err
		}
		if ctx.Err() != nil {
			break
		}
		last = err
		if !told && s.Streams.Clock.Since(began) >= ops.Patience {
			s.Talk("waiting for %s, for up to %s: %v", s.config.Target(), s.patience, err)
			told = true
		}
		pause := s.Streams.Clock.NewTimer(retryPause)
		select {
		case <-pause.C():
		case <-ctx.Done():
			pause.Stop()
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return context.Cause(ctx)
	}
	return &timeoutError{after: s.patience, last: last}
}

// isFinal reports a refusal, as against the trouble of a broker that is starting.
func isFinal(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return !code.Retriable
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	alert, ok := errors.AsType[*net.OpError](err)
	return untrusted || ok && alert.Op == "remote error"
}

// punctual returns when the context ends. The client does not while it greets a broker that takes connections and is silent.
type punctual struct{ kmsg.Requestor }

func (p punctual) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	type outcome struct {
		answer kmsg.Response
		err    error
	}
	done := make(chan outcome, 1)
	go func() {
		answer, err := p.Requestor.Request(ctx, q)
		done <- outcome{answer, err}
	}()
	select {
	case o := <-done:
		return o.answer, o.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

var errNoBrokers = errors.New("the cluster has no broker yet")

// metadata asks once, and past the client's cache. No topics are all of them.
func metadata(ctx context.Context, of kmsg.Requestor, topics []kmsg.MetadataRequestTopic) (*kmsg.MetadataResponse, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = topics
	answer, err := q.RequestWith(ctx, punctual{of})
	if err == nil && len(answer.Brokers) == 0 {
		return nil, errNoBrokers
	}
	return answer, err
}

// noTopics makes a request for metadata ask only for the brokers.
var noTopics = []kmsg.MetadataRequestTopic{}

// awaitMetadata is metadata from a cluster that may still be starting.
func (s *session) awaitMetadata(ctx context.Context, topics []kmsg.MetadataRequestTopic) (m *kmsg.MetadataResponse, err error) {
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		m, err = metadata(ctx, s.client, topics)
		return err
	})
	return m, err
}

// refusal is an error in the words of the broker or of Kafka's tool.
type refusal struct {
	cause error
	text  string
}

func (r refusal) Error() string { return r.text }
func (r refusal) Unwrap() error { return r.cause }

// refusalOf is nil for the code of success.
func refusalOf(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	known := kerr.TypedErrorForCode(code)
	if text := display.Deref(message); text != "" {
		return refusal{known, text}
	}
	return refusal{known, known.Description}
}

// exceptions are the classes that scripts look for in what a tool has said.
var exceptions = map[*kerr.Error]string{
	kerr.ClusterAuthorizationFailed: "ClusterAuthorizationException",
	kerr.GroupAuthorizationFailed:   "GroupAuthorizationException",
	kerr.GroupIDNotFound:            "GroupIdNotFoundException",
	kerr.InvalidReplicationFactor:   "InvalidReplicationFactorException",
	kerr.MessageTooLarge:            "RecordTooLargeException",
	kerr.NonEmptyGroup:              "GroupNotEmptyException",
	kerr.SaslAuthenticationFailed:   "SaslAuthenticationException",
	kerr.TopicAlreadyExists:         "TopicExistsException",
	kerr.TopicAuthorizationFailed:   "TopicAuthorizationException",
}

// withException puts the name that Java has for an error before it, where scripts know one.
func withException(err error) error {
	if _, ok := errors.AsType[*timeoutError](err); ok {
		return fmt.Errorf("org.apache.kafka.common.errors.TimeoutException: %w", err)
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok && exceptions[code] != "" {
		return fmt.Errorf("org.apache.kafka.common.errors.%s: %w", exceptions[code], err)
	}
	return err
}
