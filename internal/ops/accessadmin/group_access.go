package accessadmin

import (
	"cmp"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// GroupAccess is a permission that a user has used, and had only through the ACL of a group.
type GroupAccess struct {
	Principal kafka.Principal `json:"principal"`
	Group     kafka.Principal `json:"group"`
	Operation string          `json:"operation"`
	Resource  string          `json:"resource"`
	Name      string          `json:"name"`
	Hosts     []string        `json:"hosts"`
}

// joinGroupAccess merges what several brokers have recorded, and sorts the result by user and group.
func joinGroupAccess(all []report.AccessStatus) (list []GroupAccess, lost int64) {
	hosts := map[report.GroupUse][]string{}
	for _, s := range all {
		lost += s.GroupUsesLost
		for _, u := range s.GroupUses {
			host := u.Host
			u.Host = ""
			hosts[u] = append(hosts[u], host)
		}
	}
	for u, from := range hosts {
		slices.Sort(from)
		list = append(list, GroupAccess{Principal: u.Principal, Group: u.Group, Operation: flagWord(u.Operation),
			Resource: flagWord(u.Resource), Name: u.Name, Hosts: slices.Compact(from)})
	}
	slices.SortFunc(list, func(a, b GroupAccess) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Resource, b.Resource),
			cmp.Compare(a.Name, b.Name), cmp.Compare(a.Operation, b.Operation))
	})
	return list, lost
}
