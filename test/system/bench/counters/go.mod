module example.com/counter

go 1.19

require ovid v0.0.0

replace ovid => ../../../../src/sdk/go/ovid
