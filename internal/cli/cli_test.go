package cli

import "io"

var testBuild = Build{Version: "1.2.3"}

func run(args []string, stdout, stderr io.Writer) int { return Run(testBuild, args, stdout, stderr) }
