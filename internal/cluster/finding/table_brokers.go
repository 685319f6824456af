package finding

// These kinds are in the section "Brokers and listeners".
var (
	BrokerDown = brokers.declare(Kind{Code: "broker-down", Severity: Problem, Alert: "HoldfastBrokerDown",
		Lines:   []string{"broker ... is down: nothing answers there", "it is fenced, and ... answers at its address"},
		Meaning: "The broker is not running.",
		Remedy: "Start it. If its disk is lost, [replace the disk](../guide/disks.md#replace-a-disk-or-a-machine) or [retire the " +
			"broker](../guide/grow.md#retire-a-broker)."})
	RackDown = brokers.declare(Kind{Code: "rack-down", Severity: Problem, Alert: "HoldfastBrokerDown",
		Lines:   []string{"rack ... is down", "the brokers that are down are all in rack"},
		Meaning: "Several brokers of one rack are unavailable, so they probably share a cause.",
		Remedy:  "Check the rack's power and network before you replace a broker."})
	RackMissing = brokers.declare(Kind{Code: "rack-missing", Severity: Warning, Check: "broker rack", IsClusterWide: true,
		Meaning: "A broker has no `broker.rack`, although others have one. It gets few replicas, or none.",
		Remedy:  "Set it, and restart the broker."})
	RackStopsWrites = brokers.declare(Kind{Code: "rack-stops-writes", Severity: Warning, Check: "racks", IsClusterWide: true,
		Meaning: "One rack's failure would stop writes that [a better layout](../guide/zones.md#if-health-warns) would keep going.",
		Remedy:  "Run the printed command: `cluster balance` for replicas, or `cluster controllers --set` for votes."})
	BrokerFenced = brokers.declare(Kind{Code: "broker-fenced", Severity: Problem, Alert: "HoldfastBrokerNotReady",
		Lines:   []string{"broker ... is running, but fenced", "is fenced and has not answered"},
		Meaning: "This is normal during a start. If it lasts, the disk hangs, or the controller is unreachable.",
		Remedy:  "Read `/readyz` and the log, then restart the broker."})
	BrokerUnresponsive = brokers.declare(Kind{Code: "broker-unresponsive", Severity: Problem, Alert: "HoldfastBrokerDown",
		Lines:   []string{"accepts connections but does not answer"},
		Meaning: "The machine or disk hangs, or a balancer hides a dead broker.",
		Remedy:  "If `/readyz` does not answer either, restart the broker."})
	ConnectionLimit = brokers.declare(Kind{Code: "connection-limit", Severity: Problem, Others: []Severity{Warning},
		Check: "connections", Cause: "connection-limit", Alert: "HoldfastManyConnections",
		Meaning: "The broker is at `max.connections`, and needs no restart.",
		Remedy:  "[Find the client](../guide/quotas.md#find-a-client-that-holds-too-many-connections), or raise the limit."})
	ManyConnections = brokers.declare(Kind{Code: "many-connections", Severity: Warning,
		Check: "connections", Alert: "HoldfastManyConnections",
		Meaning: "80 % of `max.connections` or `max.connections.per.ip` is in use.",
		Remedy:  "Run `cluster connections`."})
	ClientRefused = brokers.declare(Kind{Code: "client-refused", Severity: Problem, NoAlert: SeenByClients,
		Lines:   []string{"answers the other brokers, but not this client"},
		Meaning: "The broker refuses this client.",
		Remedy:  "Check `max.connections.per.ip`, the quota `connection_creation_rate`, and any proxy."})
	AddressUnreachable = brokers.declare(Kind{Code: "address-unreachable", Severity: Problem, NoAlert: SeenByClients,
		Lines:   []string{"broker ... tells clients to connect to ..., but nothing answers there"},
		Meaning: "Clients cannot reach the broker.",
		Remedy:  "Correct `advertised.listeners`, and restart the broker."})
	NameUnresolved = brokers.declare(Kind{Code: "name-unresolved", Severity: Problem, NoAlert: SeenByClients,
		Lines: []string{"broker ... tells clients to connect to ..., but the DNS lookup of that name fails here",
			"is fenced, and the DNS lookup"},
		Meaning: "Clients on the command's machine cannot open new connections to the broker.",
		Remedy:  "Repair the DNS. If the name is wrong, correct `advertised.listeners`."})
	AddressTaken = brokers.declare(Kind{Code: "address-taken", Severity: Problem, NoAlert: SeenByClients,
		Lines:   []string{"broker ... tells clients to connect to ..., but ... answers there"},
		Meaning: "Clients reach the wrong server.",
		Remedy:  "Give each broker its own advertised address, or correct the port mapping."})
	BootstrapUnreachable = brokers.declare(Kind{Code: "bootstrap-unreachable", Severity: Problem, NoAlert: SeenByClients,
		Lines:   []string{"although all brokers are up"},
		Meaning: "A bootstrap address leads to no broker.",
		Remedy:  "Restore its listener, or correct the clients' addresses."})
	ListenerMissing = brokers.declare(Kind{Code: "listener-missing", Severity: Problem, NoAlert: SeenByClients,
		Lines:   []string{"does not have the listener that this command uses"},
		Meaning: "Clients of this listener cannot reach the broker.",
		Remedy:  "Add it to `listeners` and restart the broker, or check through another listener."})
	ListenersDiffer = brokers.declare(Kind{Code: "listeners-differ", Severity: Warning, Check: "listeners",
		Meaning: "The broker lacks listeners that others have, so their clients cannot reach its partitions.",
		Remedy:  "Add them, and restart it."})
	NotChecked = brokers.declare(Kind{Code: "not-checked", Severity: Unknown, Others: []Severity{Warning},
		Lines:   []string{"has not reported its state", "has not been described", "has not applied", "belong to different clusters"},
		Meaning: "Something could not be checked.",
		Remedy:  "Try again, then check the addresses that you gave, and the broker's log and network."})
	ForeignBrokers = brokers.declare(Kind{Code: "foreign-brokers", Severity: Warning, Lines: []string{"these brokers are not Holdfast's"},
		NoAlert: SeenByClients,
		Meaning: "Only the partitions were checked.",
		Remedy:  "Use that software's own tools."})
	NotServing = brokers.declare(Kind{Code: "not-serving", Severity: NotReady, Check: "serving", Cause: "not-serving",
		Meaning: "The broker is starting or stopping.",
		Remedy:  "Wait."})
	WaitsToStop = brokers.declare(Kind{Code: "waits-to-stop", Severity: NotReady, Check: "stopping", Cause: "waits-to-stop",
		Meaning: "The broker is [delaying its shutdown](../guide/upgrade.md#stop-a-broker) so that writes do not stop.",
		Remedy:  "Stop no other broker."})
	OpenFiles = brokers.declare(Kind{Code: "open-files", Severity: Problem, Check: "open files", Alert: "HoldfastPartitionsUnopened",
		Meaning: "The limit of open files keeps partitions closed.",
		Remedy:  "Raise the limit, and restart the broker."})
	ClockSkew = brokers.declare(Kind{Code: "clock-skew", Severity: Warning, Check: "clock",
		Meaning: "The broker's clock seems wrong.",
		Remedy:  "Correct the broker's clock. Retention uses [the median of all clocks](retention.md#clocks)."})
	LastRunUnwritable = brokers.declare(Kind{Code: "last-run-unwritable", Severity: Warning, Check: "last run",
		Meaning: "`holdfast.last-run` or `holdfast.peers` cannot be written.",
		Remedy:  "Check the files' owner and the kernel log."})
)

// These kinds are in the section "Controllers and the cluster".
var (
	ControllerDown = controllers.declare(Kind{Code: "controller-down", Severity: Problem, Lines: []string{"controller ... is down"},
		Alert:   "HoldfastBrokerDown",
		Meaning: "A voter is missing.",
		Remedy:  "Start it, or run `cluster unregister`. After five minutes, another broker takes its vote."})
	NotStoppable = controllers.declare(Kind{Code: "not-stoppable", Severity: Problem,
		Lines:   []string{"may not be stopped yet", "has not handed over its vote yet"},
		Meaning: "Stopping a broker now could stop writes.",
		Remedy:  "Stop no broker until the quorum has caught up. `cluster controllers` shows who is behind."})
	NoController = controllers.declare(Kind{Code: "no-controller", Severity: Problem, Lines: []string{"no controller is known"},
		Alert:   "HoldfastNoController",
		Meaning: "Topics and leaders cannot change.",
		Remedy:  "Start a majority of the controllers, or [recover the cluster](../guide/recover.md#recover-from-a-lost-majority)."})
	NotAdmitted = controllers.declare(Kind{Code: "not-admitted", Severity: NotReady, Check: "admitted", Cause: "not-admitted",
		Meaning: "The broker cannot reach the controller.",
		Remedy:  "Check the network."})
	VoteStranded = controllers.declare(Kind{Code: "vote-stranded", Severity: Warning,
		Lines:   []string{"controller ... was removed, but keeps its vote"},
		Meaning: "No member can take over the vote.",
		Remedy:  "Start another broker. Until then, stopping a controller stops writes and commits."})
	MetadataForked = controllers.declare(Kind{Code: "metadata-forked", Severity: Problem, Check: "metadata",
		Meaning: "The only controller was restored from a backup.",
		Remedy:  "[Recover from the broker with newer metadata](../guide/snapshots.md#the-only-controller-or-most-controllers)."})
	FounderMissing = controllers.declare(Kind{Code: "founder-missing", Severity: Problem, Check: "founding",
		Meaning: "A new cluster waits for a broker.",
		Remedy:  "Start it, or run `cluster unregister`."})
	NoBootstrap = controllers.declare(Kind{Code: "no-bootstrap", Severity: Warning, Check: "bootstrap",
		Meaning: "Brokers that started without `bootstrap` have formed separate clusters.",
		Remedy:  "Copy out the records that you need, and [start one new cluster](../guide/install.md#start-a-new-cluster)."})
	BootstrapOnlySelf = controllers.declare(Kind{Code: "bootstrap-only-self", Severity: Warning, Check: "bootstrap",
		Meaning: "A broker's `bootstrap` names no other member, so the broker could not rejoin with an empty disk.",
		Remedy:  "Add the other brokers to its `bootstrap`, and [restart it](../guide/upgrade.md#restart-brokers)."})
)

// These kinds are in the section "The network between brokers".
var (
	BrokenLink = network.declare(Kind{Code: "broken-link", Severity: Problem, Others: []Severity{CanStop, Stopped},
		Alert:   "HoldfastLinkBroken",
		Lines:   []string{"the link between ... is broken"},
		Meaning: "Two brokers cannot reach each other.",
		Remedy:  "[Repair the link](../guide/disks.md#repair-a-broken-link), and stop no other broker."})
	StaleDNS = network.declare(Kind{Code: "stale-dns", Severity: Problem, Alert: "HoldfastBrokerNotReady",
		Lines:   []string{"has recently connected to ..., which cannot connect to it"},
		Meaning: "It has a new address.",
		Remedy:  "[Wait for the DNS](../guide/disks.md#a-broker-has-a-new-address)."})
	NameDenied = network.declare(Kind{Code: "name-denied", Severity: Warning, Check: "dns",
		Meaning: "The broker's DNS no longer knows other brokers, so it uses [their last addresses](health.md#a-slow-or-failing-dns).",
		Remedy:  "Repair the DNS before you restart a broker."})
	CutOff = network.declare(Kind{Code: "cut-off", Severity: NotReady, Check: "links", Cause: "cut-off",
		Meaning: "Most brokers cannot reach this one.",
		Remedy:  "Check its firewall and MTU."})
	HoldsWeakAcks = network.declare(Kind{Code: "holds-weak-acks", Severity: Problem,
		Check: "leaders", Cause: "holds-weak-acks",
		Meaning: "A leader is cut off from its followers.",
		Remedy: "Repair the network, or [force a new leader, which loses " +
			"records](../guide/disks.md#when-an-isolated-leader-is-not-replaced)."})
)

// These kinds are in the section "Settings".
var (
	InvalidSetting = settings.declare(Kind{Code: "invalid-setting", Severity: Problem, Check: "invalid setting",
		Meaning: "Nothing is deleted in the topic.",
		Remedy:  "Correct or remove the setting."})
	ContradictingSettings = settings.declare(Kind{Code: "contradicting-settings", Severity: Warning, Check: "contradicting settings",
		Meaning: "The minimum compaction lag exceeds the maximum, so the minimum is used as the maximum too.",
		Remedy:  "Change one."})
	DefaultsDiffer = settings.declare(Kind{Code: "defaults-differ", Severity: Warning, Check: "defaults", IsClusterWide: true,
		Meaning: "The brokers' files have different topic defaults. The line shows [which value " +
			"counts](../guide/retention.md#which-value-counts).",
		Remedy: "Make them equal."})
	UnsafeSetting = settings.declare(Kind{Code: "unsafe-setting", Severity: Warning, Check: "unsafe setting",
		Meaning: "The setting weakens a guarantee, as the line explains.",
		Remedy:  "Remove it unless you accept that."})
)

// These kinds are in the section "Security".
var (
	TokenKeys = security.declare(Kind{Code: "token-keys", Severity: Warning, Others: []Severity{NotReady}, Check: "token keys",
		Meaning: "`sasl.oauthbearer.jwks.endpoint.url` cannot be fetched.",
		Remedy:  "Restart no broker, because one without keys is not ready."})
	BrokerSecret = security.declare(Kind{Code: "broker-secret", Severity: Problem, Others: []Severity{Warning}, Check: "secret",
		Meaning: "The secret is unreadable, or another broker refuses it.",
		Remedy: "[Correct the broker secret](../guide/security.md#rotate-the-broker-secret) on the named brokers before you restart " +
			"any."})
	CertificateExpires = security.declare(Kind{Code: "certificate-expires", Severity: Warning, Others: []Severity{Problem},
		Check: "certificate", Alert: "HoldfastCertificateExpires",
		Meaning: "A certificate expires soon. An expired one is a problem, unless it is one of several client CAs.",
		Remedy: "[Replace it](security.md#certificate-expiry). The broker loads the file within seconds, or logs why it keeps the " +
			"old one."})
	OpenListener = security.declare(Kind{Code: "open-listener", Severity: Warning, Check: "open listener",
		Meaning: "Anybody on the network can read and change everything.",
		Remedy:  "[Close the listener](../guide/security.md#secure-a-running-cluster)."})
	IneffectiveACLs = security.declare(Kind{Code: "ineffective-acls", Severity: Warning, Check: "access rules", IsClusterWide: true,
		Meaning: "Some ACLs have no effect.",
		Remedy: "[Enforce ACLs](../guide/acls.md), or replace those that match nothing. [ACLs for " +
			"groups](../guide/acls.md#acls-for-groups-of-users) need a finalised upgrade and " +
			"`sasl.oauthbearer.groups.claim.name`."})
	IncompleteUserGroups = security.declare(Kind{Code: "incomplete-user-groups", Severity: Warning,
		Check: "user groups", NamesClients: true,
		Meaning: "In the last five minutes, a DENY for a group has refused users because their tokens have no complete list of groups.",
		Remedy:  "[Have the provider send the list, or make the claim optional](../guide/acls.md#acls-for-groups-of-users)."})
	AccessSettingsDiffer = security.declare(Kind{Code: "access-settings-differ", Severity: Warning,
		Lines:   []string{"access settings: ..."},
		Meaning: "A client's permissions depend on the broker.",
		Remedy: "Make `authorizer.class.name`, `super.users` and `allow.everyone.if.no.acl.found` equal in all brokers' files, and " +
			"restart those that you change."})
	AuditLogUnwritable = security.declare(Kind{Code: "audit-log-unwritable", Severity: Warning,
		Check: "audit log", Alert: "HoldfastAuditEventsLost",
		Meaning: "The file cannot be written. The broker keeps working.",
		Remedy:  "Check the disk of `audit.log.file`."})
)

// These kinds are in the section "Upgrades".
var (
	UpgradeUnfinished = upgrades.declare(Kind{Code: "upgrade-unfinished", Severity: Warning, NoAlert: Planned,
		Lines:   []string{"feature level ... waits to be finalised", "an upgrade is not finished"},
		Meaning: "New features are not enabled yet.",
		Remedy:  "[Finish the upgrade](../guide/upgrade.md#upgrade-to-a-new-version), or roll back."})
	Unclassified = upgrades.declare(Kind{Code: "unclassified", Severity: Warning, Others: []Severity{Problem, NotReady},
		Meaning: "An older broker has sent a line whose code cannot be derived.",
		Remedy:  "Follow the line's advice."})
)
