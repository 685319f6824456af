// Package subjects is the state of the schema registry, and the rules for changing it. It parses no schema: sums stand for them.
//
// A State is immutable, so readers need no lock. A Change turns one into the next, and has the records that say so.
//
// # Invariants
//
//  1. An id or a GUID never gets another sum. Erasing a schema keeps both.
//  2. A subject and version that some id refers to never gets another sum, and can be fetched even after its permanent deletion.
//  3. A new version is taken only if it was compared with exactly the versions, and under the settings, that hold now.
//  4. The records of all changes, compacted or not, replay to the same state.
package subjects
