#include "platform/web/page_server.hpp"

#include "core/base/cannot_start.hpp"

#ifdef OVID_HAS_HTTPLIB

#include <chrono>
#include <cstddef>
#include <exception>
#include <future>
#include <random>

#include <fmt/format.h>
#include <httplib.h>
#include <nlohmann/json.hpp>
#include <sys/socket.h>

#include "core/base/shown.hpp"

namespace ovid::web {
namespace {

constexpr const char* kLoopback = "127.0.0.1";
constexpr const char* kJson = "application/json";
constexpr std::size_t kRequestBytesMax = std::size_t{16} << 20;

std::string make_secret() {
  std::random_device random;
  return fmt::format("{:08x}{:08x}{:08x}{:08x}", random(), random(), random(), random());
}

/// Compares a token with the secret in constant time.
bool is_secret(std::string_view given, std::string_view secret) {
  if (given.size() != secret.size()) return false;
  int difference = 0;
  for (std::size_t i = 0; i < secret.size(); ++i) difference |= given[i] ^ secret[i];
  return difference == 0;
}

/// cpp-httplib compresses a plain body, with Brotli at its slowest, but not a provided one.
void set_uncompressed(httplib::Response& response, const std::string& body, const char* type) {
  response.set_content_provider(
      body.size(), type, [body](std::size_t offset, std::size_t length, httplib::DataSink& sink) {
        return offset <= body.size() && length <= body.size() - offset &&
               sink.write(body.data() + offset, length);
      });
}

void respond_error(httplib::Response& response, int status, std::string_view error) {
  response.status = status;
  set_uncompressed(response, nlohmann::json{{"error", base::printable_lines(error)}}.dump(), kJson);
}

/// Returns why the request is refused, or an empty string if it is allowed.
std::string objection(const httplib::Request& request, const std::string& token) {
  const std::string host = request.get_header_value("Host");
  const std::string name = host.substr(0, host.rfind(':'));  // a tunnel may change the port
  if (name != kLoopback && name != "localhost") return "unexpected Host header";
  if (request.has_header("Origin") && request.get_header_value("Origin") != "http://" + host)
    return "requests from other sites are refused";
  if (request.method != "GET" && !is_secret(request.get_header_value("X-Ovid-Token"), token))
    return "wrong token; open the address that the command has printed";
  return {};
}

/// Only the page's own scripts and styles may run.
void send_page(std::string page, httplib::Response& response) {
  const std::string nonce = make_secret();
  for (const std::string_view tag : {"<script>", "<style>"})
    for (std::size_t at = page.find(tag); at != std::string::npos; at = page.find(tag, at))
      page.insert(at + tag.size() - 1, " nonce=\"" + nonce + "\"");
  response.set_header(
      "Content-Security-Policy",
      fmt::format("default-src 'none'; script-src 'nonce-{0}'; style-src 'nonce-{0}'; "
                  "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
                  "frame-ancestors 'none'",
                  nonce));
  set_uncompressed(response, page, "text/html; charset=utf-8");
}

void configure(httplib::Server& server, const std::string& token) {
  // The library's default, SO_REUSEPORT, would let two servers share the port.
  server.set_socket_options([](int socket) {
    const int on = 1;
    setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  });
  server.set_payload_max_length(kRequestBytesMax);
  // The unread body of a refused request must not be taken for the next request.
  server.set_keep_alive_max_count(1);
  server.set_keep_alive_timeout(1);
  server.set_default_headers({{"X-Content-Type-Options", "nosniff"},
                              {"Cross-Origin-Resource-Policy", "same-origin"},
                              {"Cache-Control", "no-store"}});
  server.set_pre_routing_handler([token](const auto& request, auto& response) {
    const std::string why = objection(request, token);
    if (why.empty()) return httplib::Server::HandlerResponse::Unhandled;
    respond_error(response, 403, why);
    return httplib::Server::HandlerResponse::Handled;
  });
}

void add_routes(httplib::Server& server, const Site& site) {
  server.Get("/", [&site](const httplib::Request& /*request*/, httplib::Response& response) {
    send_page(std::string(site.page), response);
  });
  for (const auto& route : site.handlers)
    server.Post(route.first,
                [&route](const httplib::Request& request, httplib::Response& response) {
                  try {
                    set_uncompressed(response, route.second(request.body), kJson);
                    response.status = 200;
                  } catch (const std::exception& error) {
                    respond_error(response, 400, error.what());
                  }
                });
}

/// Runs a bound server on threads of its own while it lives.
class Listening {
 public:
  explicit Listening(httplib::Server& server)
      : server_(server),
        ended_(std::async(std::launch::async, [&server] { server.listen_after_bind(); })) {}
  Listening(const Listening&) = delete;
  ~Listening() {
    while (!server_.is_running() && !has_ended()) continue;  // stop() would come too early
    server_.stop();
  }

  bool has_ended() const {
    return ended_.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  }

 private:
  httplib::Server& server_;
  std::future<void> ended_;
};

}  // namespace

bool can_serve() {
  return true;
}

void serve(const Site& site) {
  const std::string token = make_secret();
  httplib::Server server;
  configure(server, token);
  add_routes(server, site);
  int port = site.port;
  if (port == 0)
    port = server.bind_to_any_port(kLoopback);
  else if (!server.bind_to_port(kLoopback, port))
    port = -1;
  if (port < 0)
    throw base::CannotStart(fmt::format("cannot listen on {}:{}", kLoopback, site.port));
  site.announce(fmt::format("http://{}:{}/#{}", kLoopback, port, token));
  const Listening listening(server);
  while (!listening.has_ended() && site.work()) continue;
}

}  // namespace ovid::web

#else

namespace ovid::web {

bool can_serve() {
  return false;
}

void serve(const Site& /*site*/) {
  throw base::CannotStart("--serve needs a build with cpp-httplib (libcpp-httplib-dev)");
}

}  // namespace ovid::web

#endif
