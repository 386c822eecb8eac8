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

/// Parses JSON such that json_text() reproduces integers beyond 64 bits. For invalid text, the
/// result is_discarded().
Json parse_json(std::string_view text);
std::string json_text(const Json& value);
/// Formats JSON as EDN. As in Jepsen's files, keys become keywords, and so do strings that begin
/// with a colon.
std::string edn_text(const Json& value);
/// Returns the named member of an object, or JSON null if there is none.
const Json& member(const Json& object, std::string_view name);

/// Parses a line that a node has written. Throws exec::ProgramError if it is malformed.
Message parse_message(std::string_view line);
/// Formats a message as a line of a node's input, including the newline.
std::string line_of(const Message& message, std::uint64_t id);
Json error_body(int code, const std::string& text);
/// Returns a short description for reports, such as "cas(from=1, key=0, to=2)".
std::string describe(const Json& body);

}  // namespace ovid::maelstrom
