#include "runtime/gateways/http/response.hpp"

#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace ovid::gateways::http {
namespace {

std::string_view reason_phrase(int status) {
  // These occur only as the configured status of kNotYet.
  static const std::map<int, std::string_view> kOthers{{402, "Payment Required"},
                                                       {406, "Not Acceptable"},
                                                       {407, "Proxy Authentication Required"},
                                                       {410, "Gone"},
                                                       {411, "Length Required"},
                                                       {412, "Precondition Failed"},
                                                       {416, "Range Not Satisfiable"},
                                                       {421, "Misdirected Request"},
                                                       {423, "Locked"},
                                                       {424, "Failed Dependency"},
                                                       {425, "Too Early"},
                                                       {426, "Upgrade Required"},
                                                       {428, "Precondition Required"},
                                                       {429, "Too Many Requests"},
                                                       {451, "Unavailable For Legal Reasons"}};
  for (const auto* phrases : {&reason_phrases(), &kOthers})
    if (const auto found = phrases->find(status); found != phrases->end()) return found->second;
  return "No Result Yet";
}

std::string json_string(std::string_view text) {
  return nlohmann::json(text).dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
}

}  // namespace

const std::map<int, std::string_view>& reason_phrases() {
  static const std::map<int, std::string_view> kPhrases{{200, "OK"},
                                                        {202, "Accepted"},
                                                        {400, "Bad Request"},
                                                        {401, "Unauthorized"},
                                                        {403, "Forbidden"},
                                                        {404, "Not Found"},
                                                        {405, "Method Not Allowed"},
                                                        {408, "Request Timeout"},
                                                        {409, "Conflict"},
                                                        {413, "Content Too Large"},
                                                        {414, "URI Too Long"},
                                                        {415, "Unsupported Media Type"},
                                                        {417, "Expectation Failed"},
                                                        {422, "Unprocessable Content"},
                                                        {431, "Request Header Fields Too Large"},
                                                        {500, "Internal Server Error"},
                                                        {501, "Not Implemented"},
                                                        {503, "Service Unavailable"},
                                                        {504, "Gateway Timeout"}};
  return kPhrases;
}

Response response_for(const Problem& problem, std::string_view detail) {
  return {problem.status, fmt::format(R"({{"type":"{}{}","title":"{}","status":{},"detail":{}}})",
                                      kProblemTypePrefix, problem.name, problem.title,
                                      problem.status, json_string(detail))};
}

Response response_for(entities::Reply reply, int not_yet_status) {
  switch (reply.status) {
    case entities::Status::Ok:
      return {.body = std::move(reply.text)};
    case entities::Status::Refused:
      return response_for(kRefused, reply.text);
    case entities::Status::NotYet:
      return response_for(
          {not_yet_status, kNotYet.name, kNotYet.title},
          reply.text.empty() ? "ask again later, or wait for the result" : reply.text);
    case entities::Status::Invalid:
      return response_for(kBadRequest, reply.text);
    case entities::Status::NotFound:
      return response_for(kNotFound, reply.text);
    case entities::Status::Conflict:
      return response_for(kKeyReused, reply.text);
    case entities::Status::Unavailable:
      return response_for(kNotExecuted, reply.text);
    case entities::Status::Failed:
      break;
  }
  // The text of an exception may reveal state that no public method does.
  return response_for(kHandlerFailed, "the error is in the log of the box that leads the shard");
}

Response response_for(const cluster::Result& result, bool is_query, int not_yet_status) {
  const Problem& unknown = is_query ? kNotExecuted : kOutcomeUnknown;
  if (result.outcome != cluster::Outcome::Replied)
    return response_for(result.outcome == cluster::Outcome::Unknown ? unknown : kNotExecuted,
                        result.text);
  auto reply = entities::parse_reply(result.text);
  return reply ? response_for(*std::move(reply), not_yet_status)
               : response_for(unknown, "the agent behind this gateway is not an application");
}

Response response_for_start(const std::optional<cluster::Result>& read) {
  const bool has_reply = read && read->outcome == cluster::Outcome::Replied;
  const auto reply = has_reply ? entities::parse_reply(read->text) : std::nullopt;
  if (reply && reply->status == entities::Status::Ok)
    return {.body = fmt::format(R"({{"status":"completed","result":{}}})", reply->text)};
  if (reply && reply->status == entities::Status::Refused)
    return {.body = fmt::format(R"({{"status":"refused","reason":{}}})", json_string(reply->text))};
  return {.body = R"({"status":"open"})"};
}

void append_response(std::string& output, const Response& response, const Framing& framing) {
  output +=
      fmt::format("{}{} {}\r\n", kResponseStart, response.status, reason_phrase(response.status));
  // nginx buffers a stream unless it is told not to. A body ends with a line feed, for terminals.
  if (response.is_stream)
    output +=
        fmt::format("Content-Type: {}; charset=utf-8\r\n{}X-Accel-Buffering: no\r\n",
                    kEventStreamType, framing.is_http_10 ? "" : "Transfer-Encoding: chunked\r\n");
  else
    output +=
        fmt::format("Content-Type: application/{}\r\nContent-Length: {}\r\n",
                    response.status == 200 ? "json" : "problem+json", response.body.size() + 1);
  output += "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n";
  if (!framing.date.empty()) output += fmt::format("Date: {}\r\n", framing.date);
  if (!response.allow.empty()) output += fmt::format("Allow: {}\r\n", response.allow);
  if (response.status == kUnauthorized.status) output += "WWW-Authenticate: Bearer\r\n";
  if (response.status == kNotExecuted.status) output += "Retry-After: 1\r\n";
  if (framing.closes)
    output += "Connection: close\r\n";
  else if (framing.is_http_10)
    output += "Connection: keep-alive\r\n";
  output += "\r\n";
  if (framing.omits_body || response.is_stream) return;
  output.reserve(output.size() + response.body.size() + 1);  // or the last byte would double it
  output.append(response.body).push_back('\n');
}

std::string date_text(std::chrono::seconds unix_time) {
  const std::chrono::sys_days day(std::chrono::floor<std::chrono::days>(unix_time));
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(unix_time - day.time_since_epoch());
  const auto name = [](std::string_view names, std::size_t index) {
    return names.substr(3 * index, 3);
  };
  return fmt::format(
      "{}, {:02} {} {} {:02}:{:02}:{:02} GMT",
      name("SunMonTueWedThuFriSat", std::chrono::weekday(day).c_encoding()), unsigned{date.day()},
      name("JanFebMarAprMayJunJulAugSepOctNovDec", unsigned{date.month()} - 1), int{date.year()},
      clock.hours().count(), clock.minutes().count(), clock.seconds().count());
}

}  // namespace ovid::gateways::http
