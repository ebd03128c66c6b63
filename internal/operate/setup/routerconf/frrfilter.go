package routerconf

// frrReplaceLists makes FRR's prefix lists hold the families' VIPs and nothing else, whatever they held before.
// writeMaps writes the route-map entries that match the lists of the families that it is given.
//
// A list cannot be edited in place without knowing its entries: FRR overwrites an entry that has the same number, and
// ignores a prefix that it has under another. Nor can it be deleted while in use, for a missing list matches nothing.
// So the route-maps move to a temporary copy while the list is built anew. The copy is named after its content, so one
// that an interrupted load left in use is never changed.
func frrReplaceLists(t *text, families []family, writeMaps func([]family)) {
	if len(families) == 0 {
		return
	}
	copies := namedByContent(families)
	t.comment("A temporary copy of the filter permits the VIPs while the filter is replaced.")
	for _, f := range copies {
		f.prefixList(t)
	}
	writeMaps(copies)
	t.line("!")
	for _, f := range families {
		frrDeleteList(t, f)
		f.prefixList(t)
	}
	writeMaps(families)
	for _, f := range copies {
		frrDeleteList(t, f)
	}
}

// frrExtendLists adds the families' VIPs to FRR's prefix lists. The entries have no numbers, so they overwrite none
// that a list already has.
func frrExtendLists(t *text, families []family) {
	for _, f := range families {
		for _, p := range f.vips {
			t.line("%s prefix-list %s permit %s", f.ip, f.list, p.ranged())
		}
	}
}

func frrDeleteList(t *text, f family) {
	t.line("no %s prefix-list %s", f.ip, f.list)
}
