---
# The daemon's program also tells of an upgrade whose restart an earlier run did not reach.
- name: Find the program, the gossip key and the daemon
  ansible.builtin.shell: |
    test -e /usr/bin/rhid && echo installed=yes || echo installed=no
    test -e /var/lib/rhid/gossip.keys && echo key=yes || echo key=no
    program=$(readlink "/proc/$(systemctl show --property MainPID --value rhid)/exe")
    echo "$program"
    test -z "$program" || rhid status -o json || true  # It exits 1 with an alarm.
  register: rhid_node
  changed_when: false
  check_mode: false

- name: Find the host's addresses, and the user who logs in
  ansible.builtin.shell: id -u && PATH=$PATH:/usr/sbin:/sbin ip -json address
  become: false
  vars:
    ansible_become: false  # An inventory variable would override the keyword.
  register: rhid_identity
  changed_when: false
  check_mode: false

- name: Describe the host for the rollout
  ansible.builtin.set_fact:
    rhid_host:
      pending: true
      installed: "{{ 'installed=yes' in rhid_node.stdout_lines }}"
      has_key: "{{ 'key=yes' in rhid_node.stdout_lines }}"
      program: "{{ rhid_node.stdout_lines[2] | default('') }}"
      nodes: "{{ (rhid_node.stdout_lines[3:] | join | default('{}', true) | from_json).cluster.nodes | default([]) }}"
      ssh: "{{ rhid_ssh }}"
      sudo: "{{ rhid_sudo | bool }}"
      interfaces: "{{ rhid_identity.stdout_lines[-1] | from_json }}"
