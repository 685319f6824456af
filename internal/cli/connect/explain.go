package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/vnet"
)

// toldAddress is the address that an error of a connection is about, where it is none of
// those that were given; empty: it is, or may be.
func toldAddress(given []string, err error) string {
	at, err := netip.ParseAddrPort(refusedAddress(err))
	if err != nil {
		return ""
	}
	for _, g := range given {
		host, port, err := net.SplitHostPort(g)
		if ip, noIP := netip.ParseAddr(host); err != nil || port == fmt.Sprint(at.Port()) && (noIP != nil || ip == at.Addr()) {
			return ""
		}
	}
	return at.String()
}

// refusedAddress is the address that an error of a connection is about, or empty.
func refusedAddress(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Addr != nil {
		return op.Addr.String()
	}
	return ""
}

// ErrHTTP: an address is one of HTTP.
var ErrHTTP = errors.New("speaks HTTP, not Kafka's protocol")

// ErrRefused says that nothing listens at an address that was given.
var ErrRefused = errors.New("connection refused")

// Explain turns an error of the client into a cause and a fix.
func Explain(brokers []string, err error) error {
	if err == nil {
		return nil
	}
	var already *failure.Failure
	if errors.As(err, &already) {
		return err
	}
	where := strings.Join(brokers, ",")
	var dns *net.DNSError
	var code *kerr.Error
	switch {
	case errors.As(err, &code):
		return explainCode(err, code)
	case vnet.IsRefused(err) && toldAddress(brokers, err) != "":
		return failure.WithFix(fmt.Errorf("cannot connect to %s, where a broker tells clients to connect: connection refused", toldAddress(brokers, err)),
			"That broker is down, or its advertised.listeners is wrong: it must be an address that clients can reach.")
	case vnet.IsRefused(err):
		if at := refusedAddress(err); at != "" && len(brokers) > 1 {
			where = at
		}
		return failure.WithFix(fmt.Errorf("cannot connect to %s: %w", where, ErrRefused),
			"Is a broker running there? `holdfast dev` starts one on this machine; -b HOST:PORT or HOLDFAST_BROKERS selects another.")
	case errors.As(err, &dns) && dns.IsTimeout:
		return failure.WithFix(fmt.Errorf("cannot connect to %s: the DNS lookup of %q timed out", where, dns.Name),
			"Check this machine's DNS servers, and the network to them.")
	case errors.As(err, &dns):
		return failure.WithFix(fmt.Errorf("cannot connect to %s: the name %q cannot be resolved", where, dns.Name),
			"If you did not enter that name, a broker sent it: set its advertised.listeners to a name that clients can resolve.")
	case errors.Is(err, ErrHTTP), strings.Contains(err.Error(), "an HTTP response"):
		return failure.WithFix(fmt.Errorf("%s %w", where, ErrHTTP),
			"Is that the broker's admin listener (--admin-listen)? -b needs an address from its --listeners.")
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		fix := "Check the address and firewalls. A broker that is still starting answers a little later."
		if len(brokers) == 1 {
			fix += "\nOne that is frozen never answers. Name a second broker of the cluster, too: -b HOST:PORT,HOST:PORT."
		}
		return failure.WithFix(fmt.Errorf("no answer from %s in time", where), "%s", fix)
	case errors.Is(err, io.EOF), vnet.IsReset(err):
		return failure.WithFix(fmt.Errorf("%s closed the connection without an answer: %w", where, err),
			"A broker does this while it waits for the rest of its cluster: its log and its admin listener (HOLDFAST_ADMIN=HOST:PORT) "+
				"say what it waits for. So does a listener that expects TLS or another protocol, and a broker at max.connections: "+
				"on its machine, `holdfast cluster connections` and `holdfast cluster config set --delete max.connections` "+
				"get in with the broker's secret, "+
				"if that is in /etc/holdfast/broker.secret or HOLDFAST_BROKER_SECRET_FILE names its file.")
	}
	return err
}

// explainConnected is Explain for a command that has already reached the cluster. If a broker has then closed a
// connection, the error names only that broker, and none of the other bootstrap addresses.
func explainConnected(brokers []string, err error) error {
	if at := refusedAddress(err); at != "" && (errors.Is(err, io.EOF) || vnet.IsReset(err)) {
		brokers = []string{at}
	}
	return Explain(brokers, err)
}

// explainCode adds advice to an error code of the protocol.
func explainCode(err error, code *kerr.Error) error {
	fixes := map[*kerr.Error]string{
		kerr.UnknownTopicOrPartition: "`holdfast topic list` shows what exists, " +
			"and `holdfast topic list --deleted` what can come back;\n" +
			"`holdfast topic create NAME` creates a topic.",
		kerr.InvalidTopicException: "Topics have names of up to 249 letters, digits, '.', '_' and '-'. " +
			"Only brokers write to internal ones, such as __cluster_metadata and __schemas.",
		kerr.TopicAlreadyExists:       "`holdfast topic create --if-not-exists` accepts a topic that exists.",
		kerr.NotEnoughReplicas:        "Fewer replicas are in sync than min.insync.replicas requires, or the disk is full; `holdfast topic describe NAME` shows the in-sync set.",
		kerr.MessageTooLarge:          "The topic's max.message.bytes limits the size of a batch; `holdfast topic alter NAME --set max.message.bytes=...` raises it.",
		kerr.RequestTimedOut:          "Perhaps too few controllers are running, or this broker is cut off; see `holdfast cluster health`.",
		kerr.InvalidReplicationFactor: "A topic cannot have more replicas than there are brokers; `holdfast cluster info` shows them.",
		kerr.TransactionalIDNotFound:  "`holdfast txn list --all` shows what exists.",
		kerr.GroupIDNotFound:          "`holdfast group list` shows what exists.",
		kerr.NonEmptyGroup:            "Stop its consumers first; `holdfast group describe GROUP` shows them.",
		kerr.UnknownMemberID:          "The group has members; stop its consumers first.",
		kerr.GroupSubscribedToTopic:   "Members of the group read that topic; stop its consumers first.",
		kerr.OffsetOutOfRange:         "`holdfast topic describe NAME` shows the first and last offset of each partition.",

		kerr.InconsistentGroupProtocol: "`holdfast group describe GROUP` shows its protocol; " +
			"`holdfast consume --share-group GROUP` reads as a share group.",
	}
	if code == kerr.InvalidTopicException && !strings.Contains(err.Error(), code.Description) {
		return err // the broker said what is wrong with the name
	}
	return failure.WithFix(err, "%s", fixes[code])
}
