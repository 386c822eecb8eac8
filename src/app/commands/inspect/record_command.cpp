#include "app/commands/inspect/record_command.hpp"

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>

#include <fmt/format.h>

#include "analysis/feed/told.hpp"
#include "analysis/feed/topics.hpp"
#include "app/commands/monitor/feed_news.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "core/record/writer.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/disk/recordings.hpp"
#include "platform/zeromq/feed_listener.hpp"

namespace ovid::app {
namespace {

using Clock = std::chrono::steady_clock;

constexpr double kLengthMax = 1e9;
/// How long to wait for an event before looking at what became of the nodes.
constexpr std::chrono::milliseconds kListenFor{100};

volatile std::sig_atomic_t signalled = 0;  // only a handler's variable can say it

void note_signal(int) {
  signalled = 1;
}

/// What the nodes have told, in the file.
class Collection {
 public:
  Collection(const std::string& path, std::int64_t nodes)
      : file_(disk::make_recording(path)), nodes_(nodes) {}

  void add(const feed::Told& told) {
    const auto found = processes_.find(told.node);
    // Numbers that begin anew are those of the node's next process.
    if (found != processes_.end() && told.stamp.seq <= found->second.last[told.event.index()])
      end(told.node);
    const auto output = [this](std::string_view piece) { disk::append(file_, piece); };
    if (told.add_names_to(names_)) {
      record::Writer names(record::kNobody, nodes_, output);
      names.write_names(names_);
      names.finish();
    }
    Process& process =
        processes_.try_emplace(told.node, Process{{told.node, nodes_, output}, {}, false})
            .first->second;
    process.last[told.event.index()] = told.stamp.seq;
    process.says_goodbye |= std::holds_alternative<observe::SignalEndsNode>(told.event);
    process.writer.write(told.stamp, told.event);
    ++events_;
  }
  /// The node's process has ended.
  void end(base::NodeId node) {
    const auto found = processes_.find(node);
    if (found == processes_.end()) return;
    if (found->second.says_goodbye)
      found->second.writer.close();
    else
      print_error(fmt::format("ovid: {} {}; its last events may be missing\n", names_.title(node),
                              names_.empty() ? "was killed" : "is gone"));
    found->second.writer.finish();
    processes_.erase(found);
  }
  /// Call last; returns how many events there were. The other nodes live.
  std::uint64_t finish() {
    for (auto& [node, process] : processes_) process.writer.close(), process.writer.finish();
    processes_.clear();
    return events_;
  }

 private:
  struct Process {
    record::Writer writer;
    std::map<std::size_t, std::uint64_t> last;  // number, by kind
    bool says_goodbye;
  };

  const disk::Recording file_;
  const std::int64_t nodes_;
  std::map<base::NodeId, Process> processes_;
  observe::Names names_;
  std::uint64_t events_ = 0;
};

std::vector<std::string> subscriptions() {
  std::vector<std::string> all;
  for (const std::string_view each : feed::topics())
    if (!each.starts_with("figures_") && each != observe::Heartbeat::kName) all.emplace_back(each);
  return all;
}

}  // namespace

void declare_record(CLI::App& record, RecordOptions& options) {
  declare_feeds(record, options.feeds);
  add_text(record, "-o,--output", "FILE", options.output, "output file; overwritten if it exists");
  add_real(record, "--seconds", options.seconds, 0, kLengthMax,
           "how long to record; 0: until Ctrl-C or SIGTERM");
  const auto take = [&options](const std::string& called, const std::vector<std::string>& texts) {
    for (const std::string& text : texts)
      options.seconds = std::chrono::duration<double>(read_duration(called, text)).count();
  };
  add(record, "--for", "TIME", take, "same as --seconds, with a unit such as 10s or 500ms")
      .excludes("--seconds");
}

int run_record(const RecordOptions& options) {
  zmq::context_t context = net::make_context();
  std::signal(SIGINT, note_signal);
  std::signal(SIGTERM, note_signal);
  net::FeedListener listener = listen_to(context, options.feeds, subscriptions());
  FeedNews news(options.feeds);
  Collection collection(options.output, options.feeds.nodes);
  const Clock::time_point began = Clock::now();
  const auto is_over = [&] {
    const std::chrono::duration<double> passed = Clock::now() - began;
    return signalled != 0 || (options.seconds > 0 && passed.count() >= options.seconds);
  };
  while (!is_over()) {
    if (const auto object = listener.next(kListenFor)) {
      if (const auto told = news.read(*object)) collection.add(*told);
      continue;
    }
    for (const auto& each : listener.take_changes()) {  // after all that a lost node has told
      if (each.there || !each.why.empty())
        print_error(fmt::format("ovid: {}\n", news.describe(each)));
      if (const auto node = news.lost(each)) collection.end(*node);
    }
  }
  const std::uint64_t events = collection.finish();
  print_result(fmt::format("{}: {}; earlier and dropped events are marked as lost\n",
                           base::on_one_line(options.output), base::counted(events, "event")));
  return events > 0 ? 0 : 1;
}

}  // namespace ovid::app
