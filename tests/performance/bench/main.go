// Command bench measures one broker and three of Holdfast beside as many of a
// warmed-up Apache Kafka (its default, and with an fsync for every append) and of
// the limit brokers of kbench, the load generator beside it, in alternating blocks.
// The first rows are loaded by Kafka's own tools and by kcat (clients.go), the others by kbench.
// It replaces the rows that it has measured in docs/reference/performance.md, the sizing guide and
// docs/reference/plots, and writes everything that it measured to bin/bench. Figures of a single block, and those of
// a Kafka whose warm-up was cut short, are only there. `make gen` then copies the README's figures from the page.
//
//	go run ./tests/performance/bench                         everything, five blocks
//	go run ./tests/performance/bench -brokers 3 -blocks 3 -dur 2s
//	go run ./tests/performance/bench -brokers 3 -rows prod1k,cold -systems holdfast,kafka
//	go run ./tests/performance/bench -rows cloud16k100      on simulated cloud volumes (cloud.go)
//	go run ./tests/performance/bench -rows sync1 -blocks 1 -systems holdfast,l1f -print
//	go run ./tests/performance/bench -rows prod1k,cons1k -systems holdfast -beside ./holdfast-before,./holdfast-older -print
//	go run ./tests/performance/bench -rows prod16k100 -fs xfs   on another file system (disk.go)
//
// It needs root for its network namespace (network.go), its memory cgroup (cache_limit.go) and its file systems;
// -loopback -fs tmpdir does without.
// Apache Kafka is fetched with Maven; where that fails, the report leaves it out and
// says NOT SHOWN. Compare systems: absolute figures depend on the machine and the hour.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"holdfast/tests/harness/rig"
)

// options of the command line.
type options struct {
	blocks     int
	dur        time.Duration
	last, lead time.Duration
	rest       time.Duration
	idle       int
	topics     int
	records    int
	warm       time.Duration
	commit     time.Duration
	sustain    time.Duration
	rows       []string
	systems    []string
	out        string
	print      bool
	loopback   bool
	warmFixed  bool
	beside     []string
	fs         string
	fsGiB      int
	kbench     string
	tries      int
	given      []string // the flags that were set and have a bearing on figures
}

func main() {
	var o options
	brokers := flag.String("brokers", "1,3", "brokers of each system: 1, 3 or both, one after the other")
	rowList := flag.String("rows", "", "comma-separated rows; all when empty")
	systemList := flag.String("systems", "",
		"comma-separated systems (holdfast, trusted, cached, allow, kafka, kafkaf, kafkatls, l1, l1f, l1j, l3, l3f, l3j); all when empty")
	flag.IntVar(&o.blocks, "blocks", 5, "blocks; each system runs once in each")
	flag.DurationVar(&o.dur, "dur", 3*time.Second, "length of one measurement")
	flag.DurationVar(&o.last, "last", 30*time.Second, "length of a measurement of a sustained load; each half of the row cold has a third")
	flag.DurationVar(&o.lead, "lead", 10*time.Second, "load before each measurement of a sustained load")
	flag.IntVar(&o.idle, "idle", idleDefault(), "partitions that nobody uses in the row idle")
	flag.IntVar(&o.topics, "topics", 10_000, "topics in the row console; it has a tenth as many groups")
	flag.IntVar(&o.records, "records", 300_000, "records of one run of Kafka's producer tool; other fixed loads are in proportion")
	flag.DurationVar(&o.rest, "rest", time.Minute, "how long the brokers of these rows rest; then they are watched for a part of that")
	flag.DurationVar(&o.warm, "warm", warmMax, "limit for the warm-up of Apache Kafka, which ends when it gets no faster")
	flag.DurationVar(&o.commit, "commit", 5*time.Minute, "limit for each commit row, which ends by itself after ten wraps of the journal")
	flag.DurationVar(&o.sustain, "sustain", 10*time.Minute, "length of the row with retention")
	flag.StringVar(&o.out, "out", resultsPage, "the page of results, below the repository's root")
	flag.BoolVar(&o.print, "print", false, "print only")
	flag.Func("beside", "comma-separated other builds of Holdfast, measured in the same blocks", func(list string) error {
		o.beside = append(o.beside, strings.Split(list, ",")...)
		return nil
	})
	flag.BoolVar(&o.warmFixed, "warm-fixed", false, "warm Kafka for all of -warm, and publish its figures even if it has not levelled off")
	flag.BoolVar(&o.loopback, "loopback", false, "listen on 127.0.0.1, where Holdfast does not encrypt, and leave the manual alone")
	flag.StringVar(&o.fs, "fs", defaultFS, "ext4 or xfs on a loop device, or tmpdir for TMPDIR itself; only ext4 reaches the manual")
	flag.IntVar(&o.fsGiB, "fs-gib", 24, "size of that file system in GiB")
	flag.StringVar(&o.kbench, "kbench", "", "a ready build of the load generator; it is compiled when empty")
	flag.IntVar(&o.tries, "tries", 1, "runs of one measurement while others, such as a loop device, use more than a quarter of a core")
	flag.Parse()
	if *systemList != "" {
		o.systems = strings.Split(*systemList, ",")
	}
	if *rowList != "" {
		o.rows = strings.Split(*rowList, ",")
	}
	o.given = givenFlags(o)
	if err := benchAll(o, *brokers); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// benchAll measures with each of the comma-separated numbers of brokers.
func benchAll(o options, brokers string) error {
	if !o.loopback {
		if err := isolate(); err != nil {
			return err
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer rig.RemoveBuilds()
	for text := range strings.SplitSeq(brokers, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n != 1 && n != 3 {
			return fmt.Errorf("-brokers %s: want 1, 3 or 1,3", brokers)
		}
		if err := bench(ctx, o, n); err != nil {
			return err
		}
	}
	return nil
}

// givenFlags returns the flags that were set and affect the figures.
func givenFlags(o options) (given []string) {
	flag.Visit(func(f *flag.Flag) {
		if !slices.Contains([]string{"brokers", "rows", "out", "print", "kbench", "beside"}, f.Name) {
			given = append(given, "-"+f.Name+"="+f.Value.String())
		}
	})
	for _, binary := range o.beside { // its directory means nothing to a reader
		given = append(given, "-beside", "./"+filepath.Base(binary))
	}
	return given
}

// bench measures on the machine's own disk, and then on cloud volumes.
func bench(ctx context.Context, o options, brokers int) error {
	rows, err := chosen(o.rows, brokers)
	if o.fs != defaultFS {
		if o.rows != nil && len(onDisk(rows, true)) > 0 {
			return errors.New("-fs does not apply to the rows on cloud volumes, which have their own ext4: measure them in another run")
		}
		rows = onDisk(rows, false)
	}
	for _, cloud := range []bool{false, true} {
		if some := onDisk(rows, cloud); err == nil && len(some) > 0 {
			err = benchRows(ctx, o, brokers, some)
		}
	}
	return err
}

func onDisk(rows []row, cloud bool) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.cloud != cloud })
}

// benchRows starts the systems, warms the peers, runs the blocks, writes the table.
func benchRows(ctx context.Context, o options, brokers int, rows []row) (err error) {
	sizes := strings.NewReplacer("%d", strconv.Itoa(o.idle), "%t", strconv.Itoa(o.topics), "%g", strconv.Itoa(groupsFor(o.topics)))
	for i := range rows {
		rows[i].title = sizes.Replace(rows[i].title)
	}
	dir, remove, err := workDir(o, rows[0].cloud)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, remove()) }()
	f, err := newField(dir, o, brokers)
	if err != nil {
		return err
	}
	defer f.stop()
	if rows[0].cloud {
		if f.volumes, err = mountVolumes(brokers, volumeMiB(o)); err != nil && o.rows == nil {
			fmt.Println("NOT SHOWN cloud volumes:", err)
			return nil
		} else if err != nil {
			return err
		}
	}
	if err := f.findDisks(); err != nil {
		return err
	}
	if f.volumes == nil && f.disks != nil {
		if err := f.measureDisk(ctx); err != nil {
			return err
		}
	}
	// The volumes stay outside the cgroup, whose reclaim waits for their writes.
	if !o.loopback {
		if f.cache, err = limitCache(ctx, recycledBytes, os.Getpid()); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, f.cache.release()) }()
	}
	r := newReport(o, f, f.runnable(rows))
	err = r.all(ctx, f)
	fmt.Println(r.full())
	return err
}

// resultsPage is the manual's page.
const resultsPage = "docs/reference/performance.md"

// write stores the full report, and brings the pages up to date.
func (r *report) write() error {
	if r.o.print {
		return nil
	}
	name := fmt.Sprintf("brokers-%d-%s", r.f.brokers, r.o.fs)
	if r.f.volumes != nil {
		name = fmt.Sprintf("brokers-%d-cloud", r.f.brokers)
	}
	full := filepath.Join(rig.Root(), "bin", "bench", name+".md")
	if err := errors.Join(os.MkdirAll(filepath.Dir(full), 0o755), os.WriteFile(full, []byte(r.full()), 0o644)); err != nil {
		return err
	}
	if r.o.fs != defaultFS || r.o.loopback {
		return nil
	}
	page := r.o.out
	if !filepath.IsAbs(page) {
		page = filepath.Join(rig.Root(), page)
	}
	for name, picture := range r.plots() {
		path := filepath.Join(filepath.Dir(page), "plots", name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(picture), 0o644)); err != nil {
			return err
		}
	}
	err := r.writePage(page)
	if err != nil || r.o.out != resultsPage {
		return err
	}
	return writeSizing(page, filepath.Join(rig.Root(), sizingGuide))
}

// all measures first what starts brokers of its own, while nothing else runs, and then the loads.
func (r *report) all(ctx context.Context, f *field) error {
	if err := r.run(ctx, f, row.alone); err != nil {
		return err
	}
	loaded := func(r row) bool { return !r.alone() }
	if !slices.ContainsFunc(r.rows, loaded) {
		return nil
	}
	if err := f.start(ctx, r.rows); err != nil {
		return err
	}
	if err := f.warm(ctx, r.o.warm, r.rows); err != nil {
		return err
	}
	if slices.ContainsFunc(r.rows, func(r row) bool { return r.coordinated != nil }) {
		if err := f.warmCoordinators(ctx, min(r.o.warm, warmCoordinatorsMax)); err != nil {
			return err
		}
	}
	return r.run(ctx, f, loaded)
}

var errInterrupted = errors.New("interrupted")

// run measures the rows that are wanted on every system in every block. It saves the results after each measurement,
// and continues after one has failed.
func (r *report) run(ctx context.Context, f *field, wanted func(row) bool) (failures error) {
	for block := range r.o.blocks {
		for _, row := range r.rows {
			if !wanted(row) || row.once && block < r.o.blocks-1 {
				continue
			}
			for _, s := range f.order(block) {
				if !row.measures(s) {
					continue
				}
				began := time.Now()
				m, err := f.round(ctx, row, s, roundTopic(block, row, s))
				if ctx.Err() != nil {
					return errors.Join(failures, errInterrupted)
				}
				if err != nil {
					err = fmt.Errorf("block %d, %s on %s: %w", block, row.name, s.name, err)
					fmt.Println("FAILED", err)
					failures = errors.Join(failures, err)
					continue
				}
				fmt.Printf("block %d %-11s %-9s %3.0f s %s\n", block, row.name, s.name, time.Since(began).Seconds(), m)
				r.add(block, row, s, m)
				failures = errors.Join(failures, r.write())
			}
		}
	}
	return failures
}

func roundTopic(block int, row row, s *system) string {
	return fmt.Sprintf("b%d-%s-%s", block, row.name, s.name)
}

// round measures a row once, while only the system s runs.
func (f *field) round(ctx context.Context, row row, s *system, topic string) (measurement, error) {
	if err := errors.Join(f.switchTo(ctx, s), f.syncData(), f.cache.fill(ctx)); err != nil {
		return measurement{}, err
	}
	return f.disks.during(func() (measurement, error) { return row.measure(ctx, f, s, topic) })
}
