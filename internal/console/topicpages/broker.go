package topicpages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console"
	"holdfast/internal/security/access"
)

type brokerPage struct {
	brokerRow
	Allowed bool // Allowed is true if the user may describe the cluster.
	Topics  []hostedTopic
	Pager   console.Pager
}

// hostedTopic summarises the replicas of one topic on one broker.
type hostedTopic struct {
	Name string
	replicaCounts
	Bytes int64 // Bytes is the total size of those replicas, or the constant `unknown`.
}

// memberOf returns the broker or controller whose id is in the request path.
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

// page returns the title and tabs common to a member's pages. A controller-only node has no settings tab, because
// clients cannot query it.
func (m member) page(template string, data any) console.Page {
	p := console.Page{Title: fmt.Sprint("Controller ", m.ID), Lead: m.Address, Template: template, Data: data}
	if home := fmt.Sprint("/brokers/", m.ID); !m.OnlyController {
		p.Title = fmt.Sprint("Broker ", m.ID)
		p.Tabs = []console.Link{{Title: "State", URL: home},
			{Title: "Settings", URL: home + "/settings", If: console.AllowedOnCluster(access.DescribeConfigs)}}
	}
	return p
}

func showBroker(r *console.Request) error {
	m, err := memberOf(r)
	if err != nil {
		return err
	}
	all, err := foldTopics(r, m.ID, livenessOf([]member{m}), func(all *[]hostedTopic, t topic) {
		h := hostedTopic{Name: t.name, Bytes: unknown}
		h.add(m.ID, t)
		if h.Replicas > 0 {
			*all = append(*all, h)
		}
	})
	if err != nil {
		return err
	}
	page := brokerPage{brokerRow: brokerRow{member: m}, Allowed: r.SeesCluster()}
	var list []hostedTopic
	sizes := sizesOn(r, m)
	for _, h := range all {
		page.replicaCounts = page.plus(h.replicaCounts)
		if size, known := sizes[h.Name]; known {
			h.Bytes = size
		}
		if r.Matches(h.Name) {
			list = append(list, h)
		}
	}
	slices.SortFunc(list, hostedTopic.compare)
	page.Topics, page.Pager = console.Paginate(r, list)
	p := m.page("broker", page)
	p.Live = membersEvery
	return r.Render(p)
}

// compare sorts topics in which the broker has out-of-sync replicas first, then by descending size, then by name.
func (a hostedTopic) compare(b hostedTopic) int {
	if order := cmp.Or(min(b.Behind, 1)-min(a.Behind, 1), cmp.Compare(b.Bytes, a.Bytes)); order != 0 {
		return order
	}
	return cmp.Compare(a.Name, b.Name)
}

// sizesTTL is how long a broker's topic sizes are cached. It is long because the broker must list all its replicas
// to report them.
const sizesTTL = 30 * time.Second

// sizesOn returns the size in bytes of each topic on a broker, including topics that the user may not see. It
// returns nil if the node is not a live broker or does not respond, and if the user may not describe the cluster.
func sizesOn(r *console.Request, m member) map[string]int64 {
	if m.Status == nil || m.OnlyController || m.Fenced {
		return nil
	}
	// The error is ignored, and the page shows the sizes as unknown.
	sizes, _ := console.Cached(r, fmt.Sprint("sizes/", m.ID), sizesTTL, func(ctx context.Context) (map[string]int64, error) {
		results := describeLogDirs(ctx, r, []int32{m.ID}, logDirsRequest())
		if err := results.failed[m.ID]; err != nil {
			return nil, err // Return an error, because errors are cached only briefly.
		}
		sizes := map[string]int64{}
		for at, replica := range results.byBroker[m.ID] {
			sizes[at.topic] += replica.Size
		}
		return sizes, nil
	})
	return sizes
}

func showBrokerSettings(r *console.Request) error {
	m, err := memberOf(r)
	if err != nil {
		return err
	}
	if m.Fenced || m.OnlyController {
		return r.Render(m.page("no-settings", "it is down, or takes no clients"))
	}
	ctx, cancel := context.WithTimeout(r.Context(), brokerTimeout)
	defer cancel()
	all, err := settingsOf(ctx, broker(r, m.ID), kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(m.ID)), nil)
	if _, refused := errors.AsType[*kerr.Error](err); refused {
		return err
	}
	if err != nil {
		return r.Render(m.page("no-settings", failureReason(err).Error()))
	}
	return r.Render(m.page("settings", newSettingsPage(r, all)))
}
