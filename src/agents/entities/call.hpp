#pragma once

// The calls that clients make to an application, and its replies:
//
//   call    = type "/" key "/" method ["?" options] [" " arguments]
//   options = option / "traceparent=" header ["&" option]
//   option  = "idempotency_key=" key / "query"
//   reply   = status " " text
//
// Names and keys are percent-encoded. The arguments are a JSON object or array.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "agents/entities/application.hpp"
#include "core/base/log_fields.hpp"

namespace ovid::entities {

inline constexpr std::size_t kIdempotencyKeyBytesMax = 255;
inline constexpr std::string_view kTraceOption = "traceparent=";
/// Every workflow has this query and this public method.
inline constexpr std::string_view kWorkflowResultQuery = "result";
inline constexpr std::string_view kWorkflowCancelMethod = "cancel";

/// It has the names that clients use, not the stored ones.
struct Call {
  EntityId entity{};
  std::string method{};
  /// A retry with an idempotency key must repeat these bytes, so clients normalize them.
  std::string arguments = "{}";
  std::string idempotency_key{};  ///< empty: none
  /// Whether the call must not be executed by code in which the method is not a query.
  bool is_query = false;
  TraceParent trace{};  ///< A box below kTracingLevel rejects a call that has one.

  bool operator==(const Call&) const = default;
};
/// Leaves out a trace that would make the request too large.
std::string text_of(const Call& call);
/// Returns TYPE/KEY for logs and listings, escaped so that a call or `ovid entities` accepts it.
std::string path_of(const EntityId& entity);
/// Accepts any bytes. Returns the call, or why the text is none.
std::variant<Call, std::string> parse_call(std::string_view text);
/// Appends to `decoded`. Returns false if a percent sign lacks its two hexadecimal digits.
bool percent_decode(std::string_view text, std::string& decoded);
/// Rewrites a JSON object or array with sorted names and without white space, so that a retry
/// matches its idempotency key. Returns why it cannot, or else an empty string.
std::string normalize_arguments(std::string& arguments);

/// Returns the notice (agent::kListeners) that a shard emits when this entity's state changes. Two
/// entities rarely have the same one. The type has its stored name.
std::string notice_of(const EntityId& entity);
/// Returns the further notice that a shard emits when this workflow ends.
std::string end_notice_of(const EntityId& workflow);
/// Returns the notice that a shard emits when the query with this text has read the time, so that
/// its result may change without its entity. A leader of a level below kTimeNoticeLevel emits none.
std::string time_notice_of(std::string_view call);

/// These two name a handler for people, as in "Order/17/place" and "Order.place". They take stored
/// names, and put the hidden handlers of workflows into words.
std::string shown_handler(const Schema& schema, const Event& event);
std::string type_and_method(const Schema& schema, const std::string& type, std::string_view method);
/// Returns the fields of a log line about an entity, or about an attempt of its task.
base::LogFields log_fields(const Schema& schema, const EntityId& entity, const TraceParent& trace,
                           std::string_view task = {}, std::uint32_t attempt = 0);

/// Only a call that is answered with Ok has changed anything.
enum class Status : std::uint8_t {
  Ok,           ///< The text is the result, as JSON. All other texts are reasons.
  Refused,      ///< by the application
  NotYet,       ///< The query has no answer yet.
  Invalid,      ///< The request is malformed, or its arguments do not fit the method.
  NotFound,     ///< The application has no such type or public method.
  Conflict,     ///< The idempotency key was used with another method or other arguments.
  Unavailable,  ///< A limit is reached; a later attempt may succeed.
  Failed,       ///< The handler has thrown.
};
/// Returns the word with which a reply begins, such as "not-found".
std::string_view name_of(Status status);

struct Reply {
  Status status = Status::Ok;
  std::string text{};

  bool operator==(const Reply&) const = default;
};
std::string text_of(const Reply& reply);
/// Returns nullopt if the text is not the reply of an application.
std::optional<Reply> parse_reply(std::string_view text);

/// Returns the event for a call of a public method or a query, or else the reply that rejects it.
std::variant<Event, Reply> event_of(const Call& call, const Schema& schema);
/// Returns the reply to a call whose handler has had this outcome.
Reply reply_after(const Outcome& outcome);

}  // namespace ovid::entities
