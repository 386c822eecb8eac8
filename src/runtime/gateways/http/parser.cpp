#include "runtime/gateways/http/parser.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "core/base/letter_case.hpp"
#include "runtime/gateways/protocol/stream_session.hpp"

#ifdef OVID_HAS_BEAST
// No input may end the box, so the library's assertions run only in tests with sanitizers.
#ifndef OVID_SANITIZED
#define BOOST_DISABLE_ASSERTS
#endif
#include <boost/beast/http/parser.hpp>
#endif

namespace ovid::gateways::http {

using Progress = RequestParser::Progress;

#ifdef OVID_HAS_BEAST

namespace {

namespace beast = boost::beast;

constexpr std::string_view kLastChunk = "0\r\n\r\n";

std::string_view view_of(beast::string_view text) {
  return {text.data(), text.size()};
}

std::string body_limit_text() {
  return fmt::format("the limit is {} bytes", kBodyBytesMax);
}

/// RFC 9110 has a later minor version treated as 1.1, but Beast rejects it.
std::string with_known_version(std::string_view head) {
  std::string text(head);
  const std::string_view line = head.substr(0, head.find("\r\n"));
  if (const std::size_t last = line.size() - 1;
      line.substr(0, last).ends_with(" HTTP/1.") && line[last] > '1' && line[last] <= '9')
    text[last] = '1';
  return text;
}

}  // namespace

/// Grows with the bytes that arrive, whereas Beast's string_body reserves all that is announced.
struct GrowingBody {
  using value_type = std::string;
  class reader {
   public:
    template <typename Header>
    reader(Header& /*header*/, std::string& body) : body_(body) {}

    void init(const boost::optional<std::uint64_t>& length, beast::error_code& error) {
      if (length && *length < size_max_) size_max_ = static_cast<std::size_t>(*length);
      error = {};
    }
    std::size_t put(const boost::asio::const_buffer& bytes, beast::error_code& error) {
      append_within(body_, {static_cast<const char*>(bytes.data()), bytes.size()}, size_max_);
      error = {};
      return bytes.size();
    }
    static void finish(beast::error_code& error) { error = {}; }

   private:
    std::string& body_;
    std::size_t size_max_ = kBodyBytesMax;
  };
};

struct RequestParser::Beast {
  Beast() {
    parser.header_limit(kHeadBytesMax);
    parser.body_limit(kBodyBytesMax);
    parser.on_chunk_header(check_chunk);
  }

  /// Beast allows a line feed in a quoted extension, where other parsers would end the line.
  std::function<void(std::uint64_t, beast::string_view, beast::error_code&)> check_chunk =
      [this](std::uint64_t size, beast::string_view extensions, beast::error_code& error) {
        has_last_chunk = size == 0;
        if (size > kBodyBytesMax - parser.get().body().size())
          error = beast::http::error::body_limit;
        if (view_of(extensions).find('\n') != std::string_view::npos)
          error = beast::http::error::bad_chunk_extension;
      };
  beast::http::request_parser<GrowingBody> parser;
  std::size_t head_bytes = 0;
  /// Whether only trailers remain. Recent versions of Beast consume them line by line.
  bool has_last_chunk = false;
};

bool is_supported() {
  return true;
}

Progress RequestParser::parse_head(std::string_view head) {
  beast_ = std::make_unique<Beast>();
  beast::error_code error;
  const std::string text = with_known_version(head);
  beast_->parser.put(boost::asio::const_buffer(text.data(), text.size()), error);
  request_.method = head.substr(0, head.find(' '));
  if (error == beast::http::error::body_limit) return reject(kBodyTooLarge, body_limit_text());
  if (error) return reject(kBadRequest, "malformed request: " + error.message());
  // Beast would count a chunk again at each attempt to parse its header, so check_chunk counts.
  beast_->parser.body_limit(boost::none);
  const Progress progress = read_headers();
  beast_->parser.get().clear();  // Thousands of short headers would take many times their size.
  beast_->head_bytes = head.size();
  return progress;
}

Progress RequestParser::read_headers() {
  const auto& parser = beast_->parser;
  request_.target = view_of(parser.get().target());
  request_.is_http_10 = parser.get().version() < 11;
  request_.keeps_alive = parser.keep_alive();
  request_.has_body = !parser.is_done();
  std::optional<std::string> length;
  std::optional<std::string> coding;
  std::optional<std::string> expectation;
  const std::array<std::pair<std::string_view, std::optional<std::string>*>, 10> wanted{
      {{"host", &request_.host},
       {"authorization", &request_.authorization},
       {"content-type", &request_.content_type},
       {"content-encoding", &request_.content_encoding},
       {"idempotency-key", &request_.idempotency_key},
       {"origin", &request_.origin},
       {"sec-fetch-site", &request_.fetch_site},
       {"content-length", &length},
       {"transfer-encoding", &coding},
       {"expect", &expectation}}};
  for (const auto& field : parser.get()) {
    if (field.name() == beast::http::field::accept)
      request_.accept.append(view_of(field.value())).push_back(',');
    if (beast::iequals(field.name_string(), "traceparent"))
      request_.traceparent = request_.traceparent ? "" : view_of(field.value());
    for (const auto& [name, value] : wanted) {
      if (!beast::iequals(field.name_string(), {name.data(), name.size()})) continue;
      if (value->has_value()) return reject(kBadRequest, fmt::format("two {} headers", name));
      value->emplace(view_of(field.value()));
    }
  }
  if (!request_.host && !request_.is_http_10) return reject(kBadRequest, "no Host header");
  if (length && length->find_first_not_of("0123456789") != std::string::npos)
    return reject(kBadRequest, "Content-Length is not one number");
  if (coding && (length || request_.is_http_10 || !parser.chunked()))
    return reject(kBadRequest, "the length of the body is ambiguous");
  if (coding && base::lower_case(*coding) != "chunked")
    return reject(kUnknownCoding, "the only transfer coding is chunked");
  if (!expectation || request_.is_http_10) return Progress::Head;
  request_.expects_continue = request_.has_body;
  return base::lower_case(*expectation) == "100-continue"
             ? Progress::Head
             : reject(kUnmetExpectation, "the only expectation is 100-continue");
}

Progress RequestParser::parse_body(std::string_view& input) {
  auto& parser = beast_->parser;
  while (!parser.is_done()) {
    // Beast asserts that it gets the last chunk whole, and every chunked body ends with one.
    const bool awaits_chunk = parser.chunked() && !beast_->has_last_chunk;
    if (input.size() < (awaits_chunk ? kLastChunk.size() : 1)) return Progress::NeedsInput;
    const std::string_view window = input.substr(0, kHeadBytesMax);
    beast::error_code error;
    const std::size_t used =
        parser.put(boost::asio::const_buffer(window.data(), window.size()), error);
    input.remove_prefix(used);
    if (error == beast::http::error::need_more && used == 0)
      return window.size() < kHeadBytesMax
                 ? Progress::NeedsInput
                 : reject(kBadRequest, "a chunk's header or the trailers are too long");
    if (error == beast::http::error::body_limit) return reject(kBodyTooLarge, body_limit_text());
    if (error && error != beast::http::error::need_more)
      return reject(kBadRequest, "malformed body: " + error.message());
  }
  request_.body = std::move(parser.get().body());
  return Progress::Complete;
}

std::size_t RequestParser::buffered_bytes() const {
  if (!beast_) return 0;
  // Both Beast and the request have parts of the head.
  return sizeof(Beast) + 2 * beast_->head_bytes + memory_of(beast_->parser.get().body()) +
         memory_of(request_.body);
}

#else

struct RequestParser::Beast {};

bool is_supported() {
  return false;
}

Progress RequestParser::parse_head(std::string_view /*head*/) {
  return reject(kNotExecuted, "this build has no HTTP parser");
}

Progress RequestParser::parse_body(std::string_view& input) {
  return parse_head(input);
}

std::size_t RequestParser::buffered_bytes() const {
  return scanned_;
}

#endif

RequestParser::RequestParser() = default;
RequestParser::~RequestParser() = default;

Progress RequestParser::parse(std::string_view& input) {
  return beast_ ? parse_body(input) : find_head(input);
}

/// Beast gets only complete heads. It would unfold continued lines, and keep waiting for a client
/// that ends its lines without a carriage return.
Progress RequestParser::find_head(std::string_view& input) {
  while (scanned_ == 0 && input.starts_with("\r\n")) input.remove_prefix(2);
  if (input.starts_with('\x16')) return reject(kBadRequest, "this gateway does not use TLS");
  const std::string_view window = input.substr(0, kHeadBytesMax);
  for (std::size_t end = 0; (end = window.find('\n', scanned_)) != std::string_view::npos;) {
    const std::string_view line = window.substr(scanned_, end - scanned_);
    scanned_ = end + 1;
    if (!line.ends_with('\r')) return reject(kBadRequest, "a line does not end with CRLF");
    if (line.starts_with(' ') || line.starts_with('\t'))
      return reject(kBadRequest, "a line begins with white space");
    if (line.data() == window.data() && std::ranges::count(line, ' ') > 2)
      return reject(kBadRequest,
                    "the request line has too many spaces; write %20 for one in a URL");
    if (line.size() > 1) continue;
    input.remove_prefix(scanned_);
    return parse_head(window.substr(0, std::exchange(scanned_, 0)));
  }
  if (window.size() < kHeadBytesMax) return Progress::NeedsInput;
  return reject(scanned_ == 0 ? kTargetTooLong : kHeadTooLarge,
                fmt::format("the request line and the headers may have {} bytes", kHeadBytesMax));
}

Progress RequestParser::reject(const Problem& problem, std::string_view detail) {
  rejection_ = response_for(problem, detail);
  return Progress::Rejected;
}

void RequestParser::reset() {
  beast_.reset();
  scanned_ = 0;
  std::exchange(request_, {});  // An assignment would keep the capacity of the body.
}

}  // namespace ovid::gateways::http
