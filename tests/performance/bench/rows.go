package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// row is one kind of load.
type row struct {
	name       string
	title      string
	about      string // continues the sentence "In NAME, " below its results
	brokers    []int  // for how many brokers it is measured; none: every number
	partitions int
	args       []string // of kbench
	fill       []string // load before it, on the same topic, or nil
	systems    []string // none: every one
	topicCodec string   // the compression.type of its topic, or empty
	client     *client  // runs instead of kbench
	figures    []figure
	leads      bool // the page compares it with the limit broker that has a journal
	cloud      bool // each broker has a simulated cloud volume
	young      bool // compares the first seconds of a new cluster with later ones
	tls        bool // clients use it
	starts     bool // measures a start, not a load
	lasts      bool // one long load, with retention
	lasting    bool // its load runs for -last after -lead, with retention
	idle       bool // compares brokers that have idle partitions with some that have none
	cold       bool // compares its load beside a reader of history with the load alone
	history    bool // measures a reader of old records directly after a write load
	compacts   bool // has a log compacted, alone and beside its load
	rests      bool // measures a broker with compacted partitions that nobody uses
	moves      bool // compares its load during a drain with the load alone
	console    bool // measures the console of a cluster with many topics
	replay     replayKind
	plot       *plot
	commit     int  // partitions written in each round, or 0
	once       bool // in the last block only: its partitions weigh on no earlier row

	// job measures a fixed amount of work, whose size is in proportion to -records.
	job func(ctx context.Context, f *field, s *system, topic string) (measurement, error)

	// coordinated is a load on a coordinator, which runs for so long if it does not end by itself.
	coordinated func(ctx context.Context, s *system, topic string, d time.Duration) (measurement, error)
}

// measures reports whether the row is run on the system.
func (r row) measures(s *system) bool {
	if s.maker == otherBuild {
		return r.young || !r.alone()
	}
	return (r.systems == nil || slices.Contains(r.systems, s.name)) && (s.rows == nil || slices.Contains(s.rows, r.name))
}

// figure is one number of a row, and its floors by the number of brokers.
type figure struct {
	title  string
	key    string // in kbench's line
	unit   string
	floors floors
}

// isRate reports whether a higher value of the figure is better. The other figures are times and costs.
func (f figure) isRate() bool {
	return strings.HasSuffix(f.key, "/s") || slices.Contains([]string{"read", "first", "MB/cpu"}, f.key)
}

// label returns the figure's title and unit in the manual, where all latencies are in milliseconds.
func (f figure) label() string {
	return strings.TrimSuffix(f.title+", "+strings.Replace(f.unit, "µs", "ms", 1), ", ")
}

type floors map[int][]floor

// floor is what the ratio ours / theirs must reach.
type floor struct {
	ours    string // the system; empty: holdfast
	against string
	inRow   string  // the row of their figure; empty: the same
	least   float64 // ratio at least this, or
	most    float64 // at most this
}

func (f floor) holds(ratio float64) bool {
	if f.most > 0 {
		return ratio <= f.most
	}
	return ratio >= f.least
}

func (f floor) String() string {
	if f.most > 0 {
		return fmt.Sprintf("at most %g", f.most)
	}
	return fmt.Sprintf("at least %g", f.least)
}

func least(against string, r float64) floor { return floor{against: against, least: r} }
func most(against string, r float64) floor  { return floor{against: against, most: r} }

// What a lasting load must show beside Kafka's default.
var (
	lastingRate = least("kafka", 1.5)
	lastingCost = most("kafka", 0.45)
)

// Without an fsync we are ahead of the one who does without it, too.
var (
	more = floor{ours: "cached", against: "kafka", least: 1}
	less = floor{ours: "cached", against: "kafka", most: 1}
)

// inTheClear is what TLS may cost.
var inTheClear = floor{against: "holdfast", inRow: "prod1k", least: 0.8}

var (
	readers  = []string{"holdfast", "kafka", "l1"}
	defaults = []string{"holdfast", "kafka"}
	// withFsync are the systems that every load of writes runs on.
	withFsync = []string{"holdfast", "kafka", "kafkaf"}
	// likeJava has the batches of the Java client. Like it, kbench keeps five requests in flight to each broker.
	likeJava  = []string{"prod", "-size", "1024", "-batch", "16384", "-linger", "5ms"}
	oneInTurn = []string{"sync", "-clients", "1", "-size", "100"}
)

// table is the list of rows, in the order in which a block runs them.
//
//lint:table
func table() []row {
	return slices.Concat([]row{
		javaProducer.row(1, least("kafka", 1)), javaProducer.row(6, least("kafka", 1.5)), javaProducer.row(100, least("kafka", 1)),
		javaConsumer.row(1), javaConsumer.row(6), javaConsumer.row(100),
		javaLatency.row(1), javaLatency.row(6), javaLatency.row(100),
		kcatProducer.row(1), kcatProducer.row(6), kcatProducer.row(100),
		smallBatches(1), smallBatches(6),
		{name: "prod16k100", title: "1 producer writes batches of 16 KB, 100 partitions", leads: true, lasting: true,
			partitions: 100, systems: withLimit, args: likeJava,
			figures: []figure{{rateLabel, "MB/s", "", floors{3: {least("kafka", 1)}}}, rateAndCost[1]}},
		{name: "prodlz4", title: "write throughput with keys and lz4, 100 partitions", leads: true,
			partitions: 100, systems: withLimit, args: append(slices.Clone(likeJava), "-keys", "100000", "-codec", "lz4"),
			figures: []figure{{"records/s", "msgs/s", "", floors{3: {least("kafka", 1)}}}, rateAndCost[1]}},
		{name: "young", title: "write throughput of a newly started cluster, producer batches of 16 KB", leads: true,
			young: true, partitions: 1, systems: []string{"holdfast"},
			args: likeJava,
			figures: []figure{{"throughput in the cluster's first 3 s ÷ its later throughput", "ratio", "",
				floors{1: {least("", 0.9)}, 3: {least("", 0.9)}}}}},
		{name: "start", title: "time from starting a broker with no data until its port is open", brokers: []int{1},
			starts: true, systems: []string{"holdfast", "kafka"},
			figures: []figure{{"time", "seconds", "s", floors{1: {most("kafka", 0.05)}}}}},
		{name: "first", title: "time from starting a new cluster until it acknowledges the first record", brokers: []int{3},
			starts: true, systems: []string{"holdfast", "kafka"},
			figures: []figure{{"time", "seconds", "s", floors{3: {most("kafka", 0.1)}}}}},
		{name: "sustained", title: "produce 1 KiB with retention", brokers: []int{3}, lasts: true, once: true, partitions: 6, systems: []string{"holdfast"},
			args:    []string{"prod", "-size", "1024", "-linger", "5ms"},
			figures: []figure{{"MB/s", "MB/s", "", nil}, {"TB a day", "TB/day", "", nil}, {"largest data directory", "disk", "GB", nil}}},
		{name: "idle", title: "performance of a cluster that also holds %d idle partitions", brokers: []int{3}, idle: true,
			once: true, partitions: 6, systems: defaults,
			args: []string{"prod", "-size", "100", "-linger", "5ms"},
			figures: []figure{
				{"records/s of 100 B", "msgs/s", "", nil},
				{"throughput with idle partitions ÷ throughput without them", "msgs/s.ratio", "", floors{3: {least("", 0.95)}}},
				{"1 synchronous producer, p50", "p50", "µs", nil},
				{"p50 write latency with idle partitions ÷ p50 without them", "p50.ratio", "", floors{3: {most("", 1.3)}}},
				{"extra CPU cores that the idle partitions use without any load", "cores", "", floors{3: {most("", 0.02)}}},
				{"memory per replica", "KB", "KB", floors{3: {most("", 5)}}},
			}},
		consoleRow(),
		{name: "prod100", title: "sustained write throughput with records of 100 B", lasting: true, partitions: 6,
			args: []string{"prod", "-size", "100", "-linger", "5ms"},
			figures: []figure{
				{"records/s", "msgs/s", "", floors{
					1: {least("kafkaf", 1.3), least("kafka", 0.85), least("l1f", 0.8)},
					3: {least("kafkaf", 1.3), lastingRate, least("l3f", 0.7), more}}},
				{"CPU seconds per GB", "brokerCPUs/GB", "", floors{3: {lastingCost}}},
			}},
		{name: "prod1k", title: "writes in batches of 1 MB, 6 partitions", lasting: true, partitions: 6,
			args: []string{"prod", "-size", "1024", "-linger", "5ms"},
			figures: []figure{
				{rateLabel, "MB/s", "", floors{
					1: {least("kafkaf", 2.5), least("kafka", 2), least("l1f", 0.8)},
					3: {least("kafkaf", 1.5), lastingRate, least("l3f", 0.7), more}}},
				{"CPU seconds per GB", "brokerCPUs/GB", "", floors{
					1: {most("kafkaf", 0.6), most("kafka", 0.6), most("l1f", 1.8)},
					3: {most("kafkaf", 0.75), lastingCost, most("l3f", 1.6), less}}},
				{"memory", "brokerRSS", "MB", floors{1: {most("kafka", 0.1)}, 3: {most("kafkaf", 0.1), most("kafka", 0.1)}}},
			}},
		{name: "tlsprod1k", title: "sustained write throughput over TLS with records of 1 KiB", tls: true, lasting: true, partitions: 6,
			args: []string{"prod", "-size", "1024", "-linger", "5ms"}, systems: []string{"holdfast", "cached", "kafka", "kafkaf"},
			figures: []figure{
				{"records/s", "msgs/s", "", floors{1: {least("kafkaf", 1.5), inTheClear}, 3: {least("kafkaf", 1.5), inTheClear}}},
				{"CPU seconds per GB", "brokerCPUs/GB", "", nil},
			}},
		{name: "sync1", title: "1 producer writes records of 100 B, and waits for each acknowledgement", partitions: 6, args: oneInTurn,
			figures: []figure{
				{"p50", "p50", "µs", floors{
					1: {most("kafkaf", 0.6), most("l1f", 1.1)},
					3: {most("kafkaf", 0.5), most("kafka", 1), most("l3f", 1.2), less}}},
				{"p99", "p99", "µs", nil},
				{"requests/s", "req/s", "", nil},
				{"CPU µs per request", "brokerCPUus/req", "", nil},
			}},
		{name: "sync32", title: "32 producers write records of 1 KiB to 6 partitions, and wait for each acknowledgement",
			partitions: 6, args: []string{"sync", "-clients", "32", "-size", "1024"},
			figures: []figure{
				{"requests/s", "req/s", "", floors{
					1: {least("kafkaf", 2), least("kafka", 0.45), least("l1f", 1)},
					3: {least("kafkaf", 2), least("kafka", 0.8), least("l3f", 1), more}}},
				{"p99", "p99", "µs", nil},
				{"CPU µs per request", "brokerCPUus/req", "", nil},
			}},
		{name: "sync200", title: "200 producers write records of 100 B to 200 partitions, and wait for each acknowledgement",
			brokers: []int{1}, partitions: 200, args: []string{"sync", "-clients", "200", "-size", "100"},
			figures: []figure{
				{"requests/s", "req/s", "", floors{1: {least("kafkaf", 2), least("l1j", 0.7)}}},
				{"p50", "p50", "µs", nil},
				{"p99", "p99", "µs", nil},
			}},
		openLoop("lat1k", "1,000", floors{3: {most("kafkaf", 0.25), most("kafka", 0.6), most("l3f", 2), less}}, 3),
		openLoop("lat10k", "10,000", floors{
			1: {most("kafkaf", 0.35), most("kafka", 1.5), most("l1f", 1.5)},
			3: {most("kafkaf", 0.25), most("kafka", 0.33), most("l3f", 2), less}}),
		transactions{producers: 1}.row("txn1", "1 producer commits transactions of 100 records each"),
		transactions{producers: 1, offsets: true}.row("txn1offsets", "1 producer commits transactions, each with 100 records "+
			"and a consumer offset"),
		transactions{producers: 32}.row("txn32", "32 producers commit transactions of 100 records each"),
		transactions{producers: 32, offsets: true}.row("txn32offsets", "32 producers commit transactions, each with 100 records "+
			"and a consumer offset"),
		{name: "members", title: "1,000 members form a group, consumer protocol", brokers: []int{3}, once: true, systems: defaults,
			coordinated: formGroup, figures: []figure{{"until each has its partition", "seconds", "s", floors{3: {most("kafka", 1)}}}}},
		{name: "consumers", title: "1,000 consumers of 100 partitions, 200/s of 1 KiB", partitions: 100, systems: withFsync,
			args:    []string{"lat", "-rate", "200", "-size", "1024", "-readers", "1000", "-warm", "3s"},
			figures: crowdFigures("end to end p99", "e2e.p99")},
		{name: "connections", title: "10,000 connections beside 2,000/s of 1 KiB", partitions: 6, systems: withFsync,
			args:    []string{"lat", "-rate", "2000", "-size", "1024", "-conns", "10000"},
			figures: crowdFigures("produce p99", "produce.p99")},
		{name: "cold", title: "2,000/s of 1 KiB beside a catch-up reader", cold: true, partitions: 6, systems: withLimit,
			args: []string{"lat", "-rate", "2000", "-size", "1024"},
			figures: []figure{
				{"produce p99", "produce.p99", "ms", nil},
				{"ratio to the p99 without the reader", "ratio", "", floors{1: {most("", 2)}, 3: {most("", 2)}}},
				{"end to end p99", "e2e.p99", "ms", nil},
				{"read", "MB/s", "MB/s", nil},
				{"of that, left in the page cache", "cached", "%", nil},
			}},
		reassignRow(),
		{name: "compact", title: "compact 1 GB of 100 B with 200,000 keys", brokers: []int{1}, compacts: true, partitions: 6,
			systems: defaults, args: []string{"lat", "-rate", "2000", "-size", "1024", "-warm", "1s"},
			figures: []figure{
				{"MB per CPU second", "MB/cpu", "", floors{1: {least("kafka", 1)}}},
				{"MB/s", "MB/s", "", nil},
				{"p99 of 2,000 writes a second meanwhile", "produce.p99", "ms", nil},
				{"ratio to the p99 without compaction", "ratio", "", floors{1: {most("", 1.5)}}},
			}},
		{name: "compacted", title: "1,000 idle compacted partitions", brokers: []int{1}, rests: true, once: true, partitions: 1000,
			systems: defaults, figures: []figure{{"of a CPU", "percent", "%", floors{1: {most("", 1)}}}}},
		consume("cons100", "read throughput with records of 100 B from the page cache", "100", 8_000_000),
		consume("cons1k", "read throughput with records of 1 KiB from the page cache", "1024", 1_500_000),
		consume("tlscons1k", "read throughput over TLS with records of 1 KiB from the page cache", "1024", 1_500_000).overTLS(),
		{name: "commit1000", title: "1,000 partitions, a record to each, then wait for all", brokers: []int{1},
			commit: 1000, systems: []string{"holdfast"}, once: true, figures: commitFigures(15, 40)},
		{name: "commit10000", title: "10,000 partitions, a record to each, then wait for all", brokers: []int{1},
			commit: 10000, systems: []string{"holdfast"}, once: true, figures: commitFigures(0, 0)},
	}, everydayRows(), localRows(), replayRows(), cloudRows(), []row{equalLinkRow()})
}

// smallBatches is the load of the Java client without the cost of that client, beside the limit broker with a journal.
func smallBatches(partitions int) row {
	return row{name: fmt.Sprint("prod16k", partitions), title: "write throughput with producer batches of 16 " +
		"KB, " + partitionWords(partitions), leads: true,
		partitions: partitions, args: append(slices.Clone(likeJava), "-warm", "2s"),
		systems: append(slices.Clone(withFsync), "l1j", "l3j"),
		figures: []figure{
			{"records/s", "msgs/s", "", floors{3: {least("l3j", 0.9)}}},
			{"CPU seconds per GB", "brokerCPUs/GB", "", floors{3: {most("l3j", 1.3)}}},
		}}
}

// openLoop sends rate records a second, whatever becomes of them.
func openLoop(name, rate string, p99 floors, brokers ...int) row {
	return row{name: name, title: fmt.Sprintf("latency of writing a steady %s records of 1 KiB a second", rate),
		brokers: brokers, partitions: 6,
		args: []string{"lat", "-rate", strings.ReplaceAll(rate, ",", ""), "-size", "1024"},
		figures: []figure{
			{"produce p99", "produce.p99", "ms", p99},
			{"produce p50", "produce.p50", "ms", nil},
			{coresLabel, "brokerCPU", "", nil},
			{"end to end p99", "e2e.p99", "ms", nil},
		}}
}

// crowdFigures are a latency, and what many clients cost.
func crowdFigures(title, key string) []figure {
	ahead := floors{1: {most("kafka", 1)}, 3: {most("kafka", 1)}}
	return []figure{{title, key, "ms", ahead}, {"busy CPUs", "brokerCPU", "", ahead}, {"memory", "brokerRSS", "MB", nil}}
}

// consume fills a topic with total records and reads them all.
func consume(name, title, size string, total int) row {
	n := strconv.Itoa(total)
	return row{name: name, title: title, brokers: []int{1}, partitions: 6, systems: readers,
		fill: []string{"prod", "-size", size, "-linger", "5ms", "-warm", "0s", "-total", n},
		args: []string{"cons", "-total", n},
		figures: []figure{
			{"records/s", "msgs/s", "", floors{1: {least("l1", 0.9)}}},
			{"CPU seconds per GB", "brokerCPUs/GB", "", floors{1: {most("l1", 1.3)}}},
		}}
}

// overTLS is the row for brokers that know TLS.
func (r row) overTLS() row {
	r.tls, r.systems = true, []string{"holdfast", "kafka"}
	r.figures[0].floors, r.figures[1].floors = nil, floors{1: {most("kafka", 1)}}
	return r
}

// commitFigures have absolute floors: milliseconds, or 0 for "stated".
func commitFigures(p50, p99 float64) []figure {
	absolute := func(ms float64) floors {
		if ms == 0 {
			return nil
		}
		return floors{1: {most("", ms)}}
	}
	return []figure{
		{"p50", "p50", "ms", absolute(p50)},
		{"p99", "p99", "ms", absolute(p99)},
		{"longest", "max", "ms", nil},
		{"rounds", "rounds", "", nil},
		{"wraps of the journal", "wraps", "", nil},
	}
}

// alone: the row is measured while no other broker runs.
func (r row) alone() bool {
	return r.starts || r.lasts || r.idle || r.rests || r.console || r.young || r.moves
}

// timed are the arguments of kbench, with how long it runs.
func (r row) timed(o options) []string {
	dur := []string{"-dur", o.dur.String()}
	switch {
	case r.fill != nil || r.history: // until it has read everything, or as its arguments say
		dur = nil
	case r.lasts:
		dur[1] = o.sustain.String()
	case r.young:
		dur = []string{"-warm", "0s", "-dur", fmt.Sprint(youngAll, "s")}
	case r.moves:
		dur[1] = reassignLoad.String()
	case r.cold:
		dur[1] = (o.last / 3).String()
	case r.lasting:
		dur = []string{"-warm", o.lead.String(), "-dur", o.last.String()}
	}
	return slices.Concat(r.args, dur)
}

// chosen are the rows for the number of brokers with the names; all when there
// are no names.
func chosen(names []string, brokers int) ([]row, error) {
	all := table()
	for _, n := range names {
		if !slices.ContainsFunc(all, func(r row) bool { return r.name == n }) {
			return nil, fmt.Errorf("no row is called %q", n)
		}
	}
	return slices.DeleteFunc(all, func(r row) bool {
		return r.brokers != nil && !slices.Contains(r.brokers, brokers) || len(names) > 0 && !slices.Contains(names, r.name)
	}), nil
}

// measurement is what one run gave.
type measurement struct {
	values  map[string]float64
	series  []float64 // a figure of each second
	turn    int       // the second at which the warm-up ends, or the reader of history begins
	foreign float64   // cores that others used
	noisy   bool      // foreign stayed above noiseMax in every try
}

// noiseMax is how much of a core others may use during a run.
const noiseMax = 0.25

func (m measurement) String() string {
	var parts []string
	for k, v := range m.values {
		parts = append(parts, fmt.Sprintf("%s=%.7g", k, v))
	}
	slices.Sort(parts)
	if m.noisy {
		parts = append(parts, "NOISY")
	}
	return strings.Join(parts, " ")
}

// measure runs the row on the system.
func (r row) measure(ctx context.Context, f *field, s *system, topic string) (measurement, error) {
	if r.lasts {
		return r.sustained(ctx, f, s)
	}
	if r.starts {
		return r.start(ctx, f, s)
	}
	if r.young && r.cloud {
		return r.firstLatencies(ctx, f, s)
	}
	if r.young {
		return r.firstSeconds(ctx, f, s)
	}
	if r.moves {
		return r.duringReassign(ctx, f, s)
	}
	if r.idle {
		return r.idlePartitions(ctx, f, s)
	}
	if r.console {
		return consoleCost(ctx, f, s)
	}
	if r.rests {
		return r.compactedAtRest(ctx, f, s)
	}
	if r.job != nil {
		return r.job(ctx, f, s, topic)
	}
	if r.compacts {
		return r.compaction(ctx, f, s, topic)
	}
	if r.cold {
		return r.coldReads(ctx, f, s, topic)
	}
	if r.replay != 0 {
		return r.replayInFullCache(ctx, f, s, topic)
	}
	if r.history && r.cloud {
		return r.readOverEqualLink(ctx, f, s, topic)
	}
	if r.history {
		return r.readHistory(ctx, f, s, topic)
	}
	if r.coordinated != nil {
		return r.coordinated(ctx, s, topic, f.o.dur)
	}
	if r.lasting {
		s = s.withRetention()
	}
	if r.commit > 0 {
		return commitLatency(ctx, s, r.commit, f.o.commit)
	}
	if r.cloud { // the work of the volumes cannot be told from noise
		return r.attempt(ctx, f, s, topic)
	}
	return r.quietestAttempt(ctx, f, s, topic)
}

// quietestAttempt repeats a run while the machine is noisy.
func (r row) quietestAttempt(ctx context.Context, f *field, s *system, topic string) (measurement, error) {
	var best measurement
	for try := range f.o.tries {
		m, err := r.attempt(ctx, f, s, fmt.Sprintf("%s-%d", topic, try))
		if err != nil {
			return m, err
		}
		if try == 0 || m.foreign < best.foreign {
			best = m
		}
		if best.foreign <= noiseMax {
			return best, nil
		}
	}
	best.noisy = true
	return best, nil
}

// attempt is one run: a topic of its own, or a fresh limit broker.
func (r row) attempt(ctx context.Context, f *field, s *system, topic string) (measurement, error) {
	if r.client != nil {
		return r.client.measure(ctx, f, s, topic, r.partitions)
	}
	if s.maker == limitBroker {
		c, err := f.launchLimit(s, r.partitions)
		if err != nil {
			return measurement{}, err
		}
		defer f.end(c)
		s.cluster = c
	}
	loads := [][]string{r.fill, r.timed(f.o)}
	if r.fill == nil {
		loads = loads[1:]
	}
	if r.tls {
		for i := range loads {
			loads[i] = s.overTLS(loads[i])
		}
	}
	line, err := f.load(ctx, s.withTopicCodec(r.topicCodec), topic, r.partitions, loads...)
	if err != nil {
		return measurement{}, err
	}
	m := parse(line)
	m.turn = int(f.o.lead.Seconds())
	// A closed loop ends by giving up what it has buffered: that is no error.
	if r.args[0] == "lat" && m.values["errs"] > 0 {
		return m, fmt.Errorf("the load had errors: %s", line)
	}
	for _, fig := range r.figures {
		if _, ok := m.values[fig.key]; !ok && fig.key != compilerKey {
			return m, fmt.Errorf("kbench printed no %s: %s", fig.key, line)
		}
	}
	return m, nil
}

// start measures a start on empty directories: to open ports, and with several
// brokers to the first record that is acknowledged.
func (r row) start(ctx context.Context, f *field, s *system) (measurement, error) {
	began := time.Now()
	c, err := f.launch(s, filepath.Join(f.dir, s.name+"-start"))
	if err != nil {
		return measurement{}, err
	}
	defer f.end(c)
	if f.brokers > 1 {
		err = firstRecord(ctx, c.addr, f.brokers)
	}
	return measurement{values: map[string]float64{"seconds": time.Since(began).Seconds()}}, err
}

// firstRecord writes one record to a new topic with a replica on every broker.
func firstRecord(ctx context.Context, addr string, brokers int) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cl, err := kgo.NewClient(rig.Options(addr)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	topic := rig.Topic{Name: "first", Partitions: 1, Replicas: int16(brokers)}
	for {
		err := rig.CreateTopic(ctx, kadm.NewClient(cl), topic)
		if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
			return cl.ProduceSync(ctx, &kgo.Record{Topic: topic.Name, Value: []byte("x")}).FirstErr()
		}
		select {
		case <-ctx.Done(): // not every broker is known yet
			return err
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// pair matches key=number in kbench's line; group matches produce[...], and each the series.
var (
	pair  = regexp.MustCompile(`([A-Za-z0-9/.]+)=(-?[0-9.]+)`)
	each  = regexp.MustCompile(`each\[([^\]]*)\]`)
	group = regexp.MustCompile(`(produce|e2e)\[([^\]]*)\]`)
)

// parse reads the figures of kbench's line. Those in brackets get the name in
// front as a prefix.
func parse(line string) measurement {
	m := measurement{values: map[string]float64{}}
	read := func(prefix, text string) {
		for _, p := range pair.FindAllStringSubmatch(text, -1) {
			if v, err := strconv.ParseFloat(strings.TrimRight(p[2], "."), 64); err == nil {
				m.values[prefix+p[1]] = v
			}
		}
	}
	for _, g := range group.FindAllStringSubmatch(line, -1) {
		read(g[1]+".", g[2])
	}
	read("", group.ReplaceAllString(line, ""))
	if found := each.FindStringSubmatch(line); found != nil {
		for word := range strings.FieldsSeq(found[1]) {
			if v, err := strconv.ParseFloat(word, 64); err == nil {
				m.series = append(m.series, v)
			}
		}
	}
	m.foreign = m.values["foreign"]
	return m
}
