#include "replication/config/mistake.hpp"

#include <cstddef>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::config {

std::string text_of(const Mistake& mistake, std::string_view file) {
  std::string text = fmt::format("{}:{}: ", file, mistake.line);
  if (!mistake.agent.empty()) text += fmt::format("agent {}: ", base::shown(mistake.agent));
  if (!mistake.key.empty()) text += base::shown(mistake.key) + ": ";
  return text + mistake.what + (mistake.right.empty() ? "" : "; expected " + mistake.right);
}

std::string either_of(const std::vector<std::string>& choices) {
  std::string text = choices.front();
  for (std::size_t i = 1; i < choices.size(); ++i)
    text += (i + 1 == choices.size() ? " or " : ", ") + choices[i];
  return text;
}

}  // namespace ovid::config
