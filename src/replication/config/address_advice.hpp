#pragma once
// Recognizes addresses in the syntax of ZeroMQ or of URLs, for errors in files and in options.

#include <optional>
#include <string>
#include <string_view>

namespace ovid::config {

struct AddressAdvice {
  std::string problem;  ///< a predicate, such as "must not start with tcp://"
  std::string host{};   ///< what was meant, with any brackets; empty if that is not a TCP host
  std::string port{};   ///< with its colon; empty if there is no valid one
};

/// Nullopt for any other text, valid or not. The advice never quotes the password in a URL.
std::optional<AddressAdvice> address_advice(std::string_view text);

}  // namespace ovid::config
