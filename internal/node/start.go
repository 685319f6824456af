package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/migration"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/groupgaps"
	"holdfast/internal/coordinator/groupquery"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/copying/erasuresvc"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/replication/fetcher"
	"holdfast/internal/replication/groupretention"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/deletedsvc"
	"holdfast/internal/serving/server"
	"holdfast/internal/storage/datadir"
)

const (
	// startLimit bounds a start of a broker that is alone, without its log recovery,
	// which takes what it takes.
	startLimit = time.Minute
	// memoryShare is the part of a limited memory that requests of clients may take, one in so
	// many, where nothing else is set.
	memoryShare = 4
	// lookPause is how often the start looks whether the metadata has come.
	lookPause = 5 * time.Millisecond
	// admitLimit is how long the start waits to be let in by the controller before
	// the doors open anyway.
	admitLimit = 5 * time.Second
)

func (n *Node) start(ctx, background context.Context) error {
	n.plant = plantedFaults(n.o.Faults)
	n.o.Env.FS = n.plant.fs(n.o.Env.FS)
	if err := n.loadSecret(ctx); err != nil {
		return err
	}
	n.proof = newSecretCheck()
	n.group.Go(func() { n.watchSecret(background) })
	if err := n.openDirectory(); err != nil {
		return err
	}
	if err := n.listen(background); err != nil {
		return err
	}
	if err := n.connect(); err != nil {
		return err
	}
	if err := n.comeIn(ctx); err != nil {
		return err
	}
	if err := n.refuseTwin(ctx); err != nil {
		return err
	}
	n.build(background)
	n.quorum.Start()
	n.group.Go(func() { n.files.run(background, n) })
	if n.waitsForOthers() { // the quorum cannot elect before its members hear each other
		if err := n.openEarly(ctx); err != nil {
			return err
		}
	}
	epoch, err := n.register(ctx, background)
	if migration.IsNeeded(n.quorum.Image()) && !errors.Is(err, quorum.ErrOlderCopy) {
		n.keepCleanShutdown()
	}
	if refusal, ok := errors.AsType[*migration.RefusedError](err); ok {
		return fmt.Errorf("data directory %s: %w", n.o.DataDir, refusal)
	}
	if err != nil {
		return err
	}
	n.life.AwaitClusterTime(ctx)
	n.broker.Start(ctx, n.quorum.Image())
	n.sayOpenFiles()
	n.dir.Settle()
	n.coord.Start()
	n.transactions.Start()
	n.schemas.registrar.Start()
	n.group.Go(func() { n.broker.Run(background) })
	n.group.Go(func() { n.cleaner.Run(background) })
	n.group.Go(func() { n.runs.run(background) })
	return n.openDoors(ctx, background, epoch)
}

func (n *Node) openDirectory() (err error) {
	c := n.o.Config
	cluster, err := c.FoundingID()
	if err != nil {
		return err
	}
	n.releaseReserveIfFull()
	n.time = walltime.New(n.o.Env.Clock, n.o.Log, true)
	n.dir, err = datadir.Open(datadir.Options{Env: n.o.Env, Dir: n.o.DataDir, NodeID: c.NodeID, ClusterID: cluster,
		Undecided: len(c.Bootstrap) > 0, OlderCopy: n.olderCopy, Stamp: n.time.Stamp, Log: n.o.Log,
		JournalBytes: datadir.JournalBytesFor(n.o.Memory), SyncAllAbove: n.o.SyncAllAbove})
	if err != nil {
		return err
	}
	if n.dir.Identity().Starts > 1 && n.dir.PreviousEpoch() == datadir.NoBrokerEpoch {
		n.o.Log.Warn("the previous run of this broker has not recorded a clean shutdown")
	}
	n.runs, err = n.openRunRecorder()
	return err
}

// listen binds every listener before anything long happens, so that a port in
// use is told at once. Nobody is accepted before there is somebody to answer.
func (n *Node) listen(background context.Context) error {
	for _, l := range n.o.Config.Listeners {
		nl, err := n.o.Env.Net.Listen(l.Bind.String())
		if err != nil {
			return fmt.Errorf("listen on %s: %w", l, err)
		}
		door := server.Listener{Name: l.Name, Listener: nl, Login: l.Login()}
		if err := n.enableTLS(background, &door, l); err != nil {
			return errors.Join(err, nl.Close())
		}
		n.doors = append(n.doors, door)
		n.bound = append(n.bound, Bound{Name: l.Name, Address: nl.Addr().String(), Advertised: advertise(l, nl.Addr())})
		if second, ok := n.o.Config.Container.SecondAddresses[l.Name]; ok {
			if door.Listener, err = n.o.Env.Net.Listen(second.String()); err != nil { // a proxy may have it
				n.o.Log.Warn("the advertised port is not opened", "listener", l.Name, "error", err)
				continue
			}
			n.doors = append(n.doors, door)
		}
	}
	for _, l := range n.o.Config.Container.BrokersOnly {
		nl, err := n.o.Env.Net.Listen(l.Bind.String())
		if err != nil {
			return fmt.Errorf("listen on %s: %w", l, err)
		}
		n.doors = append(n.doors, server.Listener{Name: l.Name, Listener: nl, Login: true}) // and it has no mechanism
	}
	if err := n.enableTLS(background, &n.adminDoor, config.Listener{Name: config.AdminListener, TLS: n.o.Config.AdminTLS}); err != nil {
		return err
	}
	if err := n.listenSchemas(background); err != nil {
		return err
	}
	if err := n.openKeytabs(background); err != nil {
		return err
	}
	if n.o.Reloads != nil {
		n.group.Go(func() { n.forwardReloads(background) })
	}
	return nil
}

// advertise fills in the port when the listener was told to take any.
func advertise(l config.Listener, bound net.Addr) config.Endpoint {
	e := l.Advertised
	if e.Port == 0 {
		if got, err := config.ParseEndpoint(bound.String()); err == nil {
			e.Port = got.Port
		}
	}
	return e
}

// comeIn founds a cluster or joins one, where the directory belongs to none, and
// opens the metadata.
func (n *Node) comeIn(ctx context.Context) error {
	id := n.dir.Identity()
	o := quorum.Options{Env: n.o.Env, Dir: n.o.DataDir, Self: id.NodeID, ClusterID: id.ClusterID, DirectoryID: id.DirectoryID,
		Level: n.o.Level, Founded: id.Founded, Replaces: id.Replaces, Starts: id.Starts, Config: n.o.Config, Log: n.o.Log, Led: n.led,
		CheckDir: n.dir.CheckPath, Rounds: func() uint64 { return n.dir.Usage().Next - 1 }}
	if len(n.o.Config.Bootstrap) == 0 && !id.Replaces.IsZero() {
		return fmt.Errorf("data directory %s was an older copy of itself and rejoins as a new member: %s", n.o.DataDir, sayBootstrap)
	}
	if len(n.o.Config.Bootstrap) > 0 && !id.Founded && !n.hasMetadata() {
		if err := n.openEarly(ctx); err != nil { // the others ask
			return err
		}
		outcome, err := n.founder.Run(ctx, func(reason string) { n.waits.Store(&reason) })
		if err != nil {
			return fmt.Errorf("join a cluster: %w", err)
		}
		n.waits.Store(nil)
		o.ClusterID, o.Join, o.Level = outcome.ClusterID, outcome.Voters == nil, outcome.Level
		for _, v := range outcome.Voters {
			o.Voters = append(o.Voters, quorum.Voter{Node: v.Broker, Directory: v.Directory})
		}
		for _, v := range outcome.Founders {
			o.Founders = append(o.Founders, quorum.Voter{Node: v.Broker, Directory: v.Directory})
		}
	}
	if len(n.o.Config.Bootstrap) > 0 && id.Founded {
		n.open() // the others may be asking as well; clients are sent away
		if err := n.founder.Know(ctx); err != nil {
			return fmt.Errorf("data directory %s: %w", n.o.DataDir, err)
		}
		if !n.hasSnapshot() || !id.Replaces.IsZero() {
			if err := n.founder.Meet(ctx); err != nil { // whom to get the first metadata from
				return err
			}
		}
	}
	members := n.peers.Members(func(m quorum.Message, arrived bool) {
		if p := n.present.Load(); p != nil {
			p.quorum.ReportSnapshot(m, arrived)
		}
	})
	o.Transport, o.Forward, o.Puller = members, members, members
	o.ComparesFirst, o.InPlace = true, n.succession().inPlace
	o.Others = func() []kafka.BrokerID { return slices.Sorted(maps.Keys(n.peers.Learned())) }
	o.Sources = o.Others()
	var err error
	if n.quorum, err = quorum.Open(o); err != nil {
		return err
	}
	// Before anything is decided: what is lost from here on is lost, not absent.
	if err := n.dir.MarkFounded(); err != nil {
		return err
	}
	n.founder.Founded(o.ClusterID)
	return nil
}

// hasMetadata reports whether a cluster was founded here by a version that did not
// note it in the identity.
func (n *Node) hasMetadata() bool { return n.dir.Identity().Proposal == "" && n.hasSnapshot() }

func (n *Node) hasSnapshot() bool {
	entries, err := n.o.Env.FS.ReadDir(path.Join(n.o.DataDir, quorum.StateDirectory))
	return err == nil && slices.ContainsFunc(entries, func(e vfs.DirEntry) bool { return strings.HasSuffix(e.Name, quorum.SnapshotSuffix) })
}

// isOneOfSeveral reports whether the metadata can only be had together with others.
func (n *Node) isOneOfSeveral() bool {
	voters := n.quorum.Describe().Voters
	return len(voters) != 1 || voters[0].Node != n.dir.Identity().NodeID
}

// build makes the parts that live on the metadata.
func (n *Node) build(background context.Context) {
	id := n.dir.Identity()
	n.fetcher = fetcher.New(fetcher.Options{Self: id.NodeID, Epoch: n.brokerEpoch, Clock: n.o.Env.Clock, Log: n.o.Log, Flusher: n.dir,
		TakesPushes:    n.o.Config.ReplicaPush,
		Memory:         n.o.Memory,
		DiskFull:       n.dir.Full,
		Fill:           func() groupretention.Fill { return n.broker.Fills.Own() },
		Data:           func(b kafka.BrokerID, session int) fetcher.Client { return n.peers.ForSession(b, session) },
		PartitionBytes: n.o.Config.ReplicaFetch.PartitionBytes,
		Sessions:       func() int { return n.broker.Settings().ReplicaFetch.Sessions },
		Control:        func(b kafka.BrokerID) fetcher.Client { return n.peers.For(b, controlPurpose) }})
	n.pushes = newPushes(n)
	n.cleaner = compactionsvc.New(compactionsvc.Options{Env: n.o.Env, Log: n.o.Log, Disk: n.dir, Faults: n.plant.cleaner(),
		Settings:  func() config.Cleaner { return n.broker.Settings().CleanerIn(n.o.Memory) },
		Confirmer: func() compactionsvc.Confirmer { return n.broker.Confirmer() }, Pause: n.compactionPause})
	n.readers = &groupquery.Querier{Self: id.NodeID, Image: n.quorum.Image, Send: n.send, Clock: n.o.Env.Clock, Log: n.o.Log}
	n.notices = groupgaps.New(groupgaps.Options{Self: id.NodeID, Image: n.quorum.Image, Send: n.send, Clock: n.o.Env.Clock, Log: n.o.Log})
	n.tierReader = newTierReader(n)
	n.broker = broker.New(broker.Options{Self: id.NodeID, Env: n.o.Env, Dir: n.dir, Config: n.o.Config, Log: n.o.Log, Faults: n.plant.partition(),
		Controller: n.quorum, Epoch: n.brokerEpoch, Followers: n.fetcher, Reconciled: n.reconciled, Configured: n.cleaner.Watch,
		Time: n.time, LastRun: n.runs.last, LastPeers: n.runs.peers, Readers: n.readers, Listener: n.notices, Stalled: n.suspectLink,
		Memory:  n.o.Memory,
		Evicted: n.tierReader, Logs: func(ctx context.Context, id kafka.TopicIDPartition) []controller.StartedLog {
			return n.life.StartedLogs(ctx, id)
		}})
	n.coord = groupsvc.New(groupsvc.Options{Broker: n.broker, Image: n.quorum.Image, Clock: n.o.Env.Clock, Rand: n.o.Env.Rand, Log: n.o.Log,
		Faults: n.plant.coord(), Submit: n.quorum.Submit, Accepted: n.accepted.Load, OffsetsGone: n.notices.OffsetsGone, AsksLeaders: true,
		Memory: n.o.Memory})
	n.notices.Groups, n.notices.Partitions = n.coord, n.broker
	n.readers.Groups, n.readers.Partitions = n.coord, n.broker
	n.transactions = newTransactions(n)
	n.dispatcher = newDispatcher(n)
	n.openAuditLog(background)
	n.buildSchemas(background)
	n.mover = newReassigner(n)
	n.mirrors = newMirrors(n)
	n.buildArchive()
	n.signs = newDropStore(n)
	n.probe = newProbe(n)
	// Their parts are there before anything is reconciled.
	n.life = lifecycle.New(lifecycle.Options{Env: n.o.Env, Log: n.o.Log, Quorum: n.quorum, Peers: n.others(), Registration: n.registration(),
		Time: n.time, Disk: n.probe.Reading, TurnAway: n.rejectClients, Yield: n.broker.Yield, Faults: n.plant.lifecycle(),
		StaleDNS: n.staleDNS, VoterGone: n.o.VoterGone,
		Applied: n.broker.Applied, DiskFull: n.dir.Full, Stopped: func() bool { return n.dir.Err() != nil },
		Isolated: n.broker.Isolate, Logs: n.replicaLogs, QuietGroups: n.coord.Quiet, Settings: n.broker.Settings})
	for _, b := range n.quorum.Image().Brokers() {
		n.locate(b)
	}
	n.present.Store(&present{quorum: n.quorum, life: n.life})
	n.states = &stateLog{n: n, wake: make(chan struct{}, 1)}
	n.group.Go(func() { n.states.run(background) })
	n.quorum.Subscribe(func(delta meta.Delta, image *meta.Image) {
		n.locateAll(delta, image)
		n.broker.Changed(delta, image)
		n.coord.Changed(delta, image)
		n.life.Changed(delta, image)
		n.mover.Changed(delta)
		n.schemas.registrar.Changed(image)
		n.runs.metadataChanged(delta)
		n.noteRecentChange(delta)
		if delta.Security() && n.built.Load() {
			n.api.UsersChanged(image)
		}
	})
	n.group.Go(func() { n.watchEnd(background) })
}

// noteRecentChange passes on a change of the metadata, unless it precedes this broker's registration. A start replays
// such entries, which may be of any age.
func (n *Node) noteRecentChange(delta meta.Delta) {
	if epoch := n.life.Epoch(); epoch >= 0 && delta.To().Offset() > kafka.Offset(epoch) {
		n.states.metadataChanged(delta)
		n.dead.Changed(delta, n.o.Env.Clock.Now())
	}
}

func (n *Node) reconciled() {
	n.coord.Reconciled()
	n.transactions.Reconciled()
	n.schemas.registrar.Reconciled()
	n.cleaner.Reconciled()
	n.mirrors.Reconciled()
	n.life.Reconciled()
}

// watchEnd tells when this broker cannot go on.
func (n *Node) watchEnd(ctx context.Context) {
	defer close(n.done)
	select {
	case <-n.quorum.Stopped():
	case <-n.life.Failed():
	case <-ctx.Done():
	}
}

func (n *Node) registration() controller.RegisterBroker {
	id := n.dir.Identity()
	return controller.RegisterBroker{ID: id.NodeID, Incarnation: kafka.NewUUID(n.o.Env.Rand), Starts: id.Starts, Directories: []kafka.DirectoryID{id.DirectoryID},
		Rack: n.o.Config.Rack, PreviousEpoch: n.dir.PreviousEpoch(), CacheKept: n.dir.CacheKept(), Features: n.o.Level,
		Role: n.o.Config.Role, Endpoints: n.endpoints()}
}

// endpoints are the listeners as the metadata has them.
func (n *Node) endpoints() (list []meta.Endpoint) {
	for _, b := range n.bound {
		list = append(list, meta.Endpoint{Listener: b.Name, Host: b.Advertised.Host, Port: int32(b.Advertised.Port)})
	}
	return list
}

// ErrDecommissioned is in the error of a start on a directory that was decommissioned.
var ErrDecommissioned = errors.New("the cluster refuses this data directory")

// register tells the controller that this incarnation is here, and waits until the
// metadata here knows.
func (n *Node) register(ctx, background context.Context) (kafka.BrokerEpoch, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	n.group.Go(func() {
		n.founder.Watch(background, func(e *lifecycle.ForeignClusterError) {
			if e.Founding != 0 { // two lost brokers are a majority of what was
				n.life.Refused(n.refusedBy(e))
			} else {
				n.o.Log.Error("an address in bootstrap belongs to another cluster, and is ignored", "error", e)
			}
			cancel(n.refusedBy(e)) // a start that waits would wait for ever
		})
	})
	if n.waitsForOthers() {
		reason := "no majority of the metadata quorum has answered yet"
		n.waits.Store(&reason)
		defer n.waits.Store(nil)
		n.group.Go(func() { n.sayWaits(ctx) })
	} else {
		defer n.o.Env.Clock.AfterFunc(startLimit, func() { cancel(context.DeadlineExceeded) }).Stop()
	}
	n.group.Go(func() {
		if refusal := n.refuseOldMetadata(ctx); refusal != nil {
			cancel(refusal)
		}
	})
	if err := n.quorum.Compare(ctx, n.peers.Members(nil).Recall); err != nil {
		return 0, fmt.Errorf("compare the data directory with what the voters recall: %w", err)
	}
	if err := n.awaitServingLevel(ctx); err != nil {
		return 0, err
	}
	epoch, err := n.life.Register(ctx)
	if errors.Is(err, kafka.ErrStaleBrokerEpoch) {
		return 0, fmt.Errorf("%w: %w", quorum.ErrOlderCopy, err)
	}
	if refusal, is := errors.AsType[*controller.Error](err); is && refusal.Code == controller.ErrDecommissioned {
		return 0, fmt.Errorf("%w: %w", ErrDecommissioned, err)
	}
	if err != nil {
		return 0, err
	}
	// The others know now where this broker is, and can answer. It is fenced until its
	// first heartbeat, which an older copy must not send.
	for !hasStart(n.quorum.Image(), epoch, n.dir.Identity()) || !n.quorum.IsCompared() {
		if err := n.wait(ctx, lookPause); err != nil {
			return 0, fmt.Errorf("wait for the metadata: %w", err)
		}
	}
	if !n.isOneOfSeveral() {
		return epoch, nil
	}
	return epoch, n.quorum.SaveCommit(ctx)
}

// hasStart reports whether an image has come to this start's registration. One of another history may be as long without it.
func hasStart(image *meta.Image, epoch kafka.BrokerEpoch, own datadir.Identity) bool {
	b := image.Broker(own.NodeID)
	return image.Offset() >= kafka.Offset(epoch) && (b == nil || !b.HasDirectory(own.DirectoryID) || b.Starts >= own.Starts)
}

func (n *Node) wait(ctx context.Context, d time.Duration) error {
	t := n.o.Env.Clock.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C():
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-n.quorum.Stopped():
		return errors.Join(quorum.ErrClosed, n.quorum.Err())
	}
}

func (n *Node) openDoors(ctx, background context.Context, epoch kafka.BrokerEpoch) error {
	id := n.dir.Identity()
	login, err := n.loginOptions(background)
	if err != nil {
		return err
	}
	n.charts = newCharts(n)
	reports := reporter{admin.NewReports(n.reportOptions()), n.peers, n, consoleHost{n}}
	deleted := deletedsvc.New(deletedsvc.Options{Clock: n.o.Env.Clock, Log: n.o.Log, Image: n.quorum.Image, Submit: n.quorum.Submit,
		LastActivity: n.lastActivity})
	n.api = api.New(api.Options{Broker: n.broker, Flusher: n.dir, Coord: n.coord, Quorum: n.quorum, Clock: n.o.Env.Clock, Log: n.o.Log,
		Self: id.NodeID, BrokerEpoch: epoch, Logs: n.life.ReplicaLogs, Forward: n.forward, Operator: n.operator, Login: login,
		Audit: n.auditLog(), Cleaner: n.cleaner, Transactions: n.transactions, Verifier: n.transactions, Readers: n.readers,
		Reporter: reports, Pushes: n.apiPushes(), Refusal: n.drainRefusal, Notices: n.notices, Links: n.mirrors, Archiver: n.archiver,
		DropRefusals: n.dropRefusals, GiveUpRefusal: n.dataLossRefusal, Charts: n.charts, NewEvictedConsumer: n.tierReader.NewConsumer,
		Dispatcher: n.dispatcher, Signs: n.signs, Schemas: n.schemas.service, Memory: n.o.Memory, DeadBrokers: &n.dead,
		Deleted: deleted, LogLevel: n.logLevel, Send: n.send,
		Eraser: &erasuresvc.Service{Self: id.NodeID, Quorum: n.quorum, Broker: n.broker, Dir: n.dir, Cleaner: n.cleaner,
			Archiver: n.archiver, Send: n.send}})
	n.built.Store(true)
	for _, reason := range n.openListeners() {
		n.o.Log.Warn("open listener: " + reason)
	}
	if c := n.bootstrapCheck(n.quorum.Image()); c.Text != "" {
		n.o.Log.Warn(c.Text)
	}
	n.door.Open(n.api)
	others := func() []kafka.BrokerID { return liveOthers(n.quorum.Image(), id.NodeID) }
	n.group.Go(func() { n.proof.run(background, n.o.Env.Clock, others, reports) })
	n.group.Go(func() { n.life.Run(background) })
	n.group.Go(func() { n.mover.Run(background) })
	n.logUnusableLinks()
	n.group.Go(func() { n.mirrors.Run(background) })
	n.group.Go(func() { n.archiver.Run(background) })
	n.group.Go(func() { n.tierReader.Run(background) })
	n.group.Go(func() { n.watchEvictions(background) })
	n.group.Go(func() { n.learnEvictedTimes(background) })
	n.group.Go(func() { n.restorer.Run(background) })
	n.group.Go(func() { n.notices.Run(background) })
	n.group.Go(func() { n.readers.Run(background) })
	n.group.Go(func() { n.dispatcher.Run(background) })
	n.group.Go(func() { n.signs.Run(background) })
	n.group.Go(func() { deleted.Run(background) })
	n.group.Go(func() { n.broadcastQuotaUsage(background) })
	n.group.Go(func() { n.trimMemory(background) })
	n.group.Go(func() { n.charts.Run(background) })
	n.group.Go(func() { n.runDiagnosis(background, reports.own) })
	n.trafficLog.Add(n.traffic())
	n.group.Go(func() { n.sampleTraffic(background) })
	n.awaitAdmission(ctx)
	if err := n.createFirstTopics(ctx); err != nil {
		return err
	}
	n.insync.Store(n.notInSync(n.quorum.Image(), false).check(n.o.Config.InSyncWait, n.o.Config.InSyncWait))
	n.group.Go(func() { n.watchInSync(background) })
	n.open()
	n.openSchemas(background)
	n.ready.Store(true)
	n.group.Go(func() { n.probe.Run(background) })
	return n.openAdmin(ctx)
}

// awaitAdmission waits until the controller counts this broker among the live ones.
func (n *Node) awaitAdmission(ctx context.Context) {
	began := n.o.Env.Clock.Now()
	for {
		if n.isAdmitted(n.quorum.Image()) || n.o.Env.Clock.Since(began) > admitLimit || n.wait(ctx, lookPause) != nil {
			return
		}
	}
}

// openEarly lets other brokers in, and shows how the start goes.
func (n *Node) openEarly(ctx context.Context) error {
	n.open()
	return n.openAdmin(ctx)
}

// open accepts connections. It may be called again.
func (n *Node) open() {
	if n.server != nil {
		return
	}
	n.server = server.New(server.Options{Handler: n.door, Clock: n.o.Env.Clock, Limits: n.limits(), Log: n.o.Log,
		Connections: n.connectionLimits, Admits: n.door.Admits, Appended: n.dir.Appended, Accepted: &n.accepted,
		Members: n.memberCount, ResponseBytes: n.door.ResponseBytes, Latencies: &n.requests})
	for _, l := range n.doors {
		n.server.Serve(l)
	}
}

func (n *Node) limits() server.Limits {
	l, c := server.DefaultLimits(), n.o.Config
	l.FrameBytes = min(c.RequestBytesMax, l.FrameBytes)
	l.BrokerReserve = server.BrokerReserve // also alone: an operator needs it to remove a limit that is too low
	if c.ConnectionIdle > 0 {
		l.Idle = c.ConnectionIdle
	}
	l.ClientMemory = n.budget(l.ClientMemory, memoryShare)
	if c.QueuedRequestBytes > 0 {
		l.ClientMemory = c.QueuedRequestBytes
	}
	l.ResponseMemory = n.budget(l.ResponseMemory, 4)
	l.ReplyMemory = n.budget(l.ReplyMemory, 8)
	l.BrokerMemory = n.budget(l.BrokerMemory, 16)
	return l
}

// connectionLimits are the settings of the moment: they can be changed while the
// broker runs.
func (n *Node) connectionLimits(ip string) (open, perIP int) {
	s := n.o.Config
	if n.built.Load() {
		s = n.broker.Settings()
	}
	open = s.Connections
	if files := config.ConnectionsMax(vfs.OpenFiles(n.o.Env.FS), n.dir.Logs()); files > 0 {
		open = min(open, files)
	}
	return open, s.ConnectionsFrom(ip)
}

func (n *Node) replicaLogs(q *wire.ReplicaLogsRequest) *wire.ReplicaLogsResponse {
	return n.api.ReplicaLogs(q)
}
