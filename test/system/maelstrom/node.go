// A node for echo, unique-ids, the sets and the counters: node WORKLOAD [wrong].
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"sync"
	"time"
)

type object = map[string]any

var (
	lock      sync.Mutex
	me        any
	nodes     []any
	additions = object{}
	isWrong   = os.Args[len(os.Args)-1] == "wrong"
	random    = rand.New(rand.NewSource(time.Now().UnixNano()))
)

func send(to any, body object) {
	json.NewEncoder(os.Stdout).Encode(object{"src": me, "dest": to, "body": body})
}

func share(part object) {
	for _, node := range nodes {
		send(node, object{"type": "merge", "additions": part})
	}
}

func read(reply object) {
	var values []any // null while it is empty, and in the random order of a map
	sum := 0.0
	for _, value := range additions {
		values, sum = append(values, value), sum+value.(float64)
	}
	switch os.Args[1] {
	case "broadcast":
		reply["messages"] = values
	case "g-set":
		reply["value"] = values
	default:
		reply["value"] = sum
	}
}

func handle(sender any, body object) {
	lock.Lock()
	defer lock.Unlock()
	reply := object{"type": body["type"].(string) + "_ok", "in_reply_to": body["msg_id"]}
	switch body["type"] {
	case "init":
		me, nodes = body["node_id"], body["node_ids"].([]any)
	case "echo":
		reply["echo"] = map[bool]any{false: body["echo"], true: ""}[isWrong]
	case "generate":
		reply["id"] = map[bool]any{false: random.Int63(), true: body["msg_id"]}[isWrong]
	case "read":
		read(reply)
	case "merge":
		for name, value := range body["additions"].(object) {
			additions[name] = value
		}
		return
	}
	for _, member := range []string{"message", "element", "delta"} {
		if value, ok := body[member]; ok {
			share(object{fmt.Sprint(random.Int63()): value})
		}
	}
	send(sender, reply)
}

func main() {
	go func() {
		for !isWrong {
			time.Sleep(900 * time.Millisecond)
			lock.Lock()
			share(additions)
			lock.Unlock()
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var message object
		json.Unmarshal(lines.Bytes(), &message)
		go handle(message["src"], message["body"].(object))
	}
}
