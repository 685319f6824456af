//go:build rig && linux

package operations_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// The benchmark reports the CPU time of the brokers and the command together, the memory that the brokers allocate,
// and the clients' Kafka requests.
func BenchmarkOperations(b *testing.B) {
	for _, times := range []int{1, 10} {
		b.Run(fmt.Sprint(times, "x"), func(b *testing.B) {
			c := newCluster(b, times)
			for _, o := range c.operations(b) {
				b.Run(o.name, func(b *testing.B) { c.measure(b, o) })
			}
		})
	}
}

// operation is something that a user does, and that changes nothing. Its answer must have each of the words in `want`.
type operation struct {
	name string
	do   func(*testing.B) (answer string)
	want []string
}

func (c *cluster) measure(b *testing.B, o operation) {
	var answers []string
	requests, allocated := c.requests(b), c.allocated(b)
	before := c.cpuTime(b)
	for b.Loop() {
		answers = append(answers, o.do(b))
	}
	b.ReportMetric((c.cpuTime(b)-before).Seconds()*1000/float64(b.N), "cpu-ms/op")
	b.ReportMetric(float64(c.allocated(b)-allocated)/1e6/float64(b.N), "broker-MB/op")
	b.ReportMetric(float64(c.requests(b)-requests)/float64(b.N), "requests/op")
	for _, answer := range answers {
		has := map[string]bool{}
		for word := range strings.FieldsFuncSeq(answer, func(r rune) bool { return strings.ContainsRune(" \n\",:<>[]{}", r) }) {
			has[word] = true
		}
		for _, word := range o.want {
			if !has[word] {
				b.Fatalf("the answer lacks %q:\n%.2000s", word, answer)
			}
		}
	}
}

// cpuTime returns the CPU time of the brokers and of all commands that have ended.
func (c *cluster) cpuTime(b *testing.B) time.Duration {
	var commands unix.Rusage
	check(b, unix.Getrusage(unix.RUSAGE_CHILDREN, &commands))
	total := commands.Utime.Nano() + commands.Stime.Nano()
	for _, broker := range c.brokers {
		var used unix.Timespec
		clock := ^int32(broker.Process.PID())<<3 | 2 // as from clock_getcpuclockid; /proc counts only in steps of 10 ms
		check(b, unix.ClockGettime(clock, &used))
		total += used.Nano()
	}
	return time.Duration(total)
}

// allocated returns the bytes that the brokers have allocated.
func (c *cluster) allocated(b *testing.B) (total int64) {
	for _, broker := range c.brokers {
		total += broker.MemoryStat(b, "TotalAlloc")
	}
	return total
}

func (c *cluster) requests(b *testing.B) (total int64) {
	for _, broker := range c.brokers {
		n, err := rig.Metric(broker.Admin, "holdfast_user_requests_total")
		check(b, err)
		total += n
	}
	return total
}

// command runs holdfast and returns its standard output. An incomplete answer has the exit status 11, or a warning that
// something is unknown. The doctor's findings have the status 10, so only its JSON shows whether it is complete.
func (c *cluster) command(b *testing.B, args ...string) string {
	var warnings bytes.Buffer
	cmd := exec.CommandContext(b.Context(), c.binary, args...)
	cmd.Env = append([]string{"HOLDFAST_BROKERS=" + c.brokers[0].Addr, "XDG_CONFIG_HOME=" + c.dir, "PASSWORD=" + rig.Password}, c.env...)
	cmd.Stderr = &warnings
	out, err := cmd.Output()
	hasFindings := args[0] == "doctor" && cmd.ProcessState.ExitCode() == 10
	hasGaps := strings.Contains(warnings.String(), "unknown") || bytes.Contains(out, []byte(`"unknown":`))
	if err != nil && !hasFindings || hasGaps {
		b.Fatalf("holdfast %.80s: %v\n%.2000s\n%.2000s", strings.Join(args, " "), err, &warnings, out)
	}
	return string(out)
}

// request sends an HTTP request and returns the body of the response. Each comes from another loopback address, because
// the console caches by address. A page with a failed section has an alert.
func (c *cluster) request(b *testing.B, method, url, body string) string {
	c.visits++
	from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, byte(1+c.visits/250), byte(1+c.visits%250))}}
	client := http.Client{Transport: &http.Transport{DialContext: from.DialContext}, Timeout: time.Minute}
	defer client.CloseIdleConnections()
	q, err := http.NewRequestWithContext(b.Context(), method, url, strings.NewReader(body))
	check(b, err)
	q.Header.Set("Content-Type", "application/json")
	response, err := client.Do(q)
	check(b, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	check(b, err)
	if response.StatusCode != http.StatusOK || bytes.Contains(answer, []byte(`role="alert"`)) {
		b.Fatalf("%s: %s\n%.8000s", url, response.Status, answer)
	}
	return string(answer)
}
