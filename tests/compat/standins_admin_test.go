//go:build rig

package compat_test

const (
	offsetsTool = "kafka-get-offsets $B "
	groupsLine  = "kafka-consumer-groups $B "
	resetTool   = groupsLine + "--reset-offsets "
	configsTool = "kafka-configs $B "
)

var groupStandIns = []standIn{
	{line: topicsTool + "--create --topic t", prepares: true},
	{line: topicsTool + "--create --topic wide --partitions 11", prepares: true},
	{line: producerTool + "--topic t", stdin: "1\n2\n3\n4\n5\n", prepares: true},
	{line: consumerTool + "--topic t --group g --from-beginning --max-messages 2", prepares: true},
	{line: consumerTool + "--topic t --group classic-and-static --from-beginning --command-property group.instance.id=i", stays: true},
	{line: consumerTool + "--topic t --group newer --from-beginning --command-property group.protocol=consumer", stays: true},

	{line: offsetsTool + "--exclude-internal-topics"},
	{line: offsetsTool + "--topic-partitions t,w.*:2-4,wide:9- --time earliest"},
	{line: offsetsTool + "--topic t,wide --partitions 0,1 --time 1"},
	{line: offsetsTool + "--topic nosuch"},

	{line: groupsLine + "--list", unordered: true},
	{line: groupsLine + "--list --type --state stable", unordered: true},
	{line: groupsLine + "--describe --all-groups"},
	{line: groupsLine + "--describe --all-groups --members"},
	{line: groupsLine + "--describe --all-groups --state"},
	{line: groupsLine + "--describe --group nosuch"},
	{line: groupsLine + "--describe"},
	{line: resetTool + "--group g --topic t --topic wide:1,2 --to-earliest", unordered: true},
	{line: resetTool + "--group g --all-topics --shift-by 1 --execute", changes: true},
	{line: resetTool + "--all-groups --all-topics --to-current --dry-run", unordered: true},
	{line: resetTool + "--group g --topic t --topic wide:0 --by-duration P1DT1H --dry-run", unordered: true},
	{line: resetTool + "--group g --topic t --to-datetime 2100-01-01T00:00:00.000 --dry-run"},
	{line: resetTool + "--group fresh --topic t --shift-by 1 --execute"},
	{line: resetTool + "--group fresh --topic t --to-offset 99 --execute", changes: true},
	{line: groupsLine + "--delete-offsets --group g --topic t", changes: true},
	{line: groupsLine + "--delete --group fresh --group newer --group nosuch", changes: true, unordered: true},
	{line: groupsLine + "--delete --group g", changes: true},
}

var configStandIns = []standIn{
	{line: topicsTool + "--create --topic t --config segment.ms=999999", prepares: true},
	{line: configsTool + "--alter --entity-type topics --entity-name t --delete-config segment.ms " +
		"--add-config retention.ms=-1,cleanup.policy=[compact,delete]", changes: true},
	{line: configsTool + "--alter --topic t --add-config no.such=1"},
	{line: configsTool + "--describe --entity-type topics"},
	{line: configsTool + "--describe --topic t --all"},
	{line: configsTool + "--describe --topic nosuch"},
	{line: configsTool + "--alter --broker-defaults --add-config-file $D/settings", changes: true},
	{line: configsTool + "--describe --entity-type brokers"},
	{line: configsTool + "--alter --group g --add-config consumer.session.timeout.ms=50000", changes: true},
	{line: configsTool + "--describe --entity-type groups"},
	{line: configsTool + "--alter --user u --add-config SCRAM-SHA-256=[iterations=8192,password=secret],SCRAM-SHA-512=[password=secret]",
		changes: true},
	{line: configsTool + "--alter --user u --add-config producer_byte_rate=10240000,consumer_byte_rate=2048", changes: true},
	{line: configsTool + "--alter --user u --delete-config request_percentage"},
	{line: configsTool + "--describe --entity-type users"},
	{line: configsTool + "--alter --entity-type users --entity-default --entity-type clients --entity-name c " +
		"--add-config producer_byte_rate=102400", changes: true},
	{line: configsTool + "--describe --entity-type users --entity-type clients"},
}
