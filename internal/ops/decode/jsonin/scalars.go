package jsonin

import (
	"encoding/base64"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// Float returns a number as a float of 32 or 64 bits. It also accepts the strings that jsonout writes for NaN and
// the infinities.
func (v *Value) Float(bits int) (float64, error) {
	if v.Kind != Number && (v.Kind != String || v.Text != "NaN" && v.Text != "Infinity" && v.Text != "-Infinity") {
		return 0, v.Expected("a number")
	}
	if v.Text == "NaN" {
		return math.Float64frombits(0x7ff8 << 48), nil // Java and Python write these bits, unlike math.NaN.
	}
	f, err := strconv.ParseFloat(v.Text, bits)
	if err != nil {
		return 0, v.Errorf("%s is too large for a float of %d bits", v, bits)
	}
	return f, nil
}

// Base64 returns the bytes of a string in base64.
func (v *Value) Base64() ([]byte, error) {
	b, err := base64.StdEncoding.DecodeString(v.Text)
	if err != nil || v.Kind != String {
		return nil, v.Expected("bytes as a string in base64")
	}
	return b, nil
}

// digitsMax limits the digits of a decimal. The largest decimal that jsonout writes has fewer.
const digitsMax = 4000

var decimalPattern = regexp.MustCompile(`^(-?\d+)(?:\.(\d+))?(?:[eE]([+-]?\d{1,10}))?$`)

// Decimal is the exact number Unscaled / 10^Scale.
type Decimal struct {
	Unscaled *big.Int
	Scale    int32
}

// Decimal returns a number, or a string with a number, with the scale in which it was written.
func (v *Value) Decimal() (Decimal, error) {
	var parts []string
	if len(v.Text) <= digitsMax {
		parts = decimalPattern.FindStringSubmatch(v.Text)
	}
	if parts == nil {
		return Decimal{}, v.Expected(`a decimal such as "12.30"`)
	}
	exponent, _ := strconv.ParseInt(parts[3], 10, 64) // The result is 0 if there is no exponent.
	scale := int64(len(parts[2])) - exponent
	if scale < math.MinInt32 || scale > math.MaxInt32 {
		return Decimal{}, v.Errorf("the exponent of %s is too large", v)
	}
	unscaled, _ := new(big.Int).SetString(parts[1]+parts[2], 10)
	return Decimal{unscaled, int32(scale)}, nil
}

// Integer returns a whole number, or a string with a whole number, that fits into `bits` bits. The number may be
// written as 1.0 or 1e3.
func (v *Value) Integer(bits int, isSigned bool) (*big.Int, error) {
	if n, err := strconv.ParseInt(v.Text, 10, bits); err == nil && (isSigned || n >= 0) {
		return big.NewInt(n), nil
	}
	d, err := v.Decimal()
	if err != nil {
		return nil, v.Expected("an integer")
	}
	n, ok := d.At(0)
	if !ok {
		return nil, v.Expected("an integer")
	}
	lowest, end := new(big.Int), new(big.Int).Lsh(big.NewInt(1), uint(bits))
	if isSigned {
		lowest.Neg(end.Rsh(end, 1))
	}
	if n.Cmp(lowest) < 0 || n.Cmp(end) >= 0 {
		return nil, v.Expected(fmt.Sprintf("an integer from %d to %d", lowest, end.Sub(end, big.NewInt(1))))
	}
	return n, nil
}

// At returns the decimal's unscaled value at another scale. It returns false if that would drop a digit other than
// 0, or add more than digitsMax digits.
func (d Decimal) At(scale int) (*big.Int, bool) {
	shift := int64(scale) - int64(d.Scale)
	if shift == 0 || d.Unscaled.Sign() == 0 {
		return d.Unscaled, true
	}
	if max(shift, -shift) > digitsMax {
		return nil, false
	}
	factor, _ := new(big.Int).SetString("1"+strings.Repeat("0", int(max(shift, -shift))), 10)
	if shift > 0 {
		return factor.Mul(factor, d.Unscaled), true
	}
	quotient, rest := new(big.Int).QuoRem(d.Unscaled, factor, new(big.Int))
	return quotient, rest.Sign() == 0
}

// TwosComplement returns n in big-endian two's complement, in as few bytes as possible but at least `size`.
func TwosComplement(n *big.Int, size int) []byte {
	magnitude := n
	if n.Sign() < 0 {
		magnitude = new(big.Int).Not(n)
	}
	b := magnitude.FillBytes(make([]byte, max(size, magnitude.BitLen()/8+1)))
	for i := 0; i < len(b) && n.Sign() < 0; i++ {
		b[i] = ^b[i]
	}
	return b
}
