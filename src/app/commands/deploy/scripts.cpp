#include "app/commands/deploy/scripts.hpp"

#include "core/base/check.hpp"

namespace ovid::app {

std::string fill_in(std::string_view script, const ScriptValues& values) {
  std::string text;
  for (auto at = script.find('@'); at != script.npos; at = script.find('@')) {
    const auto end = script.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ_", at + 1);
    if (end == at + 1 || end == script.npos || script[end] != '@') {
      text += script.substr(0, at + 1);
      script.remove_prefix(at + 1);
      continue;
    }
    const auto value = values.find(script.substr(at + 1, end - at - 1));
    base::check(value != values.end(), "each name in a script has a value");
    text.append(script.substr(0, at)).append(value->second);
    script.remove_prefix(end + 1);
  }
  return text.append(script);
}

}  // namespace ovid::app
