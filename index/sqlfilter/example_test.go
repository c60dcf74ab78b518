package sqlfilter_test

import (
	"fmt"

	"github.com/remit-io/remit/index/sqlfilter"
)

func Example() {
	patterns := []string{"/project/456", "/project/789/documents"} // of ListResources
	where, args := sqlfilter.Postgres("documents.path", patterns, "$2")
	fmt.Println("SELECT title FROM documents WHERE year = $1 AND", where)
	fmt.Printf("%q\n", args)
	// Output:
	// SELECT title FROM documents WHERE year = $1 AND (documents.path = $2 OR documents.path LIKE $3 OR documents.path = $4 OR documents.path LIKE $5)
	// ["/project/456" "/project/456/%" "/project/789/documents" "/project/789/documents/%"]
}

func ExampleList() {
	list := sqlfilter.List{
		Resources: []string{"/project/456", "/project/456/payroll/public"},
		Closed:    []string{"/project/456/payroll"},
	}
	where, args := list.Postgres("path", "$1")
	fmt.Println(where)
	fmt.Printf("%q\n", args)
	// Output:
	// (path = $1 OR path LIKE $2 OR (path = $3 OR path LIKE $4) AND (path = $5 OR path LIKE $6) IS NOT TRUE)
	// ["/project/456/payroll/public" "/project/456/payroll/public/%" "/project/456" "/project/456/%" "/project/456/payroll" "/project/456/payroll/%"]
}

func ExampleSQLite() {
	where, args := sqlfilter.SQLite("path", []string{"/project/456"}, "?")
	fmt.Println(where)
	fmt.Printf("%q\n", args)
	// Output:
	// (path = ? OR likelihood(path >= ?, 0.001) AND path < ?)
	// ["/project/456" "/project/456/" "/project/4560"]
}

func ExampleLtree() {
	where, args := sqlfilter.Ltree("tree", []string{"/project/456", "/project/*/public"}, "$1")
	fmt.Println(where)
	fmt.Println(args...)
	// Output:
	// tree ~ ANY($1::lquery[])
	// {"project.456.*","project.*{1}.public.*"}
}

func ExampleLtreePath() {
	fmt.Println(sqlfilter.LtreePath("/project/456/doc-1"))
	// Output: project.456.doc_2d1
}
