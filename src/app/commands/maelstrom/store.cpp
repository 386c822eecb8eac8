#include "app/commands/maelstrom/store.hpp"

#include <array>
#include <ctime>

#include <fmt/format.h>

#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kNodeLogBytesMax = std::size_t{256} << 20;
constexpr std::size_t kExcerptEvents = 600;  ///< at each end

}  // namespace

TestStore::TestStore(const std::string& workload) {
  namespace fs = std::filesystem;
  const std::time_t now = std::time(nullptr);
  std::tm parts{};
  std::array<char, 32> time{};
  std::strftime(time.data(), time.size(), "%Y%m%dT%H%M%S", gmtime_r(&now, &parts));
  fs::create_directories("store/" + workload);
  for (int number = 0; directory_.empty() || !fs::create_directory(directory_); ++number)
    directory_ = fmt::format("store/{}/{}.{:03}Z", workload, time.data(), number);
  fs::create_directory(directory_ / "node-logs");
  for (const fs::path& parent : {fs::path("store"), directory_.parent_path()}) {
    fs::create_directory_symlink(directory_.lexically_relative(parent), directory_ / "link");
    fs::rename(directory_ / "link", parent / "latest");
  }
}

std::string TestStore::write(const std::string& name, std::string_view contents) const {
  write_file(directory_ / name, contents);
  return directory_ / name;
}

void TestStore::log(const std::string& node, std::string_view text) {
  auto& [file, bytes] = logs_[node];
  if (!file.is_open()) file.open(directory_ / "node-logs" / (node + ".log"));
  if (bytes > kNodeLogBytesMax) return;
  bytes += text.size();
  file << text << (bytes > kNodeLogBytesMax ? "\n(the rest of the log is omitted)\n" : "")
       << std::flush;
  if (!file)
    throw base::CannotStart(
        fmt::format("cannot write the log of {} in {}", node, directory_.string()));
}

void EventExcerpt::add(observe::AgentEvent event) {
  using Kind = observe::AgentEvent::Kind;
  const auto is_setup = [](const observe::AgentEvent& each) {
    return (each.kind == Kind::Call || each.kind == Kind::Reply) &&
           (each.text.starts_with("init") || each.text.starts_with("topology"));
  };
  if (!is_set_up_ && event.kind != Kind::Start && !is_setup(event)) {
    is_set_up_ = true;
    if (!event.is_consequence()) std::erase_if(first_, is_setup);
  }
  if (first_.size() < kExcerptEvents) return first_.push_back(std::move(event));
  last_.push_back(std::move(event));
  while (last_.size() > kExcerptEvents ||
         (omitted_steps_ > 0 && !last_.empty() && last_.front().is_consequence())) {
    omitted_steps_ += last_.front().begins_step() ? 1U : 0U;
    last_.pop_front();
  }
}

std::vector<observe::AgentEvent> EventExcerpt::events() const {
  std::vector<observe::AgentEvent> all = first_;
  if (omitted_steps_ > 0)
    all.push_back({observe::AgentEvent::Kind::Fault,
                   {},
                   "gap",
                   base::counted(omitted_steps_, "step") + " not shown",
                   0,
                   all.back().at});
  all.insert(all.end(), last_.begin(), last_.end());
  return all;
}

}  // namespace ovid::app
