package admin

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"net/url"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/security/auth"
	"holdfast/internal/serving/report"
	"holdfast/internal/serving/userstats"
)

// Limits of the HTTP server: it serves a handful of operators, not the world.
const (
	headerTimeout   = 5 * time.Second
	idleTimeout     = 2 * time.Minute
	headerBytesMax  = 16 << 10
	scrapesInFlight = 4
)

// Server is the HTTP door of one broker.
type Server struct {
	http     *http.Server
	log      *slog.Logger
	profiles Profiles
	console  Console
	done     chan struct{}
}

// Profiles says who gets profiles, which show what a program holds in memory and
// cost it time.
type Profiles string

// The audiences. Anything else is nobody.
const (
	ProfilesLoopback Profiles = "loopback" // programs of this machine
	ProfilesAll      Profiles = "all"
)

// admits reports whether a request is answered.
func (p Profiles) admits(r *http.Request) bool {
	return p == ProfilesAll || p == ProfilesLoopback && SeemsLocal(r)
}

// Options are what a Server is made of. All fields but Gate and Operator are set.
type Options struct {
	// Look returns what there is to see. It is called for every scrape, and safe for
	// concurrent use.
	Look func() View
	// Now is the clock of userstats.User.CountedSince. Nil: a new user's counters do not begin at 0.
	Now func() time.Time
	// Select returns some partitions of one topic, and who writes to it with weak acks.
	Select func(report.Selection) View
	// Traffic returns what has been written and read here.
	Traffic func() report.Traffic
	// TrafficLog has its recent past. Nil: there is none.
	TrafficLog *TrafficLog
	// Summary returns the same without partitions and groups, for those who ask whether all is
	// well. They ask often.
	Summary func() View
	// Brief returns who this broker is, the Members and what it has from the metadata, without a look at a replica. Nil: Summary does.
	Brief func() View
	// Transactions returns the Transactions, and no partitions or groups. Nil: Look does.
	Transactions func() View
	// Planned answers MovesRoute, DeletedRoute and LoadRoute, in JSON. Nil: there are no such routes.
	Planned func(ctx context.Context, route string, query url.Values) ([]byte, error)
	// Archive answers ArchiveRoute, in JSON. Nil: there is no such route.
	Archive func(ctx context.Context, route string, query url.Values) ([]byte, error)
	// Producers answers ProducersRoute, in JSON. Nil: there is no such route.
	Producers func(ctx context.Context, route string, query url.Values) ([]byte, error)
	// Connections returns the open connections and their limit, for ConnectionsRoute. Nil: there is no such route.
	Connections func() (list []Connection, limit int)
	// Users answers UsersRoute. It returns the zero value while the broker starts. Nil: there is no such route.
	Users func() userstats.Report
	// Recheck probes the links to the other brokers, for RecheckRoute. Nil: nothing does.
	Recheck func(ctx context.Context)
	// Mirrors answers MirrorsRoute, in JSON. Nil: there is no such route.
	Mirrors  func(ctx context.Context, route string, query url.Values) ([]byte, error)
	Profiles Profiles
	Gate     Authorizer // nil: everybody may read
	// Operator begins the login of an operator (auth.OperatorMechanism). Nil: there is no such login.
	Operator func(listener string, at auth.Connection) *auth.OperatorServer
	Console  Console // nil: there is none
	Log      *slog.Logger
	// ConnectionsMax is how many connections to this port may be open. 0: as without a limit of open files.
	ConnectionsMax int
}

// New makes a server.
func New(o Options) *Server {
	s := &Server{log: o.Log, profiles: o.Profiles, console: o.Console, done: make(chan struct{})}
	s.http = &http.Server{
		Handler:           withAuth(o.Gate, o.Operator, s.routes(o)),
		ConnState:         newConnectionLimit(cmp.Or(o.ConnectionsMax, config.AdminConnectionsMax(0))).track,
		ConnContext:       withOperatorAuth,
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    headerBytesMax,
		ErrorLog:          slog.NewLogLogger(errorLog{cmp.Or(o.Log, slog.Default()).Handler()}, slog.LevelError),
	}
	s.http.Handler = withConsole(o.Console, s.http.Handler)
	return s
}

func (s *Server) routes(o Options) http.Handler {
	summary, mux := o.Summary, reportRoutes(o)
	metrics := newScraper(o.Look)
	metrics.now = o.Now
	mux.Handle("GET /metrics", metrics)
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) { ready(w, summary(), false) })
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { ready(w, summary(), true) })
	mux.HandleFunc("/debug/pprof/", s.profile(pprof.Index))
	mux.HandleFunc("/debug/pprof/cmdline", s.profile(cmdline))
	mux.HandleFunc("/debug/pprof/profile", s.profile(pprof.Profile))
	mux.HandleFunc("/debug/pprof/symbol", s.profile(pprof.Symbol))
	mux.HandleFunc("/debug/pprof/trace", s.profile(pprof.Trace))
	mux.HandleFunc("/debug/pprof/mutex", s.profile(mutexSampling.serve))
	mux.HandleFunc("/debug/pprof/block", s.profile(blockSampling.serve))
	return mux
}

// cmdline answers with the program's name, for tools that ask. Its arguments may hold passwords.
func cmdline(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "holdfast") }

// profile answers those who may have profiles.
func (s *Server) profile(answer http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.profiles.admits(r) {
			http.Error(w, "profiles are only available on this machine; admin.profiles=all allows everybody", http.StatusForbidden)
			return
		}
		answer(w, r)
	}
}

// ready answers 200 or 503 and says why not.
func ready(w http.ResponseWriter, v View, verbose bool) {
	if !v.Ready() {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	for _, c := range v.Checks {
		switch {
		case c.Severity == finding.NotReady:
			fmt.Fprintf(w, "[-] %s: %s\n", c.Kind.Check, c.Text)
		case c.Severity != finding.Safe && (verbose || !c.Kind.NamesClients):
			fmt.Fprintf(w, "[!] %s: %s\n", c.Kind.Check, c.Text)
		case verbose:
			fmt.Fprintf(w, "[+] %s\n", c.Kind.Check)
		}
	}
	if v.Ready() {
		fmt.Fprintln(w, "ok")
	}
}

// Serve answers on l until Stop. It returns at once.
func (s *Server) Serve(l net.Listener) {
	go func() {
		defer close(s.done)
		if err := s.http.Serve(l); err != nil && err != http.ErrServerClosed {
			s.log.Error("admin listener ended", "error", err)
		}
	}()
}

// Stop lets requests finish until ctx ends, then closes everything.
func (s *Server) Stop(ctx context.Context) {
	if s.console != nil { // its streams would never finish
		s.console.Close()
	}
	if s.http.Shutdown(ctx) != nil {
		_ = s.http.Close()
	}
	<-s.done
}
