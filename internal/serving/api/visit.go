package api

import (
	"context"
	"errors"
	"net/netip"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/audit"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/login"
)

// visitors is the name by which logs and rules of settings call the admin listener.
const visitors = "admin"

// Visitor is who asks for what the admin listener shows.
type Visitor struct {
	From      string // HOST:PORT
	Encrypted bool
	Certified kafka.Principal // who its certificate names; empty: it has none
	// Operator: it has proved that it can read the broker's secret. Unproven says why it could
	// not; empty: it did not try.
	Operator bool
	Unproven string
	// User and Password are what the visitor logs in with, empty if it does not.
	User, Password string
}

// readCluster is what a visitor needs.
var readCluster = right{op: access.Describe, resource: access.Cluster}

// Visit reports whether somebody may read metrics, health and status: ErrNone, or why not. Once
// rules are enforced, that is who may describe the cluster. It may wait for its turn to check a
// password, for as long as ctx lasts.
func (a *API) Visit(ctx context.Context, v Visitor) (code kafka.ErrorCode, why string) {
	mode := a.settings().Access.Mode
	if mode == config.SecurityOff {
		return kafka.ErrNone, ""
	}
	c := &Conn{Listener: visitors, Principal: kafka.Anonymous, Client: v.From}
	if v.Certified != "" {
		c.Principal = v.Certified
	}
	switch {
	case v.Operator:
		c.Principal = kafka.Operator
	case v.Unproven != "":
		a.o.Audit.LoginFailed(audit.FailedLogin{Caller: c.caller(), Mechanism: auth.OperatorMechanism, Reason: v.Unproven})
		code, why = kafka.ErrSaslAuthenticationFailed, v.Unproven
	case v.User != "":
		code, why = a.recognise(ctx, c, v)
	}
	switch {
	case code != kafka.ErrNone, a.has(c, &readCluster, ""):
	case c.Principal == kafka.Anonymous:
		code, why = kafka.ErrSaslAuthenticationFailed, "log in with a user of the cluster and its password (HTTP Basic)"
	default:
		code, why = kafka.ErrClusterAuthorizationFailed, string(c.Principal)+" needs the right DESCRIBE on the cluster"
	}
	if code == kafka.ErrNone {
		return code, why
	}
	if mode != config.SecurityEnforce {
		a.observe(c, &readCluster, "")
		return kafka.ErrNone, ""
	}
	a.o.Audit.Refused(audit.Refusal{Caller: c.caller(), Operation: access.Describe.String(), Resource: access.Cluster.String(),
		Name: access.ClusterName})
	return code, why
}

// recognise checks the visitor's password, and makes the connection the user's.
func (a *API) recognise(ctx context.Context, c *Conn, v Visitor) (kafka.ErrorCode, string) {
	if !v.Encrypted && !isLoopback(c.Host()) && !a.settings().AdminPlain {
		return kafka.ErrSaslAuthenticationFailed, "passwords are only accepted over TLS: set admin.listen=https://HOST:PORT " +
			"on the broker, or accept them with sasl.plain.without.encryption=true"
	}
	if !a.logins.Enter(kafka.Plain, ctx.Done()) {
		return kafka.ErrRequestTimedOut, "the login took too long"
	}
	defer a.logins.Leave(kafka.Plain)
	plain := login.NewPlain(a.logins.Users(a.loginClient(c)))
	_, _, err := plain.Step([]byte("\x00" + v.User + "\x00" + v.Password))
	if err == nil {
		c.Principal = plain.Who().Principal
		return kafka.ErrNone, ""
	}
	failed := audit.FailedLogin{Caller: c.caller(), Mechanism: "HTTP Basic", Reason: err.Error()}
	failed.Principal = kafka.Principal("User:" + v.User)
	a.o.Audit.LoginFailed(failed)
	if refused, ok := errors.AsType[*login.RefusedError](err); ok && refused.Limited {
		return kafka.ErrThrottlingQuotaExceeded, "too many failed logins: try again in some seconds"
	}
	return kafka.ErrSaslAuthenticationFailed, "unknown user or wrong password"
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}
