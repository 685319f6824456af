package certs

import (
	"context"
	"crypto/tls"
	"fmt"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
)

// lookEvery is how often files are looked at. What they hold counts, not when they were
// written: orchestrators replace the directory above them.
const lookEvery = 5 * time.Second

// Run looks at the files until ctx ends.
func (s *Source) Run(ctx context.Context) {
	for clock.Wait(ctx, s.o.Clock, lookEvery, s.asked) {
		s.Look()
	}
}

// Reload has Run look at the files now. It never waits.
func (s *Source) Reload() { clock.Signal(s.asked) }

// rehearse makes a connection in memory with what clients are about to be given.
func (s *Source) rehearse(c *tls.Config) error {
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
	here, err := inside.Dial(address, lookEvery)
	if err != nil {
		return err
	}
	defer here.Close()
	// Whether the certificate is valid is judged apart: this asks only whether it works.
	err = tls.Client(here, &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12, Time: c.Time}).Handshake()
	if theirs := <-served; theirs != nil {
		err = theirs // the better reason
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errRehearsal, err)
	}
	return nil
}
