package security

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/security/access"
	"holdfast/internal/security/quota"
)

// These maps translate the values of a Strimzi KafkaUser. The entries for "" are Strimzi's defaults for a missing
// field.
var (
	strimziResources = map[string]access.Resource{
		"topic": access.Topic, "group": access.Group, "cluster": access.Cluster, "transactionalId": access.TransactionalID}
	strimziPatterns    = map[string]access.Pattern{"": access.Literal, "literal": access.Literal, "prefix": access.Prefixed}
	strimziPermissions = map[string]access.Permission{"": access.Allow, "allow": access.Allow, "deny": access.Deny}
	strimziQuotas      = map[string]quota.Kind{"producerByteRate": quota.ProducedBytes, "consumerByteRate": quota.ConsumedBytes,
		"requestPercentage": quota.RequestTime, "controllerMutationRate": quota.Mutations}
)

// metadataKeys lists the standard metadata fields of a Kubernetes resource. Any other field is rejected, because it
// may be a wrongly indented part of `spec`.
var metadataKeys = []string{"name", "namespace", "labels", "annotations", "uid", "resourceVersion", "generation", "generateName",
	"creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "finalizers", "ownerReferences", "managedFields", "selfLink"}

// oneOf reads the field `key`, whose value must be a key of `words`, and returns the value that it maps to.
func oneOf[T any](n *command.Node, key string, words map[string]T) (T, error) {
	word, err := single(n, key)
	meaning, known := words[word]
	if err == nil && !known {
		expected := slices.DeleteFunc(slices.Sorted(maps.Keys(words)), func(w string) bool { return w == "" })
		err = cmp.Or(n.Get(key), n).Errorf("%s %q is not supported; expected %s", key, word, strings.Join(expected, ", "))
	}
	return meaning, err
}

func (w *desiredState) addKafkaUser(d *command.Node) error {
	name, spec := d.TextAt("metadata", "name"), d.Get("spec")
	// `template` is accepted and ignored, because it only labels the Secret that Strimzi creates.
	err := cmp.Or(onlyKeys(d, "apiVersion", "kind", "metadata", "spec", "status"),
		onlyKeys(spec, "authentication", "authorization", "quotas", "template"), onlyKeys(spec.Get("template"), "secret"),
		onlyKeys(d.Get("metadata"), metadataKeys...), w.checkMetadata(d))
	switch {
	case err != nil:
		return err
	case name == "" || spec == nil:
		return d.Errorf("a KafkaUser needs metadata.name and spec")
	}
	s, err := w.addAuthenticated(name, d)
	if err != nil {
		return err
	}
	if err := w.readAuthorization(s, spec.Get("authorization")); err != nil {
		return err
	}
	keys := slices.Sorted(maps.Keys(strimziQuotas))
	err = onlyKeys(spec.Get("quotas"), keys...)
	for _, key := range keys {
		if field := spec.Get("quotas", key); field != nil {
			err = cmp.Or(err, s.setQuota(strimziQuotas[key], field))
		}
	}
	return err
}

// checkMetadata rejects a KafkaUser that Strimzi would not apply to this cluster: one labelled for another cluster,
// paused, or being deleted.
func (w *desiredState) checkMetadata(d *command.Node) error {
	cluster := d.TextAt("metadata", "labels", "strimzi.io/cluster")
	w.cluster = cmp.Or(w.cluster, cluster)
	switch {
	case cluster != "" && cluster != w.cluster:
		return d.Errorf("the users are labelled for two clusters, %q and %q: apply those of one", w.cluster, cluster)
	case strings.EqualFold(d.TextAt("metadata", "annotations", "strimzi.io/pause-reconciliation"), "true"):
		return d.Errorf("the KafkaUser is paused: leave it out, or remove strimzi.io/pause-reconciliation")
	case d.TextAt("metadata", "deletionTimestamp") != "":
		return d.Errorf("the KafkaUser is being deleted: leave it out")
	}
	return nil
}

// addAuthenticated adds a KafkaUser under its principal name, which is CN=NAME for certificate authentication, and
// records the source of its SCRAM password.
func (w *desiredState) addAuthenticated(name string, d *command.Node) (*subject, error) {
	n := d.Get("spec", "authentication")
	// Without an authentication section, an identity provider supplies the user's name.
	if n == nil || n.Shape != command.List && len(n.Items) == 0 && n.Text == "" {
		return w.addUser(name, d)
	}
	byCertificate, err := oneOf(n, "type", map[string]bool{"scram-sha-512": false, "tls": true, "tls-external": true})
	if err != nil {
		return nil, err
	}
	if byCertificate {
		w.note("no certificate is issued: a user of type tls or tls-external needs one whose subject is CN=NAME")
		if err := onlyKeys(n, "type", "validityDays", "renewalDays"); err != nil {
			return nil, err
		}
		return w.addUser("CN="+name, d)
	}
	origin, err := secretOf(name, d)
	if err != nil {
		return nil, err
	}
	s, err := w.addUser(name, d)
	if err != nil {
		return nil, err
	}
	return s, s.setLogin(desiredLogin{[]kadm.ScramMechanism{kadm.ScramSha512}, origin})
}

// secretOf returns the Secret that holds a KafkaUser's password: the one that it references, or else the one in
// which Strimzi stores the password that it generated.
func secretOf(name string, d *command.Node) (secretPassword, error) {
	n := d.Get("spec", "authentication")
	p := secretPassword{at: n, namespace: d.TextAt("metadata", "namespace")}
	password := n.Get("password")
	ref := password.Get("valueFrom", "secretKeyRef")
	err := cmp.Or(onlyKeys(n, "type", "password"), onlyKeys(password, "valueFrom"), onlyKeys(password.Get("valueFrom"), "secretKeyRef"),
		onlyKeys(ref, "name", "key", "optional"))
	switch {
	case err != nil:
		return p, err
	case password == nil:
		p.name, p.key, p.mayGenerate = cmp.Or(d.TextAt("status", "secret"), name), "password", true
		return p, nil
	case ref.TextAt("name") == "" || ref.TextAt("key") == "":
		return p, password.Errorf("password needs valueFrom.secretKeyRef with name and key")
	}
	p.name, p.key = ref.TextAt("name"), ref.TextAt("key")
	return p, nil
}

func (w *desiredState) readAuthorization(s *subject, n *command.Node) error {
	if n == nil || n.Shape == command.Empty {
		return nil
	}
	if _, err := oneOf(n, "type", map[string]bool{"simple": true}); err != nil {
		return err
	}
	if err := onlyKeys(n, "type", "acls"); err != nil {
		return err
	}
	for _, entry := range n.Get("acls").Each() {
		r, operations, err := strimziRule(entry)
		if err != nil {
			return err
		}
		r.Principal = s.principal()
		for _, r.Operation = range operations {
			if err := w.addRule(s, r, entry); err != nil {
				return err
			}
		}
	}
	return nil
}

// strimziRule reads one entry of a KafkaUser's `acls`. The entry stands for one ACL like r for each of the returned
// operations.
func strimziRule(n *command.Node) (r access.Rule, operations []access.Operation, err error) {
	resource := n.Get("resource")
	err = cmp.Or(onlyKeys(n, "resource", "type", "host", "operations", "operation"), onlyKeys(resource, "type", "name", "patternType"))
	if err != nil {
		return r, nil, err
	}
	if resource == nil || (n.Get("operations") == nil) == (n.Get("operation") == nil) {
		return r, nil, n.Errorf("an ACL needs resource, and either operations or operation")
	}
	many, err1 := operationsAt(n, "operations")
	one, err2 := operationsAt(n, "operation")
	host, err3 := single(n, "host")
	permission, err4 := oneOf(n, "type", strimziPermissions)
	kind, err5 := oneOf(resource, "type", strimziResources)
	pattern, err6 := oneOf(resource, "patternType", strimziPatterns)
	r = access.Rule{Resource: kind, Pattern: pattern, Host: cmp.Or(host, access.Wildcard), Permission: permission}
	if kind == access.Cluster { // There is only one cluster resource, so any name in the file is ignored.
		r.Pattern, r.Name = access.Literal, access.ClusterName
	} else {
		r.Name, err = required(resource, "name")
	}
	return r, append(many, one...), cmp.Or(err1, err2, err3, err4, err5, err6, err)
}
