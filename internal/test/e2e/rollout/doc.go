// Package rollout tests `rhid rollout`, and the Ansible role that calls it, on hosts with systemd and sshd.
package rollout
