#pragma once

// What a request means: who may make it, and which call of the application it stands for.

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/agent/level.hpp"
#include "runtime/gateways/http/parser.hpp"

namespace ovid::gateways::http {

inline constexpr std::string_view kHealthPath = "/health";
inline constexpr std::string_view kOpenApiPath = "/openapi.json";
inline constexpr std::string_view kWaitParameter = "wait";
inline constexpr std::chrono::seconds kWaitMax{3600};

/// The parts of a request's target, which stay percent-encoded. It borrows the request.
struct Target {
  explicit Target(const Request& request);

  std::string_view authority;  ///< The authority of an absolute target, or else the Host header.
  std::string_view path;
  std::string_view query;
};

/// Returns whether the path has the form /TYPE/KEY/METHOD.
bool is_call_path(std::string_view path);

struct Access {
  std::vector<std::string>
      tokens{};  ///< Any of them is accepted. If it is empty, none is required.
  /// Without tokens, these are the only domain names under which the gateway answers.
  std::vector<std::string> host_names{};
};
/// Returns whether the value of an Authorization header suffices, as any does without tokens.
bool is_authorized(std::string_view credentials, const Access& access);
/// Judges a request by its head. Returns the response that denies it, or nullopt.
std::optional<Response> denial_of(const Request& request, const Access& access);

/// Returns the response with status 405 unless the request is a GET or a HEAD.
std::optional<Response> rejection_unless_read(const Request& request);

/// The version of the application that a box has.
struct Code {
  const entities::Schema* schema = nullptr;  ///< null while the box knows no such application
  std::uint32_t version = 0;
  /// If it is set, it tells whether some shard runs another version, as during a rollout.
  std::function<bool()> is_other_version{};
};

struct Invocation {
  std::string text;  ///< the request to the application
  bool is_query = false;
  base::Duration wait{};
  bool is_stream = false;
  std::string notice{};  ///< announces a change of the entity, if the request waits or streams
  std::string result_query{};  ///< the request for the workflow's result, if a start waits
  std::string advice{};  ///< continues the application's reason, if that rejects the arguments
};
/// Returns the call that a complete request stands for, or the response that rejects it.
std::variant<Invocation, Response> invocation_of(const Request& request, const Code& code,
                                                 agent::Level level);

}  // namespace ovid::gateways::http
