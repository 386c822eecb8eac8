#include "verify/explore/stepper/server.hpp"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <future>
#include <mutex>
#include <stdexcept>
#include <utility>

#include <nlohmann/json.hpp>

#include "analysis/view/sequence.hpp"
#include "core/base/shown.hpp"
#include "platform/web/page_server.hpp"

namespace ovid::stepper {
namespace {

using nlohmann::json;

constexpr std::chrono::milliseconds kPoll{100};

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

}  // namespace

void serve(Model& model, const ServeOptions& options) {
  Jobs jobs;
  web::Site site{.page = kPage, .port = options.port, .announce = options.announce};
  for (const char* path : {"/start", "/position", "/open", "/save", "/search"})
    site.handlers[path] = [&, path](const std::string& body) {
      return jobs.run([&] { return answer(model, options, path, body); })
          .dump(-1, ' ', false, json::error_handler_t::replace);
    };
  site.work = [&] {
    jobs.work();
    if (!options.should_stop()) return true;
    jobs.close();
    return false;
  };
  web::serve(site);
}

}  // namespace ovid::stepper
