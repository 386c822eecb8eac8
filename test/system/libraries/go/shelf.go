package main

// This file has the entity of tables.txt.

import (
	"fmt"
	"strconv"
	"strings"

	"ovid"
)

type Pair struct {
	Number int64
	Word   string
}

func (p Pair) String() string { return fmt.Sprintf("%d,%s", p.Number, p.Word) }

type Shelf struct {
	Words   ovid.Table[string, []string] `json:"words"`
	Numbers ovid.Table[int64, []string]  `json:"numbers"`
	Pairs   ovid.Table[Pair, []string]   `json:"pairs"`
}

var shelves = ovid.Entity{
	Type: Shelf{}, Public: []any{(*Shelf).Act}, Queries: []any{(*Shelf).Peek},
	Upgrade: func(state map[string]any, _ int) error {
		if former, ok := state["former"]; ok {
			state["words"] = former
		}
		delete(state, "former")
		delete(state, "dropped")
		return nil
	},
	UpgradeEntry: func(table string, key, value any, version int) (any, error) {
		return []string{fmt.Sprintf("%v/%s/%v/%d", value.([]any)[0], table, key, version)}, nil
	},
}

func (s *Shelf) Act(ctx *ovid.Context, args Scripted) (seen []string, err error) {
	for _, action := range args.Script {
		more, err := s.perform(ctx, action)
		if err != nil {
			return nil, err
		}
		seen = append(seen, more...)
	}
	return append([]string{}, seen...), nil
}

func (s *Shelf) Peek(ctx *ovid.Context, args Scripted) ([]string, error) { return s.Act(ctx, args) }

var keptTable *ovid.Table[string, []string]

func (s *Shelf) perform(ctx *ovid.Context, action []string) (seen []string, err error) {
	switch action[0] {
	case "put", "edit", "remove", "clear", "get", "list", "count":
		switch action[1] {
		case "words":
			return useTable(&s.Words, action, func(word string) any { return text(word) }), nil
		case "numbers":
			return useTable(&s.Numbers, action, func(word string) any { return integer(word) }), nil
		}
		return useTable(&s.Pairs, action, pair), nil
	case "edit_all":
		for _, each := range s.Words.Items(ovid.Range{}) {
			each.Value[0] = action[1]
		}
	case "fill":
		for i := int64(0); i < integer(action[1]); i++ {
			s.Numbers.Put(i, []string{"x"})
		}
	case "keep":
		keptTable = &s.Words
	case "use_kept":
		keptTable.Put("late", []string{"x"})
	case "try":
		defer func() { _ = recover() }()
		_, _ = s.perform(ctx, action[1:])
	case "delete":
		ctx.Delete()
	default:
		_, err = common(action)
	}
	return nil, err
}

func integer(word string) int64 {
	value, _ := strconv.ParseInt(word, 10, 64)
	return value
}

func pair(word string) any {
	if first, second, isWhole := strings.Cut(word, ","); isWhole {
		return Pair{integer(first), second}
	}
	return ovid.Leading{integer(word)}
}

func useTable[K comparable](t *ovid.Table[K, []string], action []string,
	key func(string) any) []string {
	switch action[0] {
	case "put":
		t.Put(key(action[2]).(K), []string{text(action[3])})
	case "edit":
		value, _ := t.Get(key(action[2]).(K))
		value[0] = action[3]
	case "remove":
		t.Delete(key(action[2]).(K))
	case "clear":
		t.Clear()
	case "get":
		if value, ok := t.Get(key(action[2]).(K)); ok {
			return []string{value[0]}
		}
		return []string{"-"}
	case "list":
		return []string{strings.Join(listed(t.Items(selection(action[2:], key))), " ")}
	case "count":
		return []string{strconv.Itoa(t.Count(selection(action[2:], key)))}
	}
	return nil
}

func listed[K comparable](entries []ovid.Entry[K, []string]) []string {
	texts := []string{}
	for _, each := range entries {
		texts = append(texts, fmt.Sprintf("%v=%s", each.Key, each.Value[0]))
	}
	return texts
}

func selection(words []string, key func(string) any) (r ovid.Range) {
	for _, word := range words {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "start":
			r.Start = key(value)
		case "before":
			r.Before = key(value)
		case "prefix":
			r.Prefix = key(value)
		case "limit":
			r.Limit = int(integer(value))
		case "reverse":
			r.Reverse = true
		}
	}
	return r
}
