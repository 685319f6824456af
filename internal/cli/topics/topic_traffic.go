package topics

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/serving/report"
)

// traffic is what a topic weighs and how it is written to. Pointers are nil
// where nobody could tell.
type traffic struct {
	Bytes   *int64        `json:"bytes,omitempty"` // on disk, of all replicas
	Rate    *float64      `json:"records_per_second,omitempty"`
	Over    float64       `json:"rate_seconds,omitempty"` // the time that Rate is of
	Weak    *weakRequests `json:"weak_acks,omitempty"`
	WeakWhy string        `json:"weak_acks_unknown,omitempty"` // why Weak is not known, or lacks a broker
	// StoredBytes is the size of a tiered topic in the store.
	IsTiered    bool   `json:"tiered,omitempty"`
	StoredBytes *int64 `json:"stored_bytes,omitempty"`
}

// recentWrites is the time that a rate is of when none is measured.
const recentWrites = time.Minute

// rateOf is the write rate since the offsets in recent, of the partitions whose ends
// are known. It costs no waiting.
func (t *DescribedTopic) rateOf(recent kadm.ListedOffsets) {
	var written int64
	known := false
	for _, p := range t.Partitions {
		if since, ok := recent.Lookup(t.Topic, p.Partition); ok && since.Err == nil && since.Offset >= 0 && p.End >= 0 {
			written, known = written+max(p.End-since.Offset, 0), true
		}
	}
	if known {
		rate := float64(written) / recentWrites.Seconds()
		t.Rate, t.Over = &rate, recentWrites.Seconds()
	}
}

// weakRequests counts the batches since the broker's start that asked
// for less than acks=all.
type weakRequests struct {
	Zero    int64        `json:"acks_0"`
	One     int64        `json:"acks_1"`
	Clients []weakClient `json:"clients,omitempty"`
}

// weakClient is one client id that asked for less than acks=all.
type weakClient struct {
	ClientID string `json:"client_id"`
	Acks     string `json:"acks"`
	Batches  int64  `json:"batches"`
}

// Sizes asks the brokers how many bytes each topic takes. What is not answered
// stays unknown, and the error says why.
func Sizes(ctx context.Context, adm *kadm.Client, list []DescribedTopic) error {
	set := kadm.TopicsSet{}
	for _, t := range list {
		for _, p := range t.Partitions {
			set.Add(t.Topic, p.Partition)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, scaledTimeout(ops.DoorAnswerMax, partitionsOf(list)))
	defer cancel()
	dirs, err := adm.DescribeAllLogDirs(ctx, set)
	dirs.Each(func(d kadm.DescribedLogDir) {
		for i := range list {
			list[i].addSizes(d)
		}
	})
	return err
}

// addSizes counts the replicas in one directory. A partition has the size of its leader's, if that is told.
func (t *DescribedTopic) addSizes(d kadm.DescribedLogDir) {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		replica, here := d.Topics[t.Topic][p.Partition]
		if !here {
			continue
		}
		if t.Bytes == nil {
			t.Bytes = new(int64)
		}
		*t.Bytes += replica.Size
		if p.Bytes == nil || d.Broker == p.Leader {
			p.Bytes = new(replica.Size)
		}
	}
}

// rates looks at the ends of the partitions twice.
func (a *App) rates(ctx context.Context, adm *kadm.Client, list []DescribedTopic, over time.Duration) error {
	if over <= 0 {
		return nil
	}
	names := namesOf(list)
	first, err := adm.ListEndOffsets(ctx, names...)
	if err != nil {
		return err
	}
	began := a.Streams.Clock.Now()
	timer := a.Streams.Clock.NewTimer(over)
	defer timer.Stop()
	select {
	case <-timer.C():
	case <-ctx.Done():
		return ctx.Err()
	}
	second, err := adm.ListEndOffsets(ctx, names...)
	if err != nil {
		return err
	}
	took := a.Streams.Clock.Since(began).Seconds()
	for i := range list {
		var more int64
		for n, end := range second[list[i].Topic] {
			if before, ok := first.Lookup(list[i].Topic, n); ok && before.Err == nil && end.Err == nil {
				more += end.Offset - before.Offset
			}
		}
		rate := float64(more) / took
		list[i].Rate, list[i].Over = &rate, took
	}
	return nil
}

// weakAcks asks brokers who writes with less than acks=all: each counts what came to it. Those that do not tell
// on the port for clients do at their admin listeners. The error is of one that has just answered on that port.
func (a *App) weakAcks(ctx context.Context, open []ops.Door, admins []string, list []DescribedTopic) (missed error) {
	open = slices.DeleteFunc(slices.Clone(open), func(d ops.Door) bool { return d.Via == nil })
	if len(open)+len(admins) == 0 {
		for i := range list {
			list[i].WeakWhy = "use --admin HOST:PORT with the broker's admin listener, which counts them (holdfast_partition_weak_acks_total)"
		}
		return nil
	}
	asked := map[string]bool{} // brokers: one may be named under two addresses
	add := func(broker string, counts map[string]weakRequests, err error) {
		if err == nil && asked[broker] {
			return
		}
		asked[broker] = err == nil
		for i := range list {
			if err != nil {
				list[i].WeakWhy = and(list[i].WeakWhy, err.Error())
				continue
			}
			w := counts[list[i].Topic]
			if sum := list[i].Weak; sum != nil {
				w.Zero, w.One, w.Clients = w.Zero+sum.Zero, w.One+sum.One, addClients(w.Clients, sum.Clients)
			}
			list[i].Weak = &w
		}
	}
	route := report.WeakAcksRoute.With(report.TopicsQuery(namesOf(list)))
	for _, r := range ops.ReadEach(ctx, open, route) {
		if r.Err != nil {
			r.Err = fmt.Errorf("broker %d: %w", r.From.Broker, r.Err)
			missed = cmp.Or(missed, r.Err)
		}
		add(fmt.Sprint(r.From.Broker), weakAcksByTopic(r.Value), r.Err)
	}
	for _, listener := range admins {
		add(listenerWeakAcks(ctx, ops.AdminListener{URL: listenerURL(listener), Login: a.AdminLogin()}, route))
	}
	return missed
}

func weakAcksByTopic(s report.WeakAckStatus) map[string]weakRequests {
	counts := map[string]weakRequests{}
	for topic, w := range s.Topics {
		counts[topic] = weakRequests{Zero: w.Zero, One: w.One}
	}
	slices.SortStableFunc(s.Clients, func(a, b report.WeakClient) int { return cmp.Compare(b.Batches, a.Batches) })
	for _, c := range s.Clients {
		w := counts[c.Topic]
		w.Clients = append(w.Clients, weakClient{ClientID: c.ClientID, Acks: fmt.Sprint(c.Acks), Batches: c.Batches})
		counts[c.Topic] = w
	}
	return counts
}

// addClients adds up what clients wrote to several brokers.
func addClients(list, more []weakClient) []weakClient {
	for _, c := range more {
		i := slices.IndexFunc(list, func(x weakClient) bool { return x.ClientID == c.ClientID && x.Acks == c.Acks })
		if i < 0 {
			list = append(list, c)
			continue
		}
		list[i].Batches += c.Batches
	}
	slices.SortFunc(list, func(a, b weakClient) int { return cmp.Compare(b.Batches, a.Batches) })
	return list
}

func and(a, b string) string {
	if a == "" {
		return b
	}
	return a + "; " + b
}

// weakShown is how many clients with weak acks are named; -O json has them all.
const weakShown = 10

// listenerURL is that of a broker's admin listener, which may be named as HOST:PORT, as a URL, or as the
// URL of the metrics that a starting broker prints.
func listenerURL(listener string) string {
	if !strings.Contains(listener, "://") {
		listener = "http://" + listener
	}
	return strings.TrimSuffix(strings.TrimSuffix(listener, "/"), "/metrics")
}

// listenerWeakAcks returns the id of the broker at an admin listener, and its counts by topic. Only a broker that is too
// old for the route has to build all its metrics, 19 MB with 10,000 topics.
func listenerWeakAcks(ctx context.Context, listener ops.AdminListener,
	route report.Route[report.WeakAckStatus]) (string, map[string]weakRequests, error) {
	switch s, err := route.Read(ctx, listener); {
	case err == nil:
		return fmt.Sprint(s.Broker), weakAcksByTopic(s), nil
	case !errors.Is(err, ops.ErrNoSuchReport) && !errors.Is(err, report.ErrMalformed):
		return "", nil, err
	}
	body, err := listener.FetchReport(ctx, "/metrics")
	if err != nil {
		return "", nil, err
	}
	broker, counts := parseWeakAcks(body)
	return broker, counts, nil
}

// The metrics that say who writes with weak acks: by partition, and by client.
const (
	weakByPartition = "holdfast_partition_weak_acks_total"
	weakByClient    = "holdfast_weak_acks_client_batches_total"
	whoTells        = "holdfast_info"
)

func parseWeakAcks(body []byte) (broker string, counts map[string]weakRequests) {
	counts = map[string]weakRequests{}
	for lines := bufio.NewScanner(bytes.NewReader(body)); lines.Scan(); {
		name, labels, n := parseSample(lines.Text())
		w := counts[labels["topic"]]
		switch {
		case name == whoTells:
			broker = labels["broker"]
			continue
		case name == weakByPartition && labels["acks"] == "0":
			w.Zero += n
		case name == weakByPartition:
			w.One += n
		case name == weakByClient:
			w.Clients = append(w.Clients, weakClient{ClientID: labels["client_id"], Acks: labels["acks"], Batches: n})
		default:
			continue
		}
		counts[labels["topic"]] = w
	}
	for _, w := range counts {
		slices.SortFunc(w.Clients, func(a, b weakClient) int { return cmp.Compare(b.Batches, a.Batches) })
	}
	return broker, counts
}

// parseSample reads a line of Prometheus' text format; labels is nil for a line
// that has none.
func parseSample(line string) (name string, labels map[string]string, value int64) {
	name, rest, ok := strings.Cut(line, "{")
	if !ok || strings.HasPrefix(line, "#") {
		return "", nil, 0
	}
	labels = map[string]string{}
	for !strings.HasPrefix(rest, "}") {
		label, after, ok := strings.Cut(rest, "=")
		quoted, err := strconv.QuotedPrefix(after)
		if !ok || err != nil {
			return "", nil, 0
		}
		labels[label], _ = strconv.Unquote(quoted)
		rest = strings.TrimPrefix(after[len(quoted):], ",")
	}
	n, err := strconv.ParseFloat(strings.TrimSpace(rest[1:]), 64)
	if err != nil {
		return "", nil, 0
	}
	return name, labels, int64(n)
}

// lines are the traffic for people.
func (t traffic) lines() string {
	var text strings.Builder
	if t.Bytes != nil {
		fmt.Fprintf(&text, "Size:                %s\n", t.sizeText())
	}
	if t.Rate != nil {
		over := fmt.Sprintf("over %.1f s", t.Over)
		if t.Over == recentWrites.Seconds() {
			over = "in the last minute"
		}
		digits := 1
		if *t.Rate > 0 && *t.Rate < 1 {
			digits = 2
		}
		fmt.Fprintf(&text, "Write rate:          %.*f records/s %s\n", digits, *t.Rate, over)
	}
	switch {
	case t.Weak != nil && t.Weak.Zero+t.Weak.One == 0:
		text.WriteString("Weak acks:           none since the broker started\n")
	case t.Weak != nil:
		fmt.Fprintf(&text, "Weak acks:           %s with acks=1, %d with acks=0 since the broker started\n",
			units.Plural(t.Weak.One, "batch"), t.Weak.Zero)
		for _, c := range t.Weak.Clients[:min(len(t.Weak.Clients), weakShown)] {
			fmt.Fprintf(&text, "                     %d with acks=%s from client id %q\n", c.Batches, c.Acks, c.ClientID)
		}
		if more := len(t.Weak.Clients) - weakShown; more > 0 {
			fmt.Fprintf(&text, "                     and %s\n", units.Plural(more, "more client id"))
		}
	}
	switch {
	case t.WeakWhy == "":
	case t.Weak == nil:
		fmt.Fprintf(&text, "Weak acks:           not known: %s\n", display.Clean(t.WeakWhy))
	default:
		fmt.Fprintf(&text, "                     not counted: %s\n", display.Clean(t.WeakWhy))
	}
	return text.String()
}
