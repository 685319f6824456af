package certs

import (
	"context"
	"crypto/tls"
	"fmt"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
)

// pollInterval is how often the keystore and truststore files are checked for changes. Contents are compared rather
// than modification times, because orchestrators replace the parent directory.
const pollInterval = 5 * time.Second

// Run polls the keystore and truststore files for changes until ctx is cancelled.
func (s *Source) Run(ctx context.Context) {
	for clock.Wait(ctx, s.o.Clock, pollInterval, s.reloadNow) {
		s.Refresh()
	}
}

// Reload asks Run to check the files immediately. It never blocks.
func (s *Source) Reload() { clock.Signal(s.reloadNow) }

// testHandshake performs an in-memory TLS handshake with the configuration c, to verify that c works before it is
// used for clients.
func (s *Source) testHandshake(c *tls.Config) error {
	const address = "certificate:1"
	inside := vnet.NewMem(s.o.Clock, 1)
	l, err := inside.Listen(address)
	if err != nil {
		return err
	}
	defer l.Close()
	server := c.Clone()
	server.ClientAuth = tls.NoClientCert
	served := make(chan error, 1)
	go func() {
		there, err := l.Accept()
		if err == nil {
			err = tls.Server(there, server).Handshake()
			_ = there.Close()
		}
		served <- err
	}()
	here, err := inside.Dial(address, pollInterval)
	if err != nil {
		return err
	}
	defer here.Close()
	// Skip verification: the certificate's validity is checked separately, and this handshake tests only that the
	// key and certificate work.
	err = tls.Client(here, &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12, Time: c.Time}).Handshake()
	if theirs := <-served; theirs != nil {
		err = theirs // The server's error is the more informative.
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errTestHandshake, err)
	}
	return nil
}
