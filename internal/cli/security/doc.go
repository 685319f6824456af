// Package security is holdfast acl, user and quota: who may log in, do what, and use how much.
//
// # File map
//
//	commands.go       the commands that this package adds
//	acl.go            acl list; how rules are named and shown
//	acl_change.go     acl create, delete
//	acl_grant.go      acl grant, revoke
//	acl_report.go     who access rules would refuse, and how to let them in
//	apply.go          user apply: flags, the order of its steps, output
//	apply_wanted.go   user apply: what files want, and how their fields are read
//	apply_file.go     user apply: the fields of its own format
//	apply_strimzi.go  user apply: KafkaUser resources
//	apply_password.go user apply: passwords in files, variables and Secrets
//	apply_plan.go     user apply: what differs, and in which order it is changed
//	apply_cluster.go  user apply: the requests
//	quota.go          how much clients may use
//	user.go           user create, list, alter, delete
//	user_password.go  where a password comes from
package security
