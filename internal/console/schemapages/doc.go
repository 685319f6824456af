// Package schemapages provides the web console's pages for the cluster's schema registry: subjects, versions, diffs
// between versions, and the dialogs that register a schema and set a compatibility level. The pages use the registry
// with the user's permissions. Package pages adds them to the console.
package schemapages
