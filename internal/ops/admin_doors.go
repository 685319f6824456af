package ops

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/serving/report"
)

// Door is the way to the routes of one member's admin listener, or why there is none.
type Door struct {
	Broker int32
	err    error // err is why the member cannot be asked.
	// Via is the broker on whose port for clients the member is asked. Nil: at its admin listener.
	Via     *kgo.Broker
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
	members []report.Member
	// unlisted is set for a member that clients are not told of: it is fenced, only a controller, or
	// lacks their listener.
	unlisted *report.Member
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
func (d Door) IsShut() bool { return d.err != nil }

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
		if errors.Is(list[i].err, ErrLate) {
			list[i].err = healthcheck.ErrNoAnswer
		}
	}
	return list
}

func doorsWithin(ctx context.Context, a *Conn, adm *kadm.Client, brokers kadm.BrokerDetails, limit time.Duration) []Door {
	if a.Links != nil {
		var addresses []string
		for _, b := range brokers {
			addresses = append(addresses, Address(b.Host, b.Port))
		}
		a.Links.to.AwaitLookups(ctx, addresses...)
	}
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
	if a.Secret.IsZero() || IsHere(ctx, b.Host) && a.listens(Address(b.Host, b.Port)) {
		return AnyBroker
	}
	return b.NodeID
}

// findDoor tries the port for clients, and then looks for the admin listener.
func findDoor(ctx context.Context, adm *kadm.Client, port *kgo.Broker, b kadm.BrokerDetail, member int32) *Door {
	status, err := report.StatusRoute.Read(ctx, memberVia{member, port})
	switch {
	case err == nil && int32(status.Broker) != b.NodeID:
		impostor := fmt.Sprintf("broker %d", status.Broker)
		return &Door{Broker: b.NodeID, err: errors.New(impostor + " answers at its address"), impostor: impostor}
	case err == nil, errors.Is(err, report.ErrMalformed):
		return &Door{Broker: b.NodeID, Via: port, err: err, Cluster: status.ClusterID, members: status.Members}
	case errors.Is(err, ErrOlderVersion), errors.Is(err, healthcheck.ErrNoAnswer): // a broker of another make may not know the request
		return listenerOf(ctx, adm, b)
	}
	return &Door{Broker: b.NodeID, err: err}
}

// listenerOf asks a broker where its admin listener is: that is the setting admin.listen. It is nil
// for a broker without such a setting.
func listenerOf(ctx context.Context, adm *kadm.Client, b kadm.BrokerDetail) *Door {
	configs, refused := adm.DescribeBrokerConfigs(ctx, b.NodeID) // who does not answer is not in it
	if errors.Is(refused, kerr.ClusterAuthorizationFailed) {
		return &Door{Broker: b.NodeID, err: ErrDenied}
	}
	resource, err := configs.On(fmt.Sprint(b.NodeID), nil)
	if err != nil || resource.Err != nil {
		return &Door{Broker: b.NodeID, err: healthcheck.ErrNoAnswer}
	}
	at := slices.IndexFunc(resource.Configs, func(c kadm.Config) bool { return c.Key == "admin.listen" })
	if at < 0 || resource.Configs[at].Value == nil {
		return nil
	}
	listen := *resource.Configs[at].Value
	d := &Door{Broker: b.NodeID, encrypted: strings.HasPrefix(listen, "https://")}
	d.Address, d.err = doorAddress(listen, b.Host, func(host string) bool { return IsHere(ctx, host) })
	return d
}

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
				d.err = errFenced
			}
			all = append(all, d)
		}
	}
	return all
}

// doorAddress is where a client reaches an admin listener that is bound to listen,
// of a broker that clients know as host. isHere tells whether that is this machine.
func doorAddress(listen, host string, isHere func(string) bool) (address string, _ error) {
	listen = strings.TrimPrefix(strings.TrimPrefix(listen, "https://"), "http://")
	bound, port, err := net.SplitHostPort(listen)
	switch {
	case listen == "":
		return "", errors.New("it has no admin listener")
	case err != nil || port == "0":
		return "", fmt.Errorf("admin.listen=%s has no port", listen)
	}
	ip, err := netip.ParseAddr(bound)
	switch {
	case bound == "", err == nil && ip.IsUnspecified():
		return net.JoinHostPort(host, port), nil
	case (err == nil && ip.IsLoopback() || bound == "localhost") && !isHere(host):
		return "", fmt.Errorf("its admin listener %s can be reached only from its own machine", listen)
	}
	return listen, nil
}

func IsLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// anyBroker, and the numbers below it, stand for whoever is at an address.
const AnyBroker = -1
