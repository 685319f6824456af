// Package userpages provides the web console's pages for users, ACLs and quotas, and the dialogs that change them. The
// pages act with the permissions of the logged-in user. Package pages adds them to the console.
package userpages
