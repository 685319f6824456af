package cli_test

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/config"
	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/overview"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/sizetest"
)

// brokerScene is a fake cluster of the voters 0, 1 and 2, with one partition that broker 0 leads. Its fields describe broker 1.
type brokerScene struct {
	// address is what the advertised address leads to: "itself", "broker 2", "nothing", "silence", "a balancer" or "no name".
	address string
	fenced  bool
	reports bool // reports is true if a request that names the broker gets its report.
}

// start starts the brokers, and returns the address of broker 0.
func (x brokerScene) start(t *testing.T) string {
	t.Helper()
	var brokers [3]statusCluster
	var addresses []string
	for id := range brokers {
		s := &brokers[id]
		s.topics = []kmsg.MetadataResponseTopic{topicOf("t", replicated(0, 0, 1, 2))}
		for voter := range int32(3) {
			s.voters = append(s.voters, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: voter, LogEndOffset: 9})
		}
		s.onPort = func(q *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) {
			x.answer(kafka.BrokerID(id), q, out)
		}
		addresses = append(addresses, s.start(t))
	}
	addresses[1] = x.advertised(t, addresses)
	for i := range brokers {
		for id, address := range addresses {
			host, port := hostPort(t, address)
			b := kmsg.DescribeClusterResponseBroker{NodeID: int32(id), Host: host, Port: port, IsFenced: id == 1 && x.fenced}
			brokers[i].registered = append(brokers[i].registered, b)
			if !b.IsFenced {
				brokers[i].listed = append(brokers[i].listed, kmsg.MetadataResponseBroker{NodeID: b.NodeID, Host: host, Port: port})
			}
		}
	}
	return addresses[0]
}

func (x brokerScene) advertised(t *testing.T, addresses []string) string {
	t.Helper()
	switch x.address {
	case "itself":
		return addresses[1]
	case "broker 2":
		return addresses[2]
	case "no name":
		return "no..name:9092" // The lookup fails without a query, because the name is malformed.
	case "nothing":
		return freeAddress()
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	if x.address == "a balancer" {
		go func() { _, _ = emptyBalancer{l}.Accept() }()
	}
	return l.Addr().String()
}

// answer responds to a request for a report that has reached the broker `self`.
func (x brokerScene) answer(self kafka.BrokerID, q *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) {
	route, member := "", self
	q.UnknownTags.Each(func(tag uint32, value []byte) {
		r := &kbin.Reader{Src: value}
		if tag == wire.RouteTag {
			route = r.CompactString()
		} else if id := r.Int32(); id >= 0 {
			member = kafka.BrokerID(id)
		}
	})
	if member == 1 && !x.reports {
		out.ErrorCode, out.ErrorMessage = kerr.RequestTimedOut.Code, new("too late")
		return
	}
	all := []kafka.BrokerID{0, 1, 2}
	status := report.BrokerStatus{Broker: member, ClusterID: "cluster", Ready: true, Quorum: report.QuorumStatus{Voters: all},
		Checks: []report.CheckStatus{{Name: "serving", OK: true}}}
	if x.fenced && x.address == "itself" {
		status.BrokerLinks = []reach.Link{{From: member, To: 1, State: reach.Healthy}}
	}
	var answer any = status
	if strings.HasPrefix(route, report.PartitionsRoute.Path) {
		answer = report.PartitionStatuses{Partitions: []report.PartitionStatus{
			{Topic: "t", Leading: member == 0, Replicas: all, ISR: all, MinISR: 2}}}
	}
	body, _ := json.Marshal(answer) // Plain structs always marshal.
	out.UnknownTags.Set(wire.ReportTag, kbin.AppendCompactBytes(nil, body))
}

// openHost is the host of a console that admits everybody, and connects to fake brokers.
type openHost struct {
	admin.Host
	address string
}

func (h openHost) Entry() admin.Entry {
	return admin.Entry{Cluster: "cluster", Address: h.address, Open: true}
}

func (openHost) Allows(access.Request) bool { return true }

func (openHost) Dial(ctx context.Context, address string, _ admin.User, _ netip.AddrPort) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// overviewOf returns the text of the console's first page, once that shows the health of the cluster at `address`.
func overviewOf(t *testing.T, address string) (text string) {
	t.Helper()
	settings := config.Default()
	settings.AdminConsole = "all"
	c := console.New(console.Options{Host: openHost{address: address}, Config: settings, Env: env.NewReal(),
		Log: slog.New(slog.DiscardHandler), PageSets: []console.PageSet{overview.Pages()}})
	defer c.Close()
	polling.Backoff(forever).Until(t, "the console shows the health", func() bool {
		page := httptest.NewRecorder()
		c.ServeHTTP(page, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/", nil))
		text = consoletest.Response{Body: page.Body.String()}.Text()
		if page.Code == http.StatusForbidden || page.Code == http.StatusSeeOther {
			t.Fatalf("the console answers %d, want it to admit everybody: %s", page.Code, text)
		}
		return strings.Contains(text, "Brokers up")
	})
	return text
}

func TestBrokerStates_AllFrontEndsAgree(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	const (
		yes, no, notKnown = 0, 10, 11
		allUp             = "Brokers up 3 of 3"
		down              = "is down: nothing answers there"
		unresponsive      = "accepts connections but does not answer"
		unresolved        = "but the DNS lookup of that name fails here"
		taken             = "but broker 2 answers there"
		unreported        = "has not reported its state: its report failed"
	)
	for name, x := range map[string]struct {
		scene brokerScene
		// line is part of health's line. The doctor and can-stop repeat it if the broker's status is missing.
		line string
		// word is the word for the state, and advice is what the doctor and can-stop advise for a broker that is out.
		word, advice string
		canStop      int
		// console is set where the console sees something else, because it does not use the address for clients.
		console string
	}{
		"serving":       {brokerScene{"itself", false, true}, "healthy", "", "", yes, allUp},
		"refusing":      {brokerScene{"a balancer", false, true}, "answers the other brokers, but not this client", "", "", yes, allUp},
		"unreachable":   {brokerScene{"nothing", false, true}, "The broker is running: check its advertised", "", "", yes, allUp},
		"wrong address": {brokerScene{"broker 2", false, true}, taken, "not at its address", "", notKnown, allUp},
		"unresolved":    {brokerScene{"no name", false, false}, unresolved, "unresolved", "", notKnown, ""},
		"unknown":       {brokerScene{"itself", false, false}, unreported, "", "", notKnown, ""},
		"fenced":        {brokerScene{"itself", true, false}, "is running, but fenced", "fenced", "read the log of", no, "is fenced"},
		"unresponsive":  {brokerScene{"silence", true, false}, unresponsive, "unresponsive", "restart", no, ""},
		"down":          {brokerScene{"nothing", true, false}, down, "down", "start", no, ""},
		"fenced, no name": {brokerScene{"no name", true, false}, "is fenced, and the DNS lookup of that name fails", "unresolved",
			"check the DNS, and whether the process of", no, ""},
		"down, and taken": {brokerScene{"broker 2", true, false}, "broker 2 answers at its address", "down", "start", no,
			"Brokers up 2 of 3"},
		"down, in an ISR": {brokerScene{"nothing", false, false}, down, "down", "start", no, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			address := x.scene.start(t)
			wants := map[string][]string{"cluster health": {x.line}, "doctor": nil, "cluster can-stop 2": nil,
				"topic describe t -O json": nil}
			if x.word != "" {
				wants["topic describe t -O json"] = []string{"the broker is " + x.word}
			}
			if x.advice != "" {
				wants["doctor"] = []string{"broker 1 is " + x.word, " " + x.advice + " broker 1"}
				wants["cluster can-stop 2"] = []string{"to do: " + x.advice + " broker 1"}
			} else if x.canStop == notKnown {
				wants["doctor"], wants["cluster can-stop 2"] = []string{x.line}, []string{x.line}
			}
			said := map[string]string{"the console": overviewOf(t, address)}
			for line := range wants {
				r := hf(t, "", append(strings.Fields(line), "-b", address)...)
				said[line] = r.out + r.err
				if line == "cluster can-stop 2" && r.code != x.canStop {
					t.Errorf("can-stop exits with %d, want %d:\n%s", r.code, x.canStop, said[line])
				}
			}
			wants["the console"] = []string{cmp.Or(x.console, x.line)}
			for frontEnd, text := range said {
				for _, want := range wants[frontEnd] {
					if !strings.Contains(text, want) {
						t.Errorf("%s says\n%s\nwant %q", frontEnd, text, want)
					}
				}
				if x.word != "down" && callsDown.MatchString(text) {
					t.Errorf("%s says\n%s\nwant no broker to be called down, or to be started", frontEnd, text)
				}
			}
		})
	}
}

func TestBrokerStates_NoNameResolves(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	c := statusCluster{listed: []kmsg.MetadataResponseBroker{{Host: "no..name", Port: 9092}}}
	c.topics = []kmsg.MetadataResponseTopic{topicOf("t", replicated(0, 0))}
	address := c.start(t)
	otherCauses := regexp.MustCompile(`no controller leads|ask again|DESCRIBE_CONFIGS|not all groups`)
	for _, line := range []string{"cluster can-stop 0", "doctor"} {
		r := hf(t, "", append(strings.Fields(line), "-b", address)...)
		if r.code == 0 || !strings.Contains(r.out, "the DNS lookup of that name fails here") || otherCauses.MatchString(r.out) {
			t.Errorf("%s exits with %d, and says\n%s\nwant a failure with the DNS as its only cause", line, r.code, r.out)
		}
	}
}

var callsDown = regexp.MustCompile(`(broker|leader|[0-9)]) (is|are) down|\bstart brokers? \d`)
