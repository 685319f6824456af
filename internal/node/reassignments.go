package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/cluster/reassignmentsvc"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/report"
)

// controllerRoute is a prefix for the path of report.MovesRoute or report.DeletedRoute, used only between brokers. It tells
// the receiving broker to answer the request itself, so that a request is forwarded at most once.
const controllerRoute = "/controller"

// This file connects the reassignment service to this broker's disk, to the other brokers, and to the admin routes
// that return its plan.

func newReassigner(n *Node) *reassignmentsvc.Service {
	return reassignmentsvc.New(reassignmentsvc.Options{Self: n.dir.Identity().NodeID, Quorum: n.quorum, Clock: n.o.Env.Clock,
		Log: n.o.Log, Config: n.o.Config, Time: n.time.Now, Disk: n.diskOf, Load: n.loadOf})
}

func (n *Node) diskOf(ctx context.Context, id kafka.BrokerID, sizes bool) (*reassignment.Disk, error) {
	if id == n.dir.Identity().NodeID {
		return n.ownDisk(sizes)
	}
	route := report.SpaceRoute
	if sizes {
		route = report.SizesRoute
	}
	return route.Read(ctx, peerReports{n, id})
}

// ownDisk returns this broker's disk usage for the reassignment planner, with the size of each replica if `sizes`
// is true. It queries the file system, because the data directory's cached value may predate a topic purge.
func (n *Node) ownDisk(sizes bool) (*reassignment.Disk, error) {
	if err := n.broker.StraysErr(); err != nil { // The planner assumes that a broker without a report may still hold files.
		return nil, err
	}
	d := &reassignment.Disk{Applied: n.broker.Applied(), LacksFiles: n.tooManyLogs() != "", RetainedReplicas: n.broker.KeptInPlace(),
		Strays: n.broker.Strays(), OldCopies: map[string]kafka.TopicIDPartition{}, Empty: n.emptyTopics()}
	for _, c := range n.broker.OldCopies() {
		d.OldCopies[c.Dir] = c.ID
	}
	free, total, err := n.o.Env.FS.Space(n.dir.Path())
	withheld, failed := vfs.Withheld(n.o.Env.FS, n.dir.Path())
	if err = errors.Join(err, failed); err != nil {
		return nil, fmt.Errorf("read the free space of %s: %w", n.dir.Path(), err)
	}
	d.Free, d.Total = free, total-withheld
	d.Wanted = n.dir.Wanted()
	d.Full = n.dir.Full() && d.Free < d.Wanted
	if !sizes {
		return d, nil
	}
	// Read the unverified replicas before the corrupt ones, so that a replica that is just being found corrupt is
	// not missed.
	d.Unverified = n.doubted()
	for _, u := range n.broker.Unrepaired() {
		d.Corrupt = append(d.Corrupt, u.ID)
	}
	d.Corrupt = slices.Compact(d.Corrupt)
	for _, p := range n.broker.Partitions() {
		if len(d.Topics) == 0 || d.Topics[len(d.Topics)-1].ID != p.ID().TopicID {
			d.Topics = append(d.Topics, reassignment.TopicSizes{ID: p.ID().TopicID})
		}
		t := &d.Topics[len(d.Topics)-1]
		t.Partitions = append(t.Partitions, p.ID().Partition)
		t.Bytes = append(t.Bytes, p.Log().Size())
	}
	return d, nil
}

// showReassignments adds the progress and warnings of planned reassignments to the view, if this broker is the
// active controller.
func (n *Node) showReassignments(v *admin.View) {
	o := n.mover.Summary()
	if o == nil {
		return
	}
	v.Moves = &admin.Reassignments{Running: o.Running, Planned: o.Planned, Stuck: o.Stuck, BytesLeft: o.BytesLeft,
		DeletedTopics: o.DeletedTopics, Continuous: o.Continuous, BudgetLeft: o.BudgetLeft}
	for _, text := range o.Warnings {
		v.Checks = append(v.Checks, finding.ReassignmentWaits.New(text))
	}
}

// serveReassignRoute handles the broker-to-broker report routes for disk usage and for the reassignment plan.
func (n *Node) serveReassignRoute(ctx context.Context, route string) ([]byte, error) {
	if route == report.SpaceRoute.Path || route == report.SizesRoute.Path {
		return asJSON(n.ownDisk(route == report.SizesRoute.Path))
	}
	asked, err := url.Parse(strings.TrimPrefix(route, controllerRoute))
	if err != nil {
		return nil, fmt.Errorf("read the route: %w", err)
	}
	return n.ownPlan(ctx, asked.Path, asked.Query())
}

// planReport returns the reassignment plan, the list of deleted topics or the load as JSON, and forwards the request
// to the active controller if necessary. It implements admin.Options.Planned.
func (n *Node) planReport(ctx context.Context, route string, query url.Values) ([]byte, error) {
	if _, err := parsePreview(query); err != nil {
		return nil, err
	}
	if !n.built.Load() {
		return nil, errors.New("the broker is starting")
	}
	if route == report.LoadRoute.Path {
		return json.Marshal(n.mover.Load(ctx, query.Get("figures") != "0"))
	}
	leader := n.quorum.Leader()
	if leader == kafka.NoBroker || n.mover.IsController() {
		return n.ownPlan(ctx, route, query)
	}
	body, err := reporter{node: n}.ReportOf(ctx, leader, controllerRoute+route+"?"+query.Encode())
	if err != nil {
		return nil, fmt.Errorf("ask the active controller, %d: %w", leader, err)
	}
	return body, nil
}

func (n *Node) ownPlan(ctx context.Context, route string, query url.Values) ([]byte, error) {
	if route == report.DeletedRoute.Path {
		return asJSON(n.mover.Deletions(ctx, query.Get("topics") != "0"))
	}
	after, err := parsePreview(query)
	if err != nil {
		return nil, err
	}
	return asJSON(n.mover.Status(ctx, after))
}

// previewKeys maps each stage of a broker's departure to the URL query parameter that previews the stage.
var previewKeys = map[meta.Stage]string{meta.Draining: "drain", meta.Leaving: "decommission"}

// parsePreview returns the controller command (drain, decommission or balance) that the URL query wants to preview,
// or nil if the query asks for no preview.
func parsePreview(query url.Values) (controller.Command, error) {
	for _, stage := range []meta.Stage{meta.Leaving, meta.Draining} {
		key := previewKeys[stage]
		if !query.Has(key) {
			continue
		}
		mark := controller.MarkBrokers{Stage: stage}
		for word := range strings.SplitSeq(query.Get(key), ",") {
			id, err := strconv.ParseUint(word, 10, 31)
			if err != nil {
				return nil, fmt.Errorf("%w: %s takes broker ids, such as 4,5", admin.ErrBadQuery, key)
			}
			mark.Brokers = append(mark.Brokers, kafka.BrokerID(id))
		}
		return mark, nil
	}
	if query.Get("balance") == "1" {
		return controller.SetBalancing{On: true}, nil
	}
	return nil, nil
}

// dropRefusals returns, by index in the list, why a reassignment may not remove its replicas. It implements
// api.Options.DropRefusals.
func (n *Node) dropRefusals(ctx context.Context, list []controller.Reassignment) map[int]*controller.Error {
	return n.mover.CheckRemovals(ctx, list)
}

// dataLossRefusal returns why the partition's missing records may not be recorded as lost, or "" if they may. It
// implements api.Options.GiveUpRefusal.
func (n *Node) dataLossRefusal(ctx context.Context, id kafka.TopicIDPartition) string {
	return n.mover.DataLossRefusal(ctx, id)
}

// drainRefusal previews a drain or decommission, and returns why it cannot be carried out, or "" if it can. It
// implements api.Options.Refusal.
func (n *Node) drainRefusal(ctx context.Context, mark controller.MarkBrokers) (string, error) {
	words := make([]string, len(mark.Brokers))
	for i, id := range mark.Brokers {
		words[i] = strconv.Itoa(int(id))
	}
	body, err := n.planReport(ctx, report.MovesRoute.Path, url.Values{previewKeys[mark.Stage]: {strings.Join(words, ",")}})
	if err != nil {
		return "", err
	}
	var s reassignment.Status
	if err := json.Unmarshal(body, &s); err != nil {
		return "", fmt.Errorf("read the controller's plan: %w", err)
	}
	return s.Refusal, nil
}

func asJSON[T any](v T, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return json.Marshal(v)
}
