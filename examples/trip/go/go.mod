module example.com/trip

go 1.19
