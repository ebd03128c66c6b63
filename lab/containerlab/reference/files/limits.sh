# network.sh and boot.sh source this file. It lowers the limit of open files to the one that systemd gives its services.
# HAProxy and FRR size their tables by that limit, and run out of memory where a container may open a billion files.
systemd_open_files=524288
if [ "$(ulimit -H -n)" -gt $systemd_open_files ]; then
	ulimit -n $systemd_open_files
fi
