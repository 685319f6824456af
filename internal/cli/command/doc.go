// Package command holds the building blocks of every CLI command: the program and its streams, exit statuses,
// errors with a cause and a fix, and output as text, JSON or YAML. The other packages below cli build on it. It
// never talks to a cluster.
//
// # File map
//
//	program.go          Program, App, and helpers that build cobra commands
//	streams.go          terminal, environment and signals
//	exit.go             exit statuses, and errors with a cause and a fix
//	usage.go            error messages for a wrong flag
//	flag_aliases.go     alternative names of flags
//	flag_units.go       durations and sizes in the values of flags
//	other_tools.go      hints for the flags of kcat, rpk and Kafka's tools
//	record_format.go    the format verbs of kcat and rpk
//	help.go             the layout of --help, with the examples first
//	unknown_command.go  suggestions for a command that does not exist
//	output.go           -O, tables and confirmation
//	visible.go          escaping of terminal control characters in output
//	editing.go          a writer that edits the text that passes through it
//	json.go             JSON output, one list item at a time
//	yaml.go             YAML output, one list item at a time
//	document.go         parsing of hand-written YAML and JSON files
//	pattern.go          glob patterns for topic and group names
//	topic_arguments.go  settings and patterns in the place of a topic's name
//	rate.go             the throttle of a mirror link or a restore
//	setting_value.go    durations and sizes in the values of settings
//	text_input.go       byte order marks, UTF-16 and CR LF in input
//	start.go            the parameters with which a broker is started
//	input.go            reading files and stdin with a size limit
//	load_topic.go       the flags with which verify and bench choose their topic
//	values.go           numbers, lists and bytes as text
package command
