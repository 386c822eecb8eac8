// An echo server that counts its requests, under a mutex if its argument is "lock".
package main

import (
	"bufio"
	"os"
	"strings"
	"sync"
)

var (
	lock  sync.Mutex
	count int
)

func field(line, name string) string {
	_, rest, found := strings.Cut(line, `"`+name+`":`)
	if !found {
		return "null"
	}
	return rest[:strings.IndexAny(rest, ",}")]
}

func handle(line string) {
	if os.Args[1] == "lock" {
		lock.Lock()
		defer lock.Unlock()
	}
	count++
	os.Stdout.WriteString(`{"src":"n0","dest":` + field(line, "src") + `,"body":{"type":` +
		strings.TrimSuffix(field(line, "type"), `"`) + `_ok","echo":` + field(line, "echo") +
		`,"in_reply_to":` + field(line, "msg_id") + "}}\n")
}

func main() {
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		go handle(input.Text())
	}
}
