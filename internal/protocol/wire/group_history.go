package wire

// HistoryTag is Holdfast's tagged field in DescribeGroups. In the request it asks for the recent rebalances of each
// group. In a group of the response it holds a clienthistory.Report in JSON.
const HistoryTag = 101
