package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/certs"
	"holdfast/internal/security/client"
)

// A connection can fail in DNS, TCP, TLS, SASL or the Kafka protocol. The client library reports most of these as a
// closed connection, so this file tries the steps one at a time.

// These name the checks of a connection diagnosis, in the order in which they run.
const (
	CheckName       = "name"
	CheckPort       = "port"
	checkTLS        = "tls"
	checkLogin      = "login"
	checkProtocol   = "protocol"
	CheckAdvertised = "advertised"
)

// These are the values of Finding.Side, which says where a problem has to be fixed.
const (
	sideClient  = "client"
	SideBroker  = "broker"
	sideNetwork = "network"
)

// Finding is the result of one check of a connection diagnosis.
type Finding struct {
	Address string `json:"address"`
	Check   string `json:"check"`
	OK      bool   `json:"ok"`
	Detail  string `json:"detail"`
	Side    string `json:"side,omitempty"`
	Fix     string `json:"fix,omitempty"`
}

// diagnosis holds the state and the findings of the connection checks for one broker address.
type diagnosis struct {
	client   ops.ClientConfig
	address  string
	seen     listenerInfo // seen is the result of probing the listener, before any authentication.
	Found    []Finding
	Metadata *kmsg.MetadataResponse // Metadata is nil if the checks failed before a Metadata response arrived.
}

func (d *diagnosis) good(check, format string, args ...any) bool {
	d.Found = append(d.Found, Finding{Address: d.address, Check: check, OK: true, Detail: display.Clean(fmt.Sprintf(format, args...))})
	return true
}

func (d *diagnosis) bad(check string, t problem) bool {
	d.Found = append(d.Found, Finding{Address: d.address, Check: check, Detail: display.Clean(t.what), Side: t.side, Fix: t.fix})
	return false
}

// problem describes a connection failure, the side that has to fix it, and the fix.
type problem struct{ what, side, fix string }

// Diagnose runs the connection checks against one address, and stops at the first that fails.
func Diagnose(ctx context.Context, c ops.ClientConfig, address string) *diagnosis {
	if _, _, err := net.SplitHostPort(address); err != nil {
		address = net.JoinHostPort(strings.Trim(address, "[]"), "9092") // the client's default port
	}
	d := &diagnosis{client: c, address: address}
	_ = d.name(ctx) && d.port(ctx) && d.encryption(ctx) && d.login(ctx) && d.protocol(ctx)
	return d
}

func (d *diagnosis) name(ctx context.Context) bool {
	host, _, err := net.SplitHostPort(d.address)
	if err != nil {
		return d.bad(CheckName, problem{"the address has no port", sideClient, "Write it as HOST:PORT."})
	}
	if net.ParseIP(host) != nil {
		return d.good(CheckName, "%s is an IP address", host)
	}
	all := ops.Lookup(ctx, host)
	if len(all) == 0 {
		return d.bad(CheckName, problem{fmt.Sprintf("the name %q cannot be resolved here", host), sideNetwork,
			"Check its spelling, and the DNS server or the hosts file of this machine."})
	}
	return d.good(CheckName, "%s is %s", host, display.SomeNames(all))
}

func (d *diagnosis) port(ctx context.Context) bool {
	began := clock.Real{}.Now()
	conn, err := ops.Secured{}.Dial(ctx, "tcp", d.address)
	switch {
	case err == nil:
		_ = conn.Close()
		return d.good(CheckPort, "connected in %s", clock.Real{}.Since(began).Round(100*time.Microsecond))
	case isSilence(err) || isTimeout(err):
		return d.bad(CheckPort, problem{"the connection is not answered", sideNetwork,
			"A firewall may drop it, or the machine is down. Check the address, and whether the port is open from here."})
	}
	return d.bad(CheckPort, problem{"nothing listens there: " + rootCause(err), SideBroker,
		"Start the broker, or use the HOST:PORT of one of its listeners."})
}

func isTimeout(err error) bool {
	timeout, ok := errors.AsType[net.Error](err)
	return ok && timeout.Timeout()
}

// rootCause returns the text of the innermost wrapped error.
func rootCause(err error) string {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err.Error()
}

func (d *diagnosis) encryption(ctx context.Context) bool {
	s := d.client.Security
	seen := probeListener(ctx, d.client, d.address)
	d.seen = seen
	switch {
	case seen.speaks == ops.SpokenHTTP:
		return d.bad(checkProtocol, problem{d.address + " speaks HTTP, not Kafka's protocol", sideClient,
			"Is that the broker's admin listener? Use an address from its listeners."})
	case seen.state == nil && seen.speaks == ops.SpokenNothing:
		return d.bad(checkProtocol, problem{d.address + " takes connections, but speaks neither Kafka's protocol nor TLS", SideBroker,
			"A broker does this while it waits for the rest of its cluster, while it is frozen, and at max.connections; " +
				"`holdfast cluster health` and its log say more. Otherwise another program listens there."})
	case s.Encrypts() && seen.state == nil:
		return d.bad(checkTLS, problem{fmt.Sprintf("%s does not use TLS, but security.protocol is %s", d.address, s.Protocol()), sideClient,
			fmt.Sprintf("Set security.protocol=%s, or use the address of a listener with TLS.", withoutTLS(s.Protocol()))})
	case !s.Encrypts() && seen.state != nil:
		return d.bad(checkTLS, problem{fmt.Sprintf("%s expects TLS, but security.protocol is %s", d.address, s.Protocol()), sideClient,
			fmt.Sprintf("Set security.protocol=%s, and ssl.truststore.location (or ssl.ca.location) to the authority of its certificate.",
				seen.protocol())})
	case !s.Encrypts():
		return d.good(checkTLS, "not used: security.protocol is %s", s.Protocol())
	}
	conn, err := d.client.Secured.Dial(ctx, "tcp", d.address)
	if err != nil {
		if t, ok := tlsProblem(d.address, err); ok {
			return d.bad(checkTLS, t)
		}
		return d.bad(checkTLS, problem{"the TLS handshake failed: " + rootCause(err), SideBroker, "The broker's log says more."})
	}
	_ = conn.Close()
	leaf, chain := seen.state.PeerCertificates[0], seen.state.PeerCertificates
	// Verify the chain again: the handshake keeps no verified chain if the host name was checked separately.
	trusted := x509.VerifyOptions{Roots: d.client.Secured.TLS.RootCAs, Intermediates: certs.Pool(chain[1:])}
	if chains, err := leaf.Verify(trusted); err == nil {
		chain = slices.Concat(chains...)
	}
	first := certs.FirstToExpire(leaf, chain)
	until := day(first.NotAfter)
	if !first.Equal(leaf) {
		until += fmt.Sprintf(", when its authority %q ends", first.Subject.String())
	}
	return d.good(checkTLS, "%s; the certificate is valid until %s, for %s", tls.VersionName(seen.state.Version), until,
		display.SomeNames(namesIn(leaf)))
}

func withoutTLS(protocol string) string {
	if protocol == client.SASLSSL {
		return client.SASLPlaintext
	}
	return client.Plaintext
}

func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// namesIn returns the DNS names and IP addresses that a certificate is valid for, or a description if it has none.
func namesIn(c *x509.Certificate) []string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 && c.Subject.CommonName != "" {
		return []string{fmt.Sprintf("the common name %q and no alternative name", c.Subject.CommonName)}
	}
	if len(names) == 0 {
		return []string{"no name"}
	}
	return names
}

// login checks authentication by sending a Metadata request, whose response also serves the protocol check. The two
// cannot be separated, because a broker that requires SASL answers no such request before authentication.
func (d *diagnosis) login(ctx context.Context) bool {
	s := d.client.Security
	m, err := ops.MetadataOf(ctx, d.client.Secured, d.address, []kmsg.MetadataRequestTopic{})
	if err == nil {
		d.Metadata = m
		if !s.UsesSASL() && s.HasCertificate() {
			return d.good(checkLogin, "by this client's certificate (mTLS), if the listener asks for one")
		}
		if !s.UsesSASL() {
			return d.good(checkLogin, "none: security.protocol is %s", s.Protocol())
		}
		who := "with a token"
		if s.User() != "" {
			who = "as " + s.User()
		}
		if s.Mechanism() == client.MSKIAM {
			who = "with the keys of AWS"
		}
		if s.Mechanism() == kafka.GSSAPI {
			who = "with a Kerberos ticket"
		}
		return d.good(checkLogin, "logged in %s by %s", who, s.Mechanism())
	}
	if t, ok := tlsProblem(d.address, err); ok { // In TLS 1.3 the server rejects a client certificate only after the handshake.
		return d.bad(checkTLS, t)
	}
	if t, ok := loginProblem(d.client, d.address, d.seen, err); ok {
		return d.bad(checkLogin, t)
	}
	return d.bad(checkProtocol, problem{"it does not answer a request for metadata: " + err.Error(), SideBroker,
		"The broker's log says more."})
}

func (d *diagnosis) protocol(ctx context.Context) bool {
	seen := probeListener(ctx, d.client, d.address)
	if seen.versions == nil {
		return d.good(checkProtocol, "answers requests of Kafka's protocol")
	}
	return d.good(checkProtocol, "answers %d kinds of requests; %s in cluster %s",
		len(seen.versions.ApiKeys), units.Plural(len(d.Metadata.Brokers), "broker"), display.Deref(d.Metadata.ClusterID))
}

// loginProblem explains why SASL authentication failed, or that it is required but not configured. It returns false
// if err does not look like an authentication problem.
func loginProblem(c ops.ClientConfig, address string, seen listenerInfo, err error) (problem, bool) {
	s := c.Security
	var token *client.TokenError
	var unsigned *client.SigningError
	var ticket *client.TicketError
	switch {
	case errors.As(err, &ticket):
		return problem{ticket.Error(), sideClient,
			"Check krb5.conf, the keytab or ticket cache, and that the broker's address has the host name of its principal."}, true
	case errors.As(err, &unsigned):
		return problem{unsigned.Error(), sideClient, "Check where the keys come from: aws.credentials, or sasl.jaas.config."}, true
	case errors.As(err, &token):
		return problem{token.Error(), sideClient, "Check sasl.oauthbearer.token.endpoint.url, the client id and the client secret."}, true
	case !s.UsesSASL() && len(seen.mechanisms) > 0:
		mechanism, credentials := preferredMechanism(seen.mechanisms), "sasl.username and sasl.password"
		if mechanism == kafka.GSSAPI {
			credentials = "and run kinit"
		}
		return problem{fmt.Sprintf("%s asks for a login, but security.protocol is %s", address, s.Protocol()), sideClient,
			fmt.Sprintf("Set security.protocol=%s, sasl.mechanism=%s, %s.", seen.protocol(), mechanism, credentials)}, true
	case !s.UsesSASL():
		return problem{}, false
	case errors.Is(err, kerr.UnsupportedSaslMechanism), len(seen.mechanisms) > 0 && !slices.Contains(seen.mechanisms, s.Mechanism()):
		return problem{fmt.Sprintf("%s does not take %s; it takes %s", address, s.Mechanism(), strings.Join(seen.mechanisms, ", ")),
			sideClient,
			fmt.Sprintf("Set sasl.mechanism=%s, or add %s to the broker's sasl.enabled.mechanisms.", preferredMechanism(seen.mechanisms),
				s.Mechanism())}, true
	case len(seen.mechanisms) == 0 && seen.speaks == ops.SpokenKafka:
		return problem{fmt.Sprintf("%s takes no login, but security.protocol is %s", address, s.Protocol()), sideClient,
			fmt.Sprintf("Set security.protocol=%s, or use the address of a listener with a login.",
				strings.TrimPrefix(s.Protocol(), "SASL_"))}, true
	// This is probably not an authentication problem: a broker that is starting closes every connection.
	case len(seen.mechanisms) == 0 && !IsSecurityError(err):
		return problem{}, false
	// The broker accepts the mechanism, so the credentials were rejected. Some brokers just close the connection in
	// that case.
	case !isSilence(err):
		if s.Mechanism() == client.MSKIAM {
			return problem{fmt.Sprintf("%s refuses the login by %s: %s", address, s.Mechanism(), reasonOf(err)), sideClient,
				"Check the keys, the clock of this machine, and that an IAM policy allows kafka-cluster:Connect."}, true
		}
		if s.Mechanism() == kafka.GSSAPI {
			return problem{fmt.Sprintf("%s refuses the Kerberos ticket", address), sideClient, "The broker's log names the cause."}, true
		}
		if s.User() == "" {
			// Brokers write the reason for rejecting a token only to their own logs.
			return problem{fmt.Sprintf("%s refuses the token", address), sideClient,
				"It may have expired, or be for others: compare it with the broker's sasl.oauthbearer.expected.audience and .issuer."}, true
		}
		return problem{fmt.Sprintf("%s refuses the login of %s by %s: %s", address, s.User(), s.Mechanism(), reasonOf(err)), sideClient,
			"Check sasl.username and sasl.password. The user must have a password for this sasl.mechanism."}, true
	case s.User() != "":
		return delayedLogin(address, s.User()), true
	}
	return problem{}, false
}

// delayedLogin is the problem of a login that timed out at a broker that answers other requests.
func delayedLogin(address, user string) problem {
	return problem{fmt.Sprintf("%s is up, but has not answered the login of %s", address, user), sideClient,
		"A broker answers late if it is overloaded, or after several wrong passwords. Check sasl.username and sasl.password."}
}

// reasonOf returns the broker's message from an authentication error, without the name of the error code.
func reasonOf(err error) string {
	if errors.Is(err, io.EOF) || vnet.IsReset(err) {
		return "it closes the connection"
	}
	text := err.Error()
	if _, after, ok := strings.Cut(text, kerr.SaslAuthenticationFailed.Message+": "); ok {
		text = strings.TrimPrefix(after, kerr.SaslAuthenticationFailed.Description+": ")
	}
	return text
}

// preferredMechanism picks the SASL mechanism to suggest from those that a broker offers. It falls back to
// SCRAM-SHA-512.
func preferredMechanism(mechanisms []string) string {
	for _, m := range kafka.Mechanisms() {
		if slices.Contains(mechanisms, m) {
			return m
		}
	}
	return kafka.ScramSHA512
}

// tlsProblem explains a certificate or handshake error between a client and a broker that both use TLS. It returns
// false for other errors.
func tlsProblem(address string, err error) (problem, bool) {
	var (
		unknown x509.UnknownAuthorityError
		name    x509.HostnameError
		invalid x509.CertificateInvalidError
		remote  *net.OpError
	)
	switch {
	case errors.As(err, &unknown):
		by := "an authority"
		if unknown.Cert != nil {
			by = fmt.Sprintf("%q", unknown.Cert.Issuer.String())
		}
		return problem{fmt.Sprintf("the certificate of %s is signed by %s, whom this client does not trust", address, by), sideClient,
			"Set ssl.truststore.location (or ssl.ca.location) to a file with the certificate of that authority."}, true
	case errors.As(err, &name) && net.ParseIP(name.Host) != nil && slices.Contains(name.Certificate.DNSNames, name.Host):
		return problem{fmt.Sprintf("the certificate of %s has %s as a DNS name, and not as an IP address", address, name.Host), SideBroker,
			fmt.Sprintf("Issue the broker's certificate again, with subjectAltName=IP:%s.", name.Host)}, true
	case errors.As(err, &name):
		return problem{fmt.Sprintf("the certificate of %s is for %s, not for %s", address, display.SomeNames(namesIn(name.Certificate)),
			name.Host), SideBroker,
			"Connect by a name that is in it, or give the broker a certificate with this name " +
				"(ssl.keystore.location).\nssl.endpoint.identification.algorithm=none accepts any name, and with it any holder of a " +
				"certificate of " +
				"that authority."}, true
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		if now := (clock.Real{}).Now(); invalid.Cert != nil && now.Before(invalid.Cert.NotBefore) {
			return problem{fmt.Sprintf("the certificate of %s is valid only from %s on", address,
				invalid.Cert.NotBefore.UTC().Format(time.RFC3339)), sideClient, "Check the clock of this machine."}, true
		}
		when := ""
		if invalid.Cert != nil {
			when = " on " + day(invalid.Cert.NotAfter)
		}
		if invalid.Cert != nil && invalid.Cert.IsCA {
			return problem{fmt.Sprintf("the authority %q in the chain of %s expired%s", invalid.Cert.Subject.String(), address, when),
				SideBroker, "Renew it where it is: in the broker's ssl.keystore.location, or in this client's truststore."}, true
		}
		return problem{fmt.Sprintf("the certificate of %s expired%s", address, when), SideBroker,
			"Renew the broker's certificate (ssl.keystore.location)."}, true
	case errors.As(err, &remote) && remote.Op == "remote error":
		what := strings.TrimPrefix(remote.Err.Error(), "tls: ")
		if what == "certificate required" {
			return problem{address + " asks for a client certificate (mTLS), and this client has sent none", sideClient,
				"Set ssl.keystore.location (or ssl.certificate.location and ssl.key.location) to one that the broker trusts."}, true
		}
		if strings.Contains(what, "certificate") {
			return problem{fmt.Sprintf("%s refuses the certificate of this client: %s", address, what), sideClient,
				"Set ssl.keystore.location (or ssl.certificate.location and ssl.key.location) to one that the broker trusts."}, true
		}
		return problem{fmt.Sprintf("%s refuses the TLS handshake: %s", address, what), SideBroker,
			"Both sides need a TLS version in common: see ssl.enabled.protocols."}, true
	}
	return problem{}, false
}

// diagnoseTimeout is how long a command that failed to connect spends on finding the cause.
const diagnoseTimeout = 4 * time.Second

// accessError is a TLS or authentication error: the broker is reachable but does not admit this client.
type accessError string

// Error implements error.
func (e accessError) Error() string { return string(e) }

// IsAccessError reports whether a connection has failed because of TLS or authentication.
func IsAccessError(err error) bool {
	_, is := errors.AsType[accessError](err)
	return is
}

// ExplainSecured diagnoses a failed connection. It returns an error with a fix if TLS or authentication is the
// cause, and nil otherwise.
func ExplainSecured(ctx context.Context, c ops.ClientConfig, err error) error {
	if _, dns := errors.AsType[*net.DNSError](err); dns || vnet.IsRefused(err) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	if isSilence(err) {
		if at := passwordListener(ctx, c); at != "" {
			return explainDelayedLogin(ctx, c, at)
		}
		if !c.Security.Encrypts() {
			return nil
		}
	}
	for _, b := range c.Brokers[:min(len(c.Brokers), 3)] {
		d := Diagnose(ctx, c, b)
		last := d.Found[len(d.Found)-1]
		if last.OK || last.Check != checkTLS && last.Check != checkLogin {
			continue
		}
		if c.WithheldProfile != "" {
			last.Fix += fmt.Sprintf("\nThe login of profile %s was not used, because its brokers are others; --profile %s uses it.",
				c.WithheldProfile,
				shell.Word(c.WithheldProfile))
		}
		return failure.WithFix(accessError(last.Detail), "%s", last.Fix)
	}
	return nil
}

// passwordListener returns a bootstrap address that responds to probes and offers the client's mechanism. It returns ""
// if there is none, or if the client does not log in with a password.
func passwordListener(ctx context.Context, c ops.ClientConfig) string {
	if c.Security.User() == "" {
		return ""
	}
	return firstMatch(c.Brokers, func(b string) bool {
		return ops.Probe(b, c.Secured) == ops.SpokenKafka && slices.Contains(probeListener(ctx, c, b).mechanisms, c.Security.Mechanism())
	})
}

// explainDelayedLogin logs in again after a timeout, and returns nil if that works. It tries only one broker, because
// each wrong password makes a broker delay the next attempt longer.
func explainDelayedLogin(ctx context.Context, c ops.ClientConfig, at string) error {
	if _, err := ops.MetadataOf(ctx, c.Secured, at, []kmsg.MetadataRequestTopic{}); err == nil {
		return nil
	}
	p := delayedLogin(at, c.Security.User())
	return failure.WithFix(accessError(display.Clean(p.what)), "%s", p.fix)
}

// IsSecurityError reports whether err is definitely a TLS or authentication error.
func IsSecurityError(err error) bool {
	_, ok := tlsProblem("", err)
	_, token := errors.AsType[*client.TokenError](err)
	_, unsigned := errors.AsType[*client.SigningError](err)
	_, ticket := errors.AsType[*client.TicketError](err)
	return ok || token || ticket || unsigned || errors.Is(err, kerr.SaslAuthenticationFailed) ||
		errors.Is(err, kerr.UnsupportedSaslMechanism) || errors.Is(err, kerr.IllegalSaslState)
}

// listenerInfo is what unauthenticated probing has found out about a listener.
type listenerInfo struct {
	speaks     ops.Spoken           // speaks is the application protocol, in plaintext or inside TLS.
	state      *tls.ConnectionState // state is nil if the listener does not use TLS.
	versions   *kmsg.ApiVersionsResponse
	asked      string   // the SASL mechanism requested in the probe
	mechanisms []string // mechanisms lists the SASL mechanisms offered. It is empty if the listener does not use SASL.
}

// protocol returns the security.protocol that a client of this listener needs.
func (l listenerInfo) protocol() string {
	switch {
	case l.state != nil && len(l.mechanisms) > 0:
		return client.SASLSSL
	case l.state != nil:
		return client.SSL
	case len(l.mechanisms) > 0:
		return client.SASLPlaintext
	}
	return client.Plaintext
}

// probeListener finds out which protocol, TLS and SASL mechanisms the listener at `address` uses. It trusts any
// certificate, and so sends only requests that need no credentials.
func probeListener(ctx context.Context, c ops.ClientConfig, address string) (l listenerInfo) {
	ctx, cancel := context.WithTimeout(ctx, ops.DialTimeout)
	defer cancel()
	l.asked = cmp.Or(c.Security.Mechanism(), kafka.ScramSHA512)
	anybody := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}
	if c.Secured.TLS != nil {
		anybody.GetClientCertificate = c.Secured.TLS.GetClientCertificate
	}
	ways := []ops.Secured{{}, {TLS: anybody}}
	// Try the configured kind of connection first, because brokers log a connection of the wrong kind.
	if c.Security.Encrypts() {
		slices.Reverse(ways)
	}
	for _, way := range ways {
		conn, err := way.Dial(ctx, "tcp", address)
		if err != nil {
			continue
		}
		if t, ok := conn.(*tls.Conn); ok {
			state := t.ConnectionState()
			l.state = &state
		}
		l.query(conn)
		_ = conn.Close()
		if l.speaks != ops.SpokenNothing || l.state != nil {
			break
		}
	}
	return l
}

// query sends ApiVersions and SaslHandshake requests, and records the listener's API versions and SASL mechanisms.
func (l *listenerInfo) query(conn net.Conn) {
	if conn.SetDeadline(clock.Real{}.Now().Add(2*ops.ProbeMax)) != nil {
		return
	}
	versions := kmsg.NewPtrApiVersionsRequest() // Version 0 is used, because every broker supports it.
	answer, http := ops.Converse(conn, versions)
	if http {
		l.speaks = ops.SpokenHTTP
	}
	if answer == nil {
		return
	}
	l.speaks, l.versions = ops.SpokenKafka, answer.(*kmsg.ApiVersionsResponse)
	ask := kmsg.NewPtrSASLHandshakeRequest()
	if !slices.ContainsFunc(l.versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == ask.Key() }) {
		return
	}
	ask.Version, ask.Mechanism = 1, l.asked
	if answer, _ = ops.Converse(conn, ask); answer != nil {
		h := answer.(*kmsg.SASLHandshakeResponse)
		if h.ErrorCode == 0 || h.ErrorCode == kerr.UnsupportedSaslMechanism.Code {
			l.mechanisms = h.SupportedMechanisms
		}
		// Some brokers accept a mechanism but list only the other ones.
		if h.ErrorCode == 0 && !slices.Contains(l.mechanisms, l.asked) {
			l.mechanisms = append(l.mechanisms, l.asked)
		}
	}
}
