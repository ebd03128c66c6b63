---
# The package neither starts nor restarts the daemon, so all hosts can get it at once.
- name: Install from a repository
  ansible.builtin.package:
    name: rhid
    state: present
  when: rhid_package | length == 0 and rhid_version | length == 0

- name: Install one version from a repository
  when: rhid_package | length == 0 and rhid_version | length > 0
  block:
    - name: Find the package manager
      ansible.builtin.setup:
        gather_subset: ["!all", "!min", pkg_mgr]
      when: ansible_facts.pkg_mgr is not defined

    - name: Install that version
      ansible.builtin.package:
        name: "rhid{{ '=' if ansible_facts.pkg_mgr == 'apt' else '-' }}{{ rhid_version }}"
        state: present
        allow_downgrade: true

- name: Install from a file
  when: rhid_package | length > 0
  vars:
    rhid_copy: /var/cache/rhid/{{ rhid_package | basename }}
  block:
    - name: Check the kind of package
      ansible.builtin.assert:
        that: rhid_package.endswith(('.deb', '.rpm'))
        fail_msg: rhid_package must be a file whose name ends in .deb or .rpm.
        quiet: true

    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ rhid_package }}"
        dest: /var/cache/rhid/
        mode: "0644"
        directory_mode: "0755"
      register: rhid_copied

    - name: Install the .deb
      ansible.builtin.apt:
        deb: "{{ rhid_copy }}"
        allow_downgrade: true
      when: rhid_package.endswith('.deb') and not (ansible_check_mode and rhid_copied.changed)

    - name: Install the .rpm
      ansible.builtin.dnf:
        name: "{{ rhid_copy }}"
        allow_downgrade: true
        disable_gpg_check: "{{ not rhid_verify_signature | bool }}"
      when: rhid_package.endswith('.rpm') and not (ansible_check_mode and rhid_copied.changed)
