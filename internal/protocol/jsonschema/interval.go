package jsonschema

import "math/big"

const (
	lower = iota
	upper
)

// inward is the direction from each side of an interval to its middle.
var inward = [...]int{lower: 1, upper: -1}

type bound struct {
	at          *big.Rat
	isExclusive bool
	source      *value // the keyword, if there is one
}

// interval has nil for a side without a bound.
type interval [2]*bound

func count(n int) *big.Rat { return new(big.Rat).SetInt64(int64(n)) }

// measureOf is the key of node.limits for a kind.
func measureOf(k kinds) kinds {
	if k&numberKinds != 0 {
		return numberKinds
	}
	return k
}

// implies says that what keeps b also keeps the other bound of that side.
func (b *bound) implies(other *bound, side int) bool {
	if other == nil || b == nil {
		return other == nil
	}
	order := b.at.Cmp(other.at) * inward[side]
	return order > 0 || order == 0 && (b.isExclusive || !other.isExclusive)
}

func (i interval) intersect(other interval) interval {
	for side := range i {
		if !i[side].implies(other[side], side) {
			i[side] = other[side]
		}
	}
	return i
}

func (i interval) isEmpty() bool {
	if i[lower] == nil || i[upper] == nil {
		return false
	}
	order := i[lower].at.Cmp(i[upper].at)
	return order > 0 || order == 0 && (i[lower].isExclusive || i[upper].isExclusive)
}

// integers moves the bounds to the first and the last integer inside.
func (i interval) integers() interval {
	for side, b := range i {
		if b == nil || b.at.IsInt() && !b.isExclusive {
			continue
		}
		at := new(big.Int).Div(b.at.Num(), b.at.Denom()) // rounds down
		if side == lower || b.at.IsInt() {
			at.Add(at, big.NewInt(int64(inward[side])))
		}
		i[side] = &bound{at: new(big.Rat).SetInt(at)}
	}
	return i
}

func isMultiple(n, of *big.Rat) bool {
	dividend := new(big.Int).Mul(n.Num(), of.Denom())
	return dividend.Rem(dividend, new(big.Int).Mul(n.Denom(), of.Num())).Sign() == 0
}
