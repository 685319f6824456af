package ops

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/security/auth"
	"holdfast/internal/serving/admin"
)

// Door is the way to the routes of one member's admin listener, or why there is none.
type Door struct {
	Broker int32
	why    string
	// Via is the broker on whose port for clients the member is asked. Nil: at its admin listener.
	Via *kgo.Broker
	// Older: it runs a version that answers only at its admin listener.
	Older   bool
	Address string // HOST:PORT of that listener
	// encrypted: it speaks TLS.
	encrypted bool
	login     AdminLogin
	// relayed: the member does not answer at its own address, and Via is another broker.
	relayed bool
	// impostor is who else has answered at its address for clients.
	impostor string
	// Cluster is the id that was given at that address; empty: none.
	Cluster string
	// members are who is registered, as it has told when the door was found.
	members []admin.Member
	// unlisted is set for a member that clients are not told of: it is fenced, only a controller, or
	// lacks their listener.
	unlisted *admin.Member
	// took is how long it took the console to find the door open. It waits that much longer for answers there.
	took time.Duration
}

// Patience is how long a page waits for an answer at the door.
func (d Door) Patience() time.Duration { return DoorAnswerMax + d.took }

// URL is that of the member's admin listener.
func (d Door) URL() string {
	if d.encrypted {
		return "https://" + d.Address
	}
	return "http://" + d.Address
}

// IsShut reports whether the member cannot be asked.
func (d Door) IsShut() bool { return d.why != "" }

// The bounds of asking brokers for what Kafka's protocol does not tell. A broker
// that is paused never answers; a command waits for it no longer than this.
const (
	DoorAnswerMax      = 1500 * time.Millisecond
	doorAnswerBytesMax = 64 << 20
	// reportMax is for one that has just answered, and may have to ask another.
	reportMax = 2 * DoorAnswerMax
	// slowDoorMax is for the console's second try. A question that is given up ends its connection, so a broker that
	// needs 2 s would miss every try of 1.5 s.
	slowDoorMax = 3 * DoorAnswerMax
)

// Late is why the console has no answer of a broker that it has not given up on yet.
const Late = "it has not answered in time: it may only be busy"

const StatusRoute = "/v1/status"

// Doors finds the way to each of the brokers. Those that are not Holdfast's are left out.
func (a *Conn) Doors(ctx context.Context, adm *kadm.Client, brokers kadm.BrokerDetails) []Door {
	return doorsWithin(ctx, a, adm, brokers, DoorAnswerMax)
}

// DoorsAgain is Doors for a second try, after which a broker without an answer counts as silent. The console
// has more time for it than a command: no page waits for a frozen broker meanwhile.
func DoorsAgain(ctx context.Context, a *Conn, adm *kadm.Client, brokers kadm.BrokerDetails) []Door {
	limit := DoorAnswerMax
	if a.AdminLogin().forConsole {
		limit = slowDoorMax
	}
	list := doorsWithin(ctx, a, adm, brokers, limit)
	for i := range list {
		if list[i].why == Late {
			list[i].why = healthcheck.Paused
		}
	}
	return list
}

func doorsWithin(ctx context.Context, a *Conn, adm *kadm.Client, brokers kadm.BrokerDetails, limit time.Duration) []Door {
	direct, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	login := a.AdminLogin()
	found := make([]*Door, len(brokers))
	var wg fanout.Group
	for i, b := range brokers {
		wg.Go(func() {
			if login.forConsole {
				found[i] = a.consoleEndpoint(direct, b)
				return
			}
			found[i] = findDoor(direct, adm, a.Client.Broker(int(b.NodeID)), b, a.askedAs(direct, b))
		})
	}
	wg.Wait()
	var list []Door
	for _, d := range found {
		if d != nil {
			d.login = login
			list = append(list, *d)
		}
	}
	a.relayUnanswered(ctx, list, brokers)
	return list
}

// askedAs is the member that a question to a listed broker names. If it named that broker, another one
// at its address would pass the question on, and hide that clients cannot reach it. Only the login with
// the secret needs just that: it goes to a broker of this machine in place of those elsewhere.
func (a *Conn) askedAs(ctx context.Context, b kadm.BrokerDetail) int32 {
	if a.Secret.IsZero() || isHere(ctx, b.Host) && a.listens(Address(b.Host, b.Port)) {
		return AnyBroker
	}
	return b.NodeID
}

// findDoor tries the port for clients, and then looks for the admin listener.
func findDoor(ctx context.Context, adm *kadm.Client, port *kgo.Broker, b kadm.BrokerDetail, member int32) *Door {
	body, why := readViaClientPort(ctx, port, member, StatusRoute)
	switch why {
	case "":
		status, why := statusOf(AnyBroker, body)
		if why == "" && int32(status.Broker) != b.NodeID {
			impostor := fmt.Sprintf("broker %d", status.Broker)
			return &Door{Broker: b.NodeID, why: impostor + " answers at its address", impostor: impostor}
		}
		return &Door{Broker: b.NodeID, Via: port, why: why, Cluster: status.ClusterID, members: status.Members}
	case olderVersion, healthcheck.Paused: // a broker of another make may not know the request at all
		d := listenerOf(ctx, adm, b)
		if d != nil {
			d.Older = why == olderVersion
		}
		return d
	}
	return &Door{Broker: b.NodeID, why: why}
}

// listenerOf asks a broker where its admin listener is: that is the setting admin.listen. It is nil
// for a broker without such a setting.
func listenerOf(ctx context.Context, adm *kadm.Client, b kadm.BrokerDetail) *Door {
	configs, refused := adm.DescribeBrokerConfigs(ctx, b.NodeID) // who does not answer is not in it
	if errors.Is(refused, kerr.ClusterAuthorizationFailed) {
		return &Door{Broker: b.NodeID, why: notAllowed}
	}
	resource, err := configs.On(fmt.Sprint(b.NodeID), nil)
	if err != nil || resource.Err != nil {
		return &Door{Broker: b.NodeID, why: healthcheck.Paused}
	}
	at := slices.IndexFunc(resource.Configs, func(c kadm.Config) bool { return c.Key == "admin.listen" })
	if at < 0 || resource.Configs[at].Value == nil {
		return nil
	}
	listen := *resource.Configs[at].Value
	d := &Door{Broker: b.NodeID, encrypted: strings.HasPrefix(listen, "https://")}
	d.Address, d.why = doorAddress(listen, b.Host, func(host string) bool { return isHere(ctx, host) })
	return d
}

// isFenced is why a member is not asked.
const isFenced = "it is down, or has not caught up"

// WithUnlisted adds a door for every other member that one of the brokers knows. That broker passes
// the questions on.
func WithUnlisted(list []Door) []Door {
	all := slices.Clone(list)
	for _, through := range list {
		for _, m := range through.members {
			if slices.ContainsFunc(all, func(d Door) bool { return d.Broker == int32(m.ID) }) {
				continue
			}
			d := Door{Broker: int32(m.ID), Via: through.Via, unlisted: &m}
			if m.Fenced && !m.Hangs {
				d.why = isFenced
			}
			all = append(all, d)
		}
	}
	return all
}

// doorAddress is where a client reaches an admin listener that is bound to listen,
// of a broker that clients know as host. isHere tells whether that is this machine.
func doorAddress(listen, host string, isHere func(string) bool) (address, why string) {
	listen = strings.TrimPrefix(strings.TrimPrefix(listen, "https://"), "http://")
	bound, port, err := net.SplitHostPort(listen)
	switch {
	case listen == "":
		return "", "it has no admin listener"
	case err != nil || port == "0":
		return "", fmt.Sprintf("admin.listen=%s has no port", listen)
	}
	ip, err := netip.ParseAddr(bound)
	switch {
	case bound == "", err == nil && ip.IsUnspecified():
		return net.JoinHostPort(host, port), ""
	case (err == nil && ip.IsLoopback() || bound == "localhost") && !isHere(host):
		return "", fmt.Sprintf("its admin listener %s can be reached only from its own machine", listen)
	}
	return listen, ""
}

func IsLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// AskDoors asks all doors at once for a path and gives each answer to take, one
// after another: the answer as JSON, or why there is none.
func AskDoors(ctx context.Context, list []Door, path string, take func(d Door, body []byte, why string)) {
	var wg fanout.Group
	var mu sync.Mutex
	for _, d := range list {
		wg.Go(func() {
			body, why := []byte(nil), d.why
			if why == "" {
				body, why = askDoor(ctx, d, path)
			}
			mu.Lock()
			defer mu.Unlock()
			take(d, body, why)
		})
	}
	wg.Wait()
}

func askDoor(ctx context.Context, d Door, path string) (body []byte, why string) {
	if d.Via != nil {
		ctx, cancel := context.WithTimeout(ctx, reportMax+d.took)
		defer cancel()
		return readViaClientPort(ctx, d.Via, d.Broker, path)
	}
	ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
	defer cancel()
	address := d.Address
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, d.URL()+path, nil)
	if err != nil {
		return nil, err.Error()
	}
	resp, err := d.login.Do(req)
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return nil, fmt.Sprintf("the certificate of its admin listener %s is not trusted: %v", address, err)
	}
	if refused, is := errors.AsType[*auth.RefusedError](err); is {
		return nil, "its admin listener " + address + ": " + refused.Error()
	}
	if err != nil {
		return nil, "its admin listener " + address + " does not answer"
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Sprintf("its admin listener %s answers %s%s", address, resp.Status, HintForStatus(resp.StatusCode))
	}
	if body, err = io.ReadAll(io.LimitReader(resp.Body, doorAnswerBytesMax)); err != nil {
		return nil, err.Error()
	}
	return body, ""
}

// BrokerStatuses asks each broker how it is.
func BrokerStatuses(ctx context.Context, list []Door) (all map[int32]admin.BrokerStatus, silent map[int32]string) {
	all, silent = map[int32]admin.BrokerStatus{}, map[int32]string{}
	AskDoors(ctx, list, StatusRoute, func(d Door, body []byte, why string) {
		var s admin.BrokerStatus
		if why == "" {
			s, why = statusOf(d.Broker, body)
		}
		if why != "" {
			silent[d.Broker] = why
			return
		}
		all[d.Broker] = s
	})
	return all, silent
}

// anyBroker, and the numbers below it, stand for whoever is at an address.
const AnyBroker = -1

// statusOf reads the status of a member. At an address on loopback, another one may have answered.
func statusOf(member int32, body []byte) (s admin.BrokerStatus, why string) {
	if json.Unmarshal(body, &s) != nil || len(s.Checks) == 0 {
		return admin.BrokerStatus{}, "its admin listener answers something else"
	}
	if member > AnyBroker && int32(s.Broker) != member {
		return admin.BrokerStatus{}, fmt.Sprintf("broker %d answers in its place", s.Broker)
	}
	return s, ""
}

// ReplicaStatuses asks each broker for its replicas of the topics.
func ReplicaStatuses(ctx context.Context, list []Door, topics []string) (all map[int32][]admin.PartitionStatus, silent map[int32]string) {
	return replicasAt(ctx, list, admin.PartitionsRoute+admin.TopicsQuery(topics))
}

func replicasAt(ctx context.Context, list []Door, path string) (all map[int32][]admin.PartitionStatus, silent map[int32]string) {
	all, silent = map[int32][]admin.PartitionStatus{}, map[int32]string{}
	AskDoors(ctx, list, path, func(d Door, body []byte, why string) {
		var s admin.PartitionStatuses
		if why == "" && json.Unmarshal(body, &s) != nil {
			why = "its admin listener answers something else"
		}
		if why != "" {
			silent[d.Broker] = why
			return
		}
		all[d.Broker] = s.Partitions
	})
	return all, silent
}
