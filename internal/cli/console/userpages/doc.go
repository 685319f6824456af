// Package userpages is the console's pages of users, access rules and quotas. They only read, with the rights of
// whoever looks, and name the commands that change something.
//
// # File map
//
//	pages.go  the routes, and what the pages share
//	users.go  who has a password or a rule; the quotas
//	rules.go  the rules, and who they would refuse
package userpages
