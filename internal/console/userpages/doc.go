// Package userpages provides the web console's pages for users, ACLs and quotas. The pages only read, with the
// permissions of the logged-in user, and show the commands that make changes. Package pages adds them to the
// console.
package userpages
