package ovid

import (
	"fmt"
	"reflect"
	"sort"
)

// A sharing lists the memory that values refer to. JSON is a tree, so no two spans may overlap.
type sharing struct {
	spans []span
	seen  map[[2]uintptr]bool

	// Paths are slow, so they are made only once there is an overlap. The order of the spans is
	// then equal in every process.
	hasPaths bool
}

type span struct {
	start, end uintptr
	path       string
}

// checkSharing returns an error with both paths if two parts of the values share memory. The
// function calls root for each value, and may run twice.
func checkSharing(visit func(*sharing)) error {
	var quick sharing
	if visit(&quick); quick.firstOverlap() < 0 {
		return nil
	}
	named := sharing{hasPaths: true}
	visit(&named)
	first := named.firstOverlap()
	for i := first + 1; first >= 0; i++ {
		if a, b := named.spans[first], named.spans[i]; a.start < b.end && b.start < a.end {
			return fmt.Errorf("%s and %s share one value, but would come back as two; store a "+
				"copy, or a key in place of one of them", a.path, b.path)
		}
	}
	return nil
}

// root adds a value. If it is addressable, nothing may point into it.
func (s *sharing) root(path string, c *codec, v reflect.Value) {
	if !c.flat && (!v.CanAddr() || s.add(v.UnsafeAddr(), c.Size(), path)) {
		s.parts(path, c, v, 0)
	}
}

// add returns whether the span is new and has a size. Values without a size all have one address.
func (s *sharing) add(start, size uintptr, path string) bool {
	if start == 0 || size == 0 {
		return false
	}
	if s.seen == nil {
		s.seen = map[[2]uintptr]bool{}
	}
	known := len(s.seen)
	s.spans, s.seen[[2]uintptr{start, size}] = append(s.spans, span{start, start + size, path}), true
	return len(s.seen) > known
}

func (s *sharing) parts(path string, c *codec, v reflect.Value, depth int) {
	named := s.hasPaths && depth < pathDepthMax
	switch kind := c.Kind(); {
	case c.flat || depth > depthMax:
	case kind == reflect.Map:
		if s.add(v.Pointer(), 1, path) && !c.custom && !c.elem.flat {
			s.entries(path, c, v, depth)
		}
	case c.custom: // Copies of such a type may share parts that never change, as decimals do.
	case kind == reflect.Pointer:
		if s.add(v.Pointer(), c.elem.Size(), path) {
			s.parts(path, c.elem, v.Elem(), depth+1)
		}
	case kind == reflect.Struct:
		for _, f := range c.fields {
			inner := path
			if named {
				inner += "." + f.goName
			}
			s.parts(inner, f.codec, v.FieldByIndex(f.index), depth+1)
		}
	case kind == reflect.Array || s.add(v.Pointer(), uintptr(v.Len())*c.elem.Size(), path):
		for i := 0; !c.elem.flat && i < v.Len(); i++ {
			inner := path
			if named {
				inner += fmt.Sprintf("[%d]", i)
			}
			s.parts(inner, c.elem, v.Index(i), depth+1)
		}
	}
}

func (s *sharing) entries(path string, c *codec, v reflect.Value, depth int) {
	byKey := map[string]reflect.Value{}
	for entry := v.MapRange(); entry.Next(); {
		if s.hasPaths {
			key, _ := c.key.encode("", entry.Key()) // The encoder reports a bad key later.
			byKey[key] = entry.Value()
		} else {
			s.parts(path, c.elem, entry.Value(), depth+1)
		}
	}
	for _, key := range sortedKeys(byKey) {
		inner := path
		if depth < pathDepthMax {
			inner += "[" + key + "]"
		}
		s.parts(inner, c.elem, byKey[key], depth+1)
	}
}

// firstOverlap returns the index of the first span that overlaps another, or -1.
func (s *sharing) firstOverlap() int {
	order := make([]int, len(s.spans))
	for i := range order {
		order[i] = i
	}
	sort.Slice(order, func(i, j int) bool { return s.spans[order[i]].start < s.spans[order[j]].start })
	first, furthest := -1, -1
	for _, i := range order {
		if furthest >= 0 && s.spans[i].start < s.spans[furthest].end {
			for _, each := range []int{i, furthest} {
				if first < 0 || each < first {
					first = each
				}
			}
		}
		if furthest < 0 || s.spans[i].end > s.spans[furthest].end {
			furthest = i
		}
	}
	return first
}
