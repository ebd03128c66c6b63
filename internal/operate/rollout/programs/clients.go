package programs

import (
	"context"
	"path/filepath"
	"syscall"

	"rhid/internal/sys/sockets"
)

// CountClients returns how many clients this host's HAProxy has. It asks the kernel for the connections that the workers' user has
// accepted, because the statistics lack those of the workers from before a reload.
func CountClients(ctx context.Context) (clients int) {
	isProxyUser := map[uint32]bool{}
	for _, worker := range proxyWorkers(ctx) {
		if uid, found := userOf(worker); found {
			isProxyUser[uid] = true
		}
	}
	isListening := map[uint16]bool{}
	// Without a list, the node seems idle, which only puts it earlier in a push.
	_ = sockets.EachTCP(sockets.Listening, func(s sockets.Socket) { isListening[s.Local.Port()] = true })
	_ = sockets.EachTCP(sockets.Connected, func(s sockets.Socket) {
		if s.Owned && isProxyUser[s.Owner] && isListening[s.Local.Port()] {
			clients++
		}
	})
	return clients
}

// userOf returns the user of a process, given the path of one of its files in /proc. Only the directory always belongs to that user.
func userOf(path string) (uid uint32, found bool) {
	var info syscall.Stat_t
	err := syscall.Stat(filepath.Dir(path), &info)
	return info.Uid, err == nil
}
