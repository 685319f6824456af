package node

import (
	"net"
	"strconv"

	"holdfast/internal/serving/report"
)

// accessStatus returns this broker's security mode, its SASL listeners, and the client requests that the ACLs would
// have denied while security.mode is observe. It also lists the accesses that ACLs for groups gave.
func (n *Node) accessStatus() report.AccessStatus {
	mode, log, refusals := n.api.Observed()
	self := n.dir.Identity().NodeID
	s := report.AccessStatus{Broker: self, Mode: mode, Logins: []string{}, Refusals: []report.AccessRefusal{}}
	if log != nil {
		s.Since, s.Lost = log.Since(), log.Lost()
	}
	if b := n.quorum.Image().Broker(self); b != nil {
		for _, l := range n.o.Config.Listeners {
			if e, ok := b.Endpoint(l.Name); ok && l.Login() {
				s.Logins = append(s.Logins, l.Name+"://"+net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
			}
		}
	}
	for _, r := range refusals {
		s.Refusals = append(s.Refusals, report.AccessRefusal{Principal: r.Principal, Host: r.Host, Listener: r.Listener,
			Software: r.Software, DeniedFor: r.Verdict.Group, Reason: r.Verdict.Reason(),
			Operation: r.Operation.String(), Resource: r.Resource.String(), Name: r.Name, Count: r.Count, First: r.First, Last: r.Last})
	}
	uses, lost := n.api.GroupUses()
	s.GroupUsesLost = lost
	for _, u := range uses {
		s.GroupUses = append(s.GroupUses, report.GroupUse{Principal: u.Principal, Group: u.Group, Host: u.Host,
			Operation: u.Operation.String(), Resource: u.Resource.String(), Name: u.Name})
	}
	users, isCut := n.api.UsersWithIncompleteGroups(n.server.UsersWithIncompleteGroups())
	s.IncompleteGroups = report.IncompleteGroups{Users: users, IsCut: isCut}
	return s
}
