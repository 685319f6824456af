package cutover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// grants holds the users, ACLs and quotas of a cluster.
type grants struct {
	users []string
	// mechanisms holds the SCRAM mechanisms of each user. It is nil for the source of a link.
	mechanisms map[string][]string
	rules      []access.Rule
	quotas     map[quota.Entity]map[string]float64
	// unsupported explains each ACL and quota that this cluster cannot express. denies is true if one of those ACLs
	// is a DENY ACL.
	unsupported []string
	denies      bool
}

func grantsOf(a mirrorsource.Access) grants {
	g := grants{users: slices.Sorted(slices.Values(a.Users)), quotas: map[quota.Entity]map[string]float64{}}
	for _, x := range a.ACLs {
		r := access.Rule{Resource: access.Resource(x.Resource), Pattern: access.Pattern(x.Pattern), Name: x.Name,
			Principal: kafka.Principal(x.Principal), Host: x.Host, Operation: access.Operation(x.Operation),
			Permission: access.Permission(x.Permission)}
		g.addRule(r)
	}
	slices.SortFunc(g.rules, access.Rule.Compare)
	for _, q := range a.Quotas {
		g.addQuota(q)
	}
	return g
}

func (g *grants) addRule(r access.Rule) {
	if why := whyUnsupported(r); why != "" {
		g.unsupported = append(g.unsupported, fmt.Sprintf("the ACL that %s: %s", r, why))
		g.denies = g.denies || r.Permission != access.Allow
		return
	}
	g.rules = append(g.rules, r)
}

// ruleFields maps each ACL resource type that an access file supports to its field name in the file.
var ruleFields = map[access.Resource]string{access.Topic: "topic", access.Group: "group", access.TransactionalID: "transactional_id",
	access.Cluster: "cluster"}

// textMax is the maximum length of a name in an access file.
const textMax = 1000

// whyUnsupported returns why an access file cannot express the ACL with the same meaning, or "" if it can.
func whyUnsupported(r access.Rule) string {
	name := access.Name{Pattern: r.Pattern, Text: r.Name}
	_, user, _ := strings.Cut(string(r.Principal), ":")
	switch {
	case !r.IsValid() || ruleFields[r.Resource] == "":
		return "Holdfast has no such resource or operation"
	case r.WhyUnmatchable() != "":
		return r.WhyUnmatchable()
	case r.Resource == access.Cluster && !(r.Pattern == access.Literal && (r.Name == access.ClusterName || r.Name == access.Wildcard)):
		return "the cluster has the name " + access.ClusterName
	case r.Name == "" || access.ParseName(name.String()) != name || max(len(r.Name), len(r.Host), len(r.Principal)) > textMax,
		user != strings.TrimSpace(user) || strings.ContainsFunc(user, unicode.IsControl):
		return "a file cannot state its names"
	}
	return ""
}

func (g *grants) addQuota(q mirrorsource.Quota) {
	var e quota.Entity
	isValid := true
	for kind, name := range q.Entity {
		switch part := e.Part(kind); {
		case part == nil:
			isValid = false
		case name == nil:
			*part = quota.Everybody()
		default:
			*part = quota.Only(*name)
			isValid = isValid && *name != "" && *name != access.Wildcard && !strings.HasPrefix(*name, "User:")
		}
	}
	e.IP.Text = quota.Address(e.IP.Text)
	for _, key := range slices.Sorted(maps.Keys(q.Values)) {
		kind, known := quota.KindOf(key)
		if !isValid || !e.IsValid() || !known || !kind.AppliesTo(e) || kind.Check(q.Values[key]) != "" {
			g.unsupported = append(g.unsupported, fmt.Sprintf("the quota %s=%v of %s: Holdfast has none like it", key, q.Values[key], e))
			continue
		}
		if g.quotas[e] == nil {
			g.quotas[e] = map[string]float64{}
		}
		g.quotas[e][key] = q.Values[key]
	}
}

// without returns the users, ACLs and quotas that g has and `here` lacks.
func (g grants) without(here grants) (users, rules, quotas []string) {
	for _, name := range g.users {
		if _, has := slices.BinarySearch(here.users, name); !has {
			users = append(users, name)
		}
	}
	for _, r := range g.rules {
		if _, has := slices.BinarySearchFunc(here.rules, onCluster(r), access.Rule.Compare); !has {
			rules = append(rules, r.String())
		}
	}
	for _, e := range slices.SortedFunc(maps.Keys(g.quotas), quota.Entity.Compare) {
		for _, key := range slices.Sorted(maps.Keys(g.quotas[e])) {
			if value, has := here.quotas[e][key]; !has || value != g.quotas[e][key] {
				quotas = append(quotas, fmt.Sprintf("%s of %s", key, e))
			}
		}
	}
	return users, rules, quotas
}

// AccessNames describes some users, ACLs and quotas of a cluster.
type AccessNames struct{ Users, ACLs, Quotas []string }

// AccessOnlyIn returns the users, ACLs and quotas that the cluster `a` has and the cluster `other` lacks. A quota
// is shown with its value, because the other cluster may have another value.
func AccessOnlyIn(a, other mirrorsource.Access) (x AccessNames) {
	ours, theirs := grantsOf(a), grantsOf(other)
	for i, r := range theirs.rules {
		theirs.rules[i] = onCluster(r)
	}
	slices.SortFunc(theirs.rules, access.Rule.Compare)
	x.Users, x.ACLs, _ = ours.without(theirs)
	for _, e := range slices.SortedFunc(maps.Keys(ours.quotas), quota.Entity.Compare) {
		for _, key := range slices.Sorted(maps.Keys(ours.quotas[e])) {
			if value, has := theirs.quotas[e][key]; !has || value != ours.quotas[e][key] {
				x.Quotas = append(x.Quotas, fmt.Sprintf("%s=%s of %s", key, strconv.FormatFloat(ours.quotas[e][key], 'f', -1, 64), e))
			}
		}
	}
	return x
}

// onCluster gives an ACL on the cluster resource the standard cluster name, which is the name that the ACL gets
// from an access file.
func onCluster(r access.Rule) access.Rule {
	if r.Resource == access.Cluster {
		r.Name = access.ClusterName
	}
	return r
}

func (l Link) grantsHere(ctx context.Context) (grants, error) {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.RequestTimeout)
	defer cancel()
	adm := kadm.NewClient(l.Conn.Client)
	g := grants{quotas: map[quota.Entity]map[string]float64{}}
	users, err := adm.DescribeUserSCRAMs(ctx)
	err = cmp.Or(err, users.Error())
	if err != nil {
		return g, fmt.Errorf("list the users here: %w", err)
	}
	g.users, g.mechanisms = slices.Sorted(maps.Keys(users)), map[string][]string{}
	for name, u := range users {
		for _, c := range u.CredInfos {
			g.mechanisms[name] = append(g.mechanisms[name], c.Mechanism.String())
		}
	}
	if g.rules, err = accessadmin.FindACLs(ctx, l.Conn.Client, access.Everything()); err != nil {
		return g, fmt.Errorf("list the ACLs here: %w", err)
	}
	slices.SortFunc(g.rules, access.Rule.Compare)
	quotas, err := adm.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return g, fmt.Errorf("list the quotas here: %w", err)
	}
	for _, x := range quotas {
		q := mirrorsource.Quota{Entity: map[string]*string{}, Values: map[string]float64{}}
		for _, part := range x.Entity {
			q.Entity[part.Type] = part.Name
		}
		for _, v := range x.Values {
			q.Values[v.Key] = v.Value
		}
		g.addQuota(q)
	}
	return g, nil
}

// AccessFile is the file of users, ACLs and quotas that `holdfast user apply` reads.
type AccessFile struct {
	Users  []FileUser       `json:"users,omitzero"`
	Quotas []map[string]any `json:"quotas,omitzero"`
}

// FileUser is one user in an AccessFile. It has no password, because the source stores only a SCRAM hash.
type FileUser struct {
	Name       string             `json:"name"`
	Mechanisms []string           `json:"mechanisms,omitzero"`
	ACLs       []map[string]any   `json:"acls,omitzero"`
	Quotas     map[string]float64 `json:"quotas,omitzero"`
}

// Export holds a cluster's users, ACLs and quotas as an access file, with what the file cannot carry.
type Export struct {
	File AccessFile
	// Passwords names the users who need a new password in this cluster.
	Passwords []string
	// NotExported explains what the file leaves out. WidensAccess is true if a DENY ACL is left out, so that a
	// principal may be allowed more here than at the source.
	NotExported  []string
	WidensAccess bool
}

// ExportAccess exports the source's users, ACLs and quotas. It fails if the ACLs cannot be read, because the file
// would then look as if the source had none.
func (l Link) ExportAccess(ctx context.Context) (Export, error) {
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetAccess})
	if err != nil {
		return Export{}, err
	}
	if why := a.Access.ACLsError; why != nil {
		return Export{}, failure.WithFix(why, "%s.", accessFix)
	}
	g := grantsOf(a.Access)
	x := Export{File: g.file(), Passwords: g.users, NotExported: append(g.unsupported, superUsersLeftOut(a.Access)...),
		WidensAccess: g.denies}
	for _, why := range []*mirrorsource.Error{a.Access.UsersError, a.Access.QuotasError} {
		if why != nil {
			x.NotExported = append(x.NotExported, why.Text)
		}
	}
	return x, nil
}

// ExportOwnAccess exports the users, ACLs and quotas of the cluster that `conn` reaches.
func ExportOwnAccess(ctx context.Context, conn *ops.Conn) (Export, error) {
	all, err := Link{Conn: conn}.grantsHere(ctx)
	if err != nil {
		return Export{}, err
	}
	g := grants{mechanisms: all.mechanisms, quotas: all.quotas, unsupported: all.unsupported}
	for _, name := range all.users {
		if name == strings.TrimSpace(name) {
			g.users = append(g.users, name)
		} else {
			g.unsupported = append(g.unsupported, fmt.Sprintf("the user %q: a file cannot state its name", name))
		}
	}
	for _, r := range all.rules {
		g.addRule(r)
	}
	file := g.file()
	if file.Users == nil {
		file.Users = []FileUser{} // `user apply` refuses a file that says nothing.
	}
	return Export{File: file, Passwords: g.users, NotExported: g.unsupported, WidensAccess: g.denies}, nil
}

const accessFix = "Give the link's user DESCRIBE and DESCRIBE_CONFIGS on the cluster at the source"

func (g grants) file() (f AccessFile) {
	users := map[kafka.Principal]*FileUser{}
	userOf := func(p kafka.Principal) *FileUser {
		if users[p] == nil {
			users[p] = &FileUser{Name: accessadmin.UserArgument(p)}
		}
		return users[p]
	}
	for _, name := range g.users {
		userOf(kafka.Principal("User:" + name)).Mechanisms = slices.Sorted(slices.Values(g.mechanisms[name]))
	}
	entries := map[access.Rule]map[string]any{} // keyed by the ACL without its operation
	for _, r := range g.rules {
		operation, permission := accessadmin.ACLWord(r.Operation), accessadmin.ACLWord(r.Permission)
		r.Operation = access.All
		if entry := entries[r]; entry != nil {
			entry[permission] = fmt.Sprint(entry[permission], ",", operation)
			continue
		}
		entries[r] = entryOf(r, operation)
		u := userOf(r.Principal)
		u.ACLs = append(u.ACLs, entries[r])
	}
	for _, e := range slices.SortedFunc(maps.Keys(g.quotas), quota.Entity.Compare) {
		// Put the quota into the user's own entry, because a file must not list a user twice.
		if u := users[kafka.Principal("User:"+e.User.Text)]; u != nil && e == (quota.Entity{User: quota.Only(e.User.Text)}) {
			u.Quotas = g.quotas[e]
			continue
		}
		f.Quotas = append(f.Quotas, quotaEntryOf(e, g.quotas[e]))
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		f.Users = append(f.Users, *users[name])
	}
	return f
}

func entryOf(r access.Rule, operation string) map[string]any {
	name := access.Name{Pattern: r.Pattern, Text: r.Name}
	entry := map[string]any{accessadmin.ACLWord(r.Permission): operation, ruleFields[r.Resource]: name.String()}
	if r.Resource == access.Cluster {
		entry["cluster"] = true
	}
	if r.Host != access.Wildcard {
		entry["host"] = r.Host
	}
	return entry
}

func quotaEntryOf(e quota.Entity, values map[string]float64) map[string]any {
	entry := map[string]any{}
	for _, kind := range quota.Types() {
		switch field, name := strings.ReplaceAll(kind, "-", "_"), e.Part(kind); name.Scope {
		case quota.Default:
			entry["default_"+field] = true
		case quota.Named:
			entry[field] = name.Text
		}
	}
	for key, value := range values {
		entry[key] = value
	}
	return entry
}
