package brokertest

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/report"
)

// HTTPGet requests a path from the address `at`. If there is no response, it returns 0 and the error text.
func HTTPGet(t *testing.T, host vnet.Net, at, path string) (code int, body string) {
	t.Helper()
	Settle()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn,
		error) {
		return host.Dial(at, time.Second)
	}}
	client := http.Client{Transport: transport, Timeout: 10 * time.Second}
	got, err := client.Get("http://" + at + path)
	if err != nil {
		return 0, err.Error()
	}
	defer got.Body.Close()
	b, err := io.ReadAll(got.Body)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return got.StatusCode, string(b)
}

func scrape(t *testing.T, host vnet.Net, address string) map[string]*dto.MetricFamily {
	t.Helper()
	code, body := HTTPGet(t, host, address, "/metrics")
	if code != 200 {
		t.Fatalf("/metrics: %d %s", code, body)
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	got, err := parser.TextToMetricFamilies(strings.NewReader(body))
	if err != nil {
		t.Fatalf("/metrics does not parse: %v", err)
	}
	return got
}

// Get requests a path of the broker's admin listener.
func (b *Broker) Get(path string) (code int, body string) {
	b.Cluster.T.Helper()
	return HTTPGet(b.Cluster.T, b.Cluster.World.Network.Host("operator"), b.AdminAddress(), path)
}

// WantPage checks the status code of an admin route, and that the body contains `text`.
func (f *Cluster) WantPage(b *Broker, route string, code int, text string) {
	f.T.Helper()
	if got, body := b.Get(route); got != code || !strings.Contains(body, text) {
		f.T.Errorf("%s of broker %d: %d %.1000s\nwant %d %s", route, b.ID, got, body, code, text)
	}
}

// MetricFamilies returns the broker's metrics by name.
func (b *Broker) MetricFamilies() map[string]*dto.MetricFamily {
	b.Cluster.T.Helper()
	return scrape(b.Cluster.T, b.Cluster.World.Network.Host("operator"), b.AdminAddress())
}

// ValueOf returns the value of a counter or a gauge.
func ValueOf(m *dto.Metric) float64 {
	return m.GetCounter().GetValue() + m.GetGauge().GetValue() + m.GetUntyped().GetValue()
}

// SumMetrics adds up the named metrics of all running brokers. It leaves out the series of other topics.
func (f *Cluster) SumMetrics(topic string, names map[string]float64) map[string]float64 {
	f.T.Helper()
	sums := map[string]float64{}
	for _, b := range f.Brokers {
		if b.Node == nil {
			continue
		}
		for name, family := range b.MetricFamilies() {
			if _, ok := names[name]; !ok {
				continue
			}
			for _, m := range family.GetMetric() {
				if at := slices.IndexFunc(m.GetLabel(), func(l *dto.LabelPair) bool { return l.GetName() == "topic" }); at < 0 ||
					m.GetLabel()[at].GetValue() == topic {
					sums[name] += ValueOf(m)
				}
			}
		}
	}
	return sums
}

// Status returns the broker's status from its admin listener.
func (b *Broker) Status() (s report.BrokerStatus) {
	b.Cluster.T.Helper()
	_, body := b.Get("/v1/status")
	if err := json.Unmarshal([]byte(body), &s); err != nil {
		b.Cluster.T.Fatalf("status of broker %d: %s, %v", b.ID, body, err)
	}
	return s
}

// Check returns the broker's health check with the given name, or the zero value.
func (b *Broker) Check(name string) report.CheckStatus {
	checks := b.Status().Checks
	if at := slices.IndexFunc(checks, func(c report.CheckStatus) bool { return c.Name == name }); at >= 0 {
		return checks[at]
	}
	return report.CheckStatus{}
}

// FailedChecks returns the reasons of the running brokers' health checks that fail or report damage.
func (f *Cluster) FailedChecks() (list []string) {
	for _, b := range f.Brokers {
		if b.Node == nil {
			continue
		}
		code, body := b.Get("/v1/status")
		var s report.BrokerStatus
		if err := json.Unmarshal([]byte(body), &s); code != 200 || err != nil {
			f.T.Fatalf("status of broker %d: %d %s, %v", b.ID, code, body, err)
		}
		for _, c := range s.Checks {
			if !c.OK || c.Damage {
				list = append(list, c.Reason)
			}
		}
	}
	return list
}

// PartitionStatus returns the status of a broker's replica of partition 0, or the zero value if it has none.
func (f *Cluster) PartitionStatus(b *Broker, topic string) report.PartitionStatus {
	f.T.Helper()
	code, body := b.Get("/v1/partitions?topic=" + topic)
	var s report.PartitionStatuses
	if err := json.Unmarshal([]byte(body), &s); code != 200 || err != nil {
		f.T.Fatalf("partitions of broker %d: %d %s, %v", b.ID, code, body, err)
	}
	if len(s.Partitions) == 0 {
		return report.PartitionStatus{}
	}
	return s.Partitions[0]
}

// ReportOf requests an admin route of the cluster member `member` through the Kafka client port.
func ReportOf(t *testing.T, via kmsg.Requestor, member kafka.BrokerID, route string) (body []byte, err error) {
	t.Helper()
	Settle()
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(wire.RouteTag, kbin.AppendCompactString(nil, route))
	q.UnknownTags.Set(wire.MemberTag, kbin.AppendInt32(nil, int32(member)))
	answer, err := q.RequestWith(context.Background(), via)
	if err != nil {
		t.Fatal(err)
	}
	answer.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == wire.ReportTag {
			body = (&kbin.Reader{Src: value}).CompactBytes()
		}
	})
	return body, kerr.ErrorForCode(answer.ErrorCode)
}

// ReportAs requests an admin route of a cluster member, and decodes the JSON reply into a T.
func ReportAs[T any](t *testing.T, c *kgo.Client, member kafka.BrokerID, route string) (report T) {
	t.Helper()
	body, err := ReportOf(t, c.Broker(int(member)), member, route)
	if err == nil {
		err = json.Unmarshal(body, &report)
	}
	if err != nil {
		t.Fatalf("%s of broker %d: %v", route, member, err)
	}
	return report
}

// StatusOf returns a member's status through the Kafka client port.
func StatusOf(t *testing.T, via kmsg.Requestor, member kafka.BrokerID) (s report.BrokerStatus) {
	t.Helper()
	body, err := ReportOf(t, via, member, "/v1/status")
	if err == nil {
		err = json.Unmarshal(body, &s)
	}
	if err != nil {
		t.Fatalf("the status of %d: %v", member, err)
	}
	return s
}

// CheckOf returns the member's health check with the given name, or the zero value if that check reports nothing.
func CheckOf(t *testing.T, c *kgo.Client, member kafka.BrokerID, name string) report.CheckStatus {
	t.Helper()
	for _, check := range StatusOf(t, c.Broker(int(member)), member).Checks {
		if check.Name == name && check.Reason != "" {
			return check
		}
	}
	return report.CheckStatus{}
}
