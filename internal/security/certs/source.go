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

// Options are what a Source is made of. All fields but Host are set.
type Options struct {
	Name  string // of the listener, for the log
	Host  string // that it advertises
	TLS   config.TLS
	FS    vfs.FS
	Clock clock.Clock
	Log   *slog.Logger
}

// Source is what a listener encrypts with. It is safe for concurrent use.
type Source struct {
	o       Options
	current atomic.Pointer[state]
	asked   chan struct{} // capacity 1: somebody wants a look now
	// The looker's own: why the last look changed nothing, and whether that was said.
	refused string
	said    bool
}

// state is one pair of key and certificate in use.
type state struct {
	config  *tls.Config
	leaf    *x509.Certificate
	files   [2]string // what it was read from
	remarks []string  // about these

	firstToEnd  *x509.Certificate   // of the chain
	authorities []*x509.Certificate // of clients, the earliest end first
}

// Open reads the files of a listener. An expired certificate is an error of nobody here: a
// broker that would not start for it would take its partitions away from everybody.
func Open(o Options) (*Source, error) {
	s := &Source{o: o, asked: make(chan struct{}, 1)}
	next, err := s.read()
	if err != nil {
		return nil, err
	}
	if err := s.rehearse(next.config); err != nil {
		return nil, err
	}
	if err := cmp.Or(validAt(next.leaf, o.Clock.Now()), validAt(next.firstToEnd, o.Clock.Now())); err != nil {
		o.Log.Warn("clients will refuse this listener", "listener", o.Name, "error", err)
	}
	if !madeFor(next.leaf, x509.ExtKeyUsageServerAuth) {
		o.Log.Warn("clients will refuse this listener", "listener", o.Name, "error", errNotOfServer)
	}
	s.use(next)
	return s, nil
}

func (s *Source) use(next *state) {
	for _, remark := range next.remarks {
		s.o.Log.Warn("a part of a keystore or truststore is not used", "listener", s.o.Name, "what", remark)
	}
	s.current.Store(next)
}

// Config is what a new connection is encrypted with. It never waits.
func (s *Source) Config() *tls.Config { return s.current.Load().config }

// User is who a client is by its certificate.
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

// Name is the listener's.
func (s *Source) Name() string { return s.o.Name }

// Look takes over what the files hold if that is other than what is in use, and works.
func (s *Source) Look() {
	old := s.current.Load()
	files, err := s.files()
	if err == nil && files == old.files {
		s.refused, s.said = "", false
		return
	}
	var next *state
	if err == nil {
		next, err = s.read()
	}
	if err == nil {
		err = checkRenewal(old.leaf, next.leaf, s.o.Host, s.o.Clock.Now())
	}
	if err == nil && validAt(old.firstToEnd, s.o.Clock.Now()) == nil {
		err = validAt(next.firstToEnd, s.o.Clock.Now())
	}
	if err == nil {
		err = s.rehearse(next.config)
	}
	if err != nil {
		s.refuse(err)
		return
	}
	s.use(next)
	s.refused, s.said = "", false
	s.o.Log.Info("using a new certificate", "listener", s.o.Name, "expires", next.firstToEnd.NotAfter.UTC().Format(time.RFC3339))
}

// refuse says once why new files are not used. The first look may have come while they were
// being written.
func (s *Source) refuse(err error) {
	if why := err.Error(); why != s.refused {
		s.refused, s.said = why, false
		return
	}
	if !s.said {
		s.said = true
		s.o.Log.Warn("the new certificate is not used, and the one before stays in use", "listener", s.o.Name, "error", err)
	}
}

// files are the files as they are. Comparing them costs less than decrypting them.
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

// read makes a state of what the files hold.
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
		// Small first records help pages to appear, not batches to arrive.
		DynamicRecordSizingDisabled: true,
	}
	chain, err := x509.ParseCertificates(slices.Concat(pair.Certificate...))
	if err != nil {
		return nil, err
	}
	next := &state{config: c, leaf: pair.Leaf, files: files, remarks: remarks, firstToEnd: FirstToEnd(pair.Leaf, chain)}
	if t.ClientAuth == config.ClientAuthNone {
		return next, nil
	}
	authorities, remarks, err := readTruststore(s.o.FS, t.Truststore)
	if err != nil {
		return nil, err
	}
	next.remarks = append(next.remarks, remarks...)
	next.authorities = withoutRenewed(authorities)
	c.ClientCAs = Pool(authorities)
	c.ClientAuth = tls.VerifyClientCertIfGiven
	if t.ClientAuth == config.ClientAuthRequired {
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return next, nil
}

var errRehearsal = errors.New("no connection can be made with this private key and certificate")
