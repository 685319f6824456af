package jsonschema

import "math/big"

const (
	lower = iota
	upper
)

// inward gives, for the lower and the upper bound of an interval, the sign of the direction toward the interval's
// middle.
var inward = [...]int{lower: 1, upper: -1}

type bound struct {
	at          *big.Rat
	isExclusive bool
	source      *value // source is the schema keyword that sets this bound, or nil.
}

// interval holds a lower and an upper bound. An unbounded side is nil.
type interval [2]*bound

func count(n int) *big.Rat { return new(big.Rat).SetInt64(int64(n)) }

// measureOf returns the key in node.limits for the JSON type k. Integers and fractions share one key.
func measureOf(k kinds) kinds {
	if k&numberKinds != 0 {
		return numberKinds
	}
	return k
}

// implies reports whether every value that satisfies the bound b also satisfies `other`. `side` says whether both
// are lower or upper bounds.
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

// integers returns the interval narrowed to the first and the last integer that it contains.
func (i interval) integers() interval {
	for side, b := range i {
		if b == nil || b.at.IsInt() && !b.isExclusive {
			continue
		}
		at := new(big.Int).Div(b.at.Num(), b.at.Denom()) // Div rounds toward negative infinity here.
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
