#include "replication/config/type_advice.hpp"

#include <algorithm>
#include <cctype>
#include <initializer_list>

#include <fmt/format.h>

#include "core/base/letter_case.hpp"
#include "core/base/shown.hpp"

namespace ovid::config {
namespace {

constexpr const char* kGoProgramAdvice =
    R"("worker:./app" after `CGO_ENABLED=0 go build -trimpath -buildvcs=false -o app`)";

/// Removes one of the words, in any case, and the colons or blanks that must follow it.
bool take_type_prefix(std::string_view& text, std::initializer_list<std::string_view> words) {
  const std::size_t end = text.find_first_of(": ");
  if (end == std::string_view::npos) return false;
  const std::string word = base::lower_case(text.substr(0, end));
  if (std::ranges::count(words, word) == 0) return false;
  text.remove_prefix(std::min(text.find_first_not_of(": ", end), text.size()));
  return true;
}

std::string as_python_type(std::string_view text) {
  if (text.starts_with("./")) text.remove_prefix(2);
  std::string name;
  for (const char each : text) {
    if (each != '/' && each != ':' && each != ' ')
      name += each;
    else if (!name.ends_with('.'))
      name += '.';
  }
  if (name.empty() || name.starts_with('.')) return "python:module.Class";
  if (name.ends_with(".py")) return "python:" + name.substr(0, name.size() - 2) + "<class>";
  if (const std::size_t at = name.find(".py."); at != std::string::npos) name.erase(at, 3);
  return "python:" + name;
}

std::string as_exec_type(std::string_view text) {
  return fmt::format("exec:{}{}", text.find('/') == std::string_view::npos ? "./" : "", text);
}

/// "mine.Node", "mine:Node" or "mine.py::Node", but not the C++ name "mine::Node".
bool names_python_class(std::string_view text) {
  if (text.find(".py:") != std::string_view::npos) return true;
  const std::size_t last = text.find_last_of(".:/");
  return last != std::string_view::npos && last + 1 < text.size() && text[last] != '/' &&
         std::isupper(static_cast<unsigned char>(text[last + 1])) != 0 &&
         text.find("::") == std::string_view::npos;
}

/// Returns what to write in place of a type that names the code of an application in Go, JavaScript
/// or TypeScript, or an empty string if `file` is no such code.
std::string worker_advice(std::string_view file) {
  const std::size_t dot = std::min(file.rfind('.'), file.size());
  const std::string_view extension = file.substr(dot);
  std::string_view stem = file.substr(0, dot);
  stem.remove_prefix(stem.rfind('/') + 1);
  if (extension == ".go") return kGoProgramAdvice;
  if (extension == ".ts" || extension == ".mts" || extension == ".cts")
    return fmt::format(R"(the file that `npx tsc` writes, such as "worker:dist/{}{}js")",
                       base::shown(stem), extension.substr(0, extension.size() - 2));
  if (extension == ".js" || extension == ".mjs" || extension == ".cjs")
    return fmt::format(R"("worker:{}" for entities)", base::shown(file));
  return {};
}

}  // namespace

std::string type_advice(std::string_view type) {
  const auto quoted = [type](const std::string& meant) {
    return meant == type ? "" : fmt::format("\"{}\"", base::shown(meant));
  };
  // In a command, such as "worker:node app.mjs", the file is the last word.
  const std::string_view file = type.substr(type.find_last_of(": ") + 1);
  const auto for_entities = [&quoted](std::string_view source) {
    return quoted(as_python_type(source.substr(0, source.size() - 3))) + " for entities";
  };
  const std::string as_worker = worker_advice(file);
  const bool is_script = file.ends_with("js");
  if (type.starts_with("worker:") || type.starts_with("exec:")) {
    if (file.ends_with(".py")) return for_entities(file);
    if (type.starts_with("exec:")) return is_script ? as_worker : "";
    if (file == "." || file.ends_with('/'))
      return fmt::format(R"({}, or a script such as "worker:app.mjs")", kGoProgramAdvice);
    // A script is a valid program, so its error has another cause.
    return is_script && type.find(' ') == std::string_view::npos ? "" : as_worker;
  }
  if (!as_worker.empty()) return as_worker;
  std::string_view rest = type;
  if (take_type_prefix(rest, {"worker", "go", "golang", "js", "javascript", "node", "ts"}))
    return quoted("worker:" + std::string(rest));
  if (take_type_prefix(rest, {"exec"})) return quoted(as_exec_type(rest));
  if (!take_type_prefix(rest, {"python", "python3", "py"})) {
    // In "pyhton:mine.Node" the first word is a misspelt prefix, whereas in "mine:Node" it is a
    // module.
    const std::size_t end = rest.find_first_of(":./");
    if (end != std::string_view::npos && rest[end] == ':' &&
        rest.find('.') != std::string_view::npos)
      rest.remove_prefix(end + 1);
  }
  if (rest.ends_with(".py"))
    return fmt::format("{} for a subclass of ovid.Agent, {}, or {} for a program",
                       quoted(as_python_type(rest)), for_entities(rest),
                       quoted(as_exec_type(rest)));
  if (rest != type || names_python_class(rest)) return quoted(as_python_type(rest));
  if (rest.find('/') == std::string_view::npos) return "";
  return fmt::format("{} for a Maelstrom program, or {} for entities", quoted(as_exec_type(rest)),
                     quoted("worker:" + std::string(rest)));
}

}  // namespace ovid::config
