#pragma once

// The responses of the HTTP gateway. All but results and documents are problems (RFC 9457).

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "agents/entities/call.hpp"
#include "replication/cluster/layout/calls.hpp"

namespace ovid::gateways::http {

struct Problem {
  int status;
  std::string_view name;  ///< ends the problem's type, after kProblemTypePrefix
  std::string_view title;
};
inline constexpr std::string_view kResponseStart = "HTTP/1.1 ";
inline constexpr std::string_view kEventStreamType = "text/event-stream";
inline constexpr std::string_view kProblemTypePrefix = "urn:ovid:problem:";

// Only after kOutcomeUnknown may the request have changed anything.
inline constexpr Problem kNotYet{202, "not-yet", "The query has no result yet"};
inline constexpr Problem kBadRequest{400, "bad-request", "The request is invalid"};
inline constexpr Problem kUnauthorized{401, "unauthorized", "The request needs a valid token"};
inline constexpr Problem kCrossOrigin{403, "cross-origin", "The request is from another origin"};
inline constexpr Problem kNotFound{404, "not-found", "No such public method or query"};
inline constexpr Problem kWrongMethod{405, "method-not-allowed", "The HTTP method is not allowed"};
inline constexpr Problem kTooSlow{408, "request-timeout", "The request arrived too slowly"};
inline constexpr Problem kRefused{409, "refused", "The application refused the call"};
inline constexpr Problem kBodyTooLarge{413, "content-too-large", "The body is too large"};
inline constexpr Problem kTargetTooLong{414, "uri-too-long", "The request line is too long"};
inline constexpr Problem kNotJson{415, "unsupported-media-type", "The body must be JSON"};
inline constexpr Problem kUnmetExpectation{417, "expectation-failed", "Unknown expectation"};
inline constexpr Problem kKeyReused{422, "idempotency-key-reused",
                                    "The idempotency key belongs to another request"};
inline constexpr Problem kHeadTooLarge{431, "headers-too-large", "The headers are too large"};
inline constexpr Problem kHandlerFailed{500, "handler-failed",
                                        "The handler failed, and changed nothing"};
inline constexpr Problem kUnknownCoding{501, "not-implemented", "Unknown transfer coding"};
inline constexpr Problem kNotExecuted{503, "not-executed", "The request was not executed"};
inline constexpr Problem kOutcomeUnknown{504, "outcome-unknown",
                                         "The request may or may not take effect"};

struct Response {
  int status = 200;
  std::string body{};        ///< JSON
  std::string_view allow{};  ///< the methods of the resource, with status 405
  bool is_stream = false;    ///< Events follow the head, instead of `body`.

  bool operator==(const Response&) const = default;
};

/// Returns all statuses that the gateway uses, apart from a configured one for kNotYet.
const std::map<int, std::string_view>& reason_phrases();

/// `detail` may be any bytes.
Response response_for(const Problem& problem, std::string_view detail);
Response response_for(entities::Reply reply, int not_yet_status = kNotYet.status);
/// The outcome of a query is never unknown, since a query has no effects.
Response response_for(const cluster::Result& result, bool is_query, int not_yet_status);

/// Returns the response to a start that has committed and then waited. It has the status 200,
/// whatever has become of the last read of the workflow's result.
Response response_for_start(const std::optional<cluster::Result>& read);

/// How a response is framed.
struct Framing {
  bool omits_body = false;  ///< for HEAD
  bool closes = false;
  bool is_http_10 = false;
  std::string_view date{};  ///< empty without a clock
};
void append_response(std::string& output, const Response& response, const Framing& framing);
/// Returns the value of a Date header.
std::string date_text(std::chrono::seconds unix_time);

}  // namespace ovid::gateways::http
