// Package resume decides where a group resumes when its offsets are copied to another log. The package is pure.
//
// The origin is where the offset comes from: a source cluster, a deleted mirror, a restore point, or this cluster in a
// failback. The destination is the log that the group will read. If in doubt, the group reads records again.
package resume
