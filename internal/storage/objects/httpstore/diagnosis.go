package httpstore

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
	"unicode"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/storage/objects"
)

// Diagnosis classifies a failed request. It holds the cause, how long to keep retrying, and a message for the
// operator.
type Diagnosis struct {
	Cause objects.Cause
	retry time.Duration
	Text  string
}

// Error returns the message for the operator.
func (v Diagnosis) Error() string { return v.Text }

// IsFinal reports whether the request is not retried.
func (v Diagnosis) IsFinal() bool { return v.retry == 0 }

// Final returns the diagnosis of a failure that is not retried.
func Final(cause objects.Cause, text string) Diagnosis { return Diagnosis{cause, 0, text} }

// Brief returns the diagnosis of a failure that is retried for four seconds. With dialLimit, that allows three
// attempts in ten seconds.
func Brief(cause objects.Cause, text string) Diagnosis {
	return Diagnosis{cause, 4 * time.Second, text}
}

// Long returns the diagnosis of a failure that is retried for 30 seconds.
func Long(cause objects.Cause, text string) Diagnosis {
	return Diagnosis{cause, 30 * time.Second, text}
}

// These diagnoses apply to every kind of store.
var (
	Missing   = Final(objects.Missing, "there is no such object")
	Skewed    = Final(objects.Denied, "the clocks of this machine and of the store differ too much; set them right")
	Throttled = Long(objects.Throttled, "the store is overloaded or limits requests; if that lasts, raise its limits")
	Full      = Final(objects.Full, "the store is full; give it room, raise its quota, or shorten archive.history.ms")
	Altered   = Long(objects.Failed, "the bytes were altered on their way to the store; check the network and its proxies")
	Failing   = Long(objects.Failed, "the store fails; its own log says why, such as a full disk or a quota")

	silent = Long(objects.Hangs, fmt.Sprintf("the store has been silent for %v; check it and the network", silenceLimit))
)

// BadResponse is the error for a response that the service would not send. Its value is the reason.
type BadResponse string

// NoETag is the error for an upload that only a proxy or another web server may have accepted.
const NoETag BadResponse = "it has no ETag to confirm the upload"

// Error returns a sentence with the reason.
func (b BadResponse) Error() string { return "the answer cannot be used, for " + string(b) }

// connError wraps a failure of the network connection to the store.
type connError struct{ error }

func (b connError) Unwrap() error { return b.error }

// Service has the names by which error messages refer to a kind of store and to its settings.
type Service struct {
	Name     string // such as "S3"
	Endpoint string // the setting with the address
	Host     string // all settings that determine the host name
	CAFile   string // the setting with the file of CA certificates
}

// Diagnose classifies the errors that do not depend on the service's error codes. It returns false for any other
// error.
func (s Service) Diagnose(err error) (Diagnosis, bool) {
	if v, is := errors.AsType[Diagnosis](err); is {
		return v, true
	}
	if b, is := errors.AsType[BadResponse](err); is {
		return Brief(objects.Failed, fmt.Sprintf("%v; check that %s is %s's port", b, s.Endpoint, s.Name)), true
	}
	if b, is := errors.AsType[connError](err); is {
		return s.diagnoseConnection(b), true
	}
	return Diagnosis{}, false
}

func (s Service) diagnoseConnection(b connError) Diagnosis {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](b)
	_, plain := errors.AsType[tls.RecordHeaderError](b)
	_, unanswered := errors.AsType[vnet.DialError](b)
	_, unnamed := errors.AsType[*net.DNSError](b)
	switch {
	case untrusted:
		return Final(objects.NoSettings, fmt.Sprintf("%v; name the store's CA in %s, and its host as its certificate does", b, s.CAFile))
	case plain:
		return Final(objects.NoSettings, fmt.Sprintf("the store does not speak TLS; begin %s with http://", s.Endpoint))
	case unnamed:
		return Brief(objects.Unreachable, fmt.Sprintf("%v; check %s", b, s.Host))
	case unanswered:
		return Brief(objects.Unreachable, fmt.Sprintf("%v; check that the store runs, and %s", b, s.Endpoint))
	case errors.Is(b, os.ErrDeadlineExceeded), errors.Is(b, context.DeadlineExceeded): // Azure's login library sets a deadline.
		return silent
	}
	return Brief(objects.Unreachable, fmt.Sprintf("the connection broke: %v; check the store and the network", b))
}

// DiagnoseStatus classifies an error response by its HTTP status alone. The caller handles 401, 403 and 404, whose
// fixes depend on the service.
func (s Service) DiagnoseStatus(status int) Diagnosis {
	switch status {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		return Throttled
	case http.StatusInsufficientStorage:
		return Full
	case http.StatusBadGateway, http.StatusGatewayTimeout, http.StatusRequestTimeout:
		return Brief(objects.Unreachable, "a proxy cannot reach the store; check that it runs")
	case http.StatusRequestEntityTooLarge:
		return Final(objects.Failed, "the object is too large for a proxy; raise its limit on requests")
	}
	switch {
	case status/100 == 3:
		return Final(objects.NoSettings, "the address redirects; put the final one into "+s.Endpoint)
	case status/100 == 5 && status != http.StatusNotImplemented:
		return Failing
	}
	return Final(objects.Failed, fmt.Sprintf("the store refuses the request; check that %s is %s's port", s.Endpoint, s.Name))
}

// Printable truncates a server's text and replaces unprintable characters, so that the text cannot flood a log or
// control a terminal.
func Printable(text string) string {
	return fmt.Sprintf("%.600s", strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text))
}
