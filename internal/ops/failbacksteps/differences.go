package failbacksteps

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorclient"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/protocol/kafka"
)

// Difference is something that clients will find different at the source after the failback, or that could not be
// compared. No difference blocks a failback.
type Difference struct {
	// About is one of: topics, groups, settings, users, acls, quotas or defaults.
	About string `json:"about"`
	Text  string `json:"text"`
	// Names lists what the text applies to.
	Names []string `json:"names,omitzero"`
}

type differences []Difference

// add adds a difference, unless it applies to nothing.
func (d *differences) add(about, text string, names []string) {
	if len(names) > 0 {
		*d = append(*d, Difference{about, text, names})
	}
}

// unknown notes that something could not be compared.
func (d *differences) unknown(about, what string, why error) {
	*d = append(*d, Difference{About: about, Text: fmt.Sprintf("%s not compared: %v", what, why)})
}

// compareClusters returns what a failback does not carry to the source: everything except the records, partitions
// and schemas of its topics, and the offsets of its groups.
func (w Failback) compareClusters(ctx context.Context, p *Plan) []Difference {
	var d differences
	here, err := w.here().cluster(ctx, nil)
	there, errThere := w.there().cluster(ctx, nil)
	if err = cmp.Or(err, errThere); err != nil {
		d.unknown("topics", "the lists of topics are", err)
	} else {
		d.compareTopics(&p.snapshot, here, there)
	}
	d.compareStarts(&p.snapshot)
	d.compareGroups(p)
	w.compareTopicSettings(ctx, &d, &p.snapshot)
	w.compareGroupSettings(ctx, &d, p)
	ours, err := w.here().access(ctx)
	theirs, errThere := w.there().access(ctx)
	if err = cmp.Or(err, errThere); err != nil {
		d.unknown("users", "users, ACLs, quotas and broker defaults are", err)
	} else {
		d.compareAccess(w.here().accessErrors(ours), w.there().accessErrors(theirs))
		d.compareDefaults(ours.Broker, theirs.Broker)
	}
	return d
}

func (s clusterClient) access(ctx context.Context) (mirrorsource.Access, error) {
	return queryCluster(ctx, s, func(ctx context.Context, r *mirrorclient.Source) (mirrorsource.Access, error) { return r.Access(ctx) })
}

// accessErrors returns `a` with its errors reworded for this cluster.
func (s clusterClient) accessErrors(a mirrorsource.Access) mirrorsource.Access {
	a.UsersError, a.ACLsError, a.QuotasError = s.reworded(a.UsersError), s.reworded(a.ACLsError), s.reworded(a.QuotasError)
	return a
}

// compareTopics names the topics that do not fail back. `here` and `there` hold all topics of both clusters.
func (d *differences) compareTopics(s *failbackSnapshot, here, there mirrorsource.Cluster) {
	linked, returning := map[string]mirrorcall.Topic{}, namesOf(s.topics)
	for _, t := range s.status.Topics {
		linked[t.Name] = t
	}
	var created, staying, absent []string
	for _, name := range slices.Sorted(maps.Keys(here.Topics)) {
		switch t, isLinked := linked[name]; {
		case mirrorcall.IsInternalTopic(name, here.Topics[name]):
		case !isLinked:
			created = append(created, name)
		case !t.IsCopying() && !hasFailedBack(t) && !slices.Contains(returning, name):
			staying = append(staying, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(there.Topics)) {
		if _, isHere := here.Topics[name]; !isHere && !mirrorcall.IsInternalTopic(name, there.Topics[name]) {
			absent = append(absent, name)
		}
	}
	d.add("topics", "these did not come from the source, and stay here with their records", created)
	d.add("topics", "these are not selected, and stay here with their new records", staying)
	d.add("topics", "these were deleted here or never copied, and still exist at the source", absent)
}

// compareStarts names the partitions in which only one cluster still has some records from before the promotion.
func (d *differences) compareStarts(s *failbackSnapshot) {
	var onlyThere, onlyHere []string
	for _, t := range s.topics {
		for i, base := range t.Ends {
			at := kafka.TopicPartition{Topic: t.Name, Partition: kafka.PartitionIndex(i)}
			switch here, there := min(s.here.starts.Of(t.Name, at.Partition), base), s.there.starts.Of(t.Name, at.Partition); {
			case there < here:
				onlyThere = append(onlyThere, at.String())
			case here < there:
				onlyHere = append(onlyHere, at.String())
			}
		}
	}
	d.add("topics", "the source still has old records that were deleted here", onlyThere)
	d.add("topics", "the source has deleted old records that stay only here", onlyHere)
}

// compareGroups names the groups that do not continue at the source where they have stopped in this cluster.
func (d *differences) compareGroups(p *Plan) {
	s := &p.snapshot
	states, _ := s.topicStates() // the plan has already failed if a topic is hidden
	reads := func(g mirrorsource.Group, state failback.TopicState) bool {
		return slices.ContainsFunc(g.Commits, func(c mirrorsource.Commit) bool { return states.Topics[c.Topic] == state })
	}
	planned, here := map[string]bool{}, map[string]mirrorsource.Group{}
	for _, m := range p.Groups {
		planned[m.Group] = true
	}
	var staying, outdated []string
	for _, g := range s.here.groups {
		here[g.Name] = g
		waits := len(g.Commits) == 0 && len(g.ShareTopics) > 0
		if !planned[g.Name] && !slices.Contains(p.Staying, g.Name) && (reads(g, failback.Stays) || waits) {
			staying = append(staying, g.Name)
		}
	}
	for _, g := range s.there.groups {
		isOutdated := func(c mirrorsource.Commit) bool {
			return states.Topics[c.Topic] == failback.FailsBack &&
				!slices.ContainsFunc(here[g.Name].Commits, func(x mirrorsource.Commit) bool { return x.Topic == c.Topic })
		}
		if slices.ContainsFunc(g.Commits, isOutdated) {
			outdated = append(outdated, g.Name)
		}
	}
	if why := cmp.Or(s.there.groupsUnchecked, s.here.groupsUnchecked); why != "" {
		*d = append(*d, Difference{About: "groups", Text: "some may be missing from this plan, because " + why})
	}
	d.add("groups", "these have no offsets in the topics that fail back, and stay here", staying)
	d.add("groups", "these have no offsets here in a topic that fails back, and keep their old offsets at the source", outdated)
}

func (w Failback) compareTopicSettings(ctx context.Context, d *differences, s *failbackSnapshot) {
	if len(s.topics) == 0 {
		return
	}
	// Without DESCRIBE_CONFIGS in this cluster, the configs that the topics set themselves are still compared.
	effective, _ := queryCluster(ctx, w.here(), func(ctx context.Context, r *mirrorclient.Source) (map[string]map[string]string, error) {
		return r.Settings(ctx, namesOf(s.topics))
	})
	for _, t := range s.topics {
		here := map[string]string{}
		maps.Copy(here, t.Settings)
		for name, value := range effective[t.Name] {
			key, _ := config.TopicKey(name)
			there, isTold := s.settings[t.Name][name]
			isUnusual := isTold && key.Ignored == "" && (key.IsWorthNaming(value) || key.IsWorthNaming(there))
			if isUnusual || slices.Contains(config.MirroredKeys(false), name) {
				here[name] = value
			}
		}
		d.add("settings", "topic "+t.Name+" has other settings", changedSettings(here, s.settings[t.Name], maps.Keys(here)))
		d.add("settings", "topic "+t.Name+" validates schema ids at the source, which may refuse records that this cluster accepts",
			stricterValidation(t.Name, here, s.settings[t.Name]))
	}
}

// stricterValidation describes what the source demands of schema ids and this cluster does not. These settings have no value
// where they are not set, so changedSettings misses them if only the source has them.
func stricterValidation(topic string, here, there map[string]string) (texts []string) {
	for _, rule := range config.SchemaValidation(there).Rules(topic) {
		if !slices.Contains(config.SchemaValidation(here).Rules(topic), rule) {
			texts = append(texts, fmt.Sprintf("confluent.%s.schema.validation demands an id of %s", rule.Part, rule))
		}
	}
	return texts
}

// compareGroupSettings compares the config overrides of the groups that fail back, and of the groups that have
// overrides in this cluster.
func (w Failback) compareGroupSettings(ctx context.Context, d *differences, p *Plan) {
	names, err := queryCluster(ctx, w.here(), func(ctx context.Context, r *mirrorclient.Source) ([]string, error) {
		return r.GroupsWithSettings(ctx)
	})
	if err != nil { // The plan's own groups are still compared.
		d.unknown("settings", "the settings of the groups that do not move back are", err)
	}
	for _, m := range p.Groups {
		names = append(names, m.Group)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	read := func(s clusterClient) map[string]mirrorsource.GroupSettings {
		all, _ := queryCluster(ctx, s, func(ctx context.Context, r *mirrorclient.Source) (map[string]mirrorsource.GroupSettings, error) {
			return r.GroupSettings(ctx, names), nil // each group has its own error
		})
		return all
	}
	here, there := read(w.here()), read(w.there())
	var unknown, unanswered []string
	for _, name := range names {
		h, t := here[name], there[name]
		if h.Values == nil || t.Values == nil {
			unanswered = append(unanswered, name)
			continue
		}
		// A source before Kafka 4.0 refuses the request, and has no group settings.
		if h.Error != nil || t.Error != nil && t.Error.Cause == mirrorsource.Forbidden {
			unknown = append(unknown, name)
			continue
		}
		keys := slices.AppendSeq(slices.Collect(maps.Keys(h.Values)), maps.Keys(t.Values))
		d.add("settings", "group "+name+" has other settings", changedSettings(h.Values, t.Values, slices.Values(keys)))
	}
	d.add("settings", "these groups are not compared, which needs DESCRIBE_CONFIGS on them in both clusters", unknown)
	d.add("settings", "these groups are not compared, because a cluster has not answered", unanswered)
}

// changedSettings describes each of the given configs whose value differs between the clusters.
func changedSettings(here, there map[string]string, keys iter.Seq[string]) (texts []string) {
	valueIn := func(settings map[string]string, key string) string {
		if value := settings[key]; value != "" {
			return value
		}
		return "not set"
	}
	for _, key := range slices.Compact(slices.Sorted(keys)) {
		if !mirrorsource.IsSameValue(here[key], there[key]) {
			texts = append(texts, fmt.Sprintf("%s is %s here and %s at the source", key, valueIn(here, key), valueIn(there, key)))
		}
	}
	return texts
}

func (d *differences) compareAccess(here, there mirrorsource.Access) {
	onlyHere, onlyThere := cutover.AccessOnlyIn(here, there), cutover.AccessOnlyIn(there, here)
	for _, x := range []struct {
		about               string
		errHere, errThere   *mirrorsource.Error
		onlyHere, onlyThere []string
	}{
		{"users", here.UsersError, there.UsersError, onlyHere.Users, onlyThere.Users},
		{"acls", here.ACLsError, there.ACLsError, onlyHere.ACLs, onlyThere.ACLs},
		{"quotas", here.QuotasError, there.QuotasError, onlyHere.Quotas, onlyThere.Quotas},
	} {
		switch {
		case x.errHere != nil:
			d.unknown(x.about, "they are", x.errHere)
		case x.errThere != nil:
			d.unknown(x.about, "they are", x.errThere)
		default:
			d.add(x.about, "only this cluster has these, and they are not copied", x.onlyHere)
			d.add(x.about, "only the source has these, and they apply again", x.onlyThere)
		}
	}
	both := slices.DeleteFunc(slices.Sorted(slices.Values(here.Users)),
		func(name string) bool { return !slices.Contains(there.Users, name) })
	d.add("users", "passwords cannot be compared or copied, so these need the password that they have at the source", both)
	if here.Broker == nil || there.Broker == nil {
		return
	}
	switch ours, theirs := cutover.EnforcesACLs(here), cutover.EnforcesACLs(there); {
	case ours && !theirs:
		*d = append(*d, Difference{About: "acls", Text: "this cluster enforces ACLs, and at the source everybody may read the records"})
	case theirs && !ours:
		*d = append(*d, Difference{About: "acls", Text: "the source enforces ACLs and this cluster does not, so clients may be refused"})
	}
}

func (d *differences) compareDefaults(here, there map[string]string) {
	if here == nil || there == nil {
		*d = append(*d, Difference{About: "defaults", Text: "they are not compared, which needs DESCRIBE_CONFIGS on both clusters"})
		return
	}
	var texts []string
	for _, x := range mirrorsource.CompareDefaults(here, there) {
		texts = append(texts, fmt.Sprintf("%s is %s here and %s at the source", x.Key, x.From, x.To))
	}
	d.add("defaults", "the brokers have other defaults", texts)
}

// redeliveries returns what each returning share group gets again at the source. The partitions in which a group has
// no offset are left out, because failback.GroupReset.Starts names them.
func (p *Plan) redeliveries() (list []mirrorsource.Redelivery) {
	here, ends := &p.snapshot.here, mirrorsource.Offsets{}
	for _, t := range p.snapshot.status.Topics {
		ends[t.Name] = here.ends[t.Name]
		for _, x := range t.Partitions { // only a topic that is still a mirror has Partitions
			ends[t.Name] = append(ends[t.Name], x.End)
		}
	}
	for _, g := range here.groups {
		if !slices.ContainsFunc(p.Groups, func(m failback.GroupReset) bool { return m.Share && m.Group == g.Name }) {
			continue
		}
		r := g.Redelivery(here.starts, ends)
		if r.History, r.HistoryIn = 0, nil; r.IsAny() {
			list = append(list, r)
		}
	}
	return list
}
