package banklab

import (
	"strings"
	"time"
)

// UseHSRPTimers gives Beijing's gateway the default timers of HSRP: a hello every 3 s, and a hold time of 10 s.
// VRRP waits for three intervals and a skew time, which is 1 s at the lowest priority.
func (n *Network) UseHSRPTimers() {
	n.tb.Helper()
	for _, router := range []string{"tor-bj2", "tor-bj"} {
		n.Node(router).Must("sh", "-c", `sed -i 's/priority 100/priority 1/; /priority/a\  advert_int 3' /etc/keepalived/keepalived.conf
			pkill -HUP --oldest --exact keepalived`)
	}
	for range 2 { // The first hello may still have had the old interval.
		n.AwaitHello("tor-bj")
	}
}

// AwaitHello returns when a gateway has just sent a VRRP advertisement. If it fails now, the other router waits for its whole hold time.
func (n *Network) AwaitHello(router string) {
	n.tb.Helper()
	node := n.Node(router)
	node.Must("nft", "table ip hello { chain out { type filter hook output priority 0; ip protocol 112 counter; }; }")
	n.WaitFor("a VRRP advertisement of "+router, 10*time.Second, func() bool {
		return !strings.Contains(node.Must("nft", "list table ip hello"), "packets 0 ")
	})
	node.Must("nft", "delete table ip hello")
}
