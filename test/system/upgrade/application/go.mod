// Only the linters use this file. The test builds main.go in a project from `ovid new`.
module example.com/bank

go 1.19

require ovid v0.0.0

replace ovid => ../../../../src/sdk/go/ovid
