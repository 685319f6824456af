// Package schemastore holds the state of the schema registry and the rules for changing that state. Package
// schemastoresvc runs it on a broker. The package never parses a schema, and identifies each schema by its checksum
// (schema.Sum).
//
// A State is immutable, so readers need no lock. A Change turns one state into the next, and collects the records
// that describe the difference.
//
// # Invariants
//
//  1. A schema id or a GUID never gets a different checksum. Erasing a schema keeps both the id and the GUID
//     reserved.
//  2. A subject version that another schema references never gets a different checksum, and can be fetched even
//     after its permanent deletion.
//  3. A new version is accepted only if its compatibility was checked against exactly the current versions, under
//     the current settings.
//  4. Replaying the records of all changes gives the same state, whether or not the log was compacted.
//  5. A schema's id does not depend on its subject's history. So inherited metadata is stored with the version.
package schemastore
