//go:build rig

package codecs_test

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/rig"
)

// These are amounts of CPU time for each case.
const (
	warmTime  = time.Second
	roundTime = 30 * time.Millisecond
)

// batchCase is a kind of produced batch, and the settings of its topic.
type batchCase struct {
	name                string
	logs                bool // The records are log lines of 1 KiB, and not orders of 400 bytes.
	bytes               int  // uncompressed; a batch has at least one record
	produced            record.Codec
	stored              record.Compression
	compact, appendTime bool
}

func cases() []batchCase {
	list := []batchCase{
		{name: "setting/default", bytes: 16 << 10},
		{name: "setting/compact", bytes: 16 << 10, compact: true},
		{name: "setting/append-time", bytes: 16 << 10, appendTime: true},
	}
	topicDefaults := []record.Compression{
		{Codec: record.LZ4, Level: 9}, {Codec: record.Snappy}, {Codec: record.Zstd, Level: 3}, {Codec: record.Gzip, Level: -1},
	}
	for _, c := range topicDefaults {
		list = append(list,
			batchCase{name: fmt.Sprint("validate/", c.Codec, "/orders-16KiB"), bytes: 16 << 10, produced: c.Codec, stored: c},
			batchCase{name: fmt.Sprint("validate/", c.Codec, "/logs-16KiB"), logs: true, bytes: 16 << 10, produced: c.Codec, stored: c},
			batchCase{name: fmt.Sprint("validate/", c.Codec, "/logs-256KiB"), logs: true, bytes: 256 << 10, produced: c.Codec, stored: c},
			batchCase{name: fmt.Sprint("convert/", c.Codec, "/one-order"), bytes: 1, stored: c},
			batchCase{name: fmt.Sprint("convert/", c.Codec, "/logs-16KiB"), logs: true, bytes: 16 << 10, stored: c})
	}
	return list
}

// BenchmarkBatch reports the median CPU time for one batch, and the lowest, median and highest ratio of a round.
func BenchmarkBatch(b *testing.B) {
	kafka := startValidator(b)
	for _, c := range cases() {
		b.Run(c.name, func(b *testing.B) {
			batches := kafka.build(b, c)
			kafka.measure(b, c, warmTime)
			var ours, theirs, ratios []float64
			for b.Loop() {
				h, k := measure(b, c, batches), kafka.measure(b, c, roundTime)
				ours, theirs, ratios = append(ours, h), append(theirs, k), append(ratios, h/k)
			}
			b.ReportMetric(median(ours), "ns/op")
			b.ReportMetric(median(theirs), "kafka-ns/op")
			b.ReportMetric(median(ratios), "ratio")
			b.ReportMetric(slices.Min(ratios), "ratio-min")
			b.ReportMetric(slices.Max(ratios), "ratio-max")
		})
	}
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func cpuTime(b *testing.B) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t); err != nil {
		b.Fatal(err)
	}
	return time.Duration(t.Nano())
}

// measure runs one round of Holdfast, and returns the nanoseconds of CPU time for one batch.
func measure(b *testing.B, c batchCase, batches [][]byte) float64 {
	rules := record.Rules{Compacted: c.compact, LogAppendTime: c.appendTime, BeforeMax: record.NoBound, AfterMax: record.NoBound}
	var scratch []byte // Validation changes a batch, so it gets a copy.
	began := cpuTime(b)
	for count := len(batches); ; count += len(batches) {
		for _, batch := range batches {
			scratch = append(scratch[:0], batch...)
			h, err := record.ValidateProduce(scratch, rules)
			if err == nil {
				_, _, err = record.Recompress(scratch, h, c.stored, rules)
			}
			if err != nil {
				b.Fatal(err)
			}
		}
		if used := cpuTime(b) - began; used >= roundTime {
			return float64(used) / float64(count)
		}
	}
}

// validator is a JVM that runs testdata/Validate.java.
type validator struct {
	in  io.Writer
	out *bufio.Reader
}

func startValidator(b *testing.B) validator {
	// With -Xbatch, the JVM waits for its compiler, so that the warm-up also suffices on a busy machine.
	cmd := exec.CommandContext(b.Context(), "java", "-Xbatch", "-Xms256m", "-Xmx256m", "-XX:+AlwaysPreTouch",
		"-cp", rig.Kafka(b), "testdata/Validate.java")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		b.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = cmd.Wait() }) // The end of the context has killed the JVM.
	return validator{in, bufio.NewReader(out)}
}

func (v validator) ask(b *testing.B, words ...any) string {
	if _, err := fmt.Fprintln(v.in, words...); err != nil {
		b.Fatal(err)
	}
	line, err := v.out.ReadString('\n')
	if err != nil {
		b.Fatalf("the JVM did not answer %v: %v", words, err)
	}
	return strings.TrimSpace(line)
}

func (v validator) build(b *testing.B, c batchCase) (batches [][]byte) {
	for text := range strings.FieldsSeq(v.ask(b, "build", c.produced, c.bytes, c.logs)) {
		batch, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			b.Fatal(err)
		}
		batches = append(batches, batch)
	}
	return batches
}

// measure runs one round of Kafka, and returns the nanoseconds of CPU time for one batch.
func (v validator) measure(b *testing.B, c batchCase, cpu time.Duration) float64 {
	nanos, err := strconv.ParseFloat(v.ask(b, "validate", c.stored.Codec, c.compact, c.appendTime, cpu.Nanoseconds()), 64)
	if err != nil {
		b.Fatal(err)
	}
	return nanos
}
