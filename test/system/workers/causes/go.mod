module example.com/causes

go 1.19

require ovid v0.0.0

replace ovid => ../buggy/third_party/ovid
