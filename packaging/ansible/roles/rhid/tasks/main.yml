---
- name: Check the configuration
  rhid_rollout:
    config: "{{ rhid_config }}"
    validate: true
  run_once: true  # noqa: run-once[task]

- name: Install the package
  ansible.builtin.import_tasks: package.yml

- name: Look at the node
  ansible.builtin.import_tasks: inspect.yml

- name: Apply the configuration to the hosts of the play
  run_once: true  # noqa: run-once[task]
  block:
    - name: Roll out
      ansible.builtin.import_tasks: rollout.yml
