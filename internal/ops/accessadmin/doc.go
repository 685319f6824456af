// Package accessadmin reads and changes a cluster's users, ACLs and quotas, and reports which requests would be denied
// if ACLs were enforced. The CLI's user, ACL and quota commands and the console's user pages call it.
package accessadmin
