// Package security implements `holdfast acl`, `user` and `quota`, which manage ACLs, SCRAM users and client quotas.
// Package cli adds them to the root command, and package serve uses it to set up `dev --secure`.
//
// # File map
//
//	commands.go        the commands that this package adds
//	acl.go             acl list; the resource flags, and how ACLs are printed
//	acl_change.go      acl create and delete
//	acl_grant.go       acl grant and revoke
//	acl_report.go      acl report: which clients the ACLs would deny, and how to allow them
//	apply.go           user apply: flags, the order of its steps, output
//	apply_desired.go   user apply: the desired state, and helpers that read its fields
//	apply_file.go      user apply: Holdfast's own file format
//	apply_strimzi.go   user apply: Strimzi's KafkaUser resources
//	apply_password.go  user apply: passwords in files, environment variables and Secrets
//	apply_plan.go      user apply: the differences, and the order in which they are applied
//	apply_drift.go     user apply: what the cluster has and the files lack; --check
//	apply_cluster.go   user apply: the requests to the cluster
//	quota.go           quota list, set and delete
//	user.go            user create, list, alter and delete
//	user_logins.go     user list and delete: connections, the last login and failed logins
//	user_export.go     user export
//	user_usage.go      user usage
//	user_password.go   reading, prompting for and generating passwords
package security
