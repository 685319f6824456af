package topicpages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/console"
)

type brokerPage struct {
	brokerRow
	Allowed bool // the user may describe the cluster
	Topics  []hosted
	Pager   console.Pager
}

// hosted is what a broker has of a topic.
type hosted struct {
	Name string
	share
	Bytes int64 // or unknown
}

// memberOf is the one that the path names.
func memberOf(r *console.Request) (member, error) {
	members, err := membersOf(r)
	if err != nil {
		return member{}, err
	}
	at := slices.IndexFunc(members, func(m member) bool { return strconv.Itoa(int(m.ID)) == r.PathValue("id") })
	if at < 0 {
		return member{}, console.NotFound("the cluster has no broker %q", r.PathValue("id"))
	}
	return members[at], nil
}

// page is the frame of a member's pages. Clients cannot ask one that is only a controller for its settings.
func (m member) page(template string, data any) console.Page {
	p := console.Page{Title: fmt.Sprint("Controller ", m.ID), Lead: m.Address, Template: template, Data: data}
	if home := fmt.Sprint("/brokers/", m.ID); !m.OnlyController {
		p.Title = fmt.Sprint("Broker ", m.ID)
		p.Tabs = []console.Link{{Title: "State", URL: home}, {Title: "Settings", URL: home + "/settings"}}
	}
	return p
}

func showBroker(r *console.Request) error {
	m, err := memberOf(r)
	if err != nil {
		return err
	}
	topics, err := hostedBy(r, m)
	if err != nil {
		return err
	}
	page := brokerPage{brokerRow: brokerRow{member: m}, Allowed: r.SeesCluster()}
	var matching []hosted
	for _, t := range topics {
		page.share = share{page.Replicas + t.Replicas, page.Leads + t.Leads, page.Behind + t.Behind}
		if r.Matches(t.Name) {
			matching = append(matching, t)
		}
	}
	page.Topics, page.Pager = console.Paginate(r, matching)
	p := m.page("broker", page)
	p.Live = membersEvery
	return r.Render(p)
}

// hostedBy lists the topics on a broker that the user may see: those that it lags in, and then the largest first.
func hostedBy(r *console.Request, m member) ([]hosted, error) {
	return console.Cached(r, fmt.Sprint("hosted/", m.ID), membersEvery, func(ctx context.Context) (list []hosted, err error) {
		all, err := allTopics(r)
		if err != nil {
			return nil, err
		}
		var told answers[map[place]stored]
		if m.Status != nil && !m.OnlyController {
			told = askLogDirs(ctx, r, []int32{m.ID}, logDirsOf())
		}
		sizes, known := told.of[m.ID]
		for _, t := range all.Topics {
			h := hosted{Name: *t.Topic}
			for _, p := range t.Partitions {
				h.Bytes += sizes[place{h.Name, p.Partition}].Size
			}
			if !known {
				h.Bytes = unknown
			}
			if h.add(m.ID, t.Partitions); h.Replicas > 0 {
				list = append(list, h)
			}
		}
		slices.SortFunc(list, func(a, b hosted) int {
			return cmp.Or(cmp.Compare(min(b.Behind, 1), min(a.Behind, 1)), cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name))
		})
		return list, nil
	})
}

func showBrokerSettings(r *console.Request) error {
	m, err := memberOf(r)
	if err != nil {
		return err
	}
	if m.Fenced || m.OnlyController {
		return r.Render(m.page("no-settings", "it is down, or takes no clients"))
	}
	ctx, cancel := context.WithTimeout(r.Context(), answerMax)
	defer cancel()
	all, err := settingsOf(ctx, broker(r, m.ID), kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(m.ID)), nil)
	if _, refused := errors.AsType[*kerr.Error](err); refused {
		return err
	}
	if err != nil {
		return r.Render(m.page("no-settings", silence(err)))
	}
	return r.Render(m.page("settings", newSettingsPage(r, all)))
}
