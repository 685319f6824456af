package console

import (
	"slices"

	"holdfast/internal/security/access"
)

// AnyName stands for at least one resource of a type, and for the cluster.
const AnyName = ""

// Allows reports whether the user has a permission. It sends no request, and causes no denial in the audit log. Use it
// only to choose what a page offers: the brokers authorize each request themselves.
func (r *Request) Allows(op access.Operation, resource access.Resource, name string) bool {
	return r.console.o.Host.Allows(access.Request{Principal: r.User, Groups: r.visitor.groups, Host: addressOf(r.Request).Addr().String(),
		Operation: op, Resource: resource, Name: name})
}

// Condition decides whether a Link is offered on the page of a request.
type Condition func(*Request) bool

// Allowed is the condition that the user has a permission.
func Allowed(op access.Operation, resource access.Resource, name string) Condition {
	return func(r *Request) bool { return r.Allows(op, resource, name) }
}

// AllowedOnCluster is the condition that the user has a permission on the cluster.
func AllowedOnCluster(op access.Operation) Condition { return Allowed(op, access.Cluster, AnyName) }

// AllowedOnTopic is the condition that the user has a permission on the topic in the request's path.
func AllowedOnTopic(op access.Operation) Condition {
	return func(r *Request) bool { return r.Allows(op, access.Topic, r.PathValue("topic")) }
}

// offered returns the links whose conditions hold.
func (r *Request) offered(links []Link) []Link {
	return slices.DeleteFunc(slices.Clone(links), func(l Link) bool { return l.If != nil && !l.If(r) })
}
