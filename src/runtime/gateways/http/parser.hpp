#pragma once

// Frames the requests of one connection as RFC 9112 has it, with the parser of Boost.Beast. What
// another server in the chain could frame differently is rejected, even where the RFC tolerates it.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/gateways/http/response.hpp"

namespace ovid::gateways::http {

/// Returns whether this build has the parser. Without it, every request is rejected.
bool is_supported();

/// This limits the request line together with the headers, and likewise the trailers.
inline constexpr std::size_t kHeadBytesMax = std::size_t{16} << 10;
inline constexpr std::size_t kBodyBytesMax = entities::kJsonBytesMax;

/// It has only the headers that the gateway uses. None of them is taken from the trailers.
struct Request {
  std::string method{};
  std::string target{};
  bool is_http_10 = false;
  bool keeps_alive = false;
  bool has_body = false;
  bool expects_continue = false;
  std::optional<std::string> host{};
  std::optional<std::string> authorization{};
  std::optional<std::string> content_type{};
  std::optional<std::string> content_encoding{};
  std::optional<std::string> idempotency_key{};
  std::optional<std::string> origin{};
  std::optional<std::string> fetch_site{};  ///< Sec-Fetch-Site
  std::string accept{};                     ///< all Accept headers, joined by commas
  std::string body{};
  std::optional<std::string> traceparent{};  ///< Empty, and so invalid, if there are several.
};

/// Its results do not depend on how the input is split.
class RequestParser {
 public:
  enum class Progress : std::uint8_t {
    NeedsInput,
    Head,      ///< request() is complete, except for its body
    Complete,  ///< Call reset() before the next request.
    Rejected,  ///< The connection is unusable; see rejection().
  };

  RequestParser();
  ~RequestParser();

  /// Removes a prefix from `input`. The next call must get the rest again, with any new bytes.
  Progress parse(std::string_view& input);
  /// Returns whether the head of a request has been parsed since reset().
  bool has_head() const { return beast_ != nullptr; }
  const Request& request() const { return request_; }
  const Response& rejection() const { return rejection_; }
  std::size_t buffered_bytes() const;
  void reset();

 private:
  struct Beast;

  Progress find_head(std::string_view& input);
  Progress parse_head(std::string_view head);
  Progress read_headers();
  Progress parse_body(std::string_view& input);
  Progress reject(const Problem& problem, std::string_view detail);

  std::unique_ptr<Beast> beast_;
  std::size_t scanned_ = 0;  // the bytes of the complete lines of an incomplete head
  Request request_;
  Response rejection_;
};

}  // namespace ovid::gateways::http
