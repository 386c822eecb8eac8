#include "explore/stepper/server.hpp"

#include "core/base/cannot_start.hpp"

#ifdef OVID_HAS_HTTPLIB

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <exception>
#include <future>
#include <mutex>
#include <random>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>
#include <httplib.h>
#include <nlohmann/json.hpp>
#include <sys/socket.h>

#include "analysis/view/sequence.hpp"
#include "core/base/shown.hpp"

namespace ovid::stepper {
namespace {

using nlohmann::json;

constexpr const char* kLoopback = "127.0.0.1";
constexpr std::size_t kRequestBytesMax = std::size_t{16} << 20;
constexpr std::chrono::milliseconds kPoll{100};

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

json json_of(const Position& position) {
  json agents = json::array();
  for (const Position::Agent& agent : position.agents) {
    json fields = json::array();
    for (const auto& [name, value] : agent.fields)
      fields.push_back(json::array({base::on_one_line(name), base::on_one_line(value)}));
    agents.push_back({{"name", agent.name}, {"fields", fields}, {"crashed", agent.has_crashed}});
  }
  json choices = json::array();
  for (const Choice& each : position.choices)
    choices.push_back({{"step", each.step},
                       {"verb", each.verb},
                       {"agent", each.agent},
                       {"peer", each.peer},
                       {"text", base::on_one_line(each.text)}});
  json checks = json::array();
  for (const explore::CheckStatus& each : position.checks)
    checks.push_back(
        {{"kind", each.kind}, {"name", base::on_one_line(each.name)}, {"status", each.status}});
  return {{"agents", agents},
          {"checks", checks},
          {"alternatives", position.alternatives},
          {"choices", choices},
          {"violation", base::printable_lines(position.violation)},
          {"diagram", view::sequence_svg(position.events)}};
}

json answer(Model& model, const ServeOptions& options, const std::string& path,
            const std::string& body) {
  if (path == "/start") return {{"title", options.title}, {"schedule", options.schedule}};
  if (path == "/open") return {{"schedule", model.parse(body)}};
  const json parsed = json::parse(body, nullptr, false);
  if (!parsed.is_array()) throw std::invalid_argument("expected a JSON array of steps");
  const auto schedule = parsed.get<Schedule>();
  if (path == "/position") return json_of(model.after(schedule));
  if (path == "/save") return {{"file", model.file_of(schedule)}};
  const Found found = model.search_from(schedule);
  return {{"schedule", found.schedule}, {"summary", found.summary}};
}

/// Passes work from the threads of the server to the thread of the model.
class Jobs {
 public:
  /// Throws what the job throws, or std::future_error after close().
  json run(std::function<json()> job) {
    std::packaged_task<json()> task(std::move(job));
    std::future<json> result = task.get_future();
    {
      const std::lock_guard lock(mutex_);
      if (is_closed_) throw std::runtime_error("the server is stopping");
      waiting_.push_back(std::move(task));
    }
    added_.notify_one();
    return result.get();
  }

  /// Returns after one job, or after kPoll without one.
  void work() {
    std::unique_lock lock(mutex_);
    if (!added_.wait_for(lock, kPoll, [this] { return !waiting_.empty(); })) return;
    std::packaged_task<json()> task = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    task();
  }

  void close() {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
    waiting_.clear();
  }

 private:
  std::mutex mutex_;
  std::condition_variable added_;
  std::deque<std::packaged_task<json()>> waiting_;
  bool is_closed_ = false;
};

/// cpp-httplib compresses a plain body, with Brotli at its slowest, but not a provided one.
void set_uncompressed(httplib::Response& response, const std::string& body, const char* type) {
  response.set_content_provider(
      body.size(), type, [body](std::size_t offset, std::size_t length, httplib::DataSink& sink) {
        return offset <= body.size() && length <= body.size() - offset &&
               sink.write(body.data() + offset, length);
      });
}

void respond(httplib::Response& response, int status, const json& body) {
  response.status = status;
  set_uncompressed(response, body.dump(-1, ' ', false, json::error_handler_t::replace),
                   "application/json");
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
void send_page(const httplib::Request& /*request*/, httplib::Response& response) {
  const std::string nonce = make_secret();
  std::string page(kPage);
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
    respond(response, 403, {{"error", why}});
    return httplib::Server::HandlerResponse::Handled;
  });
  server.Get("/", send_page);
}

}  // namespace

bool can_serve() {
  return true;
}

void serve(Model& model, const ServeOptions& options) {
  const std::string token = make_secret();
  Jobs jobs;
  httplib::Server server;
  configure(server, token);
  server.Post("/(start|position|open|save|search)", [&](const httplib::Request& request,
                                                        httplib::Response& response) {
    try {
      respond(response, 200,
              jobs.run([&] { return answer(model, options, request.path, request.body); }));
    } catch (const std::exception& error) {
      respond(response, 400, {{"error", base::printable_lines(error.what())}});
    }
  });
  int port = options.port;
  if (port == 0)
    port = server.bind_to_any_port(kLoopback);
  else if (!server.bind_to_port(kLoopback, port))
    port = -1;
  if (port < 0)
    throw base::CannotStart(fmt::format("cannot listen on {}:{}", kLoopback, options.port));
  options.announce(fmt::format("http://{}:{}/#{}", kLoopback, port, token));
  auto listening = std::async(std::launch::async, [&server] { server.listen_after_bind(); });
  const auto has_ended = [&](auto wait) {
    return listening.wait_for(wait) == std::future_status::ready;
  };
  while (!options.should_stop() && !has_ended(std::chrono::seconds(0))) jobs.work();
  jobs.close();
  while (!server.is_running() && !has_ended(kPoll)) continue;  // stop() would come too early
  server.stop();
}

}  // namespace ovid::stepper

#else

namespace ovid::stepper {

bool can_serve() {
  return false;
}

void serve(Model& /*model*/, const ServeOptions& /*options*/) {
  throw base::CannotStart("--serve needs a build with cpp-httplib (libcpp-httplib-dev)");
}

}  // namespace ovid::stepper

#endif
