package main

import (
	"context"
	"fmt"
	"path/filepath"

	"holdfast/tests/harness/rig"
)

// The new-cluster benchmark runs for youngAll seconds. The throughput of its first youngFirst seconds is compared
// with that of its second half.
const youngFirst, youngAll = 3, 12

// firstSeconds starts a new cluster, loads it immediately, and compares the initial throughput with the later
// throughput.
func (r row) firstSeconds(ctx context.Context, f *field, s *system) (measurement, error) {
	ctx, cancel := context.WithTimeout(ctx, clientMax)
	defer cancel()
	c, err := f.launch(s, filepath.Join(f.dir, s.name+"-young"))
	if err != nil {
		return measurement{}, err
	}
	defer f.end(c)
	own := *s
	own.cluster = c
	remove, err := own.makeTopic(ctx, rig.Topic{Name: r.name, Partitions: int32(r.partitions), Replicas: int16(f.brokers)})
	if err != nil {
		return measurement{}, err
	}
	defer remove()
	line, err := f.kbenchOn(ctx, &own, r.name, r.partitions, r.timed(f.o))
	if err != nil {
		return measurement{}, err
	}
	return youngRatio(parse(line))
}

func youngRatio(m measurement) (measurement, error) {
	if len(m.series) <= youngAll/2 || mean(m.series[youngAll/2:]) == 0 {
		return m, fmt.Errorf("nothing was acknowledged after %d s; the MB of each second: %v", youngAll/2, m.series)
	}
	first, later := mean(m.series[:youngFirst]), mean(m.series[youngAll/2:])
	m.values["first"], m.values["later"], m.values["ratio"] = first, later, first/later
	return m, nil
}

func mean(values []float64) (m float64) {
	for _, v := range values {
		m += v / float64(len(values))
	}
	return m
}
