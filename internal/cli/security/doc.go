// Package security is holdfast acl, user and quota: who may log in, do what, and use how much.
//
// # File map
//
//	commands.go       the commands that this package adds
//	acl.go            acl list; how rules are named and shown
//	acl_change.go     acl create, delete
//	acl_grant.go      acl grant, revoke
//	acl_lines.go      the rules as values, for the console
//	acl_report.go     who access rules would refuse, and how to let them in
//	quota.go          how much clients may use
//	user.go           user create, list, alter, delete
//	user_password.go  where a password comes from
package security
