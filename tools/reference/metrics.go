package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/latency"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/report"
	"holdfast/internal/serving/userstats"
)

const metricsIntro = "Every metric at `/metrics` of a broker's `admin.listen`, by default `http://127.0.0.1:9644/metrics`. " +
	"Counters begin at 0 when the broker starts, except those of share groups. " +
	"A metric with labels is there while the broker has such a thing. " +
	"The usual `go_*` and `process_*` metrics of Prometheus's library for Go are served, too.\n\n" +
	"[Alerts](../guide/alerts.md) says which to watch, and [dashboards](../guide/alerts.md#dashboards) how to chart them."

// errNoProcfs means that the metrics page cannot be generated on this system, because some metrics exist only on
// Linux.
var errNoProcfs = errors.New("the metrics of the disk need /proc/self/io, which this system lacks: use Linux")

func writeMetrics(p *page) error {
	families, err := scrape()
	if err != nil {
		return err
	}
	rows := map[string][][]string{}
	for _, name := range slices.Sorted(maps.Keys(families)) {
		f := families[name]
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, l.GetName())
		}
		prefix, _, _ := strings.Cut(name, "_")
		kind := strings.ToLower(f.GetType().String())
		rows[prefix] = append(rows[prefix], []string{code(name), kind, code(labels...), prose(f.GetHelp())})
	}
	columns := []string{"metric", "type", "labels", "meaning"}
	p.add("# Metrics\n\n%s", metricsIntro)
	p.add("## Holdfast's own")
	p.table(columns, rows["holdfast"])
	p.add("## With the names of kafka_exporter and Strimzi")
	p.table(columns, rows["kafka"])
	return nil
}

// oneOfEverything returns a fake broker state in which every metric has at least one series.
func oneOfEverything() admin.View {
	return admin.View{
		Partitions:   []admin.Partition{{Topic: "orders", Leader: 1, Leading: true, Tier: &archivecall.TieredPartition{}}},
		Checks:       []finding.Finding{finding.InvalidSetting.New("retention.ms")},
		Cluster:      admin.ClusterFindings{Findings: []finding.Finding{finding.MirrorPaused.New("paused").About("old")}},
		Requests:     []admin.Requests{{API: "Produce"}},
		Certificates: []admin.Certificate{{Listener: "SSL"}},
		Members:      []report.Member{{ID: 2}},
		Facts:        brokerfacts.Facts{BrokerLinks: []reach.Link{{To: 2, State: reach.NoConnection}}},
		QuotaWaits:   []admin.QuotaWait{{Quota: "producer_byte_rate"}},
		Users:        []userstats.User{{Name: userstats.Others}},
		WeakClients:  []report.WeakClient{{Topic: "orders", ClientID: "billing"}},
		Groups:       []admin.Group{{Name: "billing", Sums: map[string]admin.GroupSum{"t": {}}, Positions: []admin.Position{{Topic: "t"}}}},
		Queues:       func() admin.ShareMetrics { return admin.ShareMetrics{List: []admin.ShareTopicMetrics{{}}} },
		Signs:        admin.DropStats{Totals: []drop.Entry{{}}},
		Moves:        &admin.Reassignments{Continuous: true},
		Storage:      admin.Storage{Unchecked: new(time.Duration)},
		Unread:       admin.Unread{Kept: []admin.GroupAmount{{}}, Missed: []admin.GroupAmount{{}}},
		Rebalances:   admin.Rebalances{ByReason: map[string]int64{"": 0}, Storms: []string{""}},
		Links: []admin.Link{{Status: mirrorcall.Status{Pattern: "orders", Controller: &mirrorcall.ControllerStatus{}},
			Names: map[kafka.TopicID]string{{}: "orders"},
			Work:  mirrorcall.BrokerStatus{Partitions: []mirrorcall.Progress{{Problem: &mirrorsource.Error{}}}}}},
		Archive:      &archivecall.Summary{Archive: "0123456789abcdef", Reading: &archivecall.ReadBackStatus{}},
		ArchiveWork:  archivecall.BrokerStatus{Tier: &archivecall.TierWork{}},
		Risks:        func() risk.Tally { return risk.Tally{} },
		Transactions: &healthcheck.Transactions{},
		Latency: func() admin.Latency {
			return admin.Latency{Requests: map[string]latency.Cumulative{"Produce": {}},
				Followers: map[kafka.BrokerID]latency.Cumulative{2: {}}}
		},
		Losses: func() report.LossLedger {
			return report.LossLedger{Entries: []report.Incident{{Cause: "records-lost"}}}
		},
	}
}

// scrape serves the metrics of a fake broker, scrapes them as Prometheus would, and returns them by name.
func scrape() (map[string]*dto.MetricFamily, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := admin.New(admin.Options{Look: oneOfEverything, Summary: oneOfEverything, Log: slog.Default()})
	s.Serve(l)
	defer s.Stop(context.Background())
	answer, err := http.Get("http://" + l.Addr().String() + "/metrics")
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }() // The body is only read, so a close error does not matter.
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("scrape the metrics: %s", answer.Status)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(answer.Body)
	if err != nil {
		return nil, fmt.Errorf("parse the metrics: %w", err)
	}
	if families["kafka_server_kafkaserver_linux_disk_read_bytes"] == nil {
		return nil, errNoProcfs
	}
	return families, nil
}
