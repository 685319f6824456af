// Package userpages is the console's pages of users, access rules and quotas. They only read, with the rights of
// whoever looks, and name the commands that change something.
package userpages
