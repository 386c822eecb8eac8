#include "config/type_advice.hpp"

#include <algorithm>
#include <cctype>
#include <initializer_list>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::config {
namespace {

/// Removes one of the words, in any case, and the colons or blanks that must follow it.
bool take_type_prefix(std::string_view& text, std::initializer_list<std::string_view> words) {
  const std::size_t end = text.find_first_of(": ");
  if (end == std::string_view::npos) return false;
  std::string word(text.substr(0, end));
  for (char& each : word) each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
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

}  // namespace

std::string type_advice(std::string_view type) {
  const auto quoted = [type](const std::string& meant) {
    return meant == type ? "" : fmt::format("\"{}\"", base::shown(meant));
  };
  if (type.starts_with("worker:")) return "";
  std::string_view rest = type;
  if (take_type_prefix(rest, {"worker", "go", "js", "node"}))
    return quoted("worker:" + std::string(rest));
  if (take_type_prefix(rest, {"exec"}))
    return type.substr(0, type.size() - rest.size()) == "exec:" ? "" : quoted(as_exec_type(rest));
  if (!take_type_prefix(rest, {"python", "python3", "py"})) {
    // In "pyhton:mine.Node" the first word is a misspelt prefix, whereas in "mine:Node" it is a
    // module.
    const std::size_t end = rest.find_first_of(":./");
    if (end != std::string_view::npos && rest[end] == ':' &&
        rest.find('.') != std::string_view::npos)
      rest.remove_prefix(end + 1);
  }
  if (rest.ends_with(".py"))
    return fmt::format("{} for a subclass of ovid.Agent, {} for entities, or {} for a program",
                       quoted(as_python_type(rest)),
                       quoted(as_python_type(rest.substr(0, rest.size() - 3))),
                       quoted(as_exec_type(rest)));
  if (rest != type || names_python_class(rest)) return quoted(as_python_type(rest));
  return rest.find('/') == std::string_view::npos ? "" : quoted(as_exec_type(rest));
}

}  // namespace ovid::config
