package archivecall

// Right says who may send a call. The zero value is that of a call which this version does not know.
type Right uint8

// The rights.
const (
	Administrators Right = iota + 1 // a restore reads any topic, and brings users and ACLs
	Brokers
	Configurers // whoever may shorten the history is told what that deletes
)

var rights = map[Kind]Right{
	List: Administrators, Show: Administrators, Verify: Administrators,
	Init: Administrators, Claim: Administrators, Check: Administrators, Point: Administrators,
	Restore: Administrators, Finish: Administrators, Throttle: Administrators, Foresee: Configurers,
	TellWork: Brokers, TellWatch: Brokers, TellMarks: Brokers, TellGroups: Brokers,
	Reach: Brokers, CheckHere: Brokers, PointHere: Brokers, ReadHere: Brokers, Compare: Brokers,
}

// Right is that of the call's row. A call without a row is not answered.
func (k Kind) Right() Right { return rights[k] }
