package certs

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/config/subject"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// Options configures a Source. All fields except Host are required.
type Options struct {
	Name  string // the listener's name, for log messages
	Host  string // the host name that the listener advertises
	TLS   config.TLS
	FS    vfs.FS
	Clock clock.Clock
	Log   *slog.Logger
}

// Source supplies the current TLS configuration of one listener, and reloads the configuration when the files
// change. It is safe for concurrent use.
type Source struct {
	o         Options
	current   atomic.Pointer[state]
	reloadNow chan struct{} // signals Run to check the files now; capacity 1
	// lastFailure is the error of the last failed reload, and failureLogged is true once that error has been
	// logged. Only the goroutine that calls Refresh uses these fields.
	lastFailure   string
	failureLogged bool
}

// state is one loaded version of a listener's keystore and truststore.
type state struct {
	config   *tls.Config
	leaf     *x509.Certificate
	files    [2]string // the raw contents of the keystore and the truststore
	warnings []string  // warnings about unused parts of the files

	firstToExpire *x509.Certificate   // the certificate whose expiry invalidates the chain
	authorities   []*x509.Certificate // the client CAs, sorted by expiry
}

// Open loads a listener's keystore and truststore. An expired certificate causes only a warning, because a broker
// that refused to start would make its partitions unavailable to all clients.
func Open(o Options) (*Source, error) {
	s := &Source{o: o, reloadNow: make(chan struct{}, 1)}
	next, err := s.read()
	if err != nil {
		return nil, err
	}
	if err := s.testHandshake(next.config); err != nil {
		return nil, err
	}
	if err := cmp.Or(validAt(next.leaf, o.Clock.Now()), validAt(next.firstToExpire, o.Clock.Now())); err != nil {
		o.Log.Warn("clients will refuse this listener", "listener", o.Name, "error", err)
	}
	if !allowsUsage(next.leaf, x509.ExtKeyUsageServerAuth) {
		o.Log.Warn("clients will refuse this listener", "listener", o.Name, "error", errNotOfServer)
	}
	s.use(next)
	return s, nil
}

func (s *Source) use(next *state) {
	for _, remark := range next.warnings {
		s.o.Log.Warn("a part of a keystore or truststore is not used", "listener", s.o.Name, "what", remark)
	}
	s.current.Store(next)
}

// Config returns the TLS configuration to use for a new connection. It never blocks.
func (s *Source) Config() *tls.Config { return s.current.Load().config }

// User returns the principal of a client certificate according to ssl.principal.mapping.rules.
func (s *Source) User(shown *x509.Certificate) (kafka.Principal, error) {
	name, err := subject.Name(shown.RawSubject)
	if err != nil {
		return "", err
	}
	user, ok := s.o.TLS.Users.User(name)
	if !ok || user == "" {
		return "", fmt.Errorf("no rule of ssl.principal.mapping.rules gives a user name to the certificate of %q", name)
	}
	return kafka.Principal("User:" + user), nil
}

// Name returns the name of the listener.
func (s *Source) Name() string { return s.o.Name }

// Refresh reloads the keystore and truststore if their contents have changed. If the new files fail validation or a
// test handshake, the current configuration stays in use.
func (s *Source) Refresh() {
	old := s.current.Load()
	files, err := s.files()
	if err == nil && files == old.files {
		s.lastFailure, s.failureLogged = "", false
		return
	}
	var next *state
	if err == nil {
		next, err = s.read()
	}
	if err == nil {
		err = checkRenewal(old.leaf, next.leaf, s.o.Host, s.o.Clock.Now())
	}
	if err == nil && validAt(old.firstToExpire, s.o.Clock.Now()) == nil {
		err = validAt(next.firstToExpire, s.o.Clock.Now())
	}
	if err == nil {
		err = s.testHandshake(next.config)
	}
	if err != nil {
		s.reportFailure(err)
		return
	}
	s.use(next)
	s.lastFailure, s.failureLogged = "", false
	s.o.Log.Info("using a new certificate", "listener", s.o.Name, "expires", next.firstToExpire.NotAfter.UTC().Format(time.RFC3339))
}

// reportFailure logs once why changed files are not used. It waits until the same error has occurred twice in a
// row, because the first read may have caught the files while they were being written.
func (s *Source) reportFailure(err error) {
	if why := err.Error(); why != s.lastFailure {
		s.lastFailure, s.failureLogged = why, false
		return
	}
	if !s.failureLogged {
		s.failureLogged = true
		s.o.Log.Warn("the new certificate is not used, and the one before stays in use", "listener", s.o.Name, "error", err)
	}
}

// files returns the raw contents of the keystore and the truststore. Comparing these is cheaper than decrypting the
// files.
func (s *Source) files() (content [2]string, err error) {
	var key, trusted []byte
	if name := s.o.TLS.Keystore.Location; name != "" {
		if key, err = readKeyFiles(s.o.FS, name); err != nil {
			return content, fmt.Errorf("ssl.keystore.location=%s: %w", name, err)
		}
	}
	if name := s.o.TLS.Truststore.Location; name != "" {
		if trusted, err = vfs.ReadFile(s.o.FS, name, fileMax); err != nil {
			return content, fmt.Errorf("ssl.truststore.location=%s: %w", name, err)
		}
	}
	return [2]string{string(key), string(trusted)}, nil
}

// read loads the keystore and the truststore and builds a TLS configuration from them.
func (s *Source) read() (*state, error) {
	t := s.o.TLS
	files, err := s.files()
	if err != nil {
		return nil, err
	}
	pair, remarks, err := readKeystore(s.o.FS, t.Keystore, Use{As: x509.ExtKeyUsageServerAuth, Now: s.o.Clock.Now()})
	if err != nil {
		return nil, err
	}
	c := &tls.Config{
		Certificates: []tls.Certificate{pair},
		MinVersion:   t.MinVersion,
		MaxVersion:   t.MaxVersion,
		CipherSuites: t.CipherSuites,
		Time:         s.o.Clock.Now,
		// Small initial TLS records reduce the latency of web pages, but do not help record batches.
		DynamicRecordSizingDisabled: true,
	}
	chain, err := x509.ParseCertificates(slices.Concat(pair.Certificate...))
	if err != nil {
		return nil, err
	}
	next := &state{config: c, leaf: pair.Leaf, files: files, warnings: remarks, firstToExpire: FirstToExpire(pair.Leaf, chain)}
	if t.ClientAuth == config.ClientAuthNone {
		return next, nil
	}
	authorities, remarks, err := readTruststore(s.o.FS, t.Truststore)
	if err != nil {
		return nil, err
	}
	next.warnings = append(next.warnings, remarks...)
	next.authorities = withoutRenewed(authorities)
	c.ClientCAs = Pool(authorities)
	c.ClientAuth = tls.VerifyClientCertIfGiven
	if t.ClientAuth == config.ClientAuthRequired {
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return next, nil
}

var errTestHandshake = errors.New("no connection can be made with this private key and certificate")
