package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"github.com/prometheus/procfs/blockdevice"
)

// meter reads how much processor time was used and by whom, and what was written to the disks.
type meter struct {
	fs      procfs.FS
	self    procfs.Proc
	brokers []procfs.Proc
	disks   []string // names in /proc/diskstats
}

func newMeter(o options) (*meter, error) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return nil, err
	}
	m := &meter{fs: fs, disks: strings.FieldsFunc(o.disks, func(r rune) bool { return r == ',' })}
	if m.self, err = fs.Proc(os.Getpid()); err != nil {
		return nil, err
	}
	for text := range strings.SplitSeq(o.pids, ",") {
		if text == "" {
			continue
		}
		pid, err := strconv.Atoi(text)
		if err != nil {
			return nil, fmt.Errorf("-pids %s: want process ids, separated by commas", o.pids)
		}
		p, err := fs.Proc(pid)
		if err != nil {
			return nil, fmt.Errorf("-pids %s: %w", o.pids, err)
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
	disk                   diskWrites
}

// diskWrites counts what block devices have completed.
type diskWrites struct {
	known                    bool // false without the flag -disks
	requests, flushes, bytes float64
}

// sectorBytes is the unit of /proc/diskstats, whatever the sector size of a device is.
const sectorBytes = 512

func (m *meter) readDisks() (w diskWrites, err error) {
	if len(m.disks) == 0 {
		return w, nil
	}
	fs, err := blockdevice.NewDefaultFS()
	if err != nil {
		return w, err
	}
	all, err := fs.ProcDiskstats()
	if err != nil {
		return w, err
	}
	for _, name := range m.disks {
		i := slices.IndexFunc(all, func(d blockdevice.Diskstats) bool { return d.DeviceName == name })
		if i < 0 {
			return w, fmt.Errorf("-disks: /proc/diskstats has no device %q", name)
		}
		w.known = true
		w.requests += float64(all[i].WriteIOs)
		w.flushes += float64(all[i].FlushRequestsCompleted)
		w.bytes += float64(all[i].WriteSectors) * sectorBytes
	}
	return w, nil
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
	if r.disk, err = m.readDisks(); err != nil {
		return r, err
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
	disk                             diskWrites
}

func (r reading) until(end reading) window {
	w := window{seconds: end.at.Sub(r.at).Seconds(), client: end.client - r.client, brokers: end.brokers - r.brokers, memory: end.memory}
	w.disk = diskWrites{end.disk.known, end.disk.requests - r.disk.requests, end.disk.flushes - r.disk.flushes,
		end.disk.bytes - r.disk.bytes}
	w.others = end.total - r.total - w.client - w.brokers
	return w
}

// String has the processors that were busy on average, and the rates of the disks.
func (w window) String() string {
	text := fmt.Sprintf("clientCPU=%.2f brokerCPU=%.2f foreign=%.2f", w.client/w.seconds, w.brokers/w.seconds, w.others/w.seconds)
	if d := w.disk; d.known {
		text += fmt.Sprintf(" diskWrites/s=%.0f diskFlushes/s=%.0f diskMB/s=%.1f",
			d.requests/w.seconds, d.flushes/w.seconds, d.bytes/1e6/w.seconds)
	}
	return text
}

// amplification returns the key and value that compare the bytes at the disks with the bytes of the produced values,
// or "" if either is unknown.
func (w window) amplification(produced float64) string {
	if !w.disk.known || produced == 0 {
		return ""
	}
	return fmt.Sprintf(" diskBytes/byte=%.2f", w.disk.bytes/produced)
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
