// Package cluster implements the commands that concern a cluster as a whole: `holdfast cluster`, `upgrade-check`,
// `console`, `loss` and `api`. Package cli adds them to the root command.
//
// # File map
//
//	commands.go              the commands that this package adds
//	api.go                   api
//	cluster.go               cluster info
//	cluster_config.go        cluster config
//	config_overridden.go     cluster config set: warnings about changes that have no effect
//	config_effective.go      the effective value of a policy setting, and its source
//	config_data_loss.go      cluster config set: the records that a changed default deletes
//	config_history.go        cluster config set: the restore points that a shorter archive history deletes
//	security_mode.go         cluster config: the security.mode in force, and confirmation before it is lowered
//	cluster_controllers.go   cluster controllers
//	cluster_balance.go       cluster balance
//	cluster_drain.go         cluster drain
//	cluster_demote.go        cluster demote and promote
//	cluster_log_level.go     cluster log-level
//	cluster_decommission.go  cluster decommission
//	decommission_view.go     what a decommission still waits for
//	decommission_plan.go     which brokers take over the votes of leaving brokers
//	operation.go             shared by balance, drain and decommission: flags, the plan, the request
//	cluster_moves.go         cluster moves
//	moves_text.go            reassignment plans and progress as text
//	moves_load_text.go       traffic, hot partitions and continuous balancing as text
//	cluster_health.go        cluster health
//	cluster_connections.go   cluster connections
//	can_stop.go              cluster can-stop
//	waiting.go               --wait, including the wait for brokers that are starting
//	cluster_upgrade.go       cluster upgrade
//	upgrade_check.go         upgrade-check
//	feature_levels.go        the feature levels that brokers support, and the finalised level
//	console_link.go          console
//	cluster_recover.go       cluster recover
//	recover_transactions.go  the transactions in the plan of cluster recover
//	loss.go                  loss list and loss accept: the loss ledger
package cluster
