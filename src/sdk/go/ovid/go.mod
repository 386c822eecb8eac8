module ovid

go 1.19
