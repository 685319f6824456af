// Package rights reads the ACLs and quotas of a cluster, and what enforcing the ACLs would refuse.
package rights
