#pragma once

// The protocol of Jepsen's Maelstrom: one JSON object on each line.

#include <cstdint>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

namespace ovid::maelstrom {

using Json = nlohmann::json;

/// The codes of errors that Ovid itself sends or interprets.
inline constexpr int kMalformedRequest = 12, kKeyDoesNotExist = 20, kPreconditionFailed = 22;

struct Message {
  std::string source{};
  std::string destination{};
  Json body{};
};

/// Integers beyond 64 bits survive a round trip. The result is_discarded() if the text is invalid.
Json parse_json(std::string_view text);
std::string json_text(const Json& value);
/// Keys become keywords, as in Jepsen's files. So do strings that begin with a colon.
std::string edn_text(const Json& value);
/// Null if there is none.
const Json& member(const Json& object, std::string_view name);

/// Throws exec::ProgramError.
Message parse_message(std::string_view line);
/// With the newline.
std::string line_of(const Message& message, std::uint64_t id);
Json error_body(int code, const std::string& text);
/// For people, and shortened: "cas(from=1, key=0, to=2)".
std::string describe(const Json& body);

}  // namespace ovid::maelstrom
