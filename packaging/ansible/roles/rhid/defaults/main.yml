---
rhid_package: ""
rhid_version: ""
rhid_verify_signature: false
rhid_allow_removals: false
rhid_why: Ansible
rhid_wait: 1m
rhid_rollout_options: []
rhid_ssh: >-
  ssh
  {{ ('-l ' ~ ansible_user | quote) if ansible_user is defined else '' }}
  {{ ('-p ' ~ ansible_port) if ansible_port is defined else '' }}
  {{ ('-i ' ~ ansible_ssh_private_key_file | quote) if ansible_ssh_private_key_file is defined else '' }}
  {{ ansible_ssh_common_args | default('') }}
rhid_sudo: "{{ rhid_identity.stdout_lines[-2] != '0' if rhid_identity is defined else true }}"
