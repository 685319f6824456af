package ops

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/clock"
)

// Spoken is what an address answers to a first question.
type Spoken uint8

const (
	SpokenNothing Spoken = iota // nobody listens, or says anything
	SpokenKafka
	SpokenHTTP
	SpokenRefusal // one side does not accept the other's TLS
)

// ProbeMax is how long a first question waits for its answer.
const ProbeMax = time.Second

// Probe asks an address for its API versions. A broker is never sent anything but its own
// protocol.
func Probe(address string, s Secured) Spoken {
	ctx, cancel := context.WithTimeout(context.Background(), ProbeMax)
	defer cancel()
	conn, err := s.Dial(ctx, "tcp", address)
	if isTLSRefusal(err) {
		return SpokenRefusal
	}
	if err != nil {
		return SpokenNothing
	}
	defer conn.Close()
	if err := conn.SetDeadline(clock.Real{}.Now().Add(ProbeMax)); err != nil {
		return SpokenNothing
	}
	answer, web := Converse(conn, kmsg.NewPtrApiVersionsRequest())
	switch {
	case web:
		return SpokenHTTP
	case answer != nil:
		return SpokenKafka
	}
	if _, err := conn.Read(make([]byte, 1)); isTLSRefusal(err) { // of the client's certificate: that comes late
		return SpokenRefusal
	}
	return SpokenNothing
}

// isTLSRefusal reports whether TLS has failed although both sides spoke.
func isTLSRefusal(err error) bool {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, plain := errors.AsType[tls.RecordHeaderError](err)
	alert, ok := errors.AsType[*net.OpError](err)
	return untrusted || plain || ok && alert.Op == "remote error"
}

// Converse sends a request in a version without a flexible header and returns its answer;
// nil: there was none. http reports an answer of a web server.
func Converse(conn net.Conn, q kmsg.Request) (answer kmsg.Response, http bool) {
	const answerMaxBytes = 1 << 20
	id := "holdfast\r\n\r\n" // to a web server, this ends a bad request
	format := kmsg.NewRequestFormatter(kmsg.FormatterClientID(id))
	if _, err := conn.Write(format.AppendRequest(nil, q, 1)); err != nil {
		return nil, false
	}
	head := make([]byte, 8)
	if _, err := io.ReadFull(conn, head); err != nil {
		return nil, false
	}
	size := binary.BigEndian.Uint32(head)
	if string(head[:5]) == "HTTP/" {
		return nil, true
	}
	if binary.BigEndian.Uint32(head[4:]) != 1 || size < 4 || size > answerMaxBytes {
		return nil, false
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, false
	}
	answer = q.ResponseKind()
	if answer.ReadFrom(body) != nil {
		return nil, false
	}
	return answer, false
}

// MetadataOf asks exactly one broker for metadata; of all topics where they are nil.
func MetadataOf(ctx context.Context, s Secured, address string, topics []kmsg.MetadataRequestTopic) (*kmsg.MetadataResponse, error) {
	cl, err := kgo.NewClient(append(s.options(), kgo.SeedBrokers(address), kgo.RequestRetries(0), kgo.DisableClientMetrics())...)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	r := kmsg.NewPtrMetadataRequest()
	r.Topics = topics
	got, err := cl.SeedBrokers()[0].Request(ctx, r)
	if err != nil {
		return nil, err
	}
	return got.(*kmsg.MetadataResponse), nil
}

func Listens(address string) bool { return Secured{}.listens(address) }

func (s Secured) listens(address string) bool {
	conn, err := s.dialNetwork(context.Background(), "tcp", address)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

func Address(host string, port int32) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}
