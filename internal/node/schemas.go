package node

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/schemastoresvc"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/serving/schemaapi"
	"holdfast/internal/serving/server"
)

// schemaRegistry holds the components of the built-in schema registry. Every broker serves registry calls from the
// CLI and from other brokers. The HTTP server runs only if schema.registry.listen is set.
type schemaRegistry struct {
	registrar *schemastoresvc.Registrar
	service   *schemaapi.Service
	listener  server.Listener
	server    *http.Server
}

// SchemasAddress returns the HOST:PORT of the schema registry's HTTP listener, or "" if there is none.
func (n *Node) SchemasAddress() string {
	if n.schemas.listener.Listener == nil {
		return ""
	}
	return n.schemas.listener.Listener.Addr().String()
}

// buildSchemas creates the schema registry. It must run after the broker and the audit log have been created.
func (n *Node) buildSchemas(background context.Context) {
	self := n.dir.Identity().NodeID
	n.schemas.registrar = schemastoresvc.New(background, schemastoresvc.Options{Self: self, Broker: n.broker, Image: n.quorum.Image,
		Submit: n.quorum.Submit, IsFollowed: n.followsSubject, Clock: n.o.Env.Clock, Log: n.o.Log, Memory: n.o.Memory,
		Faults: n.plant.coord().Faults})
	n.schemas.service = schemaapi.New(background, schemaapi.Options{Self: self, Registrar: n.schemas.registrar, Send: n.send,
		Authorizer: schemaAuth{n}, Quotas: schemaQuotas{n}, Audit: n.auditLog(), Clock: n.o.Env.Clock})
}

func (n *Node) listenSchemas(background context.Context) (err error) {
	c, listener := n.o.Config.Schemas, &n.schemas.listener
	if c.Listen == "" {
		return nil
	}
	if err := n.enableTLS(background, listener, config.Listener{Name: config.SchemasListener, TLS: c.TLS}); err != nil {
		return err
	}
	l, err := n.o.Env.Net.Listen(c.Listen)
	if err != nil {
		return &ListenError{Setting: config.SchemasListenKey, Purpose: "the schema registry", Address: c.Listen, Err: err}
	}
	listener.Listener = withTLS(l, listener)
	return nil
}

func (n *Node) openSchemas(background context.Context) {
	r := &n.schemas
	if r.listener.Listener == nil {
		return
	}
	r.server = schemaapi.NewServer(background, r.service, schemaAuth{n}.logIn, n.o.Log)
	n.group.Go(func() {
		if err := r.server.Serve(r.listener.Listener); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			n.o.Log.Error("the schema registry accepts no more connections; restart the broker", "error", err)
		}
	})
}

// closeGrace is how long schema registry requests may take to finish when the broker shuts down.
const closeGrace = time.Second

func (r *schemaRegistry) close(ctx context.Context) {
	if r.server != nil {
		limited, cancel := context.WithTimeout(ctx, closeGrace)
		defer cancel()
		// Clients whose requests are still running are disconnected, and retry on another broker.
		_ = r.server.Shutdown(limited)
		_ = r.server.Close()
	}
	if r.listener.Listener != nil {
		_ = r.listener.Listener.Close() // The HTTP server may have closed the listener already.
	}
	if r.registrar != nil {
		r.registrar.Close()
	}
}

// schemaQuotas applies the quotas of the Kafka API to the schema registry.
type schemaQuotas struct{ n *Node }

// LimitsTime implements schemaapi.Quotas.
func (q schemaQuotas) LimitsTime(by schema.Caller) bool { return q.n.api.SchemaLimitsTime(by) }

// Admit implements schemaapi.Quotas.
func (q schemaQuotas) Admit(by schema.Caller, bytes int64, spent time.Duration) time.Duration {
	return q.n.api.AdmitSchema(by, bytes, spent)
}
