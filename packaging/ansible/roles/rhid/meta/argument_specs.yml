---
argument_specs:
  main:
    short_description: Install rhid and roll out its configuration
    options:
      rhid_config:
        type: path
        required: true
        description: rhid.yaml on the control machine, with its includes and secrets beside it. Any of them may be a vault file.
      rhid_package:
        type: str
        description: A .deb or .rpm on the control machine. By default the hosts' repositories have the package.
      rhid_version:
        type: str
        description: The version to install from the hosts' repositories, also an older one. By default an installed version stays.
      rhid_verify_signature:
        type: bool
        description: Whether dnf demands a trusted signature on rhid_package. Only a signed release has one.
      rhid_allow_removals:
        type: bool
        description: Confirms that this run may remove services, VIPs or nodes, as confirm_removals demands. Set it with -e.
      rhid_why:
        type: str
        description: The reason or change number, for the history.
      rhid_wait:
        type: str
        description: The time limit of each drain and each verification.
      rhid_rollout_options:
        type: list
        elements: str
        description: Further arguments of rhid rollout.
      rhid_ssh:
        type: str
        description: The command with which rhid rollout logs in to each node's address.
      rhid_sudo:
        type: bool
        description: Whether it needs sudo there. By default it does unless Ansible logs in as root.
