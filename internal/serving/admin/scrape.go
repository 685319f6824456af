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

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// scraper answers GET /metrics. Metrics with a few series go through Prometheus's registry, which builds all of them in memory.
// Those with a series for each partition, topic or committed offset are streamed.
type scraper struct {
	look   func() View
	system *prometheus.Registry
	turns  chan struct{}
}

func newScraper(look func() View) *scraper {
	s := &scraper{look: look, system: prometheus.NewRegistry(), turns: make(chan struct{}, scrapesInFlight)}
	s.system.MustRegister(diskCollector{}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return s
}

// ServeHTTP implements http.Handler.
func (s *scraper) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case s.turns <- struct{}{}:
		defer func() { <-s.turns }()
	default:
		http.Error(w, fmt.Sprintf("%d scrapes are under way already: try again later", scrapesInFlight), http.StatusServiceUnavailable)
		return
	}
	v, own := s.look(), prometheus.NewRegistry()
	own.MustRegister(collector{&v})
	built, err := prometheus.Gatherers{own, s.system}.Gather()
	if err != nil {
		http.Error(w, "the metrics cannot be gathered: "+err.Error(), http.StatusInternalServerError)
		return
	}
	streams := slices.Concat(partitionStreams(&v), groupStreams(&v))
	if names := r.URL.Query()["name[]"]; len(names) > 0 {
		built = slices.DeleteFunc(built, func(f *dto.MetricFamily) bool { return !slices.Contains(names, f.GetName()) })
		streams = slices.DeleteFunc(streams, func(f stream) bool { return !slices.Contains(names, f.name) })
	}
	format, body := expfmt.NegotiateAccept(r.Header, expfmt.DefaultAcceptedFormats()...), io.Writer(w)
	w.Header().Set("Content-Type", string(format))
	w.Header()["Vary"] = []string{"Accept", "Accept-Encoding"}
	if acceptsGzip(r.Header) {
		w.Header().Set("Content-Encoding", "gzip")
		packed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
		defer func() { _ = packed.Close() }()               // a reader that went away
		body = packed
	}
	if err := (&exposition{to: body, format: format}).write(built, streams); err != nil {
		panic(http.ErrAbortHandler) // a part must not pass for the whole
	}
}

// acceptsGzip reports whether Accept-Encoding likes gzip, and no less than no encoding.
func acceptsGzip(h http.Header) bool {
	weights := map[string]float64{}
	for offer := range strings.SplitSeq(strings.Join(h.Values("Accept-Encoding"), ","), ",") {
		name, text, _ := strings.Cut(strings.ReplaceAll(offer, " ", ""), ";q=")
		weights[name], _ = strconv.ParseFloat(cmp.Or(text, "1"), 64) // what is no number counts as 0
	}
	return weights["gzip"] > 0 && weights["gzip"] >= weights["identity"]
}

// stream is a metric whose series are made while they are sent.
type stream struct {
	kind       dto.MetricType
	name, help string
	series     func(*exposition)
}

const (
	gauge   = dto.MetricType_GAUGE
	counter = dto.MetricType_COUNTER
)

// pieceSeries is how many series are encoded at once in the text format. In the formats of protobuf a metric is one message, so
// all its series are.
const pieceSeries = 256

// exposition writes metrics in one format.
type exposition struct {
	to     io.Writer
	format expfmt.Format
	err    error

	family dto.MetricFamily // the series that are not written yet
	begun  bool             // others of the same metric are
	slots  []*slot          // their memory, which is used again
	text   bytes.Buffer
}

// slot is the memory of one series.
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

// write sends all metrics in the order of their names. built is in that order.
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

// put adds a series to the metric that is being written. labels are names and values, in the order of the names, and UTF-8.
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
	if n+1 == pieceSeries && e.format.FormatType() == expfmt.TypeTextPlain {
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
	for e.begun && piece[0] == '#' { // HELP and TYPE stand once
		_, piece, _ = bytes.Cut(piece, []byte("\n"))
	}
	_, err := e.to.Write(piece)
	return err
}
