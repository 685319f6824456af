// Package recordpages provides the web console's pages for records: searching a topic, tailing it live, viewing one
// record, producing a record or a copy of one, and downloading search results. Package scan reads the records. Package
// pages adds these pages to the console.
//
// # Invariants
//
//   - The URL of a page fully determines what the page shows, so URLs can be shared.
//   - A search reports that there are no more matches only if every partition was read to its end, and every record
//     with a schema id that might match was decoded.
//   - Record bytes reach a browser only as escaped text, or as a download that the browser does not interpret.
//   - A download of search results has every match in full, or says in its name and its last line that it does not.
//   - The size of a page is bounded, however large its records are and however deeply their JSON is nested.
package recordpages
