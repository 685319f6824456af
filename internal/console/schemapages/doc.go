// Package schemapages provides the web console's pages for the cluster's schema registry: subjects, versions, and
// diffs between versions. The pages query the registry with the user's permissions and change nothing. Package
// pages adds them to the console.
package schemapages
