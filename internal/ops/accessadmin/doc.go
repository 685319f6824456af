// Package accessadmin reads a cluster's ACLs and quotas, and reports which requests would be denied if ACLs were
// enforced. The CLI's ACL and quota commands and the console's user pages call it. It changes nothing in the
// cluster.
package accessadmin
