package security

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// addDocument reads one document in Holdfast's own format: a map with `users` and `quotas` sections, a list of
// users, or a single user.
func (w *desiredState) addDocument(d *command.Node) error {
	users, quotas := d, (*command.Node)(nil)
	if d.Shape == command.Map && d.Get("name") == nil {
		if err := onlyKeys(d, "users", "quotas", "topics"); err != nil {
			return err
		}
		users, quotas = d.Get("users"), d.Get("quotas")
		if d.Get("topics") != nil {
			w.note(topicsNote)
		}
	}
	for _, n := range users.Each() {
		if err := w.readUser(n); err != nil {
			return err
		}
	}
	for _, n := range quotas.Each() {
		if err := w.readQuota(n); err != nil {
			return err
		}
	}
	return nil
}

func (w *desiredState) readUser(n *command.Node) error {
	if err := onlyKeys(n, "name", "password_file", "password_env", "password", "mechanisms", "acls", "quotas"); err != nil {
		return err
	}
	name, err := required(n, "name")
	if err != nil {
		return err
	}
	add := w.addUser
	if strings.HasPrefix(name, access.GroupPrefix) {
		if onlyKeys(n, "name", "acls") != nil {
			return n.Errorf("a group of users has only a name and ACLs: passwords and quotas belong to users")
		}
		add = w.addGroup
	}
	s, err := add(strings.TrimPrefix(name, "User:"), n)
	if err != nil {
		return err
	}
	for _, entry := range n.Get("acls").Each() {
		if err := w.readRules(s, entry); err != nil {
			return err
		}
	}
	return cmp.Or(onlyKeys(n.Get("quotas"), quotaNames()...), s.readAmounts(n.Get("quotas")), s.readLogin(n))
}

func (s *subject) readLogin(n *command.Node) error {
	var origins []passwordOrigin
	for _, key := range []string{"password_file", "password_env", "password"} {
		if _, err := single(n, key); err != nil {
			return err
		}
		if field := n.Get(key); field != nil {
			origins = append(origins, fieldPassword{field})
		}
	}
	names, err := texts(n, "mechanisms")
	switch {
	case err != nil:
		return err
	case len(origins) == 0 && len(names) == 0:
		return nil
	case len(origins) == 0: // An export has mechanisms, and no passwords.
		origins = []passwordOrigin{nil}
	case len(origins) > 1:
		return n.Errorf("%s: expected one of password_file, password_env and password", s)
	}
	mechanisms, err := (&userPassword{mechanisms: names, iterations: accessadmin.DefaultIterations}).parsed()
	if err != nil {
		return n.Get("mechanisms").Errorf("%s", withoutFlags.Replace(err.Error()))
	}
	return s.setLogin(desiredLogin{mechanisms, origins[0]})
}

// withoutFlags rewrites an error message about command line flags so that it names the equivalent fields of the
// file.
var withoutFlags = strings.NewReplacer("--topic ", "topic: ", "--group out", "it out", "--group ", "group: ", "--mechanism", "mechanism")

// readRules reads one entry of a user's `acls`, whose fields correspond to the flags of `acl grant` or `acl
// create`.
func (w *desiredState) readRules(s *subject, n *command.Node) error {
	if err := onlyKeys(n, "role", "allow", "deny", "topic", "group", "transactional_id", "subject", "cluster", "host"); err != nil {
		return err
	}
	topics, err1 := texts(n, "topic")
	groups, err2 := texts(n, "group")
	ids, err3 := texts(n, "transactional_id")
	cluster, err4 := isSet(n, "cluster")
	hosts, err5 := texts(n, "host")
	subjects, err6 := texts(n, "subject")
	if err := cmp.Or(err1, err2, err3, err4, err5, err6); err != nil {
		return err
	}
	names, read := accessadmin.ACLNames{Topics: topics, Groups: groups, Ids: ids, Subjects: subjects, Cluster: cluster}, s.explicitRules
	if n.Get("role") != nil {
		read = s.roleRules
	}
	rules, err := read(n, names)
	if err != nil {
		return err
	}
	if len(hosts) == 0 {
		hosts = []string{access.Wildcard}
	}
	for _, r := range rules {
		for _, r.Host = range hosts {
			if err := w.addRule(s, r, n); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *subject) roleRules(n *command.Node, names accessadmin.ACLNames) ([]access.Rule, error) {
	if n.Get("allow") != nil || n.Get("deny") != nil || n.Get("cluster") != nil {
		return nil, n.Errorf("a role cannot be combined with allow, deny or cluster: give those an entry of their own")
	}
	role, err := single(n, "role")
	if err != nil {
		return nil, err
	}
	rules, err := names.Role(role, string(s.principal()))
	if err != nil {
		return nil, n.Errorf("%s", withoutFlags.Replace(err.Error()))
	}
	return rules, nil
}

func (s *subject) explicitRules(n *command.Node, names accessadmin.ACLNames) (rules []access.Rule, err error) {
	allowed, err1 := operationsAt(n, "allow")
	denied, err2 := operationsAt(n, "deny")
	places, err3 := names.Resources()
	switch err := cmp.Or(err1, err2, err3); {
	case err != nil:
		return nil, err
	case len(allowed)+len(denied) == 0:
		return nil, n.Errorf("say what the user may do: role, allow or deny")
	case len(places) == 0:
		return nil, n.Errorf("say on what: topic, group, transactional_id or cluster")
	}
	for _, p := range places {
		r := access.Rule{Resource: p.Resource, Pattern: p.Name.Pattern, Name: p.Name.Text, Principal: s.principal()}
		for r.Operation = access.All; r.Operation <= access.TwoPhaseCommit; r.Operation++ {
			if r.Permission = access.Allow; slices.Contains(allowed, r.Operation) {
				rules = append(rules, r)
			}
			if r.Permission = access.Deny; slices.Contains(denied, r.Operation) {
				rules = append(rules, r)
			}
		}
	}
	return rules, nil
}

func quotaNames() (names []string) {
	for _, k := range quota.Kinds() {
		names = append(names, k.String())
	}
	return names
}

// readQuota reads one entry of the `quotas` section, whose fields correspond to the arguments and flags of `quota
// set`.
func (w *desiredState) readQuota(n *command.Node) error {
	keys := append(quotaNames(), "user", "client_id", "ip", "default_user", "default_client_id", "default_ip")
	if err := onlyKeys(n, keys...); err != nil {
		return err
	}
	var e quota.Entity
	for _, kind := range quota.Types() {
		key := strings.ReplaceAll(kind, "-", "_")
		name, err1 := single(n, key)
		isDefault, err2 := isSet(n, "default_"+key)
		switch err := cmp.Or(err1, err2); {
		case err != nil:
			return err
		case isDefault && name != "":
			return n.Errorf("%s and default_%s exclude each other", key, key)
		case isDefault:
			*e.Part(kind) = quota.Everybody()
		case name != "":
			*e.Part(kind) = quota.Only(name)
		}
	}
	e.User.Text, e.IP.Text = strings.TrimPrefix(e.User.Text, "User:"), quota.Address(e.IP.Text)
	if !e.IsValid() {
		return n.Errorf("a quota is for a user, a client_id, both together, or one ip, such as 10.0.0.7")
	}
	s, err := w.add(e, n)
	if err != nil {
		return err
	}
	return s.readAmounts(n)
}

func (s *subject) readAmounts(n *command.Node) error {
	for _, kind := range quota.Kinds() {
		if field := n.Get(kind.String()); field != nil {
			if err := s.setQuota(kind, field); err != nil {
				return err
			}
		}
	}
	return nil
}
