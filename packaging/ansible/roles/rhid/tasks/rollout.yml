---
# With serial, the rollout follows the last batch. It takes one node at a time by itself, and
# only a rollout of all hosts can begin with the standbys, and undo a harmful change everywhere.
- name: Collect the hosts' state
  ansible.builtin.set_fact:
    rhid_hosts: >-
      {{ ansible_play_hosts | map('extract', hostvars) | selectattr('rhid_host', 'defined') | selectattr('rhid_host.pending')
         | map(attribute='inventory_hostname') | list }}

- name: Find out whether the rollout is due
  ansible.builtin.set_fact:
    rhid_installed: "{{ rhid_hosts | map('extract', hostvars, ['rhid_host', 'installed']) is all }}"
    rhid_last_batch: "{{ ansible_play_hosts | difference(ansible_play_batch) | difference(rhid_hosts) | length == 0 }}"

- name: Wait for the other batches
  ansible.builtin.debug:
    msg: The rollout follows when the role has run on {{ ansible_play_hosts | difference(rhid_hosts) | join(', ') }}.
  when: not rhid_last_batch

- name: Roll out the configuration, standbys first
  rhid_rollout:
    config: "{{ rhid_config }}"
    hosts: "{{ rhid_hosts }}"
    options: "{{ ['--why', rhid_why, '--wait', rhid_wait] + (['--yes'] if rhid_allow_removals | bool else []) + rhid_rollout_options }}"
  register: rhid_rollout
  when: rhid_last_batch and (rhid_installed or not ansible_check_mode)  # In check mode, a new host has no package yet.

- name: Show the plan and the result
  ansible.builtin.debug:
    msg: "{{ rhid_rollout.stdout_lines + rhid_rollout.stderr_lines }}"
  when: rhid_rollout is not skipped and (rhid_rollout.changed or rhid_rollout.stderr | length > 0)

- name: Forget the hosts' state, which a later play must not use
  ansible.builtin.set_fact:
    rhid_host: {pending: false}
  delegate_to: "{{ item }}"
  delegate_facts: true
  loop: "{{ rhid_hosts }}"
  when: rhid_last_batch
