#include "runtime/gateways/http/route.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/json/errors.hpp"
#include "agents/entities/json/numbers.hpp"
#include "core/base/letter_case.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "ovid/agent/effects.hpp"
#include "runtime/gateways/http/event_stream.hpp"
#include "runtime/gateways/http/query_string.hpp"
#include "runtime/gateways/protocol/stream_session.hpp"

namespace ovid::gateways::http {
namespace {

std::string_view without_spaces(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t")));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

/// A web page can point a domain name of its own at any address (DNS rebinding), but no address,
/// no name under localhost, and no name without a dot, such as that of a proxy's upstream.
bool is_safe_host(std::string_view authority, const Access& access) {
  if (authority.starts_with('[')) return true;
  const std::string name = base::lower_case(base::halves_of(authority, ':').first);
  return name.find('.') == std::string::npos || name.ends_with(".localhost") ||
         name.find_first_not_of("0123456789.") == std::string::npos ||
         std::ranges::any_of(access.host_names,
                             [&](const std::string& own) { return base::lower_case(own) == name; });
}

/// Browsers send Sec-Fetch-Site where they can, and otherwise an Origin with every POST.
bool is_cross_origin(const Request& request, std::string_view authority) {
  if (request.fetch_site)
    return *request.fetch_site != "same-origin" && *request.fetch_site != "none";
  if (!request.origin) return false;
  const std::string origin = base::lower_case(*request.origin);
  return origin != "http://" + base::lower_case(authority) &&
         origin != "https://" + base::lower_case(authority);
}

Response wrong_method(std::string_view allow, std::string_view detail) {
  Response response = response_for(kWrongMethod, detail);
  response.allow = allow;
  return response;
}

/// Another box may know the method or parameter, and may even have executed an earlier attempt.
std::optional<Response> deferral_to_other_box(const Code& code) {
  if (!code.is_other_version || !code.is_other_version()) return std::nullopt;
  return response_for(kNotExecuted,
                      fmt::format("this box has version {} of the application, which does not know "
                                  "the method or an argument; try a box with the running version",
                                  code.version));
}

/// A body is read as UTF-8 whatever it declares, since some clients call ASCII ISO-8859-1.
std::optional<Response> rejection_of_media_type(std::string_view declared, std::string_view body) {
  const std::string lower = base::lower_case(declared);
  const auto [type, parameters] = base::halves_of(lower, ';');
  if (without_spaces(type) != "application/json")
    return response_for(kNotJson, fmt::format("the Content-Type is \"{}\"; send JSON with "
                                              "Content-Type: application/json, as curl --json does",
                                              base::shown(declared)));
  if (parameters.find("charset=") == std::string_view::npos ||
      parameters.find("utf-8") != std::string_view::npos ||
      parameters.find("utf8") != std::string_view::npos ||
      (entities::invalid_utf8_in(body) == std::string_view::npos &&
       body.find('\0') == std::string_view::npos))
    return std::nullopt;
  return response_for(kNotJson, fmt::format("the body has {}; JSON must be encoded as UTF-8",
                                            base::shown(without_spaces(parameters))));
}

const entities::Schema::Method& method_of(const entities::Call& call, const Code& code) {
  return *code.schema->type_named(call.entity.type)->method_named(call.method);
}

/// Only the start of a workflow has an option, which is `wait`.
std::optional<Response> read_options(std::string_view text, const Code& code,
                                     const entities::Call& call, Invocation& invocation) {
  if (text.empty()) return std::nullopt;
  if (method_of(call, code).starts_workflow) {
    const auto parsed = parse_query_string(text, {});
    if (const auto* why = std::get_if<std::string>(&parsed)) return response_for(kBadRequest, *why);
    if (const auto& options = std::get<QueryString>(parsed);
        options.wait && !options.has_unknown_name) {
      invocation.wait = *options.wait;
      invocation.result_query =
          text_of(entities::Call{.entity = call.entity,
                                 .method = std::string(entities::kWorkflowResultQuery),
                                 .is_query = true});
      return std::nullopt;
    }
  }
  return response_for(
      kBadRequest,
      fmt::format("the URL of a POST cannot have ?{}; its arguments belong in its "
                  "body, as JSON, and the only option is the `wait` of a workflow's start",
                  base::shown(text)));
}

std::optional<Response> read_body(const Request& request, const Code& code, entities::Call& call,
                                  Invocation& invocation) {
  if (auto rejection = read_options(Target(request).query, code, call, invocation))
    return rejection;
  if (request.idempotency_key) {
    std::string_view key = *request.idempotency_key;
    // The IETF's draft of this header quotes the key, and most clients do not.
    if (key.size() > 1 && key.starts_with('"') && key.ends_with('"'))
      key = key.substr(1, key.size() - 2);
    if (key.empty() || key.size() > entities::kIdempotencyKeyBytesMax)
      return response_for(kBadRequest, fmt::format("an Idempotency-Key must have 1 to {} bytes",
                                                   entities::kIdempotencyKeyBytesMax));
    call.idempotency_key = key;
  }
  if (request.body.empty()) return std::nullopt;
  if (request.content_encoding && base::lower_case(*request.content_encoding) != "identity")
    return response_for(
        kNotJson, fmt::format("the Content-Encoding is \"{}\"; the body must not be compressed",
                              base::shown(*request.content_encoding)));
  call.arguments = request.body;
  return request.content_type ? rejection_of_media_type(*request.content_type, request.body)
                              : std::nullopt;
}

std::optional<Response> read_query(const Request& request, const Code& code, entities::Call& call,
                                   Invocation& invocation) {
  if (!request.body.empty())
    return response_for(kBadRequest, "the arguments of a GET belong in its URL, not in a body");
  auto parsed = parse_query_string(Target(request).query, method_of(call, code));
  if (const auto* why = std::get_if<std::string>(&parsed)) return response_for(kBadRequest, *why);
  auto& query = std::get<QueryString>(parsed);
  if (query.has_unknown_name)
    if (auto deferral = deferral_to_other_box(code)) return deferral;
  call.arguments = std::move(query.arguments);
  invocation.wait = query.wait.value_or(base::Duration());
  invocation.is_stream = request.method == "GET" && prefers_event_stream(request.accept);
  if (invocation.is_stream && invocation.wait > base::Duration())
    return response_for(kBadRequest,
                        "a stream has no time limit; remove wait, or the Accept header");
  invocation.advice = std::move(query.advice);
  return std::nullopt;
}

/// The result of a workflow changes only at its end, whereas other queries may read any change.
std::string awaited_notice(const entities::Event& query, const entities::Schema& schema) {
  const bool awaits_end = query.method == entities::kWorkflowResultQuery &&
                          schema.stored_type(query.entity.type)->is_workflow;
  return awaits_end ? entities::end_notice_of(query.entity) : entities::notice_of(query.entity);
}

}  // namespace

Target::Target(const Request& request) {
  std::tie(path, query) = base::halves_of(request.target, '?');
  if (request.host) authority = *request.host;
  const std::size_t scheme = path.starts_with('/') ? std::string_view::npos : path.find("://");
  if (scheme == std::string_view::npos) return;
  path.remove_prefix(scheme + 3);
  authority = path.substr(0, path.find('/'));
  path.remove_prefix(authority.size());
}

bool is_call_path(std::string_view path) {
  return path.starts_with('/') && std::ranges::count(path, '/') == 3;
}

bool is_authorized(std::string_view credentials, const Access& access) {
  const auto [scheme, token] = base::first_word(credentials);
  return access.tokens.empty() || (base::lower_case(scheme) == "bearer" &&
                                   is_password(without_spaces(token), access.tokens));
}

std::optional<Response> denial_of(const Request& request, const Access& access) {
  const Target target(request);
  if (target.authority.find_first_of(" \t/@,") != std::string_view::npos)
    return response_for(kBadRequest, "the host is malformed");
  if (target.path == kHealthPath) return std::nullopt;
  if (!access.tokens.empty()) {
    if (is_authorized(request.authorization.value_or(""), access)) return std::nullopt;
    return response_for(kUnauthorized,
                        "send Authorization: Bearer, with the token in the password_file");
  }
  if (is_cross_origin(request, target.authority))
    return response_for(kCrossOrigin, "a gateway without a token serves no other origin's pages");
  if (is_safe_host(target.authority, access)) return std::nullopt;
  return response_for(kCrossOrigin,
                      fmt::format("a gateway without a token does not answer to the name {}; use "
                                  "its address as the Host, or give it a password_file",
                                  base::shown(target.authority)));
}

std::optional<Response> rejection_unless_read(const Request& request) {
  if (request.method == "GET" || request.method == "HEAD") return std::nullopt;
  return wrong_method("GET, HEAD", "this path only reads; use GET");
}

std::variant<Invocation, Response> invocation_of(const Request& request, const Code& code,
                                                 agent::Level level) {
  const entities::Schema& schema = *code.schema;
  const std::string_view path = Target(request).path;
  if (!is_call_path(path))
    return response_for(
        kNotFound,
        fmt::format("unknown path \"{}\"; expected /TYPE/KEY/METHOD, {} or {}; {}",
                    base::shown(path), kOpenApiPath, kHealthPath,
                    path.size() > 1 && path.ends_with('/') ? "remove the slash at its end"
                                                           : "write %2F for a slash in a key"));
  if (request.target.find('#') != std::string::npos)
    return response_for(kBadRequest, "the target has a fragment; write %23 for a number sign");
  auto parsed = entities::parse_call(path.substr(1));
  if (const auto* why = std::get_if<std::string>(&parsed)) return response_for(kBadRequest, *why);
  auto& call = std::get<entities::Call>(parsed);
  auto resolved = entities::event_of(call, schema);
  if (auto* reply = std::get_if<entities::Reply>(&resolved))
    return deferral_to_other_box(code).value_or(response_for(std::move(*reply)));
  const auto& event = std::get<entities::Event>(resolved);

  Invocation invocation{.text = {}, .is_query = event.cause == entities::Event::Cause::Query};
  std::optional<Response> rejection;
  if (!invocation.is_query)
    rejection = request.method == "POST"
                    ? read_body(request, code, call, invocation)
                    : wrong_method("POST", "this method may change the entity; use POST");
  else if (rejection = rejection_unless_read(request); !rejection)
    rejection = read_query(request, code, call, invocation);
  if (rejection) return *std::move(rejection);
  if (const std::string why = entities::normalize_arguments(call.arguments); !why.empty())
    return response_for(kBadRequest, why);
  if (!call.arguments.starts_with('{'))
    return response_for(kBadRequest,
                        "the body is an array; expected a JSON object, with the arguments by name");
  if (!call.idempotency_key.empty() && level < agent::kExactNumbersLevel)
    call.arguments = entities::with_rounded_numbers(call.arguments);
  // The leader may run other code than this box, in which the method changes the entity.
  call.is_query = invocation.is_query;
  // Equal queries that wait or stream share their reads, which therefore belong to no trace.
  const bool is_shared =
      call.is_query && (invocation.is_stream || invocation.wait > base::Duration());
  if (request.traceparent && !is_shared && level >= agent::kTracingLevel)
    call.trace = entities::TraceParent::parse(*request.traceparent);
  invocation.text = text_of(call);
  if (call.arguments.size() > kBodyBytesMax || invocation.text.size() > agent::kContentsBytesMax)
    return response_for(kBodyTooLarge, fmt::format("the call exceeds {} bytes", kBodyBytesMax));
  if (!invocation.result_query.empty())
    invocation.notice = entities::end_notice_of(event.entity);
  else if (invocation.wait > base::Duration())
    invocation.notice = awaited_notice(event, schema);
  // A stream also shows that a workflow has been forgotten, which is not its end.
  if (invocation.is_stream) invocation.notice = entities::notice_of(event.entity);
  return invocation;
}

}  // namespace ovid::gateways::http
