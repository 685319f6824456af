package movepages

import (
	"net"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/console"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/platform/shell"
	"holdfast/internal/serving/report"
)

// mirrorsEvery is the refresh interval of the mirrors page. It is long because each refresh queries every leader
// about each mirrored partition.
const mirrorsEvery = 5 * time.Second

type mirrorsPage struct {
	response[mirrorcall.Links]
	Links  []mirrorstatus.Link
	Topics []mirror
	Pager  console.Pager
	Here   string // Here is the -b flag that points a suggested command at this cluster.
}

// Aimed returns the suggested `fix` with this cluster's bootstrap addresses added to its commands.
func (p mirrorsPage) Aimed(fix string) string { return mirrorstatus.WithTargetFlags(fix, p.Here) }

// addressesShown is how many bootstrap addresses a suggested command lists. Three are enough to find a live broker.
const addressesShown = 3

func bootstrapFlag(r *console.Request) string {
	brokers, err := r.Brokers()
	if err != nil || len(brokers) == 0 {
		return "-b ADDRESS"
	}
	var addresses []string
	for _, b := range brokers[:min(len(brokers), addressesShown)] {
		addresses = append(addresses, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	return "-b " + shell.Word(strings.Join(addresses, ","))
}

type mirror struct {
	mirrorstatus.Topic
	Link string
}

func showMirrors(r *console.Request) error {
	got, err := reportOf(r, report.MirrorsRoute, mirrorsEvery)
	if err != nil {
		return err
	}
	page := mirrorsPage{response: got, Here: bootstrapFlag(r)}
	if got.Value != nil {
		page.Links = mirrorstatus.All(*got.Value)
	}
	var all []mirror
	for _, l := range page.Links {
		for _, t := range l.Topics {
			if r.Matches(t.Name) {
				all = append(all, mirror{t, l.Name})
			}
		}
	}
	page.Topics, page.Pager = console.Paginate(r, all)
	return r.Render(console.Page{Title: "Mirrors", Template: "mirrors", Data: page, Live: mirrorsEvery,
		Lead: "Topics that are copied from another cluster, with the same offsets."})
}

var (
	stateTones = map[mirrorstatus.State]string{mirrorstatus.CaughtUp: "ok", mirrorstatus.Copying: "info", mirrorstatus.Checking: "info",
		mirrorstatus.Unknown: "warn", mirrorstatus.Paused: "warn", mirrorstatus.Diverged: "bad"}
	severityTones = map[finding.Severity]string{finding.Problem: "bad", finding.Warning: "warn", finding.Passing: "info"}
)
