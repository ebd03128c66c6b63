// Package proxy tests rhid beside Debian's HAProxy under systemd, with the files of `rhid init`:
// what the servers notice, the proxy's exits and reloads, and the push of its file.
package proxy
