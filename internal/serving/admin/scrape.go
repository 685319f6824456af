package admin

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// scraper serves GET /metrics. Metrics with few series go through the Prometheus registry, which builds them all in
// memory. Metrics with one series per partition, topic or committed offset are streamed.
type scraper struct {
	getView func() View
	system  *prometheus.Registry
	slots   chan struct{}
	now     func() time.Time // If `now` is nil, every scrape counts as a client's first.
	times   scrapeTimes
}

func newScraper(getView func() View) *scraper {
	s := &scraper{getView: getView, system: prometheus.NewRegistry(), slots: make(chan struct{}, scrapesInFlight)}
	s.system.MustRegister(diskCollector{}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return s
}

// ServeHTTP implements http.Handler.
func (s *scraper) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	default:
		http.Error(w, fmt.Sprintf("%d scrapes are under way already: try again later", scrapesInFlight), http.StatusServiceUnavailable)
		return
	}
	var previous time.Time
	if s.now != nil {
		previous = s.times.swap(r, s.now())
	}
	v, own := s.getView(), prometheus.NewRegistry()
	own.MustRegister(collector{&v})
	built, err := prometheus.Gatherers{own, s.system}.Gather()
	if err != nil {
		http.Error(w, "the metrics cannot be gathered: "+err.Error(), http.StatusInternalServerError)
		return
	}
	streams := slices.Concat(partitionStreams(&v), groupStreams(&v), userStreams(&v, previous))
	if names := r.URL.Query()["name[]"]; len(names) > 0 {
		built = slices.DeleteFunc(built, func(f *dto.MetricFamily) bool { return !slices.Contains(names, f.GetName()) })
		streams = slices.DeleteFunc(streams, func(f stream) bool { return !slices.Contains(names, f.name) })
	}
	format, body := expfmt.NegotiateAccept(r.Header, expfmt.DefaultAcceptedFormats()...), io.Writer(w)
	w.Header().Set("Content-Type", string(format))
	w.Header()["Vary"] = []string{"Accept", "Accept-Encoding"}
	if acceptsGzip(r.Header) {
		w.Header().Set("Content-Encoding", "gzip")
		packed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // This fails only for an invalid level.
		defer func() { _ = packed.Close() }()               // An error means that the client has disconnected.
		body = packed
	}
	if err := (&exposition{to: body, format: format}).write(built, streams); err != nil {
		// Abort the response, so that the client does not mistake partial output for a complete scrape.
		panic(http.ErrAbortHandler)
	}
}

// acceptsGzip reports whether the Accept-Encoding header accepts gzip with at least the weight of the identity
// encoding.
func acceptsGzip(h http.Header) bool {
	weights := map[string]float64{}
	for offer := range strings.SplitSeq(strings.Join(h.Values("Accept-Encoding"), ","), ",") {
		name, text, _ := strings.Cut(strings.ReplaceAll(offer, " ", ""), ";q=")
		weights[name], _ = strconv.ParseFloat(cmp.Or(text, "1"), 64) // An invalid weight counts as 0.
	}
	return weights["gzip"] > 0 && weights["gzip"] >= weights["identity"]
}

// stream is a metric whose series are generated while the response is being written.
type stream struct {
	kind       dto.MetricType
	name, help string
	series     func(*exposition)
}

const (
	gauge   = dto.MetricType_GAUGE
	counter = dto.MetricType_COUNTER
)

// seriesPerChunk is how many series are encoded at once in the text format. In the protobuf formats a metric is a
// single message, so all of its series are encoded at once.
const seriesPerChunk = 256

// exposition writes metrics in one Prometheus exposition format.
type exposition struct {
	to     io.Writer
	format expfmt.Format
	err    error

	family dto.MetricFamily // The series of the current metric that are not written yet.
	begun  bool             // True if some series of the current metric have been written.
	slots  []*slot          // Reusable memory for the series in `family`.
	text   bytes.Buffer
}

// slot is the reusable memory for one time series.
type slot struct {
	metric  dto.Metric
	gauge   dto.Gauge
	counter dto.Counter
	value   float64
	texts   [2 * labelsMax]string
	pairs   [labelsMax]dto.LabelPair
	labels  [labelsMax]*dto.LabelPair
}

const labelsMax = 3

// write sends all metrics, sorted by name. The list `built` must already be sorted.
func (e *exposition) write(built []*dto.MetricFamily, streams []stream) error {
	slices.SortFunc(streams, func(a, b stream) int { return cmp.Compare(a.name, b.name) })
	for e.err == nil && len(built)+len(streams) > 0 {
		if len(streams) == 0 || len(built) > 0 && built[0].GetName() < streams[0].name {
			e.err = expfmt.NewEncoder(e.to, e.format).Encode(built[0])
			built = built[1:]
			continue
		}
		s := &streams[0]
		e.family.Name, e.family.Help, e.family.Type, e.begun = &s.name, &s.help, &s.kind, false
		s.series(e)
		e.flush()
		streams = streams[1:]
	}
	return e.err
}

// put adds a series to the current metric. The labels alternate between names and values, must be sorted by name,
// and must be valid UTF-8.
func (e *exposition) put(value float64, labels ...string) {
	n := len(e.family.Metric)
	if n == len(e.slots) {
		e.slots = append(e.slots, &slot{})
	}
	s := e.slots[n]
	s.value, s.gauge.Value, s.counter.Value = value, &s.value, &s.value
	s.metric.Gauge, s.metric.Counter = &s.gauge, nil
	if e.family.GetType() == counter {
		s.metric.Gauge, s.metric.Counter = nil, &s.counter
	}
	copy(s.texts[:], labels)
	s.metric.Label = s.labels[:len(labels)/2]
	for i := range s.metric.Label {
		s.pairs[i].Name, s.pairs[i].Value, s.labels[i] = &s.texts[2*i], &s.texts[2*i+1], &s.pairs[i]
	}
	e.family.Metric = append(e.family.Metric, &s.metric)
	if n+1 == seriesPerChunk && e.format.FormatType() == expfmt.TypeTextPlain {
		e.flush()
	}
}

func (e *exposition) flush() {
	if e.err == nil && len(e.family.Metric) > 0 {
		e.err = e.encode()
	}
	e.family.Metric, e.begun = e.family.Metric[:0], true
}

func (e *exposition) encode() error {
	if e.format.FormatType() != expfmt.TypeTextPlain {
		return expfmt.NewEncoder(e.to, e.format).Encode(&e.family)
	}
	e.text.Reset()
	if _, err := expfmt.MetricFamilyToText(&e.text, &e.family); err != nil {
		return err
	}
	piece := e.text.Bytes()
	for e.begun && piece[0] == '#' { // Write the HELP and TYPE lines only once per metric.
		_, piece, _ = bytes.Cut(piece, []byte("\n"))
	}
	_, err := e.to.Write(piece)
	return err
}
