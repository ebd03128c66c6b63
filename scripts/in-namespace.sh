#!/bin/sh
# in-namespace.sh TEST...: run a test binary in a network namespace of its own, with only loopback in it.
#
# The binary also hosts the lab's clients, servers and observers. Linux shares CPU time between
# sessions (autogroup), and each lab daemon has its own, so the binary gets one too, with a higher
# weight. Otherwise a busy machine starves it for seconds, which looks like an outage.
# The parent-death signal lets Ctrl-C reach the new session.

# HAProxy and FRR size their tables by the limit of open files, which is a billion in some containers. This is systemd's limit.
[ "$(ulimit -H -n)" -le 524288 ] || ulimit -n 524288

case $1 in
*/packaging.test) ;; # go may have to download the tool that builds the packages
*) set -- unshare --net -- sh -c 'ip link set lo up && exec "$@"' sh "$@" ;;
esac
exec setsid --fork --wait setpriv --pdeathsig TERM \
	sh -c '[ ! -w /proc/self/autogroup ] || echo -5 >/proc/self/autogroup; exec "$@"' sh "$@"
