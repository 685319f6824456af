package api

// Guests: the console of a broker speaks for a browser, with that user's rights and from that address (decisions/0027).
// To reach another broker it proves itself as a broker, and gives the connection up to the guest with a SaslAuthenticate
// that names the two. A broker of an older version answers ILLEGAL_SASL_STATE.

import (
	"context"
	"errors"
	"net/netip"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/audit"
	"holdfast/internal/security/login"
)

// consoleEntrance is what logs call the way of a guest, in place of a listener.
const consoleEntrance = "console"

// entrance is the name of the way that the client has come in by.
func (c *Conn) entrance() string {
	if c.Console {
		return consoleEntrance
	}
	return c.Listener
}

// Guest is a user of a console, and the address of the browser.
type Guest struct {
	Principal kafka.Principal
	From      netip.AddrPort
}

// Message is the guest as one broker names it to another: ADDRESS:PORT, a space, and the principal.
func (g Guest) Message() []byte { return []byte(g.From.String() + " " + string(g.Principal)) }

// IsUser reports whether the guest is an ordinary user: nobody becomes a broker or an operator through a console.
func (g Guest) IsUser() bool {
	return g.From.IsValid() && strings.HasPrefix(string(g.Principal), "User:")
}

func parseGuest(message []byte) (Guest, bool) {
	address, principal, _ := strings.Cut(string(message), " ")
	from, err := netip.ParseAddrPort(address)
	g := Guest{Principal: kafka.Principal(principal), From: from}
	return g, err == nil && g.IsUser()
}

// handOver answers a broker that gives its connection up to a guest.
func (d *Door) handOver(r *Request) *Reply {
	q := wire.NewSASLAuthenticateRequest()
	if err := q.Decode(r.body, r.Header.Version); err != nil {
		return d.refuse(r, "malformed request: "+err.Error())
	}
	guest, ok := parseGuest(q.SASLAuthBytes)
	if !ok {
		return d.refuse(r, "a console speaks for somebody who is no user")
	}
	r.Conn.guest = &guest
	out := wire.NewSASLAuthenticateResponse()
	return respond(r, &out)
}

// TakeGuest is who speaks after the reply to the last request, nil when nothing changes. The reader asks.
func (c *Conn) TakeGuest() *Guest {
	guest := c.guest
	c.guest = nil
	return guest
}

// Why the password of a guest is refused.
var (
	ErrWrongPassword = errors.New("unknown user or wrong password")
	ErrTooManyLogins = errors.New("too many failed logins: try again in some seconds")
	ErrInClear       = errors.New("passwords are only accepted over TLS: set admin.listen=https://HOST:PORT on the broker")
)

// CheckGuest checks a visitor's password as a listener does, with the same limits, delays and audit log. holds reports
// from then on whether it is still the user's password.
func (a *API) CheckGuest(ctx context.Context, listener string, v Visitor) (who kafka.Principal, holds func() bool, err error) {
	c := &Conn{Listener: listener, Console: true, Principal: kafka.Anonymous, Client: v.From}
	if !v.Encrypted && !isLoopback(c.Host()) && !a.settings().AdminPlain {
		return "", nil, ErrInClear
	}
	user, err := a.checkPassword(ctx, c, c.caller(), v.User, v.Password)
	if err != nil {
		return "", nil, err
	}
	a.stats.Logins.Add(1)
	proved := (*meta.Credential)(user.Credential)
	return user.Principal, func() bool {
		if proved == nil { // the password is in the broker's file
			return true
		}
		now := a.o.Quorum.Image().Credential(proved.User, proved.Mechanism)
		return now != nil && string(now.StoredKey) == string(proved.StoredKey)
	}, nil
}

// checkPassword goes by the settings of c's listener. The audit log hears of by.
func (a *API) checkPassword(ctx context.Context, c *Conn, by audit.Caller, user, password string) (login.Identity, error) {
	if !a.logins.Enter(kafka.Plain, ctx.Done()) {
		return login.Identity{}, ErrTooManyLogins
	}
	plain := login.NewPlain(a.logins.Users(a.loginClient(c)))
	_, _, err := plain.Step([]byte("\x00" + user + "\x00" + password))
	a.logins.Leave(kafka.Plain)
	if err != nil {
		return login.Identity{}, a.refuseGuest(ctx, c, by, err)
	}
	return plain.Who(), nil
}

// refuseGuest notes a failed login, and holds the answer back.
func (a *API) refuseGuest(ctx context.Context, c *Conn, by audit.Caller, err error) error {
	a.stats.LoginsFailed.Add(1)
	refused, ok := errors.AsType[*login.RefusedError](err)
	if !ok {
		return ErrWrongPassword
	}
	a.o.Audit.LoginFailed(failedLogin(by, kafka.Plain, refused))
	delay := a.login(c).FailureDelay
	if refused.Wrong {
		delay = max(delay, a.logins.Hold(c.Host(), refused.User))
	}
	clock.Wait(ctx, a.o.Clock, delay, nil)
	if refused.Limited {
		return ErrTooManyLogins
	}
	return ErrWrongPassword
}
