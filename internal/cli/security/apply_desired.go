package security

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// These are the brokers' limits on users and ACLs. Kafka has no validate-only request for those, so the limits are
// checked here before anything is changed.
const (
	userBytesMax = 255
	ruleBytesMax = 1_000
	rulesMax     = 200_000
)

// subject is the desired state of one user, or of another quota entity such as a client id or an IP address.
type subject struct {
	entity quota.Entity
	at     *command.Node
	isUser bool // isUser is true if the files list it as a user, and so define all its ACLs, even if there are none.
	// group is set for a group of users, which has only ACLs. The entity is then empty, and isUser is false.
	group  kafka.Principal
	rules  []access.Rule
	quotas quota.Values
	login  *desiredLogin // login is nil if the files specify neither a password nor mechanisms.
}

// desiredLogin is a user's desired SCRAM mechanisms and the source of the password.
type desiredLogin struct {
	mechanisms []kadm.ScramMechanism // If mechanisms is empty, the user keeps its current mechanisms, and a new user gets the default.
	origin     passwordOrigin        // origin is nil if the files name only mechanisms.
}

func (s *subject) name() string { return s.entity.User.Text }

func (s *subject) principal() kafka.Principal {
	return cmp.Or(s.group, kafka.Principal("User:"+s.name()))
}

// desiredState is the content of the files given to `user apply`. Any unknown field is an error, because it may
// have been meant to deny access.
type desiredState struct {
	subjects []*subject
	secrets  map[string][]*command.Node // Kubernetes Secret resources, by name
	notes    []string                   // messages to print for the user

	byEntity map[quota.Entity]*subject
	byGroup  map[kafka.Principal]*subject
	cluster  string // cluster is the strimzi.io/cluster label of the KafkaUser resources.
	rules    int
}

func readDesired(documents []*command.Node) (*desiredState, error) {
	w := &desiredState{secrets: map[string][]*command.Node{}, byEntity: map[quota.Entity]*subject{},
		byGroup: map[kafka.Principal]*subject{}}
	for _, d := range documents {
		var err error
		switch kind := d.Kind(); kind {
		case "":
			err = w.addDocument(d)
		case "KafkaUser":
			err = w.addKafkaUser(d)
		case "Secret":
			name := d.TextAt("metadata", "name")
			w.secrets[name] = append(w.secrets[name], d)
		case "KafkaTopic":
			w.note(topicsNote)
		default:
			err = d.Errorf("a resource of kind %s cannot be applied; leave out all but KafkaUser and Secret", display.Clean(kind))
		}
		if err != nil {
			return nil, err
		}
	}
	hasList := slices.ContainsFunc(documents, func(d *command.Node) bool { // The export of a cluster may have an empty list.
		users := d.Get("users")
		return users != nil && users.Shape == command.List
	})
	if len(w.subjects) == 0 && !hasList {
		return nil, failure.Usagef("-f: the file lists no user and no quota")
	}
	return w, nil
}

const topicsNote = "the topics in the file are not applied: `holdfast topic apply` does that"

func (w *desiredState) note(text string) {
	if !slices.Contains(w.notes, text) {
		w.notes = append(w.notes, text)
	}
}

func (w *desiredState) add(e quota.Entity, at *command.Node) (*subject, error) {
	s := &subject{entity: e, at: at}
	if first := w.byEntity[e]; first != nil {
		return nil, at.Errorf("%s is listed twice; the first is in line %d of %s", s, first.at.Line, first.at.File)
	}
	w.byEntity[e], w.subjects = s, append(w.subjects, s)
	return s, nil
}

func (w *desiredState) addUser(name string, at *command.Node) (*subject, error) {
	if name == "" || len("User:"+name) > ruleBytesMax || strings.ContainsFunc(name, unicode.IsControl) {
		return nil, at.Errorf("the name of the user is empty, too long, or has a control character")
	}
	if name != strings.TrimSpace(name) { // With the extra space, the ACLs would not match the intended user.
		return nil, at.Errorf("the name %q begins or ends with a space", name)
	}
	s, err := w.add(quota.Entity{User: quota.Only(name)}, at)
	if err == nil {
		s.isUser = true
	}
	return s, err
}

func (w *desiredState) addGroup(name string, at *command.Node) (*subject, error) {
	group := kafka.Principal(name)
	if why := (access.Rule{Principal: group, Host: access.Wildcard}).WhyUnmatchable(); why != "" {
		return nil, at.Errorf("%q names no group: %s", name, why)
	}
	if name != strings.TrimSpace(name) || strings.HasPrefix(name, access.GroupPrefix+" ") {
		return nil, at.Errorf("the name of the group in %q begins or ends with a space", name)
	}
	if first := w.byGroup[group]; first != nil {
		return nil, at.Errorf("%s is listed twice; the first is in line %d of %s", first, first.at.Line, first.at.File)
	}
	s := &subject{group: group, at: at}
	w.byGroup[group], w.subjects = s, append(w.subjects, s)
	return s, nil
}

// String names the user or quota entity in the same words as `quota set`, and a group of users by its principal.
func (s *subject) String() string {
	if s.group != "" {
		return string(s.group)
	}
	return accessadmin.EntityText(entityOf(s.entity))
}

func entityOf(e quota.Entity) (parts kadm.ClientQuotaEntity) {
	for _, kind := range quota.Types() {
		switch n := e.Part(kind); n.Scope {
		case quota.Default:
			parts = append(parts, kadm.ClientQuotaEntityComponent{Type: kind})
		case quota.Named:
			parts = append(parts, kadm.ClientQuotaEntityComponent{Type: kind, Name: &n.Text})
		}
	}
	return parts
}

func (w *desiredState) addRule(s *subject, r access.Rule, at *command.Node) error {
	w.rules++
	switch {
	case w.rules > rulesMax:
		return at.Errorf("more than %d ACLs: one for a prefix can replace many", rulesMax)
	case len(r.Name) > ruleBytesMax || len(r.Host) > ruleBytesMax:
		return at.Errorf("a name or a host has more than %d bytes", ruleBytesMax)
	case r.WhyUnmatchable() != "":
		return at.Errorf("the ACL that %s could match no request: %s", r, r.WhyUnmatchable())
	}
	s.rules = append(s.rules, r)
	return nil
}

func (s *subject) setLogin(login desiredLogin) error {
	if p := s.principal(); p == access.Everybody || p == kafka.Anonymous || len(s.name()) > userBytesMax {
		return s.at.Errorf("%s cannot have a password: the name stands for many clients, or has more than %d bytes", s, userBytesMax)
	}
	s.login = &login
	return nil
}

func (s *subject) setQuota(kind quota.Kind, field *command.Node) error {
	value, _, err := accessadmin.ParseLimit(kind.String(), field.Text)
	switch {
	case err != nil:
		return field.Errorf("%v", err)
	case kind.Check(value) != "":
		return field.Errorf("%s: %s", field.Key, kind.Check(value))
	case !kind.AppliesTo(s.entity):
		return field.Errorf("%s: addresses have %s, and users and client ids have the other quotas", field.Key, quota.Connections)
	case s.entity.User.Text == access.Wildcard || s.entity.ClientID.Text == access.Wildcard:
		return field.Errorf("a quota for * would limit nobody: use default_user or default_client_id below the file's quotas")
	}
	s.quotas[kind] = value
	return nil
}

// onlyKeys returns an error if n is not a map, or has a field that is not in `keys`. A nil or empty node is
// accepted.
func onlyKeys(n *command.Node, keys ...string) error {
	if n == nil || n.Shape == command.Empty {
		return nil
	}
	expected := strings.Join(keys, ", ")
	if n.Shape != command.Map {
		return n.Errorf("expected KEY: VALUE, with the keys %s", expected)
	}
	for _, field := range n.Items {
		switch {
		case slices.Contains(keys, field.Key):
		// Do not show the field's name, which may be part of a password: YAML reads {password: ab,cd} as having a
		// field cd.
		case field.Shape == command.Empty:
			return field.Errorf("unknown field without a value; expected %s", expected)
		default:
			return field.Errorf("unknown field %q; expected %s", field.Key, expected)
		}
	}
	return nil
}

// texts returns the values of a field that holds one value or a list, or nil if the field is absent. An empty field
// is an error, not a default: "host:" from a template that lacked a value must not mean every host.
func texts(n *command.Node, key string) (list []string, err error) {
	field := n.Get(key)
	for _, item := range field.Each() {
		if item.Text == "" {
			return nil, item.Errorf("%s: expected a value that is not empty", key)
		}
		list = append(list, item.Text)
	}
	if field != nil && len(list) == 0 {
		return nil, field.Errorf("%s has no value", key)
	}
	return list, nil
}

// single returns the scalar value of a field, or "" if the field is absent. A field that is empty or not a scalar
// is an error.
func single(n *command.Node, key string) (string, error) {
	if field := n.Get(key); field != nil && field.Text == "" {
		return "", field.Errorf("%s: expected a single value that is not empty", key)
	}
	return n.TextAt(key), nil
}

// required returns the scalar value of a field that must be present. n must not be nil.
func required(n *command.Node, key string) (string, error) {
	if n.Get(key) == nil {
		return "", n.Errorf("%s is missing", key)
	}
	return single(n, key)
}

// isSet reads a boolean field. An absent field is false.
func isSet(n *command.Node, key string) (bool, error) {
	field := n.Get(key)
	if field == nil {
		return false, nil
	}
	if word := strings.ToLower(field.Text); word == "true" || word == "false" {
		return word == "true", nil
	}
	return false, field.Errorf("%s: expected true or false", key)
}

// operationsAt reads a field with ACL operations, given as a list or separated by commas.
func operationsAt(n *command.Node, key string) (list []access.Operation, err error) {
	values, err := texts(n, key)
	for _, value := range values {
		for word := range strings.SplitSeq(value, ",") {
			op, ok := access.ParseOperation(strings.TrimSpace(word))
			if !ok || op < access.All {
				return nil, n.Get(key).Errorf("%s: unknown operation %q; expected %s", key, word, accessadmin.OperationsHelp)
			}
			list = append(list, op)
		}
	}
	return list, err
}

// ruleText describes an ACL without its principal, such as "allow read on topic orders".
func ruleText(r access.Rule) string {
	place := fmt.Sprintf("%s %s", accessadmin.ACLWord(r.Resource), access.Name{Pattern: r.Pattern, Text: r.Name})
	if r.Resource == access.Cluster {
		place = "the cluster"
	}
	if r.Host != access.Wildcard {
		place += " from " + r.Host
	}
	return fmt.Sprintf("%s %s on %s", accessadmin.ACLWord(r.Permission), accessadmin.ACLWord(r.Operation), place)
}
