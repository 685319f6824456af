// Package schemapages is the console's pages of the cluster's schema registry: subjects, versions and their differences. They
// ask with the user's rights, and change nothing.
package schemapages
