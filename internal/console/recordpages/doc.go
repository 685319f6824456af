// Package recordpages is the console's pages of records: the search through a topic, its live tail, one record, and
// the form that writes one. Package scan does the reading.
//
// # Invariants
//
//  1. The address of a page says all that it shows, so that it can be shared.
//  2. A search says that nothing more matches only if every partition was read to its end, and every
//     record with a schema id that might match was decoded.
//  3. The bytes of a record reach a browser as escaped text, or as a download that it does not interpret.
//  4. The size of a page does not depend on how large its records are, or how deeply their JSON is nested.
package recordpages
