package main

// release is the version of this source tree. The Makefile reads this line.
const release = "0.12.0"

// Set by the linker; see the Makefile.
//
//nolint:gochecknoglobals // the linker can set nothing else
var (
	version      = release
	commit, date string
)
