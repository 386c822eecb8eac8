#pragma once
// Configurations for tests, and what is said about them.

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "agents/legacy_json/config/reader.hpp"

namespace ovid::config {

inline std::vector<AgentType> test_types() {
  return {
      {.name = "dummy"},
      {.name = "chat",
       .aliases = {"talk"},
       .attributes = {{.name = "name"},
                      {.name = "friends", .kind = AttributeKind::Destinations, .required = false},
                      {.name = "age", .kind = AttributeKind::Number, .required = false, .max = 120},
                      {.name = "loud",
                       .kind = AttributeKind::Flag,
                       .required = false,
                       .preset = Attributes::Value(true)},
                      {.name = "rooms", .kind = AttributeKind::Texts, .required = false},
                      {.name = "years", .kind = AttributeKind::Numbers, .required = false}}},
      {.name = "caller",
       .attributes = {{.name = "pace", .required = false, .choices = {"slow", "fast"}},
                      {.name = "others",
                       .kind = AttributeKind::Number,
                       .required = false,
                       .agents_of = VirtualId{1}}},
       .destinations = {{1}}},
      {.name = "robot", .built = false},
  };
}

/// Addresses stand for themselves, "home" for 127.0.0.1; there is no other host.
inline std::optional<std::string> test_address(const std::string& host) {
  if (host == "home") return "127.0.0.1";
  if (host == "0:0::1") return "::1";
  const bool is_address = host.find_first_not_of("0123456789abcdef.:") == host.npos;
  return is_address ? std::optional(host) : std::nullopt;
}

inline auto read(const std::string& json, std::vector<Listener> masters = {}) {
  const std::vector<AgentType> types = test_types();
  return read(json, types, test_address, masters);
}

/// Of a file without mistakes.
inline Configuration accepted(const std::string& json) {
  auto result = read(json);
  if (const auto* mistakes = std::get_if<std::vector<Mistake>>(&result))
    for (const Mistake& each : *mistakes) ADD_FAILURE() << text_of(each, json);
  auto* configuration = std::get_if<Configuration>(&result);
  return configuration ? std::move(*configuration) : Configuration();
}

/// What is said about a file, a line a mistake.
inline std::string refused(const std::string& json, std::vector<Listener> masters = {}) {
  const auto result = read(json, std::move(masters));
  std::string text;
  if (const auto* mistakes = std::get_if<std::vector<Mistake>>(&result))
    for (const Mistake& each : *mistakes) text += text_of(each, "f") + "\n";
  return text;
}

}  // namespace ovid::config
