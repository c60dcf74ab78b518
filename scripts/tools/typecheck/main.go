// Command typecheck checks the types of a package and of all that it imports, as compilers do, for another system. It takes a tenth of
// the time that compiling takes.
//
//	go -C scripts/tools build -o ../../bin/typecheck ./typecheck && GOOS=windows bin/typecheck ./cmd/remit
package main

import (
	"fmt"
	"os"

	"golang.org/x/tools/go/packages"
)

func main() {
	found, err := packages.Load(&packages.Config{Mode: packages.LoadAllSyntax}, os.Args[1:]...)
	if err != nil {
		fmt.Fprintln(os.Stderr, "typecheck:", err)
		os.Exit(2)
	}
	if packages.PrintErrors(found) > 0 {
		os.Exit(1)
	}
}
