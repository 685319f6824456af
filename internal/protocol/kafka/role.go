package kafka

// Role is what a process does in its cluster (KIP-500's process.roles).
type Role uint8

// The roles.
const (
	RoleBoth       Role = iota // holds partitions, and has a vote on metadata if it is given one
	RoleBroker                 // holds partitions, and never has a vote
	RoleController             // has a vote if it is given one, and holds no partitions
)

// HoldsPartitions reports whether replicas may be placed there.
func (r Role) HoldsPartitions() bool { return r != RoleController }

// MayVote reports whether it may vote on metadata.
func (r Role) MayVote() bool { return r != RoleBroker }

// String is the role as process.roles has it.
func (r Role) String() string {
	switch r {
	case RoleBroker:
		return "broker"
	case RoleController:
		return "controller"
	}
	return "broker,controller"
}
