// Package sso is the console's client of an OpenID Connect provider. It logs users in with the authorization code
// flow and PKCE, and renews their tokens. Package console owns the routes, the cookies and the table of
// sessions.
//
// The ID token proves that the provider's response belongs to this login. The principal and the groups come from the
// access token or, if the settings say so, from the ID token. The broker checks that token (decisions/0068).
//
// # Invariants
//
//   - A login that has begun takes no memory on the broker, so visitors who never finish cannot displace others.
//   - No token reaches a browser, the log or the disk.
//   - A session has at most one renewal in progress, and no cancelled request interrupts a renewal. A provider that
//     rotates refresh tokens would otherwise revoke the session.
//   - The provider is contacted only for a login or a renewal, so nothing else waits for the provider.
//
// # Locks
//
// Client.mu and Session.mu are leaf locks. No code blocks while holding one.
package sso
