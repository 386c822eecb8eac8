#include "analysis/transactions/anomalies.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <span>
#include <stdexcept>
#include <string_view>

#include <fmt/format.h>

#include "analysis/transactions/dependency_graph.hpp"
#include "analysis/transactions/register_order.hpp"

namespace ovid::transactions {
namespace {

using Edge = Dependency::Kind;
using Values = std::span<const std::string>;

std::string_view last_of(Values values) {
  return values.empty() ? std::string_view() : values.back();
}

class Analysis {
 public:
  explicit Analysis(const std::vector<Transaction>& history)
      : history_(history), graph_(history.size(), history.size()), took_effect_(history.size()) {}

  std::vector<Anomaly> run(const IsForbidden& is_forbidden) && {
    for (std::size_t i = 0; i < history_.size(); ++i) collect(i);
    bool is_serializable = false;  // No cycle is left but those of real time.
    try {
      for (auto& [name, key] : keys_) check_reads(name, key);
      for (const auto& [name, key] : keys_)
        key.is_list ? order_list(name, key) : order_register(name, key);
      order_by_time();
      if (std::ranges::none_of(model_names(),
                               [this](const auto& each) { return find_cycle(each.second); })) {
        is_serializable = true;
        find_cycle_by_register_order();
      }
    } catch (const std::length_error&) {
      if (!is_forbidden) throw;
      const bool is_irrelevant =
          is_serializable && !is_forbidden({"", Model::StrictSerializable, ""});
      if (!is_irrelevant && std::ranges::none_of(found_, is_forbidden)) throw;
    }
    std::ranges::stable_sort(found_, {}, &Anomaly::forbidden_from);
    return std::move(found_);
  }

 private:
  struct Write {
    std::size_t by = 0;
    std::string_view previous{};  // of the same transaction and key
    bool is_final = true;
  };
  struct Read {
    std::size_t by = 0;
    Values values{};
    Values external{};  // without its own appends
  };
  struct Key {
    bool is_list = false;
    std::map<std::string_view, Write> writes;              // by value
    std::map<std::size_t, std::string_view> final_writes;  // by transaction
    std::vector<Read> reads;
    std::vector<Read> rereads;  // of a register that has changed; they imply no order of versions
    Read longest;
    RegisterOrder order_by_time;  // empty until order_register_by_time() runs
  };
  /// What a transaction knows of a key.
  struct View {
    std::vector<std::string> expected;
    bool is_whole = false;  // otherwise only the end of the list
    std::size_t writes = 0;
  };

  /// Records an anomaly. Its text refers to the involved transactions as T1, T2 and so on.
  void report(const char* name, Model from, std::string text,
              const std::vector<std::size_t>& involved, const std::string& reasons = {}) {
    if (std::ranges::count(found_, name, &Anomaly::name) > 0) return;
    for (std::size_t i = 0; i < involved.size(); ++i)
      text += fmt::format(
          "\n  T{} = {}  ({})", i + 1, text_of(history_[involved[i]]),
          history_[involved[i]].origin + (history_[involved[i]].outcome == Outcome::Unknown
                                              ? "; outcome unknown, but a write of it was read"
                                              : ""));
    found_.push_back({name, from, text + reasons});
  }

  void collect(std::size_t by) {
    took_effect_[by] = history_[by].outcome == Outcome::Committed;
    std::map<std::string_view, View> views;
    for (const Access& access : history_[by].accesses) {
      Key& key = keys_[access.key];
      View& view = views[access.key];
      key.is_list |= access.is_list || access.kind == Access::Kind::Append;
      if (access.kind == Access::Kind::Read) {
        if (took_effect_[by]) collect_read(by, access, key, view);
        continue;
      }
      const std::string_view previous = std::exchange(key.final_writes[by], access.values.at(0));
      if (view.writes++ > 0) key.writes[previous].is_final = false;
      key.writes[access.values[0]] = {by, previous};
      if (access.kind == Access::Kind::Write) view = {{}, true, view.writes};
      view.expected.push_back(access.values[0]);
    }
  }

  void collect_read(std::size_t by, const Access& access, Key& key, View& view) {
    const Values values = access.values;
    if (!std::ranges::equal(
            view.is_whole ? values : values.last(std::min(values.size(), view.expected.size())),
            view.expected))
      report("internal", Model::SnapshotIsolation,
             "T1 contradicts its own earlier read or write of key " + access.key, {by});
    const auto ends_with_own_write = [&](Values seen) {
      return key.writes.contains(last_of(seen)) && key.writes.at(seen.back()).by == by;
    };
    Values external = values;
    while (key.is_list && ends_with_own_write(external))
      external = external.first(external.size() - 1);
    if (key.is_list || !view.is_whole)
      key.reads.push_back({by, values, external});
    else if (access.values != view.expected && !ends_with_own_write(values))
      key.rereads.push_back({by, values, external});
    view = {access.values, true, view.writes};
  }

  void check_reads(std::string_view name, Key& key) {
    for (const Read& read : key.reads)
      if (read.values.size() > key.longest.values.size()) key.longest = read;
    check_elements(name, key, key.longest);
    std::map<std::string_view, std::size_t> updaters;  // by the version that each has read
    for (const Read& read : key.reads) {
      if (!is_prefix(read, key)) {
        check_elements(name, key, read);
        if (key.is_list)
          report(
              "incompatible-order", Model::ReadCommitted,
              fmt::format("T1 and T2 read lists of key {} that no order of appends explains", name),
              {read.by, key.longest.by});
      }
      const std::string_view version = last_of(read.external);
      if (key.final_writes.contains(read.by) &&
          updaters.emplace(version, read.by).first->second != read.by)
        report("lost-update", Model::SnapshotIsolation,
               fmt::format("T1 and T2 read the same version of key {}, and both change it", name),
               {updaters[version], read.by});
      check_writer(name, key, read);
    }
    for (const Read& read : key.rereads) {
      check_elements(name, key, read);
      check_writer(name, key, read);
    }
  }

  void check_writer(std::string_view name, const Key& key, const Read& read) {
    const std::string_view version = last_of(read.external);
    if (!key.writes.contains(version)) return;
    const Write& write = key.writes.at(version);
    if (write.by == read.by)
      report("cyclic-versions", Model::ReadUncommitted,
             fmt::format("T1 reads {} from key {} before it writes that itself", version, name),
             {read.by});
    else if (!write.is_final)
      report("G1b", Model::ReadCommitted,
             fmt::format("T2 reads key {} as it was in the middle of T1", name),
             {write.by, read.by});
    if (took_effect_[write.by]) graph_.add({Edge::WriteRead, write.by, read.by, name, version});
  }

  static bool is_prefix(const Read& read, const Key& key) {
    return std::ranges::equal(read.values, key.longest.values.first(read.values.size()));
  }

  void check_elements(std::string_view name, const Key& key, const Read& read) {
    std::set<std::string_view> seen{""};
    for (const std::string& value : read.values) {
      const auto text = [&](const char* rest) {
        return fmt::format("T1 reads {} from key {}{}", value, name, rest);
      };
      if (!seen.insert(value).second)
        report("duplicate-elements", Model::ReadUncommitted, text(" twice"), {read.by});
      if (!key.writes.contains(value)) {
        report("garbage-read", Model::ReadUncommitted, text(", which nobody has written"),
               {read.by});
        continue;
      }
      const Write& write = key.writes.at(value);
      took_effect_[write.by] = history_[write.by].outcome != Outcome::Aborted;
      if (!took_effect_[write.by])
        report("G1a", Model::ReadCommitted, text(", although its writer T2 has aborted"),
               {read.by, write.by});
      else if (key.is_list && !seen.contains(write.previous))
        report("incompatible-order", Model::ReadCommitted,
               text(", but not after the earlier append of T2"), {read.by, write.by});
    }
  }

  bool has_committed(std::size_t by) const { return history_[by].outcome == Outcome::Committed; }

  void add_overwrite(Edge kind, std::size_t from, std::string_view name, const Key& key,
                     std::string_view earlier, std::string_view later) {
    const auto write = key.writes.find(later);
    if (write == key.writes.end() || !took_effect_[from] || !took_effect_[write->second.by]) return;
    if (kind == Edge::WriteWrite && !(has_committed(from) && has_committed(write->second.by)))
      kind = Edge::UncertainWriteWrite;
    graph_.add({kind, from, write->second.by, name, earlier, later});
  }

  /// Appends that nobody has read follow the longest list, in an unknown order.
  void order_list(std::string_view name, const Key& key) {
    const Values order = key.longest.values;
    std::set<std::string_view> unread;
    for (const auto& [by, value] : key.final_writes) unread.insert(value);
    for (const std::string& value : order) unread.erase(value);
    const auto add_next = [&](Edge kind, std::size_t from, std::string_view earlier,
                              std::size_t length) {
      if (length < order.size())
        return add_overwrite(kind, from, name, key, earlier, order[length]);
      for (const std::string_view later : unread)
        add_overwrite(kind, from, name, key, earlier, later);
    };
    // If lists diverge, an unread append may belong to another branch.
    if (!std::ranges::all_of(key.reads, [&](const Read& each) { return is_prefix(each, key); }))
      unread.clear();
    // Committed appends keep their order, whatever becomes of the appends between them.
    auto committed = key.writes.end();
    for (std::size_t i = 0; i < order.size(); ++i) {
      const auto write = key.writes.find(order[i]);
      if (write == key.writes.end()) continue;
      add_next(Edge::WriteWrite, write->second.by, write->first, i + 1);
      if (has_committed(write->second.by))
        committed = write;
      else if (committed != key.writes.end())
        add_next(Edge::WriteWrite, committed->second.by, committed->first, i + 1);
    }
    for (const Read& read : key.reads)
      if (is_prefix(read, key))
        add_next(Edge::ReadWrite, read.by, last_of(read.values), read.values.size());
  }

  /// Nil comes first, and a transaction's write follows what it has read.
  void order_register(std::string_view name, const Key& key) {
    std::map<std::string_view, std::set<std::string_view>> successors;
    for (const auto& [by, value] : key.final_writes) successors[""].insert(value);
    for (const Read& read : key.reads)
      if (key.final_writes.contains(read.by))
        successors[last_of(read.values)].insert(key.final_writes.at(read.by));
    for (const auto& [value, write] : key.writes)
      for (const std::string_view later : successors[value])
        if (write.is_final) add_overwrite(Edge::WriteWrite, write.by, name, key, value, later);
    for (const Read& read : key.reads)
      for (const std::string_view later : successors[last_of(read.values)])
        add_overwrite(Edge::ReadWrite, read.by, name, key, last_of(read.values), later);
  }

  /// Only strict serializability justifies the edges that this adds, so it has to come last.
  /// A stale read closes several cycles. The first search has only the edges of the clearest one.
  void find_cycle_by_register_order() {
    for (const bool for_stale_reads : {true, false}) {
      const std::size_t known = graph_.edge_count();
      for (auto& [name, key] : keys_)
        if (!key.is_list) order_register_by_time(name, key, for_stale_reads);
      if (graph_.edge_count() > known && find_cycle(Model::StrictSerializable)) return;
    }
  }

  /// The writer and the readers of a version precede the writer of each newer version. With
  /// `for_stale_reads` it adds the edges of the readers, unless the writers ran in the opposite
  /// order, and otherwise all other edges.
  void order_register_by_time(std::string_view name, Key& key, bool for_stale_reads) {
    std::map<std::string_view, std::vector<std::size_t>> readers;  // of the installed versions
    for (const auto& [by, value] : key.final_writes)
      if (took_effect_[by]) {
        key.order_by_time.observe(value, history_[by]);
        readers.try_emplace(value);
      }
    for (const Read& read : key.reads)
      if (const auto version = readers.find(last_of(read.values)); version != readers.end()) {
        key.order_by_time.observe(version->first, history_[read.by]);
        version->second.push_back(read.by);
      }
    for (const auto& versions : key.order_by_time.pairs()) {
      const std::size_t older = key.writes.at(versions.first).by;
      const std::size_t newer = key.writes.at(versions.second).by;
      const auto add = [&](Edge kind, std::size_t from) {
        if (!precedes(from, newer))  // Otherwise they have a real-time edge.
          add_overwrite(kind, from, name, key, versions.first, versions.second);
      };
      if (!for_stale_reads) add(Edge::WriteWrite, older);
      if (for_stale_reads != precedes(newer, older))
        for (const std::size_t reader : readers.at(versions.first)) add(Edge::ReadWrite, reader);
    }
  }

  bool precedes(std::size_t first, std::size_t second) const {
    return has_committed(first) && history_[first].completed < history_[second].invoked;
  }

  /// Adds the real-time edges. They pass through a chain of commit times, which keeps their number
  /// linear.
  void order_by_time() {
    std::map<std::int64_t, std::size_t> moments;
    for (std::size_t i = 0; i < history_.size(); ++i)
      if (history_[i].outcome == Outcome::Committed)
        graph_.add({Edge::RealTime, i,
                    moments.emplace(history_[i].completed, history_.size() + i).first->second});
    for (auto each = moments.begin(); each != moments.end(); ++each)
      if (each != moments.begin())
        graph_.add({Edge::RealTime, std::prev(each)->second, each->second});
    for (std::size_t i = 0; i < history_.size(); ++i)
      if (const auto later = moments.lower_bound(history_[i].invoked); later != moments.begin())
        graph_.add({Edge::RealTime, std::prev(later)->second, i});
  }

  std::string reason_for(const Dependency& edge, std::size_t from, std::size_t to) const {
    constexpr auto kWriteWrite = "T{0} -ww-> T{1}: T{1} wrote {4} to key {2} after T{0} wrote {3}";
    constexpr std::array kFormats{kWriteWrite, kWriteWrite,
                                  "T{0} -wr-> T{1}: T{1} read {3} from key {2}, which T{0} wrote",
                                  "T{0} -rw-> T{1}: T{0} read key {2} before T{1} wrote {4}",
                                  "T{0} -rt-> T{1}: T{0} completed before T{1} began"};
    std::string reason = fmt::format(fmt::runtime(kFormats.at(static_cast<std::size_t>(edge.kind))),
                                     from, to, edge.key, edge.earlier, edge.later);
    if (edge.kind == Edge::RealTime) return reason;
    if (const auto [older, newer] =
            keys_.at(edge.key).order_by_time.evidence(edge.earlier, edge.later);
        older)
      reason += fmt::format(
          "\n    {0} is older than {1}: a transaction with {0} ({2}) completed before one with {1} "
          "({3}) began",
          edge.earlier, edge.later, older->origin, newer->origin);
    return reason;
  }

  static std::string name_of(const std::vector<Dependency>& cycle, Model model) {
    const auto count = [&](Edge kind) {
      return std::ranges::count(cycle, kind, &Dependency::kind);
    };
    std::string name = count(Edge::WriteRead) > 0 ? "G1c" : "G0";
    // This cycle is G0 if all its writers have committed, and otherwise somebody's read is G1a.
    if (count(Edge::WriteRead) == 0 && count(Edge::UncertainWriteWrite) > 0) name = "G1";
    if (count(Edge::ReadWrite) == 1) name = "G-single";
    if (count(Edge::ReadWrite) > 1)
      name = model == Model::SnapshotIsolation ? "G-nonadjacent" : "G2-item";
    return model == Model::StrictSerializable ? name + "-realtime" : name;
  }

  /// Reports a cycle that the model forbids, if there is one. No weaker model may have one.
  bool find_cycle(Model model) {
    constexpr std::array<DependencyGraph::Query, 5> kForbidden{{{Edge::WriteWrite},
                                                                {Edge::WriteRead},
                                                                {Edge::ReadWrite, false},
                                                                {Edge::ReadWrite},
                                                                {Edge::RealTime}}};
    const std::vector<Dependency> cycle =
        graph_.find_cycle(kForbidden.at(static_cast<std::size_t>(model)));
    if (cycle.empty()) return false;
    std::vector<std::size_t> involved;
    std::string reasons;
    for (const Dependency& edge : cycle) {
      involved.push_back(edge.from);
      reasons += "\n  " + reason_for(edge, involved.size(), involved.size() % cycle.size() + 1);
    }
    report(name_of(cycle, model).c_str(), model,
           "each of these transactions must precede the next, in a cycle", involved, reasons);
    return true;
  }

  const std::vector<Transaction>& history_;
  DependencyGraph graph_;
  std::vector<bool> took_effect_;  // it has committed, or somebody has read its write
  std::map<std::string_view, Key> keys_;
  std::vector<Anomaly> found_;
};

}  // namespace

std::vector<std::pair<std::string, Model>> model_names() {
  return {{"read-uncommitted", Model::ReadUncommitted},
          {"read-committed", Model::ReadCommitted},
          {"snapshot-isolation", Model::SnapshotIsolation},
          {"serializable", Model::Serializable},
          {"strict-serializable", Model::StrictSerializable}};
}

std::vector<Anomaly> find_anomalies(const std::vector<Transaction>& history,
                                    const IsForbidden& is_forbidden) {
  return Analysis(history).run(is_forbidden);
}

}  // namespace ovid::transactions
