package api_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Any number of ACLs can be deleted, either with one filter or with one filter per ACL.
func TestDeleteACLs_HasNoLimit(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t, everybodyMay)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		const many = 2500
		add := kmsg.NewPtrCreateACLsRequest()
		add.Version = 3
		each := kmsg.NewPtrDeleteACLsRequest()
		each.Version = 3
		for i := range many {
			name, who := fmt.Sprint("t", i), "User:a"
			add.Creations = append(add.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: 2, ResourceName: name, ResourcePatternType: 3, Principal: who, Host: "*", Operation: 3, PermissionType: 3,
			})
			each.Filters = append(each.Filters, kmsg.DeleteACLsRequestFilter{
				ResourceType: 2, ResourceName: &name, ResourcePatternType: 3, Principal: &who, Operation: 3, PermissionType: 3,
			})
		}
		all := kmsg.NewPtrDeleteACLsRequest()
		all.Version = 3
		for range 25 { // more filters than fit in one controller command
			all.Filters = append(all.Filters, kmsg.DeleteACLsRequestFilter{
				ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1,
			})
		}
		for name, remove := range map[string]*kmsg.DeleteACLsRequest{"one by one": each, "all at once": all} {
			for i, r := range ask[*kmsg.CreateACLsResponse](c, add).Results {
				if r.ErrorCode != 0 {
					t.Fatalf("rule %d: %d %s", i, r.ErrorCode, *r.ErrorMessage)
				}
			}
			removed := 0
			p := ask[*kmsg.DeleteACLsResponse](c, remove)
			for i, r := range p.Results {
				if r.ErrorCode != 0 {
					t.Fatalf("%s, filter %d: %d %s", name, i, r.ErrorCode, *r.ErrorMessage)
				}
				removed += len(r.MatchingACLs)
			}
			want := many
			if name == "all at once" {
				want *= 10 // every filter of the first command matches all ACLs
			}
			if removed != want || len(p.Results) != len(remove.Filters) {
				t.Errorf("%s: %d rules removed by %d filters, want %d", name, removed, len(p.Results), want)
			}
		}
	})
}
