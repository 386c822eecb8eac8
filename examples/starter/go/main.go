// This program is an Ovid application, which the boxes run. See `go doc ovid`.
package main

import "example.com/starter/entities"

func main() { entities.App.Main() }
