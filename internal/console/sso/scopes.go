package sso

import (
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// loginScopes returns the scopes to request from a provider whose metadata has `supported` as scopes_supported. Scopes
// that the operator has chosen are all requested, because providers do not list the scopes of their customers' APIs.
func (c *Client) loginScopes(supported any) []string {
	offered, _ := supported.([]any)
	if !c.o.Settings.HasDefaultScopes || len(offered) == 0 {
		return c.o.Settings.Scopes
	}
	return slices.DeleteFunc(slices.Clone(c.o.Settings.Scopes), func(scope string) bool {
		return scope != oidc.ScopeOpenID && !slices.Contains(offered, any(scope))
	})
}

// grantedScopes returns the scopes that the provider has granted at a login, separated by spaces. A response that names
// none has granted the requested scopes (RFC 6749, section 5.1).
func (c *Client) grantedScopes(tokens *oauth2.Token) string {
	text, _ := tokens.Extra("scope").(string)
	granted := strings.Fields(text)
	if len(granted) == 0 {
		granted = c.currentProvider().scopes
	}
	// Some providers name only the access token's scopes, and renew the ID token only for openid.
	if c.o.Settings.UsesIDToken && !slices.Contains(granted, oidc.ScopeOpenID) {
		granted = append([]string{oidc.ScopeOpenID}, granted...)
	}
	return strings.Join(granted, " ")
}
