#pragma once

// What `ovid sim`, `ovid explore` and `ovid maelstrom test` report about a run. Code branches on a
// finding's kind and severity, and never on its text.

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

namespace ovid::base {

struct Finding {
  /// The most serious severity comes first.
  enum class Severity : std::uint8_t {
    Error,    ///< A check has failed.
    Unknown,  ///< A check could not reach a verdict.
    Warning,  ///< The run passes, but that may prove less than it seems to.
  };

  std::string kind{};  ///< a stable identifier, such as "unconnected-route"
  Severity severity = Severity::Error;
  std::string text{};
  /// The evidence from one run, if there is any. It is kept apart from the text so that equal
  /// findings of several runs can be counted.
  std::string details{};

  static auto fields(auto& self) {
    return std::tie(self.text, self.kind, self.severity, self.details);
  }
  bool operator==(const Finding&) const = default;
  /// Findings are listed in the order of their texts.
  bool operator<(const Finding& other) const { return fields(*this) < fields(other); }

  std::string full_text() const { return details.empty() ? text : text + ": " + details; }
};

inline Finding warning(std::string_view kind, std::string text) {
  return {std::string(kind), Finding::Severity::Warning, std::move(text)};
}

/// Returns the finding for a failed check, which the text names.
inline Finding violation(std::string text) {
  return {"violation", Finding::Severity::Error, std::move(text)};
}

}  // namespace ovid::base
