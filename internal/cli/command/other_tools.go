package command

import "github.com/spf13/cobra"

const topicArgument = "the topic without a flag"

// otherToolsFlags holds, by command, what to write for the flags of kcat, rpk and Kafka's tools that do not exist here.
var otherToolsFlags = map[string]map[string]string{
	"consume": {
		"from-beginning": "--offset start (the default)", "max-messages": "--num", "topic": topicArgument, "include": "--regex",
		"isolation-level": "--read-committed",
		"t":               topicArgument, "c": "-n", "e": "-o :end", "G": "--group", "J": "-f jsonl", "K": `-f '%k:%v\n'`, "D": "-f '%v;'",
		"s": "--decode", "Z": "-f jsonl, which shows nulls",
		"pretty-print": "-f json or -f jsonl", "use-schema-registry": "--decode",
	},
	"produce": {
		"topic": topicArgument, "compression-codec": "--compression",
		"t": topicArgument, "K": `-f '%k:%v\n'`, "D": "-f '%v;'", "l": "< FILE", "T": `--ack-format '%v\n'`,
		"o": "--ack-format", "output-format": "--ack-format", "delivery-timeout": "--give-up-after, which limits the whole run",
		"schema-key-id": "--key-schema-id", "proto-msg-type": "--message", "proto-key-msg-type": "--key-message",
	},
	"create": {"topic": topicArgument},
	"seek":   {"to-file": "--from-file, with commas between the columns", "topics": "--topic", "allow-new-topics": "--topic alone"},
}

// flagOfOtherTool returns what to write instead of another tool's flag, or "" if that is not known.
func flagOfOtherTool(cmd *cobra.Command, name string) string {
	return otherToolsFlags[cmd.Name()][name]
}
