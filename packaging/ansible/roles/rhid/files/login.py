"""Stands in for ssh when the hosts of a play differ in their ssh options or sudo passwords.

Usage: login.py TABLE SSH-OPTIONS -- ADDRESS COMMAND

rhid rollout takes one ssh command and one password for all nodes. This script looks up the
node's own in TABLE, a JSON file that action_plugins/rhid_rollout.py keeps in memory.
"""

import contextlib
import json
import os
import shlex
import sys


def substitute_password(common, own):
    """Replaces the common password on standard input. It is the first line, if sudo asks for it."""
    reader, writer = os.pipe()
    if os.fork() != 0:
        os.dup2(reader, sys.stdin.fileno())
        return
    # rhid must see the end of these when ssh ends, so the relay keeps no copy.
    for descriptor in (reader, sys.stdout.fileno(), sys.stderr.fileno()):
        os.close(descriptor)
    with contextlib.suppress(BrokenPipeError), open(writer, "wb") as ssh:
        for number, line in enumerate(sys.stdin.buffer):
            is_password = number == 0 and line == common + b"\n"
            ssh.write(own + b"\n" if is_password else line)
            ssh.flush()
    os._exit(0)


def main():
    with open(sys.argv[1], encoding="utf-8") as file:
        table = json.load(file)
    arguments = sys.argv[2:]
    address = arguments[arguments.index("--") + 1]
    login = table["logins"].get(address, table["default"])
    if login["password"] != table["common_password"]:
        substitute_password(table["common_password"].encode(), login["password"].encode())
    ssh = shlex.split(login["ssh"])
    os.execvp(ssh[0], ssh + arguments)


if __name__ == "__main__":
    main()
