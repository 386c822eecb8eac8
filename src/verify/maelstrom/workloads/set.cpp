#include "verify/maelstrom/workloads/set.hpp"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

namespace ovid::maelstrom {
namespace {

Json topology_of(const TestOptions& options) {
  const std::string& shape = options.topology;
  const auto count = static_cast<int>(options.nodes.size());
  const auto width = static_cast<int>(std::ceil(std::sqrt(count)));
  const int children = shape == "tree4" ? 4 : shape == "tree3" ? 3 : 2;
  Json topology = Json::object();
  for (int i = 0; i < count && (count > 1 || shape != "line"); ++i) {
    Json& neighbours = topology[options.nodes[static_cast<std::size_t>(i)]] = Json::array();
    const auto add = [&](int other) {
      if (other >= 0 && other < count && other != i)
        neighbours.push_back(options.nodes[static_cast<std::size_t>(other)]);
    };
    if (shape == "grid") {
      for (const int other :
           {i + width, i - width, (i + 1) % width > 0 ? i + 1 : i, i % width > 0 ? i - 1 : i})
        add(other);
    } else if (shape == "line") {
      for (const int other : {i - 1, i + 1}) add(other);
    } else if (shape == "total") {
      for (int other = 0; other < count; ++other) add(other);
    } else {
      add((i - 1) / children);
      for (int child = 1; child <= children; ++child) add(children * i + child);
    }
  }
  return topology;
}

class SetWorkload final : public Workload {
 public:
  explicit SetWorkload(const TestOptions& options)
      : is_broadcast_(options.workload == "broadcast") {
    reply_members_["read"] = {elements_,
                              [](const Json& list) { return list.is_array() || list.is_null(); }};
    has_definite_errors_ = is_broadcast_;
    if (is_broadcast_) setup_request = {{"type", "topology"}, {"topology", topology_of(options)}};
    final_request = {{"type", "read"}};
  }

  Json plan(sim::SeededRandom& random) override {
    if (random.chance(1, 2)) return final_request;
    return {{"type", is_broadcast_ ? "broadcast" : "add"}, {element_, first_value++}};
  }

  void check(const History& history, Findings& findings) const override {
    Elements all;
    for (const Operation& each : history)
      if (each.type() != "read")
        all[each.request.at(element_).get<std::int64_t>()] = {
            &each, each.status == Operation::Status::Ok ? each.completed : kUnknown};
    const Operation* last = nullptr;
    for (const Operation& each : history)
      if (each.is_ok("read")) observe(*(last = &each), all, findings);
    std::vector<std::int64_t> lost, never_read, stale, latencies;
    for (const auto& [value, each] : all) {
      if (last && each.last_present == last) {
        latencies.push_back(
            each.last_absent ? std::max<std::int64_t>(0, (each.last_absent->invoked - each.known) /
                                                             std::chrono::milliseconds(1))
                             : 0);
        if (latencies.back() > 0) stale.push_back(value);
      } else {
        (last && last->invoked > each.known ? lost : never_read).push_back(value);
      }
    }
    if (!lost.empty())
      findings.add(
          is_broadcast_ ? Problem::LostMessage : Problem::LostElement,
          fmt::format("the last read lacks {} ({} of {} lost)", lost[0], lost.size(), all.size()),
          {all.at(lost[0]).added, last});
    else if (latencies.empty())
      findings.add(Problem::NothingRead, "no read returned anything that was added");
    findings.statistics = {{"attempt-count", edn_text(all.size())},
                           {"stable-count", edn_text(latencies.size())}};
    for (const auto& [name, values] :
         {std::pair("lost", lost), {"never-read", never_read}, {"stale", stale}}) {
      findings.statistics[name] = edn_text(values);
      findings.statistics[std::string(name) + "-count"] = edn_text(values.size());
    }
    if (!latencies.empty()) add_quantiles(latencies, findings);
  }

 private:
  static constexpr base::Duration kUnknown = base::Duration::max();
  struct Element {
    const Operation* added = nullptr;
    base::Duration known{};  // when its addition, or a read of it, first completed
    const Operation* last_present = nullptr;
    const Operation* last_absent = nullptr;
  };
  using Elements = std::map<std::int64_t, Element>;

  void observe(const Operation& read, Elements& all, Findings& findings) const {
    for (const Json& value : read.reply.at(elements_)) {
      const auto found =
          value.is_number_integer() ? all.find(value.get<std::int64_t>()) : all.end();
      if (found == all.end() || found->second.added->invoked > read.completed)
        findings.add(is_broadcast_ ? Problem::InventedMessage : Problem::InventedElement,
                     "nobody has added " + describe(value), {&read});
      else if (std::exchange(found->second.last_present, &read) == &read)
        findings.add(is_broadcast_ ? Problem::RepeatedMessage : Problem::RepeatedElement,
                     "a read has the same one twice", {&read});
      else
        found->second.known = std::min(found->second.known, read.completed);
    }
    for (auto& [value, each] : all) {
      if (each.last_present == &read) continue;
      each.last_absent = &read;
      if (read.role == Operation::Role::Final && each.known < read.invoked)
        findings.add(Problem::IncompleteNode,
                     fmt::format("the final read of {} lacks {}", read.node, value),
                     {each.added, &read});
    }
  }

  static void add_quantiles(std::vector<std::int64_t>& latencies, Findings& findings) {
    std::ranges::sort(latencies);
    const auto at = [&](std::size_t percent) {
      return latencies[std::min(latencies.size() - 1, latencies.size() * percent / 100)];
    };
    findings.statistics["stable-latencies"] = fmt::format(
        "{{0 {}, 0.5 {}, 0.95 {}, 0.99 {}, 1 {}}}", at(0), at(50), at(95), at(99), at(100));
    findings.summary = fmt::format("stable latency: median {} ms, maximum {} ms", at(50), at(100));
  }

  const bool is_broadcast_;
  const std::string element_ = is_broadcast_ ? "message" : "element";
  const std::string elements_ = is_broadcast_ ? "messages" : "value";
};

}  // namespace

std::unique_ptr<Workload> make_set(const TestOptions& options) {
  return std::make_unique<SetWorkload>(options);
}

}  // namespace ovid::maelstrom
