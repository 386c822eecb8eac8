// A node for each workload: node WORKLOAD [wrong].
package main

import (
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
	committed = object{}
	waiting   []chan object // indexed by msg_id
	workload  = os.Args[1]
	isWrong   = os.Args[len(os.Args)-1] == "wrong"
	random    = rand.New(rand.NewSource(time.Now().UnixNano()))
)

func send(to any, body object) {
	json.NewEncoder(os.Stdout).Encode(object{"src": me, "dest": to, "body": body})
}

func merge(into, from object) {
	for key, value := range from {
		into[key] = value
	}
}

func share(part object) {
	for _, node := range nodes {
		send(node, object{"type": "merge", "additions": part})
	}
}

// call sends a request to the store, and releases the lock until the reply arrives.
func call(body object) object {
	reply := make(chan object, 1)
	body["msg_id"] = len(waiting)
	waiting = append(waiting, reply)
	send(map[bool]string{false: "lin-kv", true: "seq-kv"}[isWrong], body)
	lock.Unlock()
	defer lock.Lock()
	return <-reply
}

func load[T any](key any) T {
	value, _ := call(object{"type": "read", "key": key})["value"].(T)
	return value
}

func replace(key, from, to any) bool {
	body := object{"type": "cas", "key": key, "from": from, "to": to, "create_if_not_exists": true}
	if isWrong {
		body = object{"type": "write", "key": key, "value": to}
	}
	return call(body)["type"] != "error"
}

func transact(txn []any) object {
	old, next := load[object]("all"), object{}
	merge(next, old)
	for _, each := range txn {
		operation := each.([]any)
		switch key := fmt.Sprint(operation[1]); operation[0] {
		case "r":
			operation[2] = next[key]
		case "w":
			next[key] = operation[2]
		case "append":
			list, _ := next[key].([]any)
			next[key] = append(list, operation[2])
		}
	}
	if !replace("all", old, next) {
		return object{"type": "error", "code": 30}
	}
	return object{"type": "txn_ok", "txn": txn}
}

func publish(key, message any) int {
	for {
		if log := load[[]any](key); replace(key, log, append(log, message)) {
			return len(log)
		}
	}
}

func poll(offsets object) map[string][]any {
	messages := map[string][]any{}
	for key, first := range offsets {
		log := load[[]any](key)
		for offset := int(first.(float64)); offset < len(log); offset++ {
			messages[key] = append(messages[key], []any{offset, log[offset]})
		}
	}
	return messages
}

func listCommitted(keys []any) object {
	offsets := object{}
	for _, key := range keys {
		if offset, ok := committed[key.(string)]; ok {
			offsets[key.(string)] = offset
		}
	}
	return offsets
}

func read(reply object) {
	var values []any // null while it is empty, and in the random order of a map
	sum := 0.0
	for _, value := range additions {
		values, sum = append(values, value), sum+value.(float64)
	}
	switch workload {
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
	if id, ok := body["in_reply_to"].(float64); ok {
		waiting[int(id)] <- body
		return
	}
	id, reply := body["msg_id"], object{"type": body["type"].(string) + "_ok"}
	switch body["type"] {
	case "init":
		me, nodes = body["node_id"], body["node_ids"].([]any)
	case "echo":
		reply["echo"] = map[bool]any{false: body["echo"], true: ""}[isWrong]
	case "generate":
		reply["id"] = map[bool]any{false: random.Int63(), true: id}[isWrong]
	case "read", "write", "cas":
		if workload == "lin-kv" {
			reply = call(body)
		} else {
			read(reply)
		}
	case "txn":
		reply = transact(body["txn"].([]any))
	case "send":
		reply["offset"] = publish(body["key"], body["msg"])
	case "poll":
		reply["msgs"] = poll(body["offsets"].(object))
	case "commit_offsets":
		merge(committed, body["offsets"].(object))
	case "list_committed_offsets":
		reply["offsets"] = listCommitted(body["keys"].([]any))
	case "merge":
		merge(additions, body["additions"].(object))
		return
	}
	for _, member := range []string{"message", "element", "delta"} {
		if value, ok := body[member]; ok {
			share(object{fmt.Sprint(random.Int63()): value})
		}
	}
	reply["in_reply_to"] = id
	send(sender, reply)
}

func main() {
	go func() {
		for !isWrong {
			time.Sleep(900 * time.Millisecond)
			lock.Lock()
			if len(additions) > 0 {
				share(additions)
			}
			lock.Unlock()
		}
	}()
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var message object
		input.Decode(&message)
		go handle(message["src"], message["body"].(object))
	}
}
