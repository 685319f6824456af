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
//   - A key, value or header that the user has not edited is copied from the log, and never from the form.
//
// # File map
//
//	pages.go         the routes
//	search.go        the search form
//	list.go          the list of records, and the rounds of a search
//	tail.go          the live tail
//	export.go        downloading search results
//	row.go           one entry of the list
//	record.go        the page of one record, and its downloads
//	part.go          showing keys, values and headers alike
//	content.go       formatting bytes as JSON, text or hex
//	json_string.go   resolving the escapes of JSON strings
//	number.go        reading bytes as a number
//	decoded.go       decoding with schemas
//	write.go         the form that writes a record
//	write_schema.go  encoding with a topic's schemas
//	write_again.go   the dialog that writes a copy
//	copy_target.go   the partition of a copy, and of the other records with its key
//	edit.go          the dialog that edits a copy first
//	edit_field.go    converting between bytes and the fields of that dialog
package recordpages
