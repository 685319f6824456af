package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// warmUp is one kind of load that has Apache Kafka's compiler see the paths of some rows.
type warmUp struct {
	client *client
	args   string // of kbench, where there is no client
	tls    bool
}

// warmPartitions is how many the topic of a warm-up has.
const warmPartitions = 6

// warmUps are the kinds of load that the row uses. Of loads that wait for answers, the busiest stands for all.
func (r row) warmUps() []warmUp {
	reading := warmUp{args: "lat -rate 10000 -size 1024", tls: r.tls}
	switch {
	case r.client != nil:
		return []warmUp{{client: r.client}}
	case r.alone() || r.args == nil:
		return nil
	case r.args[0] == "prod":
		return []warmUp{{args: strings.Join(r.args, " "), tls: r.tls}}
	case r.args[0] == "sync":
		return []warmUp{{args: "sync -clients 32 -size 1024"}}
	case r.args[0] == "lat" && !r.cold && !r.compacts:
		return []warmUp{reading}
	default: // it fills a topic first
		return []warmUp{{args: "prod -size 1024 -linger 5ms", tls: r.tls}, reading}
	}
}

// warmUpsOf has each kind of load once that the rows put on one of the peers.
func warmUpsOf(rows []row, peers []*system) (all []warmUp) {
	for _, r := range rows {
		for _, w := range r.warmUps() {
			if slices.ContainsFunc(peers, r.measures) && !slices.Contains(all, w) {
				all = append(all, w)
			}
		}
	}
	return all
}

// warm loads Apache Kafka as the rows will. The kinds of load share the time, and so do what is to be flushed and what is not.
func (f *field) warm(ctx context.Context, d time.Duration, rows []row) error {
	peers := slices.DeleteFunc(slices.Clone(f.systems), func(s *system) bool { return s.maker != apacheKafka })
	loads := warmUpsOf(rows, peers)
	if d == 0 || len(loads) == 0 {
		return nil
	}
	fmt.Printf("warming Apache Kafka for %v with %d kinds of load\n", d, len(loads))
	for i, load := range loads {
		for _, s := range peers {
			if err := load.run(ctx, f, s, fmt.Sprintf("warm-%s-%d", s.name, i), d/time.Duration(len(loads)*len(peers))); err != nil {
				return fmt.Errorf("warm %s: %w", s.name, err)
			}
		}
	}
	return nil
}

// run takes d; a client runs to its end, again and again until d is over.
func (w warmUp) run(ctx context.Context, f *field, s *system, topic string, d time.Duration) error {
	if w.client != nil {
		for i, began := 0, time.Now(); i == 0 || time.Since(began) < d; i++ {
			if _, err := w.client.measure(ctx, f, s, fmt.Sprint(topic, "-", i), warmPartitions); err != nil {
				return err
			}
		}
		return nil
	}
	args := append(strings.Fields(w.args), "-warm", "0s", "-dur", d.String())
	if w.tls {
		args = s.overTLS(args)
	}
	_, err := f.load(ctx, s.withRetention(), topic, warmPartitions, args)
	return err
}
