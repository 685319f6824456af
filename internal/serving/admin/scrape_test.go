package admin

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"holdfast/internal/protocol/kafka"
)

// leading returns a view of a broker that leads `partitions` partitions of ten bytes each, in topics t0 and t1.
func leading(partitions int) (v View) {
	both := []kafka.BrokerID{1, 2}
	for i := range partitions {
		v.Partitions = append(v.Partitions, Partition{Topic: fmt.Sprint("t", i%2), Index: kafka.PartitionIndex(i / 2), Leader: 1,
			Leading: true, Replicas: 2, InSync: 2, MinISR: 2, Assigned: both, ISR: both, Bytes: 10})
	}
	return v
}

func scraped(v View, target string, header http.Header) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, target, nil)
	r.Header = header
	newScraper(func() View { return v }).ServeHTTP(w, r)
	return w
}

func TestScrape_EachMetricStandsOnceInEveryFormat(t *testing.T) {
	const partitions = 2*seriesPerChunk + 1
	for _, format := range []expfmt.FormatType{expfmt.TypeTextPlain, expfmt.TypeProtoDelim} {
		w := scraped(leading(partitions), "/metrics", http.Header{"Accept": {string(expfmt.NewFormat(format))},
			"Accept-Encoding": {"gzip"}})
		body, err := gzip.NewReader(w.Body)
		if err != nil || expfmt.ResponseFormat(w.Header()).FormatType() != format {
			t.Fatalf("%v: %v", w.Header(), err)
		}
		series, decoder := map[string]int{}, expfmt.NewDecoder(body, expfmt.ResponseFormat(w.Header()))
		for {
			var f dto.MetricFamily
			if err := decoder.Decode(&f); errors.Is(err, io.EOF) {
				break
			} else if err != nil || series[f.GetName()] > 0 {
				t.Fatalf("%s after %d series: %v", f.GetName(), series[f.GetName()], err)
			}
			series[f.GetName()] = len(f.Metric)
		}
		if series["kafka_log_log_size"] != partitions || series["holdfast_partition_weak_acks_total"] != 2*partitions ||
			series["go_goroutines"] != 1 {
			t.Errorf("%v: %v", w.Header(), series)
		}
	}
}

func TestScrape_ByNameAndWithoutGzip(t *testing.T) {
	w := scraped(leading(1), "/metrics?name[]=kafka_log_log_size", http.Header{"Accept-Encoding": {"br, gzip; q=0"}})
	want := "# HELP kafka_log_log_size Bytes of the log on this disk.\n# TYPE kafka_log_log_size gauge\n" +
		`kafka_log_log_size{partition="0",topic="t0"} 10` + "\n"
	if w.Body.String() != want {
		t.Errorf("%q", w.Body)
	}
}

func TestScrape_SeriesAreLeftOutOnlyAboveTheSetting(t *testing.T) {
	for limit, condensed := range map[int]bool{0: false, 6: false, 5: true} {
		v := leading(6)
		v.PartitionSeriesMax, v.Partitions[3].ISR, v.Partitions[3].InSync = limit, []kafka.BrokerID{1}, 1
		text := scraped(v, "/metrics", nil).Body.String()
		for line, want := range map[string]bool{
			`kafka_log_log_size{topic="t1"} 30`:                                            condensed,
			`holdfast_partitions_summed 6`:                                                 condensed,
			`holdfast_partitions_summed 0`:                                                 !condensed,
			`kafka_log_log_size{partition="1",topic="t1"} 10`:                              !condensed,
			`kafka_topic_partition_leader{partition="0",topic="t1"} 1`:                     !condensed,
			`kafka_topic_partition_under_replicated_partition{partition="1",topic="t1"} 1`: true,
			`kafka_server_replicamanager_underreplicatedpartitions 1`:                      true,
		} {
			if strings.Contains(text, "\n"+line+"\n") != want {
				t.Errorf("limit %d: %s: want %v", limit, line, want)
			}
		}
	}
}

func TestScrape_SeriesAreNotBuiltInMemory(t *testing.T) {
	allocated := func(partitions int) int {
		v, w := leading(partitions), httptest.NewRecorder()
		w.Body = nil
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		newScraper(func() View { return v }).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		runtime.ReadMemStats(&after)
		return int(after.TotalAlloc - before.TotalAlloc)
	}
	if each := (allocated(5000) - allocated(1000)) / 4000; each > 1000 {
		t.Errorf("%d bytes for each partition", each)
	}
}
