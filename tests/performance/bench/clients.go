package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"holdfast/tests/harness/rig"
)

// client is a third-party load generator, such as kafka-producer-perf-test, that runs with its default settings.
type client struct {
	name, title   string
	program       string
	args          string  // args is the command line, with the placeholders ADDR, TOPIC, COUNT and LINES.
	recordsFactor float64 // recordsFactor multiplies the flag -records for this client, so that all runs take about equally long.
	reads         bool    // reads is true for a consumer. kbench then produces the records first.
	figures       []figure

	// resultPattern matches the result in the program's output, and its named groups are the measured values. If it
	// is nil, the rate is computed from the process's run time.
	resultPattern *regexp.Regexp
}

const (
	clientRecord = 1024 // clientRecord is the size of a record value in bytes.
	clientMax    = 5 * time.Minute

	// javaTool is the start of the command line for Kafka's Java tools. It uses the heap size and garbage collector
	// of Kafka's own scripts, and a locale with a decimal point.
	javaTool = "-Xmx512m -server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 " +
		"-Duser.language=en -Duser.country=US org.apache.kafka.tools."
)

var (
	rateAndCost = []figure{{"records/s", "msgs/s", "", nil}, {"CPU seconds per GB", "brokerCPUs/GB", "", nil}}

	javaProducer = &client{name: "javaprod", title: "kafka-producer-perf-test", program: "java", recordsFactor: 1, figures: rateAndCost,
		args: javaTool + "ProducerPerformance --bootstrap-server ADDR --topic TOPIC --num-records COUNT " +
			"--record-size 1024 --throughput -1",
		// Match the percentiles to find the final summary, because the tool's progress lines have none.
		resultPattern: regexp.MustCompile(`(?m)^(?P<count>\d+) records sent, (?P<rate>[\d.]+) records/sec.* ms 99\.9th`)}
	javaConsumer = &client{name: "javacons", title: "kafka-consumer-perf-test", program: "java", recordsFactor: 4, reads: true,
		figures: rateAndCost,
		args:    javaTool + "ConsumerPerformance --bootstrap-server ADDR --topic TOPIC --group TOPIC --num-records COUNT --timeout 60000",
		// Use the last column, fetch.nMsg.sec, which excludes the time of the group's initial rebalance.
		resultPattern: regexp.MustCompile(`(?m)^(?:[^,\n]+, ){4}(?P<count>\d+), (?:[^,\n]+, ){4}(?P<rate>[\d.]+)$`)}
	javaLatency = &client{name: "javalat", title: "kafka-e2e-latency", program: "java", recordsFactor: 0.005,
		figures: []figure{{"mean", "mean", "ms", nil}, {"p99", "p99", "ms", nil}},
		args: javaTool + "EndToEndLatency --bootstrap-server ADDR --topic TOPIC --num-records COUNT " +
			"--record-size 1024 --producer-acks all",
		resultPattern: regexp.MustCompile(`Avg latency: (?P<mean>[\d.]+) ms\nPercentiles: 50th = (?P<p50>\d+), 99th = (?P<p99>\d+)`)}
	kcatProducer = &client{name: "kcat", title: "kcat -P", program: "kcat", recordsFactor: 3, figures: rateAndCost,
		args: "-P -b ADDR -t TOPIC -l LINES"}
)

// row returns the benchmark that runs this client on the given number of partitions. The performance thresholds in
// `first` apply to the client's first metric, with three brokers.
func (c *client) row(partitions int, first ...floor) row {
	figures := slices.Clone(c.figures)
	figures[0].floors = floors{3: first}
	return row{name: fmt.Sprint(c.name, partitions), title: c.title + ", " + partitionWords(partitions), client: c, leads: true,
		partitions: partitions, systems: []string{"holdfast", "cached", "kafka", "kafkaf"}, figures: figures}
}

func partitionWords(n int) string {
	if n == 1 {
		return "1 partition"
	}
	return fmt.Sprintf("%d partitions", n)
}

// count returns the number of records in one run of the client.
func (c *client) count(o options) int { return max(1, int(c.recordsFactor*float64(o.records))) }

// missing returns the reason why the client cannot run on this machine, or nil.
func (c *client) missing() error {
	_, err := exec.LookPath(c.program)
	if err == nil && c.program == "java" {
		_, err = rig.KafkaClasspath()
	}
	return err
}

// measure runs the client once on a new topic, and returns the measured values.
func (c *client) measure(ctx context.Context, f *field, s *system, topic string, partitions int) (measurement, error) {
	ctx, cancel := context.WithTimeout(ctx, clientMax)
	defer cancel()
	count := c.count(f.o)
	cmd, err := c.command(ctx, f, s, topic)
	if err != nil {
		return measurement{}, err
	}
	remove, err := s.makeTopic(ctx, rig.Topic{Name: topic, Partitions: int32(partitions), Replicas: int16(f.brokers), Configs: s.configs})
	if err != nil {
		return measurement{}, err
	}
	defer remove()
	if c.reads {
		fill := []string{"prod", "-size", strconv.Itoa(clientRecord), "-linger", "5ms", "-warm", "0s", "-total", strconv.Itoa(count)}
		_, err = f.kbenchOn(ctx, s, topic, partitions, fill)
	}
	if err != nil {
		return measurement{}, err
	}
	var seconds float64
	m, err := f.disks.during(func() (measurement, error) {
		out, used, err := runMetered(cmd, s.procs)
		if err != nil {
			return measurement{}, fmt.Errorf("%s: %w\n%s", c.title, err, out[max(0, len(out)-2000):])
		}
		seconds = used.seconds
		return c.result(out, count, used)
	})
	if rate, ok := m.values["diskMB/s"]; ok && !c.reads {
		m.values["diskBytes/byte"] = rate * 1e6 * seconds / float64(count*clientRecord)
	}
	return m, err
}

func (c *client) command(ctx context.Context, f *field, s *system, topic string) (cmd *exec.Cmd, err error) {
	count, lines, jars := c.count(f.o), filepath.Join(f.dir, c.name+".txt"), ""
	if c.program == "java" {
		jars, err = rig.KafkaClasspath()
	} else {
		err = writeLines(lines, count)
	}
	fill := strings.NewReplacer("ADDR", s.addr, "TOPIC", topic, "COUNT", strconv.Itoa(count), "LINES", lines)
	args := strings.Fields(c.args)
	for i := range args {
		args[i] = fill.Replace(args[i])
	}
	cmd = exec.CommandContext(ctx, c.program, args...)
	cmd.Env = append(os.Environ(), "CLASSPATH="+jars)
	return cmd, err
}

// writeLines creates an input file with one record per line, unless the file exists. The file is fsynced, so that
// its writeback does not slow the brokers during the measurement.
func writeLines(path string, count int) error {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	letters := make([]byte, 1<<20)
	for i := range letters {
		letters[i] = byte('A' + rand.IntN(26))
	}
	w := bufio.NewWriterSize(file, 1<<20)
	for range count {
		at := rand.IntN(len(letters) - clientRecord)
		_, _ = w.Write(letters[at : at+clientRecord]) // Flush returns any write error.
		_ = w.WriteByte('\n')
	}
	return errors.Join(w.Flush(), file.Sync(), file.Close())
}

// result parses the client's output into a measurement. It returns an error if the client has processed fewer than
// `count` records.
func (c *client) result(out string, count int, used usage) (measurement, error) {
	values := map[string]float64{"count": float64(count), "rate": float64(count) / used.seconds}
	if c.resultPattern != nil {
		found := c.resultPattern.FindStringSubmatch(out)
		if found == nil {
			return measurement{}, fmt.Errorf("%s printed no result:\n%s", c.title, out[max(0, len(out)-2000):])
		}
		for i, name := range c.resultPattern.SubexpNames()[1:] {
			v, err := strconv.ParseFloat(found[i+1], 64)
			if err != nil {
				return measurement{}, fmt.Errorf("%s printed %q: %w", c.title, found[0], err)
			}
			values[name] = v
		}
	}
	if values["count"] < float64(count) {
		return measurement{}, fmt.Errorf("%s did only %.0f of %d records", c.title, values["count"], count)
	}
	values["msgs/s"] = values["rate"]
	delete(values, "rate")
	values["brokerCPUs/GB"] = used.brokers / (float64(count) * clientRecord / 1e9)
	values["clientCPU"], values["brokerCPU"] = used.client/used.seconds, used.brokers/used.seconds
	values["foreign"] = (used.all - used.client - used.brokers) / used.seconds
	return measurement{values: values, foreign: values["foreign"]}, nil
}

// usage holds a client's run time, and the CPU seconds that the client, the brokers and the whole machine used
// during that time.
type usage struct{ seconds, client, brokers, all float64 }

func runMetered(cmd *exec.Cmd, brokers []*rig.Process) (string, usage, error) {
	before, err := usedSoFar(brokers)
	if err != nil {
		return "", usage{}, err
	}
	began := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), usage{}, err
	}
	took := time.Since(began)
	after, err := usedSoFar(brokers)
	return string(out), usage{seconds: took.Seconds(), client: (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(),
		brokers: after.brokers - before.brokers, all: after.all - before.all}, err
}

func usedSoFar(brokers []*rig.Process) (u usage, err error) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return u, err
	}
	for _, p := range brokers {
		proc, err := fs.Proc(p.PID())
		if err != nil {
			return u, fmt.Errorf("a broker has ended: %w\n%s", err, p.Tail(2000))
		}
		stat, err := proc.Stat()
		if err != nil {
			return u, err
		}
		u.brokers += stat.CPUTime()
	}
	machine, err := fs.Stat()
	c := machine.CPUTotal
	u.all = c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ + c.Steal
	return u, err
}
