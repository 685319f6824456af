// Package schemainfo asks the cluster's schema registry what commands and pages show: subjects, versions, and the ids in a topic
// that do not resolve.
//
// # Invariants
//
//  1. An id is called missing only if the registry has said so. What could not be read or asked is named as unknown.
//  2. A version whose schema was lost is listed, and does not hide the others.
package schemainfo
