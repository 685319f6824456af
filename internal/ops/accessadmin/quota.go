package accessadmin

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops/display"
	"holdfast/internal/security/quota"
)

// AmountText formats a quota value for display. Byte rates get a unit, such as "1.0 MiB/s".
func AmountText(key string, v float64) string {
	if k, _ := quota.KindOf(key); (k == quota.ProducedBytes || k == quota.ConsumedBytes) && v < 1<<62 {
		return display.BytesText(int64(v)) + "/s"
	}
	return strconv.FormatFloat(v, 'g', -1, 64)
}

// QuotaLine is one quota value formatted for display. User, ClientID and Address are each a name, "(default)", or
// empty.
type QuotaLine struct{ User, ClientID, Address, Quota, Value string }

// QuotaLines returns one line for each value of each quota entity.
func QuotaLines(all kadm.DescribedClientQuotas) (lines []QuotaLine) {
	for _, q := range all {
		names := map[string]string{}
		for _, c := range q.Entity {
			names[c.Type] = "(default)"
			if c.Name != nil {
				names[c.Type] = display.Clean(*c.Name)
			}
		}
		for _, v := range q.Values {
			lines = append(lines,
				QuotaLine{names[quota.TypeUser], names[quota.TypeClientID], names[quota.TypeIP], v.Key, AmountText(v.Key, v.Value)})
		}
	}
	return lines
}
