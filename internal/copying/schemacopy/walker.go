package schemacopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"reflect"
	"slices"
	"sync/atomic"

	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

// parallelRequests is the most concurrent requests sent to another registry.
const parallelRequests = 8

// BytesMax limits the schema bytes read from another registry. It is twice what a Holdfast registry can hold.
const BytesMax = 512 << 20

const (
	subjectsMax = 200_000
	// unansweredMax is the number of consecutive subjects without a response after which a read is abandoned.
	unansweredMax = 2 * parallelRequests
	// gapMax is the number of ids probed after each known id. Ids can have gaps, because a registry may have
	// skipped or removed some.
	gapMax = 3
)

var errTooLarge = fmt.Errorf("the registry has more than %d MiB of schemas, or %d subjects", BytesMax>>20, subjectsMax)

// walker reads a registry through Confluent's API, subject by subject, and caches what it has read.
type walker struct {
	ask      Registry
	subjects map[string]*subjectListing
	unlisted map[schema.ID]apiSchema // unlisted holds the schemas whose ids no listed version uses.
	// absent marks missing ids below the highest known id. They will never be assigned, so they are not probed
	// again.
	absent   map[schema.ID]bool
	searched map[versionKey]bool // searched holds the versions that findWithheld has already searched for.
	highest  schema.ID
	bytes    atomic.Int64 // bytes is the size of the schemas fetched by the current read.

	raw, sealed *Snapshot // raw is the last snapshot as it was read, and sealed is the same after seal.
}

// quickRead returns the last snapshot if the registry answers with an error status, normally 404, for the id after
// the highest known one. Otherwise it reads everything. It assumes that the registry assigns ids in ascending
// order.
func (w *walker) quickRead(ctx context.Context) (*Snapshot, error) {
	if w.sealed != nil {
		if _, err := w.ask.byID(ctx, w.highest+1); statusOf(err) != 0 {
			return w.sealed, nil
		}
	}
	return w.read(ctx)
}

func (w *walker) read(ctx context.Context) (*Snapshot, error) {
	w.bytes.Store(0)
	raw, global := &Snapshot{}, &subjectListing{}
	list, err := w.list(ctx, raw)
	if err != nil {
		return nil, fmt.Errorf("list the subjects: %w", err)
	}
	if err := w.readAll(ctx, list); err != nil {
		return nil, err
	}
	// Read the global settings only if there are subjects, because an empty registry's defaults are not worth
	// copying.
	if len(list) > 0 {
		global.err = w.ask.readSettings(ctx, global)
		list = append(list, global)
	}
	if raw, err = w.gather(ctx, list, raw.Obstacles, global.settings.Mode); err != nil {
		return nil, err
	}
	if !reflect.DeepEqual(raw, w.raw) {
		w.sealed, w.raw = w.seal(raw), raw
	}
	return w.sealed, nil
}

// gather combines the subject listings into one snapshot, and adds the schemas whose ids no listing has.
func (w *walker) gather(ctx context.Context, list []*subjectListing, obstacles []schema.Obstacle, globalMode schema.Mode) (*Snapshot,
	error) {
	for {
		raw, known := &Snapshot{Obstacles: slices.Clone(obstacles)}, map[schema.ID]apiSchema{}
		for _, l := range list {
			raw.addSubject(l, known, globalMode)
		}
		if err := w.findUnlisted(ctx, raw, known); err != nil {
			return nil, err
		}
		hasFound, err := w.findWithheld(ctx, known)
		if err != nil {
			raw.addObstacle(Unread, noSubject, "%.300v", err)
		}
		if err != nil || !hasFound { // The loop runs at most twice, because findWithheld searches for each version only once.
			return raw, nil
		}
	}
}

func (r *Snapshot) addObstacle(cause schema.Cause, subject, format string, args ...any) {
	r.Obstacles = append(r.Obstacles, schema.Obstacle{Cause: cause, Subject: subject, Text: fmt.Sprintf(format, args...)})
}

// list returns the registry's subjects, each with what earlier reads have cached of it.
func (w *walker) list(ctx context.Context, raw *Snapshot) (list []*subjectListing, _ error) {
	names, err := w.names(ctx, raw)
	if err != nil {
		return nil, err
	}
	var contexts []string
	if err := w.ask.getIfAny(ctx, "/contexts", &contexts); err != nil && statusOf(err) != http.StatusForbidden {
		return nil, err
	}
	for _, name := range contexts[:min(len(contexts), listPage)] {
		if name != "." && name != ":.:" {
			raw.addObstacle(schema.Unsupported, ":"+name+":", "context %.200q is not taken: this registry has only the default one", name)
		}
	}
	next := map[string]*subjectListing{}
	for _, name := range names {
		if err := schema.CheckSubject(name); err != nil {
			raw.addObstacle(schema.Unsupported, name, "subject %.200q is not taken: %v", name, err)
			continue
		}
		next[name] = cmp.Or(w.subjects[name], &subjectListing{name: name, versions: map[int32]apiSchema{}})
		list = append(list, next[name])
	}
	w.subjects = next
	return list, nil
}

func (w *walker) names(ctx context.Context, raw *Snapshot) ([]string, error) {
	names, err := listOf[string](ctx, w.ask, "/subjects?deleted=true", subjectsMax)
	switch {
	case errors.Is(err, errCutOff):
		raw.addObstacle(Unread, "", "subjects: %v", err)
		return names, nil
	case len(names) > subjectsMax:
		return nil, errTooLarge
	}
	return names, err
}

// readAll reads all subjects in parallel. It stores a subject's error in its listing, and fails only if the
// registry is too large or stops responding, or ctx ends.
func (w *walker) readAll(ctx context.Context, list []*subjectListing) error {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	var silences atomic.Int64
	parallel.Each(len(list), parallelRequests, func(i int) {
		if ctx.Err() != nil {
			return
		}
		l := list[i]
		switch l.err = w.readSubject(ctx, l); {
		case l.err == nil || statusOf(l.err) != 0:
			silences.Store(0)
		case errors.Is(l.err, errTooLarge) || silences.Add(1) >= unansweredMax:
			giveUp(l.err)
		}
	})
	return context.Cause(ctx)
}

func (r *Snapshot) addSubject(l *subjectListing, known map[schema.ID]apiSchema, globalMode schema.Mode) {
	s, what := schema.Subject{Name: l.name, Settings: l.settings}, fmt.Sprintf("subject %q", l.name)
	if l.name == schema.Global {
		what = "the global configuration"
	}
	// Drop a mode that equals the global one. Some registries return the effective mode, and a source is often made
	// read-only for a migration.
	if s.Settings.Mode == globalMode {
		s.Settings.Mode = ""
	}
	for _, n := range slices.Sorted(maps.Keys(l.versions)) {
		if t := l.versions[n]; r.addSchema(t, l.name, known) {
			s.Versions = append(s.Versions, schema.Version{Number: n, ID: t.ID, IsDeleted: !has(l.live, n)})
			r.Uses = append(r.Uses, schema.Use{ID: t.ID, Subject: l.name})
		}
	}
	r.Subjects = append(r.Subjects, s)
	switch {
	case l.err != nil:
		r.addObstacle(Unread, l.name, "%s cannot be read: %.300v", what, l.err)
	case l.unsupported != "":
		r.addObstacle(schema.Unsupported, l.name, "%s is not taken: this registry has no setting %s", what, l.unsupported)
	}
}

// addSchema adds a schema to the snapshot and reports whether it can be copied, which a schema with a rule set
// cannot. A second, different schema for the same id is added too, so that seal rejects both.
func (r *Snapshot) addSchema(t apiSchema, subject string, known map[schema.ID]apiSchema) bool {
	first, isKnown := known[t.ID]
	if known[t.ID] = t; !schemaformats.IsEmpty(t.RuleSet) {
		r.Obstacles = append(r.Obstacles, schema.Obstacle{Cause: schema.Unsupported, ID: t.ID, Subject: subject,
			Text: fmt.Sprintf("id %d and its subject %q are not taken: it has a rule set", t.ID, subject)})
		return false
	}
	if !isKnown || !reflect.DeepEqual(first, t) {
		r.Schemas = append(r.Schemas, t.schema())
	}
	return true
}

// findUnlisted probes the ids after each known id. No route lists the ids whose versions are deleted or hidden, but
// records may still refer to them.
func (w *walker) findUnlisted(ctx context.Context, raw *Snapshot, known map[schema.ID]apiSchema) error {
	if w.unlisted == nil {
		w.unlisted, w.absent = map[schema.ID]apiSchema{}, map[schema.ID]bool{}
	}
	listed := append([]schema.ID{0}, slices.Sorted(maps.Keys(known))...)
	w.highest = listed[len(listed)-1]
	for _, id := range listed {
		for gap := 0; gap < gapMax && id < math.MaxInt32 && known[id+1].ID == 0; gap++ {
			id++
			isFound, err := w.tryID(ctx, raw, id)
			if err != nil {
				return fmt.Errorf("ask for id %d: %w", id, err)
			}
			if isFound {
				raw.addSchema(w.unlisted[id], noSubject, known)
				gap, w.highest = -1, max(w.highest, id)
			}
		}
	}
	return nil
}

// noSubject is the subject of an obstacle that concerns no subject. It is not a valid subject name.
const noSubject = "."

func (w *walker) tryID(ctx context.Context, raw *Snapshot, id schema.ID) (isFound bool, err error) {
	if w.absent[id] {
		return false, nil
	}
	t, isKnown := w.unlisted[id]
	if !isKnown {
		t, err = w.ask.byID(ctx, id)
	}
	switch status := statusOf(err); {
	case isAbsent(err):
		w.absent[id] = id < w.highest
	case status == http.StatusForbidden && id > w.highest: // Some registries return 403 for an id that does not exist.
	case status == http.StatusForbidden:
		raw.Hidden++
	case status != 0:
		raw.addObstacle(Unread, noSubject, "id %d cannot be read: %.300v", id, err)
	case err != nil:
		return false, err
	case w.bytes.Add(t.size()) > BytesMax || len(w.unlisted) > subjectsMax:
		return false, errTooLarge
	default:
		w.unlisted[id] = t
	}
	return err == nil, nil
}

// seal parses and checksums the schemas of a raw snapshot, and drops every subject that has an obstacle. With a
// subject that lacked its newest version or its rules, producers would write different data.
func (w *walker) seal(raw *Snapshot) *Snapshot {
	bundle, obstacles := schemaformats.SealIncremental(raw.Bundle, w.stillSealed(raw))
	refused := map[string]bool{}
	for _, o := range raw.Obstacles {
		refused[o.Subject] = true
	}
	bundle.Subjects = slices.DeleteFunc(bundle.Subjects, func(s schema.Subject) bool { return refused[s.Name] })
	return &Snapshot{Bundle: bundle, Hidden: raw.Hidden, Obstacles: slices.Concat(raw.Obstacles, obstacles)}
}

// stillSealed returns the schemas that need not be parsed again: all those of the last snapshot, or none if any id
// has changed or disappeared.
func (w *walker) stillSealed(raw *Snapshot) []schema.Schema {
	if w.raw == nil {
		return nil
	}
	now := map[schema.ID]schema.Schema{}
	for _, x := range raw.Schemas {
		now[x.ID] = x
	}
	if len(now) < len(raw.Schemas) ||
		slices.ContainsFunc(w.raw.Schemas, func(x schema.Schema) bool { return !reflect.DeepEqual(x, now[x.ID]) }) {
		return nil
	}
	return w.sealed.Schemas
}
