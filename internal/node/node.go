package node

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/cluster/reassignmentsvc"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/groupgaps"
	"holdfast/internal/coordinator/groupquery"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/copying/archivesvc"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/copying/restoresvc"
	"holdfast/internal/copying/tierread"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/loglevel"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/replication/fetcher"
	"holdfast/internal/replication/push"
	"holdfast/internal/security/auditsvc"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/auth/seal"
	"holdfast/internal/security/certs"
	"holdfast/internal/security/kerberos"
	"holdfast/internal/security/login/jwks"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/chartsvc"
	"holdfast/internal/serving/dropsvc"
	"holdfast/internal/serving/server"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/diskstallsvc"
)

// Options are what a node is made of. Env, Config and Log are set.
type Options struct {
	Env     env.Env
	Config  *config.Broker
	DataDir string
	// Mounts has the directories of archives, where simulated machines share them. Nil: Env.FS has them.
	Mounts vfs.FS
	// Ephemeral says why DataDir may not outlast a boot or its container; empty: nothing is known against it.
	Ephemeral string
	// Memory is the most that the process may use, in bytes; 0: as much as there is.
	Memory  int64
	Version string
	Log     *slog.Logger
	// Secret is what the brokers of the cluster share. The zero one is read from
	// the file that the settings name, or from UserSecret.
	Secret auth.Secret
	// PlainProbes is only for tests. It leaves link probes unencrypted, which saves a TLS handshake in each simulated second.
	PlainProbes bool
	// UserSecret is the file that holds the secret of this user's brokers on this
	// machine; the first broker makes it. Empty: there is none.
	UserSecret string
	// OnlyOurs is asked about a secret's file whose mode looks as if others could read it. Nil: they can.
	OnlyOurs func(name string) bool
	// DNS lets the broker explain connections that fail because of an outdated DNS answer. Nil: names are not examined.
	DNS DNS
	// Reloads has something whenever certificates and keytabs should be read at once. It may be nil.
	Reloads <-chan struct{}
	// Level is the newest metadata feature level that the broker says it knows, which lets a
	// test play an older version; 0: meta.FeatureLevelMax.
	Level meta.FeatureLevel
	// ManyPartitions lets a test have a large cluster with few; 0: manyPartitions.
	ManyPartitions int
	// SyncAllAbove lets a test take the paths of many logs with few; see datadir.Options.
	SyncAllAbove int
	// VoterGone is how long a voter may be away before another member gets its vote. Only tests shorten it; 0: five minutes.
	VoterGone time.Duration
	// Console makes the web console of the admin listener. Nil: there is none.
	Console func(admin.Host) admin.Console
	// Faults names planted faults; only a build with the tag "faults" has any.
	Faults string
}

// Node is one running broker.
type Node struct {
	o       Options
	started time.Time
	// olderCopy: the directory was found to be one, and comes back as a new member.
	olderCopy bool
	logLevel  *loglevel.Switch
	plant     planted
	secret    atomic.Pointer[auth.Secret]
	// secretFile is where it came from, and is watched; empty: nowhere.
	secretFile string
	dir        *datadir.Dir
	probe      *diskstallsvc.Probe
	founder    *lifecycle.Founder
	peers      *peer.Peers
	encryption seal.Policy
	fetcher    *fetcher.Fetcher
	pushes     *push.Streams
	quorum     *quorum.Quorum
	broker     *broker.Broker
	cleaner    *compactionsvc.Cleaner
	time       *walltime.Clock
	runs       *runRecorder
	assessed   riskCache
	rackLayout rackLayoutCache
	diagnosed  atomic.Pointer[diagnosisRound]
	arrivals   arrivals
	readers    *groupquery.Querier
	dispatcher *sharepartitionsvc.Dispatcher
	notices    *groupgaps.Notifier
	coord      *groupsvc.Coordinator
	life       *lifecycle.Lifecycle
	mover      *reassignmentsvc.Service
	mirrors    *mirrorsvc.Service
	restorer   *restoresvc.Service
	archiver   *archivesvc.Service
	tierReader *tierread.Reader
	evictions  evictionWatch
	signs      *dropsvc.Store
	schemas    schemaRegistry
	api        *api.API
	door       *api.Door
	server     *server.Server
	admin      *admin.Server
	trafficLog admin.TrafficLog
	load       loadMeter
	charts     *chartsvc.Service
	doors      []server.Listener
	// certificates are those of the listeners with TLS.
	certificates []*certs.Source
	bound        []Bound
	own          []string // how others may write the addresses of the listeners
	adminAt      string
	adminOpen    atomic.Bool // admin and adminAt are set
	lastMissed   atomic.Pointer[missedList]
	// present is what other brokers reach while the start goes on.
	present atomic.Pointer[present]
	waits   atomic.Pointer[string] // what the start waits for; nil: nothing
	built   atomic.Bool            // every part is there
	ready   atomic.Bool
	insync  atomic.Pointer[finding.Finding] // replicas that are not in sync yet; nil: there are none
	cancel  context.CancelFunc
	group   sync.WaitGroup
	done    chan struct{}
	stop    sync.Once
	stopErr error
	// migrationWait is why the controller has refused to migrate the metadata, or nil.
	migrationWait atomic.Pointer[string]
	// lastHeartbeat is the broker of noteHeartbeat, or nil.
	lastHeartbeat atomic.Pointer[kafka.BrokerID]
	// adminDoor has what the admin listener encrypts with.
	adminDoor server.Listener
	// trail is the audit log; nil: there is none.
	trail *auditsvc.Trail
	// tokenKeys are those of the listeners that take tokens, by their names.
	tokenKeys map[string]*jwks.Keys
	// acceptors verify Kerberos tickets for the listeners with GSSAPI, by listener name.
	acceptors map[string]*kerberos.Acceptor
	proof     *secretCheck
	stopWait  stopWait
	files     fileWatch
	states    *stateLog
	dead      api.DeadBrokers

	transactions *txnsvc.Coordinator
	accepted     atomic.Uint64    // connections
	requests     server.Latencies // It is read before the server exists.
}

// Bound is a listener with the address it got.
type Bound struct {
	Name       string
	Address    string // HOST:PORT it listens on
	Advertised config.Endpoint
}

// Start starts a broker and returns when its doors are open. The caller stops it.
// A broker of several waits for the others as long as ctx lasts. One whose directory
// turns out to be an older copy of itself starts again as a new member.
func Start(ctx context.Context, o Options) (*Node, error) {
	n, err := begin(ctx, o, false)
	if errors.Is(err, quorum.ErrOlderCopy) && len(o.Config.Bootstrap) > 0 && ctx.Err() == nil {
		n, err = begin(ctx, o, true)
	}
	return n, err
}

func begin(ctx context.Context, o Options, olderCopy bool) (*Node, error) {
	o.Level = cmp.Or(o.Level, meta.FeatureLevelMax)
	n := &Node{o: o, olderCopy: olderCopy, started: o.Env.Clock.Now(), done: make(chan struct{})}
	n.o.Log, n.logLevel = loglevel.Wrap(ctx, o.Log, o.Env.Clock)
	background, cancel := context.WithCancel(context.Background())
	n.cancel = cancel
	err := n.explainDamage(n.explainFull(n.start(ctx, background)))
	if errors.Is(err, quorum.ErrOlderCopy) {
		err = n.awaitCluster(ctx, err)
	}
	if err != nil {
		ended, end := context.WithCancel(context.Background())
		end() // nothing that it has begun is worth waiting for
		_ = n.shutdown(ended)
		return nil, err
	}
	return n, nil
}

// Listeners are the doors for Kafka clients.
func (n *Node) Listeners() []Bound { return n.bound }

// AdminAddress is HOST:PORT of the admin door, empty when there is none.
func (n *Node) AdminAddress() string { return n.adminAt }

// Identity says who this broker is.
func (n *Node) Identity() datadir.Identity { return n.dir.Identity() }

// Done is closed when the broker cannot go on: its metadata quorum has stopped, or
// another process has taken its place.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err says why the broker cannot go on.
func (n *Node) Err() error { return errors.Join(n.quorum.Err(), n.life.Err()) }

// Failed is the error that stopped the data directory, or nil.
func (n *Node) Failed() error { return n.dir.Err() }

// Ready reports whether /readyz passes.
func (n *Node) Ready() bool {
	view := n.guardView(n.summary)()
	return view.Ready()
}

// Stop ends the broker: doors first, then partitions, then the directory. The
// error says what was not closed in order; the next start recovers.
func (n *Node) Stop(ctx context.Context) error {
	n.stop.Do(func() { n.stopErr = n.stopUnlessHung(ctx) })
	return n.stopErr
}

func (n *Node) shutdown(ctx context.Context) error {
	n.leave(ctx)
	n.schemas.close(ctx)
	if n.quorum != nil {
		n.quorum.Deafen()
	}
	if n.dispatcher != nil {
		n.dispatcher.Stopping()
	}
	switch {
	case n.server != nil:
		n.server.Stop(ctx)
	default: // the start failed before anybody accepted
		for _, l := range n.doors {
			_ = l.Listener.Close()
		}
	}
	if n.coord != nil {
		n.transactions.Close()
		n.coord.Close()
	}
	n.cancel()
	if n.fetcher != nil {
		n.fetcher.Close()
		n.pushes.Close()
	}
	if n.peers != nil {
		n.peers.Close()
	}
	n.group.Wait()
	var err error
	if n.quorum != nil {
		err = errors.Join(err, n.quorum.Close())
	}
	if n.dir != nil {
		n.noteEpoch()
		err = errors.Join(err, n.dir.Close())
	}
	if n.admin != nil {
		n.admin.Stop(ctx)
	}
	return err
}

// leave hands everything to the other brokers before the doors close. First it waits for those that writes would need.
func (n *Node) leave(ctx context.Context) {
	if n.life == nil || ctx.Err() != nil || n.quorum.Err() != nil || n.life.Err() != nil {
		n.ready.Store(false)
		return
	}
	bounded, cancel := clock.Within(ctx, n.o.Env.Clock, n.o.Config.ControlledStopLimit)
	defer cancel()
	n.stopWait.run(bounded, n)
	n.ready.Store(false)
	if err := n.life.Leave(bounded); err != nil {
		n.o.Log.Warn("stopping without handing over the leaders", "error", err)
		return
	}
	if err := n.quorum.Resign(bounded); err != nil {
		n.o.Log.Warn("stopping without handing over the metadata quorum", "error", err)
	}
}

// noteEpoch says under which epoch a stop in order is noted: only one whose logs
// were all there, and of whose losses the controller knows.
func (n *Node) noteEpoch() {
	if n.life != nil && n.built.Load() && n.broker.IsWhole() {
		n.dir.SetEpoch(n.life.Epoch())
		n.runs.end()
	}
}
