package ovid

// This file decides which hazards are harmless: those of loggers, and those that a comment accepts.

import (
	"fmt"
	"go/ast"
	"go/token"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
)

var (
	ovidComment = regexp.MustCompile(`//\s*ovid:\s*(.*?)\s*(?: -- .*|//.*)?$`)
	acceptance  = regexp.MustCompile(`^accept (clock|random)(?: in (\S+))?$`)
	// This matches the import path in the name of a function.
	loggingPackage = regexp.MustCompile(
		`(^|[/-])((s|g|k|sys|zero|hc)?log(r|rus|15|ger|ging)?|zap|lumberjack)[/.%]`)
)

// isLogging returns whether the dump of a goroutine has a frame of a logging package.
func isLogging(dump string) bool {
	if build, ok := debug.ReadBuildInfo(); ok { // The name of the application's module says nothing.
		dump = strings.ReplaceAll(dump, "\n"+build.Main.Path, "\n")
	}
	for _, frame := range dumpedFrame.FindAllStringSubmatch(dump, -1) {
		if loggingPackage.MatchString(frame[1]) {
			return true
		}
	}
	return false
}

// knownLoggers has the names of the goroutines that areNewestLogging has excused.
var knownLoggers sync.Map

// areNewestLogging returns whether new goroutines of loggers account for all beyond this count.
func areNewestLogging(count int) bool {
	dumps := strings.Split(dumpAll(), "\n\n")
	var names []string
	for _, dump := range dumps {
		name, _, _ := strings.Cut(dump, "[")
		if _, isKnown := knownLoggers.Load(name); !isKnown && isLogging(dump) {
			names = append(names, name)
		}
	}
	if len(dumps)-len(names) > count {
		return false
	}
	for _, name := range names {
		knownLoggers.Store(name, true)
	}
	return true
}

// A callSite is one of the calls that lead from a workflow's function to a hazard.
type callSite struct {
	file *sourceFile
	call *ast.CallExpr
}

// advice says how to accept the last call of a chain, or why a comment has failed to. It is empty
// if a comment accepts the call. The source is "clock" or "random".
func (s *sourceScan) advice(chain []callSite, source string) string {
	var packages, others []string
	suggested := "" // It is never the package of the hazard itself, such as time.
	for i, each := range chain {
		if importPath, _ := each.file.qualified(bareType(each.call.Fun)); importPath != "" {
			packages = append(packages, importPath)
			if i < len(chain)-1 {
				suggested = orDefault(suggested, importPath)
			}
		}
	}
	text := fmt.Sprintf("if it is harmless, add `// ovid: accept %s` to that line", source)
	if suggested != "" {
		text += fmt.Sprintf(", or `// ovid: accept %s in %s` to the workflow's file", source, suggested)
	}
	for _, each := range chain {
		for _, comment := range each.file.ovidComments() {
			words := ovidComment.FindStringSubmatch(comment.Text)[1]
			switch parts := acceptance.FindStringSubmatch(words); {
			case parts == nil:
				text = fmt.Sprintf("invalid comment `ovid: %s` (%s); expected `ovid: accept clock` or "+
					"`ovid: accept random`, and optionally `in PACKAGE`", words, s.placeOf(comment))
			case parts[1] != source:
			case contains(packages, parts[2]), parts[2] == "" && s.appliesTo(comment, each):
				return ""
			case parts[2] != "" && !contains(others, parts[2]):
				others = append(others, parts[2])
			}
		}
	}
	if len(others) > 0 {
		text += " (it is not in " + strings.Join(others, " or ") + ")"
	}
	return text
}

func (f *sourceFile) ovidComments() (comments []*ast.Comment) {
	for _, group := range f.syntax.Comments {
		for _, each := range group.List {
			if ovidComment.MatchString(each.Text) {
				comments = append(comments, each)
			}
		}
	}
	return comments
}

// appliesTo returns whether the comment is on the line of the call, or alone on the line above.
func (s *sourceScan) appliesTo(comment *ast.Comment, site callSite) bool {
	lineOf := func(position token.Pos) int { return s.files.Position(position).Line }
	line, isAlone := lineOf(comment.Pos()), true
	ast.Inspect(site.file.syntax, func(node ast.Node) bool {
		if name, ok := node.(*ast.Ident); ok && lineOf(name.Pos()) == line {
			isAlone = false
		}
		return isAlone
	})
	if isAlone {
		line++
	}
	return line == lineOf(site.call.Pos())
}
