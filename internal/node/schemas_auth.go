package node

import (
	"context"
	"errors"
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/security/login"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/schemaapi"
)

// schemaAuth authenticates and authorizes schema registry requests with the broker's users and ACLs. It accepts
// only the kinds of authentication that one of the broker's listeners accepts.
type schemaAuth struct{ n *Node }

// Refusal implements schemaapi.Authorizer.
func (g schemaAuth) Refusal(by schema.Caller, perm schemaapi.Permission, subject string) string {
	return g.n.api.SchemaRefusal(by, perm, subject)
}

// Has implements schemaapi.Authorizer.
func (g schemaAuth) Has(by schema.Caller, perm schemaapi.Permission, subject string) bool {
	return g.n.api.HasSchemaPermission(by, perm, subject)
}

// GrantingGroup implements schemaapi.Authorizer.
func (g schemaAuth) GrantingGroup(by schema.Caller, perm schemaapi.Permission, subject string) kafka.Principal {
	return g.n.api.SchemaGrantingGroup(by, perm, subject)
}

// DescribeRight implements schemaapi.Authorizer.
func (g schemaAuth) DescribeRight(by schema.Caller, subject string) schemaapi.Right {
	return g.n.api.SchemaDescribeRight(by, subject)
}

func (g schemaAuth) logIn(ctx context.Context, v schemaapi.HTTPCaller) (schema.Caller, error) {
	who, err := g.authenticate(ctx, v)
	switch {
	case errors.Is(err, api.ErrTooManyLogins):
		return schema.Caller{}, schema.Errorf(schema.TooManyLogins, "%v", err)
	case err != nil:
		return schema.Caller{}, schema.Errorf(schema.NoLogin, "%v", err)
	}
	return schema.Caller{Principal: who.Principal, DisplayName: who.DisplayName, Groups: string(who.Groups), From: v.From,
		Listener: schemaapi.ListenerName}, nil
}

// authenticate returns the identity of a schema registry request. It ignores credentials of a kind that no
// listener accepts, because clients keep sending their configured credentials to a cluster without authentication.
func (g schemaAuth) authenticate(ctx context.Context, v schemaapi.HTTPCaller) (login.Identity, error) {
	c, listener := g.n.o.Config, ""
	switch {
	case v.Token != "":
		listener = listenerForMechanisms(c, c.Schemas.TLS, kafka.OAuthBearer)
	case v.User != "":
		listener = listenerForMechanisms(c, c.Schemas.TLS, passwordMechanisms...)
	}
	switch {
	case listener != "" && !v.IsEncrypted && !c.Schemas.AllowsCleartext && !config.IsLoopback(v.From):
		return login.Identity{}, errors.New("logins are only accepted over TLS: set schema.registry.listen=https://HOST:PORT " +
			"on the broker, or accept them with sasl.plain.without.encryption=true")
	case listener != "":
		return g.n.api.CheckSchemaLogin(ctx, listener, v)
	case v.Certificate != nil &&
		slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return sameCertMapping(l, c.Schemas.TLS) }):
		who, err := g.n.schemas.listener.User(v.Certificate)
		return login.Identity{Principal: who}, err
	case g.isOpenTo(v.From):
		return login.Identity{Principal: kafka.Anonymous}, nil
	}
	return login.Identity{}, errors.New("log in as at the broker's listeners: with a user and its password (HTTP Basic), " +
		"a token or a certificate")
}

// isOpenTo reports whether any listener would accept an unauthenticated client from the address `from`.
func (g schemaAuth) isOpenTo(from string) bool {
	for i, l := range g.n.o.Config.Listeners {
		if !l.Proves() && (config.IsLoopback(from) || !config.IsLoopback(g.n.bound[i].Address)) {
			return true
		}
	}
	return false
}
