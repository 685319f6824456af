package cutover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// Report is the result of the pre-migration check, which looks for anything that would not work in this cluster.
type Report struct {
	Link     string          `json:"link"`
	Findings Findings        `json:"findings"`
	Topics   []PlannedMirror `json:"topics,omitzero"`
}

// Count returns the number of findings with the given level.
func (r Report) Count(level finding.Severity) int {
	return len(slices.DeleteFunc(slices.Clone(r.Findings), func(f finding.Finding) bool { return f.Severity != level }))
}

func (r *Report) add(f finding.Finding) {
	r.Findings = append(r.Findings, finding.MigrationCheck.With(f))
}

// addIfAny adds the finding only if its Names list is not empty.
func (r *Report) addIfAny(f finding.Finding) {
	if len(f.Names) > 0 {
		r.add(f)
	}
}

// conclude adds an "ok" finding for the area `about`, unless the report already has a finding for that area.
func (r *Report) conclude(about, format string, args ...any) {
	if !slices.ContainsFunc(r.Findings, func(f finding.Finding) bool { return f.Subject == about }) {
		r.add(finding.Finding{Severity: finding.Passing, Subject: about, Text: fmt.Sprintf(format, args...)})
	}
}

// addSourceError adds an error from the source to the report as a problem, and returns nil. Any other error is
// returned unchanged.
func (r *Report) addSourceError(about string, err error) error {
	why, is := errors.AsType[*mirrorsource.Error](err)
	if !is {
		return err
	}
	f := finding.Finding{Severity: finding.Problem, Subject: about, Text: why.Text}
	if why.Cause != mirrorsource.Failed {
		f.Fix = Fix(r.Link, why.Cause)
	}
	r.add(f)
	return nil
}

// Check reports what would not work if the selected topics were migrated to this cluster. It changes nothing. A
// failure of the source becomes a finding, while a failure of this cluster is returned as an error.
func (l Link) Check(ctx context.Context, topics TopicSelector) (Report, error) {
	r := Report{Link: l.Name}
	plan, err := l.PlanCopy(ctx, CreateRequest{Topics: topics})
	if err != nil {
		err = r.addSourceError("source", err)
		return r, err
	}
	if err := l.checkNotItself(ctx, &r, plan.Source); err != nil || len(r.Findings) > 0 {
		return r, err
	}
	r.Topics = plan.Topics
	r.conclude("source", "cluster %s answers, with %s", display.Dash(plan.Source), units.Plural(plan.cluster.Brokers, "broker"))
	told, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetAccess})
	if err != nil {
		err = r.addSourceError("source", err)
		return r, err
	}
	r.checkTopics(plan, told.Access.Unreadable)
	r.checkOmitted(plan)
	names := slices.Concat(plan.NamesWith(ToCreate), plan.NamesWith(Exists))
	slices.Sort(names)
	if settings, failed := l.settings(ctx, names); failed != nil {
		err = r.addSourceError("settings", failed)
	} else {
		r.checkSettings(names, settings)
	}
	r.checkDiskSpace(plan.Room)
	if err == nil {
		err = l.checkGroups(ctx, &r, names)
	}
	if err != nil {
		return r, err
	}
	here, err := l.grantsHere(ctx)
	if err != nil {
		return r, err
	}
	r.checkAccess(told.Access, here)
	r.checkLogins(grantsOf(told.Access), here)
	settings, err := l.settingsHere(ctx)
	if err != nil {
		return r, err
	}
	r.checkSuperUsers(told.Access, here, settings)
	r.checkReaders(told.Access, here, settings, names)
	r.checkDefaults(told.Access.Broker, settings)
	r.checkRegistry(plan)
	return r, nil
}

func (l Link) checkNotItself(ctx context.Context, r *Report, sourceID string) error {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.RequestTimeout)
	defer cancel()
	here, err := kadm.NewClient(l.Conn.Client).BrokerMetadata(ctx)
	if err != nil {
		return fmt.Errorf("ask %s for its cluster id: %w", l.Conn.Target, err)
	}
	if here.Cluster == sourceID {
		r.add(finding.Finding{Severity: finding.Problem, Subject: "source",
			Text: "the link leads to this very cluster: both have the id " + sourceID,
			Fix:  fmt.Sprintf("Point mirror.link.%s.bootstrap.servers at the cluster to copy from", l.Name)})
	}
	return nil
}

func (r *Report) checkOmitted(plan CopyPlan) {
	for _, text := range plan.PatternWarnings {
		r.add(finding.Finding{Severity: finding.Warning, Subject: "topics", Text: text})
	}
	if plan.Unmatched.Count > 0 && len(plan.status.Topics) == 0 {
		r.add(finding.Finding{Severity: finding.Warning, Subject: "topics",
			Text: fmt.Sprintf("the pattern leaves out %d of the source: %s", plan.Unmatched.Count, plan.Unmatched)})
	}
	if left := sampleOf(unmirrored(plan.cluster, plan.status)); left.Count > 0 && len(plan.status.Topics) > 0 {
		r.add(finding.Finding{Severity: finding.Warning, Subject: "topics",
			Text: fmt.Sprintf("no mirror here for %d of the source: %s", left.Count, left),
			Fix:  CopyMore(r.Link, plan.Pattern)})
	}
}

func (r *Report) checkTopics(plan CopyPlan, unreadable []string) {
	partitions := 0
	var taken, unread []string
	for _, t := range plan.Topics {
		partitions += t.Partitions
		switch {
		case t.Error != nil && t.Error.Cause == mirrorsource.NameTaken:
			taken = append(taken, t.Topic)
		case t.Error != nil:
			r.add(finding.Finding{Severity: finding.Problem, Subject: "topics", Text: t.Error.Text, Names: []string{t.Topic}})
		}
		if slices.Contains(unreadable, t.Topic) {
			unread = append(unread, t.Topic)
		}
	}
	if len(plan.Topics) == 0 {
		r.add(finding.Finding{Severity: finding.Problem, Subject: "topics",
			Text: "no topic matches, or the source hides them from the link's user",
			Fix:  "The pattern is for whole names. The user needs DESCRIBE on the topics"})
	}
	r.addIfAny(finding.Finding{Severity: finding.Problem, Subject: "topics", Text: "these names are taken here", Names: taken,
		Fix: Fix(r.Link, mirrorsource.NameTaken)})
	r.addIfAny(finding.Finding{Severity: finding.Problem, Subject: "topics", Text: "the link's user may not read these", Names: unread,
		Fix: "Give it READ on them at the source"})
	r.conclude("topics", "%d with %s can be copied", len(plan.Topics), units.Plural(partitions, "partition"))
	if len(plan.Unidentified) > 0 {
		r.add(finding.Finding{Severity: finding.Warning, Subject: "topics", Text: UnidentifiedWarning})
	}
}

func (r *Report) checkSettings(topics []string, settings map[string]map[string]string) {
	var hidden, compacted, old, validating []string
	byText := map[string][]string{}
	for _, name := range topics {
		own, told := settings[name]
		if !told {
			hidden = append(hidden, name)
		}
		if hasPolicy(own, "compact") {
			compacted = append(compacted, name)
		}
		if isOldFormat(own["message.format.version"]) {
			old = append(old, name)
		}
		if config.SchemaValidation(config.MirrorSettings(own, false)).IsOn() {
			validating = append(validating, name)
		}
		for _, text := range uncopied(own) {
			byText[text] = append(byText[text], name)
		}
	}
	r.addIfAny(finding.Finding{Severity: finding.Problem, Subject: "settings",
		Text:  "the source does not tell them, so these topics cannot be promoted",
		Names: hidden, Fix: "Give the link's user DESCRIBE_CONFIGS on them at the source"})
	r.addIfAny(finding.Finding{Severity: finding.Problem, Subject: "settings",
		Text: "these topics have a message format from before Kafka 0.11", Names: old,
		Fix: "Raise message.format.version at the source, and let retention delete the old messages"})
	for _, text := range slices.Sorted(maps.Keys(byText)) {
		r.add(finding.Finding{Severity: finding.Warning, Subject: "settings", Text: text, Names: byText[text]})
	}
	r.conclude("settings", "all that matter are copied")
	r.addIfAny(finding.Finding{Severity: finding.Passing, Subject: "settings", Names: validating,
		Text: "these topics validate schema ids, so their promotion needs their subjects in this cluster's registry"})
	r.addIfAny(finding.Finding{Severity: finding.Warning, Subject: "topics",
		Text:  "compacted topics are read in full once more before their promotion",
		Names: compacted, Fix: "Run `holdfast mirror verify` before you stop the producers, to keep that out of the downtime"})
}

func (r *Report) checkDiskSpace(room ops.DiskSpace) {
	f := finding.Finding{Severity: finding.Passing, Subject: "disks", Text: room.String()}
	switch {
	case room.IsShort():
		f.Severity, f.Fix = finding.Problem, "Add disks or brokers, choose fewer topics, or lower the retention at the source"
	case room.Needed == NotKnown:
		f.Severity, f.Fix = finding.Warning, accessFix
	case room.Free == NotKnown:
		f.Severity = finding.Warning
	}
	r.add(f)
}

func (l Link) checkGroups(ctx context.Context, r *Report, topics []string) error {
	groups, err := l.groups(ctx, nil)
	if err != nil {
		return r.addSourceError("groups", err)
	}
	active, err := l.activeHere(ctx)
	if err == nil {
		r.checkGroups(groups, topics, active)
	}
	return err
}

// usualMetadataMax is the default of offset.metadata.max.bytes.
const usualMetadataMax = 4096

// checkGroups adds findings about the source's groups. `topics` must be sorted. `here` maps each local group to
// whether it has members.
func (r *Report) checkGroups(groups []mirrorsource.Group, topics []string, here map[string]bool) {
	var hidden, split, taken, sharing, wordy []string
	moving, running := 0, 0
	for _, g := range groups {
		inside := 0
		// The group has an offset in this topic, although an open transaction hides its value.
		for _, topic := range g.Pending {
			g.Commits = append(g.Commits, mirrorsource.Commit{Topic: topic})
		}
		for _, x := range g.Commits {
			if _, chosen := slices.BinarySearch(topics, x.Topic); chosen {
				inside++
			}
		}
		if g.Error != nil && len(g.Pending) == 0 {
			hidden = append(hidden, g.Name)
		}
		if g.IsShare() && inside > 0 ||
			slices.ContainsFunc(g.ShareMemberTopics, func(topic string) bool { return slices.Contains(topics, topic) }) {
			sharing = append(sharing, g.Name)
		}
		if slices.ContainsFunc(g.Commits, func(x mirrorsource.Commit) bool { return len(x.Metadata) > usualMetadataMax }) && inside > 0 {
			wordy = append(wordy, g.Name)
		}
		if inside == 0 {
			continue
		}
		moving, running = moving+1, running+min(g.Members, 1)
		if inside < len(g.Commits) {
			split = append(split, g.Name)
		}
		if _, has := here[g.Name]; has {
			taken = append(taken, g.Name)
		}
	}
	r.addIfAny(finding.Finding{Severity: finding.Problem, Subject: "groups", Text: "the source does not tell their offsets", Names: hidden,
		Fix: "Give the link's user DESCRIBE on all groups at the source"})
	r.addIfAny(finding.Finding{Severity: finding.Warning, Subject: "groups", Names: sharing,
		Text: "of these share groups the start offsets and settings are copied, so jobs that were finished out of order come again",
		Fix:  "Copy their dead letter topics too. Those take dead letters once they are promoted"})
	r.addIfAny(finding.Finding{Severity: finding.Warning, Subject: "groups",
		Text: "their offsets have more metadata than the default allows", Names: wordy,
		Fix: "Give offset.metadata.max.bytes here the value that it has at the source"})
	r.conclude("groups", "%d have offsets in these topics, and %d of them have members", moving, running)
	r.addIfAny(finding.Finding{Severity: finding.Warning, Subject: "groups", Text: "these also read topics that are not copied",
		Names: split,
		Fix:   "Copy all topics of a group, since its consumers read from one cluster"})
	r.addIfAny(finding.Finding{Severity: finding.Warning, Subject: "groups",
		Text:  "these exist here already, and keep offsets that are higher here",
		Names: taken})
}

func (r *Report) checkAccess(told mirrorsource.Access, here grants) {
	there := grantsOf(told)
	users, rules, quotas := there.without(here)
	file := fmt.Sprintf("`%s` prints a file for `holdfast user apply`", shell.Holdfast("mirror check", r.Link).With("--print-access"))
	for _, part := range []struct {
		about, cure string
		untold      *mirrorsource.Error
		missing     []string
		level       finding.Severity
	}{
		{"users", "Passwords cannot be copied: `holdfast user create NAME --ask-password`", told.UsersError, users, finding.Problem},
		{"acls", file, told.ACLsError, rules, finding.Problem},
		{"quotas", file, told.QuotasError, quotas, finding.Warning},
	} {
		if part.untold != nil {
			r.add(finding.Finding{Severity: finding.Warning, Subject: part.about, Text: "they are not known: " + part.untold.Text,
				Fix: accessFix})
		}
		r.addIfAny(finding.Finding{Severity: part.level, Subject: part.about, Text: "missing here", Names: part.missing, Fix: part.cure})
		r.conclude(part.about, "none is missing here")
	}
	level := finding.Warning
	if there.denies {
		level = finding.Problem
	}
	r.addIfAny(finding.Finding{Severity: level, Subject: "acls", Text: "these cannot be had here", Names: there.unsupported})
}
