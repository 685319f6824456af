package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

// meter reads how much processor time was used, and by whom.
type meter struct {
	fs      procfs.FS
	self    procfs.Proc
	brokers []procfs.Proc
}

func newMeter(pids string) (*meter, error) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return nil, err
	}
	m := &meter{fs: fs}
	if m.self, err = fs.Proc(os.Getpid()); err != nil {
		return nil, err
	}
	for text := range strings.SplitSeq(pids, ",") {
		if text == "" {
			continue
		}
		pid, err := strconv.Atoi(text)
		if err != nil {
			return nil, fmt.Errorf("-pids %s: want process ids, separated by commas", pids)
		}
		p, err := fs.Proc(pid)
		if err != nil {
			return nil, fmt.Errorf("-pids %s: %w", pids, err)
		}
		m.brokers = append(m.brokers, p)
	}
	return m, nil
}

// reading is what had been used at one moment, in processor seconds.
type reading struct {
	at                     time.Time
	client, brokers, total float64
	memory                 int // of the brokers, in bytes
}

func (m *meter) read() (r reading, err error) {
	self, err := m.self.Stat()
	if err != nil {
		return r, err
	}
	r.client = self.CPUTime()
	for _, p := range m.brokers {
		s, err := p.Stat()
		if err != nil {
			return r, fmt.Errorf("a broker has ended: %w", err)
		}
		r.brokers += s.CPUTime()
		r.memory += s.ResidentMemory()
	}
	all, err := m.fs.Stat()
	c := all.CPUTotal
	r.total, r.at = c.User+c.Nice+c.System+c.IRQ+c.SoftIRQ+c.Steal, time.Now()
	return r, err
}

// window is what was used between two readings, in processor seconds.
type window struct {
	seconds, client, brokers, others float64
	memory                           int
}

func (r reading) until(end reading) window {
	w := window{seconds: end.at.Sub(r.at).Seconds(), client: end.client - r.client, brokers: end.brokers - r.brokers, memory: end.memory}
	w.others = end.total - r.total - w.client - w.brokers
	return w
}

// String has the processors that were busy on average.
func (w window) String() string {
	return fmt.Sprintf("clientCPU=%.2f brokerCPU=%.2f foreign=%.2f", w.client/w.seconds, w.brokers/w.seconds, w.others/w.seconds)
}

// during measures while a load runs: begin is called when the measurement starts, and
// body returns when it is over.
func (m *meter) during(begin, body func()) (window, error) {
	from, err := m.read()
	if err != nil {
		return window{}, err
	}
	begin()
	body()
	to, err := m.read()
	return from.until(to), err
}
