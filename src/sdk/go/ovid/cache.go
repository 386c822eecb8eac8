package ovid

import "sync"

// A cache has a limit in bytes. If it is full, it evicts arbitrary values, so that a working set
// which is too large still has hits. Goroutines may share it, and its zero value is empty.
type cache[K comparable, V any] struct {
	mutex sync.Mutex
	slots map[K]cacheSlot[V]
	bytes int
}

type cacheSlot[V any] struct {
	value V
	bytes int
}

const (
	cacheBytesMax = 32 << 20
	slotBytes     = 512 // bounds the share of one key and value in a map that is growing
)

func (c *cache[K, V]) get(key K) (V, bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	slot, ok := c.slots[key]
	return slot.value, ok
}

// put takes an upper bound on the memory to which the key and the value refer.
func (c *cache[K, V]) put(key K, value V, bytes int) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.evict(key)
	if bytes += slotBytes; bytes > cacheBytesMax {
		return
	}
	for c.bytes+bytes > cacheBytesMax {
		for other := range c.slots {
			c.evict(other)
			break
		}
	}
	if c.slots == nil {
		c.slots = map[K]cacheSlot[V]{}
	}
	c.slots[key], c.bytes = cacheSlot[V]{value, bytes}, c.bytes+bytes
}

func (c *cache[K, V]) remove(key K) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.evict(key)
}

func (c *cache[K, V]) evict(key K) {
	c.bytes -= c.slots[key].bytes
	delete(c.slots, key)
}
