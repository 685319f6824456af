//go:build rig

package streams_test

// difference is a test of Kafka's that Holdfast fails on purpose. What the test checks after that line is not checked.
type difference struct {
	line   int    // line is where the test's method fails, in Kafka 4.4.0.
	says   string // says is a part of the exception.
	reason string
}

const (
	laterAssignment = "a join is answered before the assignment is computed, so its response has no tasks, and in a new group the epoch 1"
	laterTopics     = "internal topics are created at the first heartbeat after the initial delay, and not at the join"
	ownWords        = "the error code is the same, and the message is our own"
	alwaysOn        = "streams groups cannot be turned off"
	oneAssignor     = "there is one assignor, without rack tags, so its settings are neither checked nor described by default"
	noDescriptions  = "topology descriptions are not stored"
)

const (
	adminTests     = "PlaintextAdminIntegrationTest.test"
	heartbeatTests = "StreamsGroupHeartbeatRequestTest.test"
	firstEpoch     = "expected: <2> but was: <1>"
	noEntry        = `Config.get(String)" is null`
)

var differences = map[string]difference{
	heartbeatTests + "FencedMemberCanRejoinWithEpochZero":      {1304, "Could not join the group", laterAssignment},
	heartbeatTests + "GroupCoordinatorChange":                  {1242, firstEpoch, laterAssignment},
	heartbeatTests + "InternalTopicsCreation":                  {580, firstEpoch, laterAssignment},
	heartbeatTests + "MemberJoiningAndExpiring":                {1129, firstEpoch, laterAssignment},
	heartbeatTests + "MemberLeaveHeartbeat":                    {440, firstEpoch, laterAssignment},
	heartbeatTests + "StreamsGroupHeartbeatForMultipleMembers": {283, firstEpoch, laterAssignment},
	heartbeatTests + "StreamsGroupHeartbeatIsAccessibleWhenNewGroupCoordinatorIsEnabledTopicNotExistFirst": {
		178, firstEpoch, laterAssignment},

	adminTests + "DeleteStreamsGroups":    {4525, "expected: <2> but was: <1>", laterTopics},
	heartbeatTests + "DynamicGroupConfig": {675, "were not created", laterTopics},

	heartbeatTests + "EmptyStreamsGroupId": {390, "errorCode=42, errorMessage='the group id is empty", ownWords},
	heartbeatTests + "InvalidMemberEpoch":  {518, "errorCode=110, errorMessage='member epoch 999", ownWords},

	heartbeatTests + "StreamsGroupHeartbeatIsInaccessibleWhenDisabledByFeatureConfig": {81, "errorCode=16", alwaysOn},
	heartbeatTests + "StreamsGroupHeartbeatIsInaccessibleWhenDisabledByStaticGroupCoordinatorProtocolConfig": {
		106, "errorCode=16", alwaysOn},
	"StreamsGroupDescribeRequestTest.testStreamsGroupDescribeWhenFeatureFlagNotEnabled": {69, "errorCode=16", alwaysOn},
	"DeleteStreamsGroupTest.testDeleteAllGroupsAfterVersionDowngrade":                   {382, "InvalidUpdateVersion", alwaysOn},

	heartbeatTests + "AlterRackAwareAssignmentTagsGroupConfig":                       {913, "nothing was thrown", oneAssignor},
	heartbeatTests + "AlterStreamsAssignorNameGroupConfig":                           {947, noEntry, oneAssignor},
	heartbeatTests + "AlterStreamsAssignorNameGroupConfigWithCustomAssignor":         {993, noEntry, oneAssignor},
	heartbeatTests + "DescribeStreamsAssignorNameGroupConfigFallsBackToAssignorName": {1071, noEntry, oneAssignor},

	"DescribeStreamsGroupTest.testDescribeStreamsGroups": {125, "No topology description is stored", noDescriptions},
	"StreamsGroupTopologyDescriptionNoPluginRequestTest." +
		"testStreamsGroupTopologyDescriptionUpdateReturnsUnsupportedVersionWhenNoPluginConfigured": {52, "EOFException", noDescriptions},
}
