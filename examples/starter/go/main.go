// This program is an Ovid application, which the boxes run.
// Import the library as "ovid", and read its API with `go doc ovid`.
package main

import "example.com/starter/entities"

func main() { entities.App.Main() }
