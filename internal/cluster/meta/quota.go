package meta

import (
	"fmt"
	"maps"
	"math"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/security/quota"
)

// Quota is the metadata record that sets one client quota of one entity.
type Quota struct {
	Of     quota.Entity
	Limits quota.Kind
	Value  float64 // A Value of 0 removes the quota.
}

// Kind implements Record.
func (*Quota) Kind() Kind { return KindQuota }

func (*Quota) version() uint8 { return 1 }

func (q *Quota) body(dst []byte) []byte {
	for _, kind := range quota.Types() {
		n := q.Of.Part(kind)
		dst = bin.AppendString(append(dst, byte(n.Scope)), n.Text, true)
	}
	return bin.AppendFloat64(append(dst, byte(q.Limits)), q.Value)
}

func decodeQuota(_ uint8, r *bin.Reader) *Quota {
	q := &Quota{}
	for _, kind := range quota.Types() {
		*q.Of.Part(kind) = quota.Name{Scope: quota.Scope(r.Int8()), Text: text(r, textMax)}
	}
	q.Limits, q.Value = quota.Kind(r.Int8()), r.Float64()
	if r.OK() && (!q.Of.IsValid() || !q.Limits.IsValid() || !(q.Value >= 0) || math.IsInf(q.Value, 0)) {
		r.Fail(fmt.Errorf("%s of %s, %g: %w", q.Limits, q.Of, q.Value, errValue))
	}
	return q
}

func (a *applier) applyQuota(q *Quota) error {
	if q.Value == 0 && a.next.quotas.Of(q.Of)[q.Limits] == 0 {
		return fmt.Errorf("%s of %s: %w", q.Limits, q.Of, errUnknown)
	}
	a.next.quotas = a.next.quotas.With(q.Of, q.Limits, q.Value)
	a.quotas = true
	return nil
}

// isSameQuotas reports whether two images have the same client quotas.
func isSameQuotas(from, to *Image) bool {
	if from.quotas == to.quotas {
		return true
	}
	all := func(i *Image) map[quota.Entity]quota.Values {
		list := map[quota.Entity]quota.Values{}
		for of, values := range i.quotas.All() {
			list[of] = *values
		}
		return list
	}
	return maps.Equal(all(from), all(to))
}
