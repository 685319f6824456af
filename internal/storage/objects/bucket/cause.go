package bucket

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
	"unicode"

	"github.com/aws/smithy-go"

	"holdfast/internal/storage/objects"
)

// diagnosis classifies a failed S3 request. It holds the cause, how long to keep retrying, and a message for the
// operator.
type diagnosis struct {
	cause objects.Cause
	retry time.Duration
	text  string
}

func (v diagnosis) Error() string { return v.text }

// badResponse returns the diagnosis for a response that an S3 server would not send.
func badResponse(why string) diagnosis {
	return diagnosis{objects.Failed, briefly, "the answer cannot be used, for " + why + "; check that archive.s3.endpoint is S3's port"}
}

// connError wraps a failure of the network connection to the store.
type connError struct{ error }

func (b connError) Unwrap() error { return b.error }

var (
	noBucket     = diagnosis{objects.NoStore, never, "the bucket does not exist; create it, or correct archive.url"}
	noRegion     = diagnosis{objects.NoSettings, never, "the bucket is in another region; correct archive.s3.region"}
	wrongKey     = diagnosis{objects.Denied, never, "the store does not know the access key; correct it"}
	noToken      = diagnosis{objects.Denied, never, "the session token is wrong or has expired; renew the keys"}
	accessDenied = diagnosis{objects.Denied, never, "access is denied; check the keys, and allow them s3:PutObject, s3:GetObject, " +
		"s3:DeleteObject and s3:ListBucket"}
	wrongSecret = diagnosis{objects.Denied, never, "the secret is not that of the access key, or a proxy alters requests; correct it"}
	skewed      = diagnosis{objects.Denied, never, "the clocks of this machine and of the store differ too much; set them right"}
	noKMSKey    = diagnosis{objects.Denied, never, "the KMS key cannot be used; check archive.s3.kms.key.id, that the key is enabled, " +
		"and that it allows kms:GenerateDataKey and kms:Decrypt"}
	declined  = diagnosis{objects.Failed, never, "the store refuses the request; check that archive.s3.endpoint is S3's port"}
	throttled = diagnosis{objects.Throttled, long, "the store is overloaded or limits requests; if that lasts, raise its limits"}
	full      = diagnosis{objects.Full, never, "the store is full; give it room, raise its quota, or shorten archive.history.ms"}
	altered   = diagnosis{objects.Failed, long, "the bytes were altered on their way to the store; check the network and its proxies"}
	failing   = diagnosis{objects.Failed, long, "the store fails; its own log says why, such as a full disk or a quota"}
)

// byCode maps S3 error codes to diagnoses. The codes are Amazon's, unless a comment or the code names another
// server.
var byCode = map[string]diagnosis{
	"NoSuchKey":         {objects.Missing, never, "there is no such object"},
	"NoSuchBucket":      noBucket,
	"InvalidBucketName": {objects.NoSettings, never, "that is no name of a bucket; correct archive.url"},

	"PermanentRedirect":                  noRegion,
	"AuthorizationHeaderMalformed":       noRegion,
	"IllegalLocationConstraintException": noRegion,
	"InvalidRegion":                      noRegion, // sent by MinIO
	"TemporaryRedirect":                  {objects.Unreachable, long, "the bucket is too new for this address; set archive.s3.region"},

	"InvalidAccessKeyId":    wrongKey,
	"SignatureDoesNotMatch": wrongSecret,
	"ExpiredToken":          noToken,
	"InvalidToken":          noToken,
	"TokenRefreshRequired":  noToken,
	"RequestTimeTooSkewed":  skewed,
	"InvalidObjectState": {objects.Denied, never, "the object was moved to a class such as Glacier; restore it there, " +
		"and remove the bucket's lifecycle rule"},

	"SlowDown":                throttled,
	"RequestLimitExceeded":    throttled,
	"KMS.ThrottlingException": throttled,
	"RequestTimeout":          {objects.Unreachable, long, "the request came too slowly for the store; check the network"},
	"OperationAborted":        failing,

	"BadDigest":                 altered,
	"IncompleteBody":            altered,
	"XAmzContentSHA256Mismatch": altered,
	"InvalidDigest":             altered,

	"XMinioStorageFull":              full,
	"XMinioAdminBucketQuotaExceeded": full,
	"QuotaExceeded":                  full, // sent by Ceph
	"InsufficientCapacity":           full, // sent by Ceph
}

// byMessage diagnoses an error by its message text, for servers that use one error code for several causes.
var byMessage = []struct {
	words string
	diagnosis
}{
	{"quota is reached", full},
	{"invalid signature", wrongSecret},
	{"no such key: ", wrongKey},
	{"date is too old", skewed},
	{"perform: kms:", noKMSKey},
}

func diagnose(err error) diagnosis {
	if v, is := errors.AsType[diagnosis](err); is {
		return v
	}
	if r, is := errors.AsType[*errorResponse](err); is {
		v := r.diagnose()
		if v == noRegion && r.Region != "" {
			v.text = fmt.Sprintf("the bucket is in another region; set archive.s3.region=%s", r.Region)
		}
		v.text += " (" + r.Error() + ")"
		return v
	}
	if b, is := errors.AsType[connError](err); is {
		return b.diagnose()
	}
	if _, is := errors.AsType[*smithy.DeserializationError](err); is {
		return badResponse("it is not S3's XML")
	}
	return diagnosis{objects.NoSettings, never, fmt.Sprintf("no request can be made of the settings archive.s3.*: %v", err)}
}

func (r *errorResponse) diagnose() diagnosis {
	if v, is := byCode[r.Code]; is {
		return v
	}
	// the prefixes that Amazon and MinIO use for KMS errors
	if r.status/100 == 4 && (strings.HasPrefix(r.Code, "KMS.") || strings.HasPrefix(r.Code, "kms:")) {
		return noKMSKey
	}
	for _, m := range byMessage {
		if r.status/100 == 4 && strings.Contains(strings.ToLower(r.Message), m.words) {
			return m.diagnosis
		}
	}
	switch r.status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return accessDenied
	// a 404 without NoSuchKey may come from any web server, and does not prove that an object is missing
	case http.StatusNotFound:
		return diagnosis{objects.NoStore, never, "the address has no such bucket; check archive.s3.endpoint and archive.s3.addressing"}
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		return throttled
	case http.StatusInsufficientStorage:
		return full
	case http.StatusBadGateway, http.StatusGatewayTimeout, http.StatusRequestTimeout:
		return diagnosis{objects.Unreachable, briefly, "a proxy cannot reach the store; check that it runs"}
	case http.StatusRequestEntityTooLarge:
		return diagnosis{objects.Failed, never, "the object is too large for a proxy; raise its limit on requests"}
	}
	switch {
	case r.status/100 == 3 && r.Region != "":
		return noRegion
	case r.status/100 == 3:
		return diagnosis{objects.NoSettings, never, "the address redirects; put the final one into archive.s3.endpoint"}
	case r.status/100 == 5 && r.status != http.StatusNotImplemented:
		return failing
	}
	return declined
}

func (b connError) diagnose() diagnosis {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](b)
	_, plain := errors.AsType[tls.RecordHeaderError](b)
	_, unanswered := errors.AsType[dialError](b)
	_, unnamed := errors.AsType[*net.DNSError](b)
	switch {
	case untrusted:
		return diagnosis{objects.NoSettings, never, fmt.Sprintf("%v; name the store's CA in archive.s3.ca.file, and its host as "+
			"its certificate does", b)}
	case plain:
		return diagnosis{objects.NoSettings, never, "the store does not speak TLS; begin archive.s3.endpoint with http://"}
	case unnamed:
		return diagnosis{objects.Unreachable, briefly, fmt.Sprintf("%v; check archive.s3.endpoint, .region and .addressing", b)}
	case unanswered:
		return diagnosis{objects.Unreachable, briefly, fmt.Sprintf("%v; check that the store runs, and archive.s3.endpoint", b)}
	case errors.Is(b, os.ErrDeadlineExceeded):
		return diagnosis{objects.Hangs, long, fmt.Sprintf("the store has been silent for %v; check it and the network", silenceLimit)}
	}
	return diagnosis{objects.Unreachable, briefly, fmt.Sprintf("the connection broke: %v; check the store and the network", b)}
}

// errorResponse is an HTTP response with a status other than 2xx, and the S3 error that its body contains.
type errorResponse struct {
	status                int
	Code, Message, Region string
}

func (r *errorResponse) Error() string {
	text := fmt.Sprint(r.status, " ", cmp.Or(r.Code, http.StatusText(r.status)))
	if r.Message != "" {
		text += ": " + r.Message
	}
	return text
}

// printable truncates a server's text and replaces unprintable characters, so that the text cannot flood a log or
// control a terminal.
func printable(text string) string {
	return fmt.Sprintf("%.600s", strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text))
}
