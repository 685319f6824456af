//go:build rig

package compat_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

var failoverRoles = []string{"producer", "consumer", "copier"}

// failoverApp is one of the programs called failover in testdata/clients, and what it has reported.
type failoverApp struct {
	name     string
	client   client
	remedy   bool     // The program follows the guide's advice.
	mayStall []string // Known bugs of the client can stall these roles.

	t       *testing.T
	command rig.Command
	process *rig.Process
	logRead int64 // The number of bytes of the log that have been parsed.
	roles   map[string]*roleHistory
}

type roleHistory struct {
	partitions [failoverPartitions]partitionHistory
	longest    map[string]time.Duration // The longest pause for each kind of fault.
}

// partitionHistory has the rising values that a role has reported, and their times. Repeats are no progress, and are
// left out.
type partitionHistory struct {
	values []int64
	times  []time.Time
}

func installFailoverApps(t *testing.T) []*failoverApp {
	running := func(c client, command ...string) client {
		c.run = command
		return c
	}
	java, golang := clientCalled("Apache Kafka Java client"), goClient("Go clients", "failover", false)
	java.build = []string{"javac", "-cp", "libs/*", "-d", "classes", "Failover.java"}
	java.run = slices.Concat(java.run[:len(java.run)-1], []string{"Failover"})
	node := running(clientCalled("kafkajs"), "node", "failover.js")
	aiokafka := running(clientCalled("aiokafka"), "venv/bin/python", "failover.py")
	apps := []*failoverApp{
		{name: "java", client: java},
		{name: "librdkafka", client: librdkafkaFailover()},
		{name: "franz-go", client: running(golang, "./bin-failover", "franz-go")},
		{name: "franz-go-remedy", client: running(golang, "./bin-failover", "franz-go"), remedy: true},
		{name: "sarama", client: running(golang, "./bin-failover", "sarama")},
		{name: "kafkajs", client: node, mayStall: failoverRoles},
		{name: "kafkajs-remedy", client: node, remedy: true},
		{name: "aiokafka", client: aiokafka, mayStall: []string{"consumer"}},
		{name: "aiokafka-remedy", client: aiokafka, remedy: true},
	}
	if only := os.Getenv("HOLDFAST_FAILOVER_CLIENTS"); only != "" {
		names := strings.Split(only, ",")
		apps = slices.DeleteFunc(apps, func(a *failoverApp) bool { return !slices.Contains(names, a.name) })
		if len(apps) != len(names) {
			t.Fatalf("HOLDFAST_FAILOVER_CLIENTS=%s has an unknown or repeated name: see installFailoverApps", only)
		}
	} else if !rig.Full() { // Each stall takes minutes, so a small run has a client only with its remedy.
		all := slices.Clone(apps)
		apps = slices.DeleteFunc(apps, func(a *failoverApp) bool {
			return slices.ContainsFunc(all, func(other *failoverApp) bool { return other.name == a.name+"-remedy" })
		})
	}
	for _, a := range apps {
		a.install(t)
	}
	return apps
}

func librdkafkaFailover() client {
	c := clientCalled("confluent-kafka (Python)")
	c.run = []string{"venv/bin/python", "failover.py"}
	return c
}

func (a *failoverApp) install(t *testing.T) {
	a.t, a.roles = t, map[string]*roleHistory{}
	a.command = rig.Command{Dir: install(t, a.client).dir, Path: a.client.run[0], Args: a.client.run[1:]}
	for _, role := range failoverRoles {
		a.roles[role] = &roleHistory{longest: map[string]time.Duration{}}
	}
}

func (a *failoverApp) topic(role string) string { return "app-" + a.name + "-" + role }

func (a *failoverApp) configure(logDir string, env []string) {
	a.command.Log, a.command.Env = filepath.Join(logDir, a.name+".log"), append(slices.Clone(env), "NAME=app-"+a.name)
	if a.remedy {
		a.command.Env = append(a.command.Env, "REMEDY=1")
	}
}

func (a *failoverApp) start() { a.process = sites.Run(a.t, a.command) }

// readLog parses the complete lines that the program has printed since the last call.
func (a *failoverApp) readLog() {
	f, err := os.Open(a.command.Log)
	if err != nil {
		a.t.Fatal(err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.NewSectionReader(f, a.logRead, 1<<30))
	if err != nil {
		a.t.Fatal(err)
	}
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	a.logRead += int64(len(text))
	for line := range strings.Lines(string(text)) {
		var role string
		var partition, value, millis int64
		if _, err := fmt.Sscan(line, &role, &partition, &value, &millis); err == nil && a.roles[role] != nil {
			if h := &a.roles[role].partitions[partition]; len(h.values) == 0 || value > h.values[len(h.values)-1] {
				h.values, h.times = append(h.values, value), append(h.times, time.UnixMilli(millis))
			}
		} else if role == "failed" {
			a.t.Logf("%s: %s", a.name, line)
		}
	}
}

// idleRoles returns the roles with a partition that has not advanced after `since`.
func (a *failoverApp) idleRoles(since time.Time) (idle []string) {
	isIdle := func(h partitionHistory) bool { return len(h.times) == 0 || h.times[len(h.times)-1].Before(since) }
	for _, role := range failoverRoles {
		if slices.ContainsFunc(a.roles[role].partitions[:], isIdle) {
			idle = append(idle, role)
		}
	}
	return idle
}

// recordPauses attributes the pauses after `since` to a fault, and formats each partition's longest one in seconds.
func (a *failoverApp) recordPauses(fault string, since time.Time) string {
	var text strings.Builder
	for _, role := range failoverRoles {
		r := a.roles[role]
		text.WriteString(" " + role)
		for _, h := range r.partitions {
			pause := h.longestPause(since).Round(100 * time.Millisecond)
			r.longest[fault] = max(r.longest[fault], pause)
			fmt.Fprintf(&text, " %.1f", pause.Seconds())
		}
	}
	return text.String()
}

// longestPause returns the longest time without progress that ended after `since`, or that still lasts.
func (h partitionHistory) longestPause(since time.Time) (longest time.Duration) {
	next := time.Now()
	for i := len(h.times) - 1; i >= 0 && next.After(since); i-- {
		longest, next = max(longest, next.Sub(h.times[i])), h.times[i]
	}
	return longest
}

// audit checks that the producer's acknowledged records are stored, that the consumer has skipped nothing, and that
// the copy equals the source as far as the copier got.
func (a *failoverApp) audit(addr string, result *rig.Result) {
	for p := range int32(failoverPartitions) {
		acknowledged, received := a.roles["producer"].partitions[p].values, a.roles["consumer"].partitions[p].values
		stored, copied := a.readStored(addr, "producer", p), a.readStored(addr, "copier", p)
		lost := slices.DeleteFunc(slices.Clone(acknowledged), func(v int64) bool { return slices.Contains(stored, v) })
		distinct := slices.Compact(slices.Sorted(slices.Values(copied)))
		skipped, notCopied := slices.Max(received)+1-int64(len(received)), slices.Max(distinct)+1-int64(len(distinct))
		duplicated := int64(len(copied) - len(distinct))
		if len(lost) > 0 || skipped+notCopied+duplicated > 0 {
			a.t.Errorf("%s, partition %d: the producer lost %v, the consumer skipped %d, and the copier skipped %d and duplicated %d",
				a.name, p, lost, skipped, notCopied, duplicated)
		}
		result.Acknowledged += int64(len(acknowledged) + len(a.roles["copier"].partitions[p].values))
		result.Lost += int64(len(lost)) + skipped + notCopied
		result.Duplicated += duplicated
	}
}

// readStored reads the committed values of a role's partition, at least up to the last one that the role has reported.
func (a *failoverApp) readStored(addr, role string, partition int32) (values []int64) {
	cl := rig.NewClient(a.t, addr, kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{a.topic(role): {partition: kgo.NewOffset().AtStart()}}))
	defer cl.PurgeTopicsFromConsuming(a.topic(role))
	ctx, cancel := context.WithTimeout(a.t.Context(), failoverTimeout)
	defer cancel()
	for last := slices.Max(a.roles[role].partitions[partition].values); !slices.Contains(values, last); {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			a.t.Fatalf("read %s-%d up to the acknowledged value %d: %v", a.topic(role), partition, last, err)
		}
		for _, r := range fetches.Records() {
			value, err := strconv.ParseInt(string(r.Value), 10, 64)
			if err != nil {
				a.t.Fatal(err)
			}
			values = append(values, value)
		}
	}
	return values
}
