// Package cluster has the commands about a cluster as a whole: holdfast cluster, upgrade-check, loss and api.
//
// # File map
//
//	commands.go             the commands that this package adds
//	upgrade_shrinks.go      the topics that an upgrade begins to compact
//	api.go                  api
//	cluster.go              cluster info
//	cluster_config.go       cluster config
//	cluster_outranked.go    cluster config set: changes that have no effect
//	cluster_in_force.go     which value of a policy setting counts, and where it comes from
//	cluster_defaults.go     the defaults of all brokers: where they differ, and what an upgrade stores
//	cluster_loss.go         what a change of a default deletes
//	cluster_history.go      what a shorter history of the archive deletes
//	security_mode.go        cluster config set: the question before access is opened
//	cluster_controllers.go  cluster controllers
//	cluster_balance.go      cluster balance
//	cluster_drain.go        cluster drain
//	cluster_demote.go  cluster demote and promote
//	cluster_decommission.go cluster decommission
//	leavers.go              what a decommission still waits for
//	decommission_older.go   cluster decommission below the feature level of moves
//	departure.go            where the replicas and votes of leaving brokers go
//	order.go                what balance, drain and decommission share: flags, the plan, the request
//	cluster_moves.go        cluster moves
//	moves_text.go           plans and progress in words
//	cluster_health.go       cluster health
//	can_stop.go             cluster can-stop
//	waiting.go              --wait, also for brokers that are starting
//	cluster_upgrade.go      cluster upgrade
//	console_link.go        console
//	upgrade_check.go        upgrade-check
//	feature_levels.go       the feature levels that brokers know, and the one in force
//	cluster_recover.go      cluster recover
//	recover_transactions.go the transactions in its plan
//	loss.go                 loss list and loss accept: the loss ledger
package cluster
