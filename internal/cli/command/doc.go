// Package command is what every command is made of: the program and its streams, exit statuses,
// errors with cause and fix, and output as text, JSON or YAML. It knows nothing of a cluster.
//
// # File map
//
//	program.go     Program, App, and the helpers that make a cobra command
//	streams.go     terminal, environment, signals
//	exit.go        exit statuses, errors with cause and fix
//	usage.go       what a wrong flag or format is answered
//	spelling.go    second names of flags
//	elsewhere.go   commands that were looked for in the wrong place
//	output.go      -O, tables, confirmation
//	visible.go     names stay text in a terminal
//	json.go        JSON, an item of a list at a time
//	yaml.go        the same as YAML
//	document.go    YAML and JSON files that people write
//	pattern.go     names with * and ?
//	rate.go        the throttle of a link or a restore
//	text_input.go  byte order marks, UTF-16, CR LF
//	start.go       what a broker is started with
//	input.go       files and stdin, read with a bound
//	load_topic.go  the flags by which verify and bench choose their topic
//	values.go      numbers, lists and bytes as text
package command
