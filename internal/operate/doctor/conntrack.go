package doctor

import (
	"strconv"

	"rhid/internal/api/alarm"
	"rhid/internal/sys/hostnet"
)

// nearlyFullPercent is the use of the conntrack table from which doctor warns.
const nearlyFullPercent = 80

// fullPercent is the use from which the table explains lost connections. Entries expire all the time, so it is seldom quite full.
const fullPercent = 98

func checkConntrack(r *report) {
	if used, limit, ok := hostnet.ReadConntrackUsage(); ok {
		judgeConntrack(r, used, limit)
	}
}

func judgeConntrack(r *report, used, limit int) {
	if percent := 100 * used / limit; percent >= nearlyFullPercent {
		// At boot the sysctls are set before the firewall loads the module, and this one does not exist without it.
		const loadEarly = " && echo nf_conntrack >> /etc/modules-load.d/rhid.conf"
		finding := r.warn("conntrack", persistSysctl("net.netfilter.nf_conntrack_max", strconv.Itoa(2*limit))+loadEarly,
			"the conntrack table is %d %% full (%d of %d entries); when it is full, the host drops new connections", percent, used, limit)
		if percent >= fullPercent {
			finding.Cause = string(alarm.CauseConntrackFull)
		}
	}
}
