package policy

// MaxAddresses is the most addresses in one response. They fit into 512 bytes with any name.
const MaxAddresses = 4

// resolveOthers returns the further addresses of a response, best first.
//
// Many resolvers shuffle the addresses, so each must be fit to be the client's only one. None is less healthy than the
// first or sheds this client, and they stay in the site that an operator or an election has chosen for all clients.
func (q *query) resolveOthers(first *candidate, reason Reason) (others [MaxAddresses - 1]*Answer) {
	left := q.accepting(q.filter(q.all, func(c *candidate) bool { return c.tier <= first.tier }))
	if reason == ReasonPinned || reason == ReasonShift || first.sameSite == q.active {
		left &= first.sameSite
	}
	var usedSites answerSet
	last := first
	for i := range q.addresses - 1 {
		usedSites |= last.sameSite
		left = q.filter(left, func(c *candidate) bool { return c.Address != last.Address })
		if left == 0 {
			break
		}
		last = q.chooseOnSameISP(left.preferring(^usedSites), first)
		others[i] = &last.Answer
	}
	return others
}
