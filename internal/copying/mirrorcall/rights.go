package mirrorcall

// Right says who may send a call. The zero value is that of a call which this version does not know.
type Right uint8

// The rights.
const (
	Administrators Right = iota + 1 // anybody else would read the source with the link's login
	Operators                       // a forced promotion needs these, and they ask the source nothing
	Brokers
)

var rights = map[Kind]Right{
	AskTopics: Administrators, AskSettings: Administrators, AskOffsets: Administrators, AskGroups: Administrators,
	AskSizes: Administrators, AskWriters: Administrators, AskAccess: Administrators, Compare: Administrators,
	Create: Administrators, Stand: Administrators, Throttle: Administrators, Remove: Administrators, Settle: Administrators,
	MoveGroups: Operators, Promote: Operators, StepBack: Operators,
	AskPositions: Operators, TellPositions: Brokers,
	TellWork: Brokers, TellWatch: Brokers, CopyGroups: Brokers, RaiseHere: Brokers, DigestHere: Brokers,
	Accept: Operators, Save: Administrators, SaveHere: Brokers,
	CompareCopy: Administrators, DigestCopy: Brokers,
	Expect: Administrators, ExpectHere: Brokers,
	AwaitSchemas: Administrators, AwaitSchemasHere: Brokers,
}

// Right is that of the call's row. A call without a row is not answered.
func (k Kind) Right() Right { return rights[k] }
