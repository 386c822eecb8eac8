#include "analysis/history/jepsen_events.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "analysis/history/parse_error.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::history {

std::string_view keyword_name(const Edn& keyword) {
  return std::string_view(keyword.text).substr(keyword.text.starts_with(':') ? 1 : 0);
}

const Edn& JepsenEvents::field(const Edn& event, std::string_view keyword) const {
  if (const Edn* found = event.at(keyword)) return *found;
  throw ParseError(line_, fmt::format("event has no {}", keyword));
}

const Edn& JepsenEvents::process_of(const Edn& event) {
  static const Edn only_process{Edn::Kind::Word, "0"};
  if (!has_events()) is_single_process_ = processes_ == Processes::Any && !event.at(":process");
  if (!is_single_process_) return field(event, ":process");
  if (!event.at(":process")) return only_process;
  throw ParseError(line_, "event has a :process, but the first event has none");
}

void JepsenEvents::read(const Edn& event, std::size_t line) {
  line_ = line;
  if (event.kind != Edn::Kind::Map)
    throw ParseError(line_, "expected an event: a map with :process, :type, :f and :value");
  const Edn& process = process_of(event);
  const bool is_nemesis = keyword_name(process) == "nemesis";
  const std::string_view type = is_nemesis ? "" : keyword_name(field(event, ":type"));
  time_ = std::max(time_ + 1, static_cast<std::int64_t>(line));
  if (is_nemesis) return;
  if (const auto number = base::numbers::whole<std::int64_t>(process.text); number && *number >= 0)
    return pair(event, std::to_string(*number), type);
  const std::string name =
      process.kind == Edn::Kind::Text ? '"' + process.text + '"' : process.text;
  if (type == "info" && !pending_.contains(name)) return;  // Only a client invokes operations.
  if (processes_ == Processes::Any && !name.empty()) return pair(event, name, type);
  throw ParseError(line_,
                   fmt::format("invalid process {}; expected a non-negative integer or :nemesis",
                               base::shown(process.text)));
}

void JepsenEvents::pair(const Edn& event, const std::string& process, std::string_view type) {
  const auto error = [&](std::string_view what) {
    return ParseError(line_, is_single_process_ ? fmt::format("a history without :process {}", what)
                                                : fmt::format("process {} {}",
                                                              base::truncated(process, 60), what));
  };
  if (type == "invoke") {
    const auto [pending, is_new] = pending_.emplace(process, Pending{operations_++, line_});
    if (is_new) return invoke(event, process);
    throw error(fmt::format("invokes an operation while the one on line {} is pending",
                            pending->second.line));
  }
  if (type != "ok" && type != "fail" && type != "info")
    throw ParseError(line_, fmt::format("unknown type {}; expected invoke, ok, fail or info",
                                        base::shown(type)));
  const auto pending = pending_.extract(process);
  if (!pending) throw error("completes an operation that it did not invoke");
  complete(event, pending.mapped().operation,
           type == "ok"     ? Completion::Ok
           : type == "fail" ? Completion::Fail
                            : Completion::Info);
}

}  // namespace ovid::history
