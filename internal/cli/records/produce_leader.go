package records

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/clock"
)

// A leader that is frozen takes connections and never answers. The cluster replaces it
// within seconds; the client would notice when its request has timed out, which has to be
// long, because a slow leader must be waited for. So the others are asked who leads.
const (
	// leaderPatience is how long a broker may owe an answer before others are asked.
	leaderPatience = time.Second
	// leaderAside is how long one that leads nothing any more is left alone.
	leaderAside = 5 * time.Second
)

// followLeaders cuts off brokers that are silent and lead nothing any more, until ctx ends.
func (p *producing) followLeaders(ctx context.Context) {
	known := slices.Clone(p.client.Brokers)
	for pause := tick; clock.Wait(ctx, p.clock, pause, nil); {
		silent := p.links.Silent(leaderPatience)
		pause = tick
		for _, since := range silent {
			pause = max(pause, min(since/8, 2*time.Second)) // often while a new leader is due
		}
		if len(silent) == 0 {
			continue
		}
		for _, at := range p.links.Addresses() {
			if !slices.Contains(known, at) {
				known = append(known, at)
			}
		}
		view := p.whoLeads(ctx, slices.DeleteFunc(slices.Clone(known), func(at string) bool { _, is := silent[at]; return is }))
		for _, at := range view.brokers {
			if !slices.Contains(known, at) {
				known = append(known, at)
			}
		}
		for at := range silent {
			switch {
			case view.answered == "":
				p.waits.noteText("it does not answer, and no other broker can say who leads")
			case view.leads(at):
				p.waits.noteText(fmt.Sprintf("it does not answer, but still leads, according to %s", p.links.Name(view.answered)))
			default:
				p.app.Talk("%s does not answer, and %s; continuing there", p.links.Name(at), view.others())
				p.links.Cut(at, leaderAside)
				p.cl.ForceMetadataRefresh()
			}
		}
	}
}

// leadersView is who leads the partitions that are written to, as brokers say.
type leadersView struct {
	answered string // the address of one who said it; empty: nobody
	brokers  map[int32]string
	leaders  map[string]map[int32]ledBy
}

// ledBy is a partition's leader.
type ledBy struct{ broker, epoch int32 }

// add puts in what another broker says. Of each partition the later leader counts.
func (v *leadersView) add(from string, m *kmsg.MetadataResponse) {
	v.answered = from
	for _, b := range m.Brokers {
		v.brokers[b.NodeID] = ops.Address(b.Host, b.Port)
	}
	for _, t := range m.Topics {
		if t.Topic == nil {
			continue
		}
		for _, q := range t.Partitions {
			if has, ok := v.leaders[*t.Topic][q.Partition]; !ok || q.LeaderEpoch > has.epoch {
				display.Put(v.leaders, *t.Topic, q.Partition, ledBy{q.Leader, q.LeaderEpoch})
			}
		}
	}
}

// leads reports whether the broker at an address leads one of the partitions.
func (v *leadersView) leads(at string) bool {
	for _, partitions := range v.leaders {
		for _, by := range partitions {
			if by.broker >= 0 && v.brokers[by.broker] == at {
				return true
			}
		}
	}
	return false
}

// others says who leads instead.
func (v *leadersView) others() string {
	var all []int32
	for _, partitions := range v.leaders {
		for _, by := range partitions {
			if by.broker >= 0 && !slices.Contains(all, by.broker) {
				all = append(all, by.broker)
			}
		}
	}
	if slices.Sort(all); len(all) == 0 {
		return "no longer leads"
	}
	return fmt.Sprintf("broker %s leads now", display.Joined(all, ", "))
}

// whoLeads asks brokers at once for the leaders of what is written to.
func (p *producing) whoLeads(ctx context.Context, at []string) leadersView {
	ctx, cancel := context.WithTimeout(ctx, leaderPatience)
	defer cancel()
	var topics []kmsg.MetadataRequestTopic // nil: all, where the input names them
	if p.o.input.Topic != "" && !p.o.input.KeepTopics && !strings.Contains(p.o.input.Format, "%t") {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = &p.o.input.Topic
		topics = append(topics, t)
	}
	v := leadersView{brokers: map[int32]string{}, leaders: map[string]map[int32]ledBy{}}
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, one := range at {
		wg.Go(func() {
			m, err := ops.MetadataOf(ctx, p.client.Secured, one, topics)
			if err != nil {
				return // another one may know
			}
			mu.Lock()
			defer mu.Unlock()
			v.add(one, m)
		})
	}
	wg.Wait()
	return v
}
