package ops

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops/fanout"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// markImpostors notes where another broker answers at a broker's advertised address. A login with the broker secret needs
// this, because it asks all brokers through the local one. An address that gives no answer is left as it is.
func (a *Conn) markImpostors(ctx context.Context, endpoints []Door, m kadm.Metadata) {
	if a.Secret.IsZero() {
		return
	}
	fanout.Each(len(endpoints), len(endpoints), func(i int) {
		d := &endpoints[i]
		at := slices.IndexFunc(m.Brokers, func(b kadm.BrokerDetail) bool { return b.NodeID == d.Broker })
		if at < 0 || d.IsShut() {
			return
		}
		d.impostor = a.impostorAt(ctx, Address(m.Brokers[at].Host, m.Brokers[at].Port), d.Broker)
	})
}

// impostorAt names the other broker that answers at the address of broker `id`, or returns "".
func (a *Conn) impostorAt(ctx context.Context, address string, id int32) string {
	if who, hasAnswered := a.whoAnswers(ctx, address); hasAnswered && who != id {
		return fmt.Sprintf("broker %d", who)
	}
	return ""
}

// whoAnswers returns the id that the broker at an address claims. It sends only the first message of the handshake between
// brokers, which every listener answers without a login, and which has nothing that is derived from the secret.
func (a *Conn) whoAnswers(ctx context.Context, address string) (id int32, hasAnswered bool) {
	const noBrokersID, responseBytesMax = math.MaxInt32, 16 << 10
	ctx, cancel := context.WithTimeout(ctx, ProbeMax)
	defer cancel()
	conn, err := a.secured().dialNetwork(ctx, "tcp", address)
	if err != nil {
		return 0, false
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	header := wire.RequestHeader{Key: wire.KeyBrokerHello, ClientID: new("holdfast")}
	hello := wire.BrokerHelloRequest{BrokerID: noBrokersID, Nonce: make([]byte, len(auth.Nonce{})), Probe: true, TLS: true}
	if _, err := conn.Write(wire.AppendRequestFrame(nil, header, &hello)); err != nil {
		return 0, false
	}
	response := wire.NewBrokerHelloResponse()
	body, err := wire.ReadResponseBody(conn, wire.KeyBrokerHello, 0, responseBytesMax)
	if err != nil || response.Decode(body, 0) != nil {
		return 0, false
	}
	return response.BrokerID, response.ErrorCode == 0
}
