#pragma once

// The result of a function that either succeeds or says why not, such as the check of a request.

#include <optional>
#include <string>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::base {

/// `return {};` means success. An error converts to true, even if its text is empty.
class [[nodiscard]] Error {
 public:
  Error() = default;
  explicit Error(std::string text) : text_(std::move(text)) {}
  /// Converts the result of a function for which an empty text means success.
  static Error unless_empty(std::string text) {
    return text.empty() ? Error() : Error(std::move(text));
  }

  explicit operator bool() const { return text_.has_value(); }
  /// A success has no text, so test the value first.
  const std::string& text() const {
    check(text_.has_value(), "only an error has a text");
    return *text_;
  }
  /// Returns the result for a function for which an empty text means success.
  std::string text_or_empty() const { return text_.value_or(""); }

 private:
  std::optional<std::string> text_;
};

}  // namespace ovid::base
