package cutover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// TopicResult says what creating mirrors does, or would do, with one source topic.
type TopicResult string

// These are the values of TopicResult.
const (
	ToCreate TopicResult = "would-create"
	Created  TopicResult = "created"
	Exists   TopicResult = "exists" // the mirror already exists
	Promoted TopicResult = "promoted"
	Refused  TopicResult = "refused"
)

// PlannedMirror is the entry for one source topic in a CopyPlan.
type PlannedMirror struct {
	Topic      string              `json:"topic"`
	Result     TopicResult         `json:"result"`
	Partitions int                 `json:"partitions"`
	Replicas   int                 `json:"replicas,omitzero"`
	Bytes      int64               `json:"bytes"` // size of one replica at the source, or NotKnown
	Warning    string              `json:"warning,omitzero"`
	Error      *mirrorsource.Error `json:"error,omitzero"`
}

// CreateRequest holds the options for creating mirrors or a standby.
type CreateRequest struct {
	Topics   TopicSelector
	Replicas int    // replication factor; 0 means the default
	Throttle *int64 // nil leaves the link's throttle unchanged
	Standby  bool   // Standby is true for a standby link, whose groups always get the source's committed offsets.
}

// CopyPlan is what a CreateRequest would do, or has done.
type CopyPlan struct {
	Link   string          `json:"link"`
	Source string          `json:"source"` // the source's cluster id
	Topics []PlannedMirror `json:"topics"`
	Room   ops.DiskSpace   `json:"room"`
	// Unidentified names the topics that have no topic id at the source.
	Unidentified []string `json:"without_ids,omitzero"`
	// Tiered names the topics that are tiered at the source. Their sizes and Room omit the evicted records.
	Tiered []string `json:"tiered_at_source,omitzero"`
	// Pattern is the link's current topic pattern, if the link is already a standby.
	Pattern string `json:"standby_of,omitzero"`
	// Replaces is the standby's previous topic pattern, which the new pattern replaces.
	Replaces string `json:"replaces,omitzero"`
	// Unmatched holds the source topics that do not match the pattern and have no mirror. PatternWarnings names
	// parts of the pattern that look like mistakes.
	Unmatched       Sample   `json:"unmatched,omitzero"`
	PatternWarnings []string `json:"pattern_warnings,omitzero"`
	// Groups holds the committed offsets that groups inherit from deleted mirrors of these topics.
	Groups []GroupMigration `json:"groups,omitzero"`

	cluster     mirrorsource.Cluster
	status      mirrorcall.Status
	inheritable []mirrorcall.GroupOffset // the offsets in deleted mirrors from which Groups was computed
}

// NamesWith returns the names of the plan's topics that have the given result.
func (p CopyPlan) NamesWith(result TopicResult) (names []string) {
	for _, t := range p.Topics {
		if t.Result == result {
			names = append(names, t.Topic)
		}
	}
	return names
}

// UnidentifiedWarning is the warning for a source that reports no topic ids.
const UnidentifiedWarning = "the source tells no topic ids. If a topic is deleted there and created again during the copy, that may go " +
	"unnoticed; run `holdfast mirror verify` before the promotion"

// PlanCopy plans the creation of mirrors, and has the controller validate the topics. It changes nothing.
func (l Link) PlanCopy(ctx context.Context, c CreateRequest) (CopyPlan, error) {
	cluster, err := l.cluster(ctx)
	if err != nil {
		return CopyPlan{}, err
	}
	status, _, err := l.find(ctx)
	if err != nil {
		return CopyPlan{}, err
	}
	names := c.Topics.atSource(cluster)
	checked, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.Create, Topics: names, Replicas: c.Replicas, DryRun: true})
	if err != nil {
		return CopyPlan{}, err
	}
	sizes, unsized := l.sizes(ctx, names)
	plan, needed := planOf(cluster, status, checked.Results, sizes)
	plan.Link, plan.Room = l.Name, ops.DiskSpaceFor(ctx, l.Conn, needed)
	plan.PatternWarnings = c.Topics.patternWarnings(cluster)
	plan.Unmatched = sampleOf(slices.DeleteFunc(unmirrored(cluster, status), func(name string) bool {
		return c.Topics.has(name, cluster.Topics[name])
	}))
	if !c.Standby {
		if err := l.planInheritance(ctx, &plan); err != nil {
			return plan, err
		}
	}
	for i, t := range plan.Topics {
		if t.Result == Exists && c.Replicas > 0 && t.Replicas != c.Replicas {
			plan.Topics[i].Warning = "the mirror exists, and keeps its number of replicas"
		}
	}
	if unsized != nil {
		plan.Room.Needed, plan.Room.Unknown = NotKnown, unsized.Error()
	}
	// An error is ignored, because the settings only add a warning.
	if settings, err := l.settings(ctx, slices.Concat(plan.NamesWith(ToCreate), plan.NamesWith(Exists))); err == nil {
		plan.noteTiered(settings)
	}
	return plan, ctx.Err()
}

// TieredWarning is the warning for the topics in CopyPlan.Tiered.
const TieredWarning = "the source is tiered. Its evicted records are copied too, but the size and the needed disk space do not count them"

func (p *CopyPlan) noteTiered(ofSource map[string]map[string]string) {
	for _, t := range p.Topics {
		if strings.EqualFold(ofSource[t.Topic][config.RemoteStorageKey], "true") {
			p.Tiered = append(p.Tiered, t.Topic)
		}
	}
}

// sizes returns the size of one replica of each topic at the source. The map is nil if there is an error.
func (l Link) sizes(ctx context.Context, topics []string) (map[string]int64, error) {
	sizes := map[string]int64{}
	if len(topics) == 0 {
		return sizes, nil
	}
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetSizes, Topics: topics})
	if err != nil {
		return nil, err
	}
	for _, name := range topics {
		sizes[name] = a.Sizes[name]
	}
	return sizes, nil
}

// planOf builds a plan from the controller's dry-run results. It also returns how many more bytes all replicas
// together will need.
func planOf(cluster mirrorsource.Cluster, status mirrorcall.Status, results []mirrorcall.Result,
	sizes map[string]int64) (p CopyPlan, needed int64) {
	p = CopyPlan{Source: cluster.ID, Topics: []PlannedMirror{}, Pattern: status.Pattern, cluster: cluster, status: status}
	here := map[string]mirrorcall.Topic{}
	for _, t := range status.Topics {
		here[t.Name] = t
	}
	for _, r := range results {
		there := cluster.Topics[r.Topic]
		c := PlannedMirror{Topic: r.Topic, Partitions: len(there.Partitions), Bytes: NotKnown}
		c.setResult(r, ToCreate)
		if size, told := sizes[r.Topic]; told {
			c.Bytes = size
		}
		if t, has := here[r.Topic]; has && !t.IsCopying() && t.SourceID == there.ID {
			c.Result, c.Error = Promoted, nil
		}
		if isClosed(here[r.Topic]) {
			c.Result, c.Error = Refused, closedError(here[r.Topic])
		}
		if c.Result == ToCreate || c.Result == Exists {
			needed += max(0, c.Bytes-bytesOf(here[r.Topic])) * int64(c.Replicas)
		}
		if c.Result == ToCreate && there.ID.IsZero() {
			p.Unidentified = append(p.Unidentified, r.Topic)
		}
		p.Topics = append(p.Topics, c)
	}
	slices.SortFunc(p.Topics, func(a, b PlannedMirror) int { return strings.Compare(a.Topic, b.Topic) })
	return p, needed
}

func (c *PlannedMirror) setResult(r mirrorcall.Result, ifNew TopicResult) {
	c.Result, c.Replicas, c.Warning, c.Error = ifNew, r.Replicas, r.Warning, r.Error
	switch {
	case r.Error != nil:
		c.Result = Refused
	case r.Existed:
		c.Result = Exists
	}
}

// inheritWait is how long to wait for the brokers to learn of a new mirror before its groups inherit their offsets.
const inheritWait = 10 * time.Second

// Create creates exactly the mirrors in the plan, gives groups the offsets that they inherit from deleted mirrors,
// and records the results in the plan.
func (l Link) Create(ctx context.Context, c CreateRequest, plan *CopyPlan) error {
	if err := l.checkInheritance(ctx, plan, "No mirror was created"); err != nil {
		return err
	}
	if err := l.createMirrors(ctx, c, plan); err != nil {
		return err
	}
	if len(plan.Groups) == 0 {
		return nil
	}
	l.Wait = inheritWait
	if err := l.expectInherited(ctx, plan.Groups); err != nil {
		return err
	}
	// Check again: only a comparison made after the expected records were stored proves that those records belong
	// to the log in which the inherited offsets are valid.
	if err := l.checkInheritance(ctx, plan, "The mirrors exist, and their groups have no offsets yet"); err != nil {
		return err
	}
	var outcome []GroupMigration
	_, err := l.await(ctx, func() (waits string, _ error) {
		migrations := slices.Clone(plan.Groups)
		err := l.raiseOffsets(ctx, migrations, false)
		for _, m := range migrations {
			if m.Error != nil && !isPermanent(m.Error.Cause) { // the group's coordinator may not know the new topic yet
				waits = "group " + m.Group + ": " + m.Error.Text
			}
		}
		outcome = migrations
		return waits, err
	})
	plan.Groups = outcome
	if err != nil {
		return failure.WithFix(fmt.Errorf("the mirrors exist, but their groups lack their offsets: %w", err), "Run the command again.")
	}
	return nil
}

func (l Link) createMirrors(ctx context.Context, c CreateRequest, plan *CopyPlan) error {
	names := plan.NamesWith(ToCreate)
	if len(names) == 0 && (c.Throttle == nil || len(plan.NamesWith(Exists)) == 0) {
		return nil
	}
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.Create, Topics: names, Replicas: c.Replicas, Throttle: c.Throttle})
	if err != nil {
		return err
	}
	for _, r := range a.Results {
		if i, found := slices.BinarySearchFunc(plan.Topics, r.Topic, func(c PlannedMirror, name string) int {
			return strings.Compare(c.Topic, name)
		}); found {
			plan.Topics[i].setResult(r, Created)
		}
	}
	return nil
}

// SetStandby makes the link a standby for the selected topics. The controller then creates the mirrors.
func (l Link) SetStandby(ctx context.Context, c CreateRequest) error {
	_, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: c.Topics.String(), Throttle: c.Throttle})
	return err
}

// Throttle sets how many bytes per second each broker may copy over the link. A rate of 0 means no limit.
func (l Link) Throttle(ctx context.Context, rate int64) error {
	_, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.Throttle, Throttle: &rate})
	return err
}

// PlanRemoval checks that the link may be removed, and returns its status. found is false if the link was already
// removed.
func (l Link) PlanRemoval(ctx context.Context) (_ mirrorcall.Status, found bool, _ error) {
	s, found, err := l.find(ctx)
	if names := namesOf(copying(s.Topics)); len(names) > 0 {
		err = failure.WithFix(fmt.Errorf("link %s still copies %s, such as %s", l.Name, units.Plural(len(names), "topic"), names[0]),
			"Promote them with `%s`, or delete them with `holdfast topic delete`.", shell.Holdfast("mirror promote").With("--link", l.Name))
	}
	if err == nil {
		err = l.checkNothingLeft(ctx, s)
	}
	return s, found, err
}

// Remove removes the link. Its promoted topics are kept.
func (l Link) Remove(ctx context.Context) error {
	_, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.Remove})
	return err
}
