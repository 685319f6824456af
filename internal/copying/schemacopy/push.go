package schemacopy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/schema"
)

type versionKey struct {
	subject string
	number  int32
}

// Push is a plan for writing a bundle to another registry: the parts that the registry lacks. To verify a push,
// plan again after Send and check that nothing is left.
type Push struct {
	// Subjects lists the subjects that have to change in the target registry.
	Subjects []schema.Subject
	// Obstacles describes what cannot be written to the target registry.
	Obstacles []schema.Obstacle
	// IDs counts the schema ids that the target lacks. OtherGUIDs counts those that it has with a different GUID or
	// with none.
	IDs, OtherGUIDs int

	to       Registry
	held     Inventory
	schemas  map[schema.ID]schema.Schema
	there    map[versionKey]schema.Version
	versions map[versionKey]schema.Version // all versions of Subjects
	sent     map[versionKey]error
	// deleting lists the versions to soft-delete at the end. A version follows the versions that it references, so
	// Send deletes in reverse order.
	deleting []versionKey
}

// PlanPush reads the target registry and returns what it lacks of the bundle. It changes nothing.
func (ask Registry) PlanPush(ctx context.Context, b schema.Bundle) (*Push, error) {
	there, err := (&Reader{From: ask}).Read(ctx, Thorough)
	if err != nil {
		return nil, err
	}
	p := &Push{to: ask, held: InventoryOf(there.Bundle), schemas: map[schema.ID]schema.Schema{}, there: indexVersions(there.Subjects)}
	p.planIDs(b.Schemas)
	placed, global := map[schema.ID]bool{}, InventoryOf(b).subjects[schema.Global].Settings.Config
	for _, s := range subjectsToPush(b) {
		if err := p.checkSubject(s, there.Obstacles); err != nil {
			p.Obstacles = append(p.Obstacles, schema.Obstacle{Cause: schema.VersionConflict, Subject: s.Name,
				Text: fmt.Sprintf("subject %q cannot go there: %v", s.Name, err)})
			continue
		}
		for _, v := range s.Versions {
			placed[v.ID] = true
		}
		p.planSubject(p.withoutInherited(s), global)
	}
	// Other registries keep an id only while some version uses it, so an id without a version gets a soft-deleted
	// subject of its own.
	for _, id := range slices.Sorted(maps.Keys(p.schemas)) {
		name := fmt.Sprint("holdfast-id-", id)
		if !placed[id] && (!p.holds(id) || p.held.subjects[name].Name != "") {
			only := []schema.Version{{Number: 1, ID: id, Sum: p.schemas[id].Sum, IsDeleted: true}}
			p.planSubject(schema.Subject{Name: name, Versions: only}, global)
		}
	}
	p.versions = indexVersions(p.Subjects)
	return p, nil
}

func indexVersions(subjects []schema.Subject) map[versionKey]schema.Version {
	all := map[versionKey]schema.Version{}
	for _, s := range subjects {
		for _, v := range s.Versions {
			all[versionKey{s.Name, v.Number}] = v
		}
	}
	return all
}

func (p *Push) holds(id schema.ID) bool {
	x, is := p.held.schemas[id]
	return is && !x.IsErased
}

func (p *Push) planIDs(all []schema.Schema) {
	for _, x := range all {
		switch held := p.held.schemas[x.ID]; {
		case x.IsErased:
			continue
		case !p.holds(x.ID):
			p.IDs++
		case held.Sum != x.Sum:
			p.Obstacles = append(p.Obstacles, schema.Obstacle{Cause: schema.IDConflict, ID: x.ID,
				Text: fmt.Sprintf("id %d stands for another schema there", x.ID)})
			continue
		case held.GUID != x.GUID:
			p.OtherGUIDs++
		}
		p.schemas[x.ID] = x
	}
}

// subjectsToPush returns the bundle's subjects that have versions, sorted by name. It adds a soft-deleted version
// for each reference whose target version is not in the bundle.
func subjectsToPush(b schema.Bundle) (list []schema.Subject) {
	subjects, versions := InventoryOf(b).subjects, indexVersions(b.Subjects)
	for _, x := range b.Schemas {
		for _, r := range x.References {
			if at, s := (versionKey{r.Subject, r.Version}), subjects[r.Subject]; versions[at].ID == 0 {
				versions[at] = schema.Version{Number: r.Version, ID: r.ID, Sum: r.Sum, IsDeleted: true}
				s.Name, s.Versions = r.Subject, append(slices.Clip(s.Versions), versions[at])
				slices.SortFunc(s.Versions, func(a, b schema.Version) int { return cmp.Compare(a.Number, b.Number) })
				subjects[r.Subject] = s
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(subjects)) {
		if len(subjects[name].Versions) > 0 {
			list = append(list, subjects[name])
		}
	}
	return list
}

func (p *Push) checkSubject(s schema.Subject, unread []schema.Obstacle) error {
	if i := slices.IndexFunc(unread, func(o schema.Obstacle) bool { return o.Subject == s.Name }); i >= 0 {
		return fmt.Errorf("it cannot be compared: %s", unread[i].Text)
	}
	for _, v := range s.Versions {
		switch old := p.there[versionKey{s.Name, v.Number}]; {
		case p.schemas[v.ID].ID == 0:
			return fmt.Errorf("its version %d is id %d, which cannot", v.Number, v.ID)
		case old.ID != 0 && old.ID != v.ID:
			return fmt.Errorf("its version %d is id %d here, and id %d there", v.Number, v.ID, old.ID)
		case old.IsDeleted && !v.IsDeleted:
			return fmt.Errorf("its version %d was deleted there", v.Number)
		}
	}
	return nil
}

// withoutInherited returns s without its inherited metadata, and adds an obstacle if the target lacks that metadata.
// Confluent's API can store metadata only as a part of a schema, and the id would then stand for another schema.
func (p *Push) withoutInherited(s schema.Subject) schema.Subject {
	var lacking []int32
	s.Versions = slices.Clone(s.Versions)
	for i, v := range s.Versions {
		if v.Inherited != "" && p.there[versionKey{s.Name, v.Number}].Inherited != v.Inherited {
			lacking = append(lacking, v.Number)
		}
		s.Versions[i].Inherited = ""
	}
	if len(lacking) > 0 {
		p.Obstacles = append(p.Obstacles, schema.Obstacle{Cause: schema.Unsupported, Subject: s.Name, Text: fmt.Sprintf(
			"the inherited metadata of %s of subject %q, first version %d, cannot go through Confluent's API; "+
				"an export to a file has it", units.Plural(len(lacking), "version"), s.Name, lacking[0])})
	}
	return s
}

func effectiveConfig(own, global schema.Config) schema.Config {
	return schema.Config{Level: cmp.Or(own.Level, global.Level, schema.Backward), Policy: cmp.Or(own.Policy, global.Policy, schema.Strict)}
}

// planSubject adds s to p.Subjects if it has to change in the target, with the settings to set there. The target's
// global settings are never changed, because other subjects may depend on them.
func (p *Push) planSubject(s schema.Subject, global schema.Config) {
	there := p.held.subjects[s.Name].Settings
	want, has := effectiveConfig(s.Settings.Config, global), effectiveConfig(there.Config, p.held.subjects[schema.Global].Settings.Config)
	s.Settings = schema.Settings{}
	if want != has && countLive(s) > 0 {
		// Set the policy only if it differs, because few registries support it.
		if s.Settings.Level = want.Level; want.Policy != has.Policy {
			s.Settings.Policy = want.Policy
		}
	}
	// Keep the subject's mode in the target, unless it is IMPORT, left over from an interrupted run.
	if there.Mode != schema.Importing {
		s.Settings.Mode = there.Mode
	}
	if !p.held.HasVersions(s) || s.Settings.Level != "" || there.Mode == schema.Importing {
		p.Subjects = append(p.Subjects, s)
	}
}

// Send writes the plan to the target registry, with each subject temporarily in IMPORT mode. It returns a message
// for each request that the registry rejected. After an error, a new plan covers the rest.
func (p *Push) Send(ctx context.Context) (refusals []string, failure error) {
	try := func(subject string, step func() error) bool {
		if failure != nil {
			return false
		}
		err := step()
		if statusOf(err) == 0 {
			failure = err
		} else {
			refusals = append(refusals, fmt.Sprintf("subject %q: %.400v", subject, err))
		}
		return err == nil
	}
	p.sent = map[versionKey]error{}
	var opened []schema.Subject
	for _, s := range p.Subjects {
		if try(s.Name, func() error { return p.setMode(ctx, s.Name, schema.Importing) }) {
			opened = append(opened, s)
			continue
		}
		// Skip the subject's versions, because outside IMPORT mode the registry might assign other ids.
		for _, v := range s.Versions {
			delete(p.versions, versionKey{s.Name, v.Number})
		}
	}
	for _, s := range opened {
		for _, v := range s.Versions {
			try(s.Name, func() error { return p.put(ctx, versionKey{s.Name, v.Number}) })
		}
	}
	for _, at := range slices.Backward(p.deleting) {
		try(at.subject, func() error {
			target := fmt.Sprint(routeOf("/subjects", at.subject), "/versions/", at.number)
			if err := p.to.Do(ctx, http.MethodDelete, target, nil, new(any)); err != nil {
				return fmt.Errorf("version %d is deleted here, but live there, and may be its latest: %w", at.number, err)
			}
			return nil
		})
	}
	for _, s := range opened {
		try(s.Name, func() error { return p.setConfig(ctx, s) })
		try(s.Name, func() error { return p.setMode(ctx, s.Name, s.Settings.Mode) })
	}
	return refusals, failure
}

func (p *Push) setMode(ctx context.Context, subject string, mode schema.Mode) (err error) {
	if mode != "" {
		err = p.to.Do(ctx, http.MethodPut, routeOf("/mode", subject)+"?force=true", map[string]schema.Mode{"mode": mode}, new(any))
	} else if err = p.to.Do(ctx, http.MethodDelete, routeOf("/mode", subject), nil, new(any)); statusOf(err) == http.StatusNotFound {
		return nil // The subject's mode was already deleted together with its last version.
	}
	if err != nil {
		return fmt.Errorf("set its mode to %s: %w", cmp.Or(mode, "the global one"), err)
	}
	return nil
}

func (p *Push) setConfig(ctx context.Context, s schema.Subject) error {
	if s.Settings.Level == "" {
		return nil
	}
	body := struct {
		Level  schema.Level  `json:"compatibility"`
		Policy schema.Policy `json:"compatibilityPolicy,omitzero"`
	}{s.Settings.Level, s.Settings.Policy}
	return p.to.Do(ctx, http.MethodPut, routeOf("/config", s.Name), body, new(any))
}

var errUnsent = schema.Errorf(schema.InvalidSchema, "it refers to a version that is not there")

// put registers a version at most once, after the versions that it references.
func (p *Push) put(ctx context.Context, at versionKey) error {
	v, isDue := p.versions[at]
	if err, isTried := p.sent[at]; isTried || !isDue {
		return err
	}
	p.sent[at] = errUnsent
	if p.sent[at] = p.register(ctx, at, v); p.sent[at] == nil && v.IsDeleted && !p.there[at].IsDeleted {
		p.deleting = append(p.deleting, at)
	}
	return p.sent[at]
}

func (p *Push) register(ctx context.Context, at versionKey, v schema.Version) error {
	x := p.schemas[v.ID]
	body := struct {
		apiSchema
		Version int32 `json:"version"`
	}{apiSchema{ID: x.ID, Type: x.Type, Text: x.Text, Metadata: x.Metadata}, v.Number}
	for _, r := range x.References {
		target := versionKey{r.Subject, r.Version}
		// Without exactly the referenced schema in the target, the id would stand for a different schema there.
		if err := p.put(ctx, target); err != nil || p.there[target].Sum != r.Sum {
			return cmp.Or(err, errUnsent)
		}
		body.References = append(body.References, schema.Reference{Name: r.Name, Subject: r.Subject, Version: r.Version})
	}
	if p.there[at].ID != 0 {
		return nil
	}
	var got struct {
		ID schema.ID `json:"ID"`
	}
	if err := p.to.Do(ctx, http.MethodPost, routeOf("/subjects", at.subject)+"/versions", body, &got); err != nil {
		return fmt.Errorf("register id %d: %w", x.ID, err)
	}
	if got.ID != x.ID {
		return fmt.Errorf("the registry does not keep ids: it has made id %d of id %d", got.ID, x.ID)
	}
	v.IsDeleted = false
	p.there[at] = v
	return nil
}
