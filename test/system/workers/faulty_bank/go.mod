module example.com/bank

go 1.19

require ovid v0.0.0

replace ovid => ./third_party/ovid
