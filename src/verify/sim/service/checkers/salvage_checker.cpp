#include "verify/sim/service/checkers/salvage_checker.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/kinds/service_spec.hpp"
#include "core/base/fields.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "replication/cluster/box/box_store.hpp"
#include "runtime/operator/salvage/backup_images.hpp"
#include "runtime/operator/salvage/directories.hpp"
#include "runtime/operator/salvage/sources.hpp"
#include "verify/sim/service/checkers/store_copy.hpp"
#include "verify/sim/service/clients/checked_calls.hpp"
#include "verify/sim/service/clients/redis_clients.hpp"

namespace ovid::service_sim {
namespace {

/// The files of a simulated box at one moment, to be damaged and salvaged.
class DiskCopy {
 public:
  DiskCopy(std::string box, std::span<const store::File> files);

  /// Valid until the next change.
  salvage::Directory read() const;
  /// Flips a bit in the header or the contents of each log record that matches. Returns those.
  std::vector<std::string> destroy_records(const std::function<bool(std::string_view)>& matches,
                                           const app::RandomBelow& random);
  /// Overwrites up to this many bytes anywhere.
  void zero(std::size_t bytes_max, const app::RandomBelow& random);

 private:
  std::string box_;
  std::vector<std::pair<std::string, std::string>> files_;
};

DiskCopy::DiskCopy(std::string box, std::span<const store::File> files) : box_(std::move(box)) {
  for (const store::File& file : files) files_.emplace_back(file.name, file.bytes);
}

salvage::Directory DiskCopy::read() const {
  std::vector<store::File> views;
  for (const auto& [name, bytes] : files_) views.push_back({name, bytes});
  return salvage::read_directory(box_, views);
}

std::vector<std::string> DiskCopy::destroy_records(
    const std::function<bool(std::string_view)>& matches, const app::RandomBelow& random) {
  constexpr int kFirstJournal = 3;  // among the streams of a replica
  std::vector<std::string> destroyed;
  for (const auto& [stream, values] : read().salvaged.agents) {
    if ((stream.value - cluster::kFirstReplicaStream) % cluster::ReplicaStore::kStreams <
        kFirstJournal)
      continue;
    for (const store::Salvaged& each : values)
      if (each.bytes && matches(*each.bytes)) destroyed.emplace_back(*each.bytes);
  }
  // Compaction may have left two copies of a record.
  for (const std::string& record : destroyed)
    for (auto& [name, bytes] : files_)
      for (auto at = bytes.find(record); at != std::string::npos; at = bytes.find(record, at + 1))
        if (at >= store::kValueHeaderBytes)
          bytes[random(2) == 0 ? at + random(record.size())
                               : at - 1 - random(store::kValueHeaderBytes)] ^= 1;
  return destroyed;
}

void DiskCopy::zero(std::size_t bytes_max, const app::RandomBelow& random) {
  if (files_.empty()) return;
  std::string& bytes = files_[random(files_.size())].second;
  const std::size_t used = bytes.find_last_not_of('\0') + 1;
  if (used == 0) return;
  const std::size_t at = random(used);
  std::fill_n(&bytes[at], std::min(1 + random(bytes_max), used - at), '\0');
}

constexpr const char* kSalvagedInMove = "directories salvaged during a resharding";
constexpr const char* kRetiredShardSalvaged = "retired shard among salvaged directories";
constexpr const char* kEntrySalvaged = "log salvaged without an entry";
constexpr const char* kImportEntryLost = "log salvaged without an entry of an import";
constexpr const char* kLostWithinImport = "log salvaged without an entry between two of an import";
constexpr const char* kKeysSalvaged = "keys dropped by a salvage";

constexpr std::string_view kImportTag = "import { ";
constexpr std::uint64_t kSalvagedLists = 256;
constexpr std::size_t kDiskCopiesMax = 8;

std::string list_name(std::uint64_t list) {
  return fmt::format("s:{:03}", list);
}

/// What the clients of one store have appended since its last restore.
struct Appends {
  struct Acknowledged {
    std::uint64_t list = 0;
    std::size_t index = 0;
  };
  std::map<std::string, Acknowledged> elements;
  std::uint64_t sent = 0;
  std::uint64_t restores = 0;
  bool is_lost = false;
};

class Appender final : public Client {
 public:
  Appender(ServiceRun& run, SimulatedBox& box, std::string agent, Appends& shared,
           const app::RandomBelow& random)
      : run_(run),
        box_(box),
        agent_(std::move(agent)),
        shared_(shared),
        random_(random),
        calls_(run, box) {}
  Appender(const Appender&) = delete;
  ~Appender() override { calls_.detach(); }

  void tick() override {
    if (!open_.empty() || run_.world().idle() || !box_.serves(agent_)) return;
    if (!client_)
      client_ = calls_.connect(agent_, [this](const auto& result) { returned(result); }, {});
    restores_ = shared_.restores;
    for (std::uint64_t left = 1 + random_(4); left > 0; --left) {
      const std::uint64_t list = random_(kSalvagedLists);
      open_.emplace_back(list, fmt::format("{}#{:06}", list_name(list), ++shared_.sent));
      // Some lists outgrow the pages of their keys, and get pieces of their own.
      if (list % 32 == 0) open_.back().second.append(600, '.');
      calls_.call(*client_, resp::command({"RPUSH", list_name(list), open_.back().second}));
    }
  }

 private:
  void returned(const cluster::Result& result) {
    std::string_view reply = result.text;
    const auto length = resp::take_header(reply, ':');
    if (result.outcome == cluster::Outcome::Replied && length && restores_ == shared_.restores)
      shared_.elements[open_.front().second] = {open_.front().first, *length - 1};
    open_.pop_front();
  }

  ServiceRun& run_;
  SimulatedBox& box_;
  const std::string agent_;
  Appends& shared_;
  const app::RandomBelow& random_;
  CheckedCalls calls_;
  std::optional<base::ClientId> client_;
  std::deque<std::pair<std::uint64_t, std::string>> open_;  // lists and elements
  std::uint64_t restores_ = 0;                              // when they were sent
};

class SalvageChecker final : public Plugin {
 public:
  explicit SalvageChecker(ServiceRun& run)
      : run_(run), random_(generator_of(run.seed ^ 0x73616c76)) {
    if (!run.scenario.randomize || run.scenario.checks_progress) return;
    for (const std::string& agent : redis_stores(run))
      // In a full store, one call decides whether another fails.
      if (!run.grid.agents.at(run.id_of(agent)).attributes.has("capacity")) agent_ = agent;
    if (agent_.empty()) return;
    for (const char* name : {kEntrySalvaged, kKeysSalvaged}) run.coverage.states[name];
    if (run.seed % 4 != 1) agent_.clear();  // and in these, steps have their true costs
  }

  /// A snapshot makes the entries before it unnecessary.
  void configure(cluster::Settings& settings) override {
    if (!agent_.empty() && run_.seed % 8 == 1)
      settings.tuning.snapshot_bytes = cluster::Tuning().snapshot_bytes;
  }

  void started(SimulatedBox& box) override {
    if (!agent_.empty()) box.add(std::make_unique<Appender>(run_, box, agent_, appends_, random_));
  }

  void decided(cluster::GroupId group, paxos::Slot slot, std::string_view command) override {
    const cluster::GroupPlans& plans = run_.groups.layout().groups;
    if (plans.contains(group) && plans.at(group).agent == agent_ && !command.empty())
      logs_[group].try_emplace(slot, command);
    has_unlabeled_ |= run_.groups.layout().level < agent::kLabeledLevel && !logs_.empty();
  }

  void lost_majority(const std::string& agent) override { appends_.is_lost |= agent == agent_; }

  void restored(const std::string& agent, std::uint64_t /*token*/,
                const std::vector<cluster::Image>& /*images*/) override {
    if (agent == agent_) appends_ = {{}, appends_.sent, appends_.restores + 1};
  }

  void tick(SimulatedBox& /*box*/) override {
    const cluster::Layout& layout = run_.groups.layout();
    const bool is_moving = layout.move && layout.groups.at(layout.move->from).agent == agent_;
    if (appends_.elements.empty() || appends_.is_lost || copies_.size() == kDiskCopiesMax ||
        !layout.spec.agents.contains(agent_) || random_(is_moving ? 12 : 80) != 0)
      return;
    if (is_moving) ++run_.coverage.states[kSalvagedInMove];
    Copies& latest = copies_.emplace_back();
    for (const auto& [name, number] : run_.scenario.boxes)
      latest.emplace_back(name, run_.world().files_of({number}));
    try {
      check_backup(check_intact());
      check_lost_entries(latest);
      check_any_damage(latest);
    } catch (const std::runtime_error& error) {
      run_.fail(fmt::format("a restore of {} from {}: {}", agent_, sources_, error.what()));
    }
  }

 private:
  using Copies = std::vector<DiskCopy>;
  using Lists = std::vector<std::vector<std::string>>;

  /// A batch of the true log.
  struct Logged {
    std::vector<std::string_view> parts{};
    std::string bytes{};
    bool is_in_import = false;  ///< it has an entry of an import, or lies between two
  };

  salvage::SalvagedAgent salvage_of(const std::vector<const DiskCopy*>& copies,
                                    bool cross_checks = false) {
    std::vector<salvage::Directory> directories;
    for (const DiskCopy* each : copies)
      directories.insert(
          directories.begin() + static_cast<std::ptrdiff_t>(random_(directories.size() + 1)),
          each->read());
    return salvage::salvage_agent(directories, {.agent = agent_,
                                                .find_kind = app::kind_finder(*run_.scenario.kinds),
                                                .cross_checks = cross_checks});
  }

  static std::vector<const DiskCopy*> all_of(const Copies& copies) {
    std::vector<const DiskCopy*> all;
    for (const DiskCopy& each : copies) all.push_back(&each);
    return all;
  }

  /// Whatever is damaged, a list has only its own elements, and each once.
  static Lists lists_in(std::span<const cluster::Image> images) {
    StoreCopy store(images);
    Lists lists;
    for (std::uint64_t list = 0; list < kSalvagedLists; ++list) {
      const std::string name = list_name(list);
      std::set<std::string> seen;
      for (const std::string& each : lists.emplace_back(store.strings({"LRANGE", name, "0", "-1"})))
        if (!each.starts_with(name) || !seen.insert(each).second)
          throw std::runtime_error(fmt::format("list {} has the element {}{}", name, each,
                                               each.starts_with(name) ? " twice" : ""));
    }
    return lists;
  }

  [[noreturn]] static void lacks(const std::string& element, const salvage::Report& report) {
    throw std::runtime_error(fmt::format("the acknowledged element {} is missing or misplaced ({})",
                                         element, fmt::join(report.warnings, "; ")));
  }

  std::vector<cluster::Image> check_intact() {
    sources_ = "the directories of all boxes, and some older copies";
    std::vector<const DiskCopy*> copies = all_of(copies_.back());
    for (std::size_t left = random_(4); left > 0; --left) {
      const Copies& older = copies_[random_(copies_.size())];
      copies.push_back(&older[random_(older.size())]);
    }
    salvage::SalvagedAgent found = salvage_of(copies, true);
    if (!found.retired.empty()) ++run_.coverage.states[kRetiredShardSalvaged];
    if (!salvage::missing_slots(found.images).empty())
      throw std::runtime_error("slots are missing");
    const Lists lists = lists_in(found.images);
    for (const auto& [element, at] : appends_.elements)
      if (at.index >= lists[at.list].size() || lists[at.list][at.index] != element)
        lacks(element, found.report);
    return std::move(found.images);
  }

  void check_backup(const std::vector<cluster::Image>& images) {
    sources_ = "a backup without some of its chunks";
    std::deque<std::string> stored;
    std::vector<salvage::FoundChunk> chunks;
    for (const cluster::Image& image : images) {
      app::ImageSplitter splitter(image, std::size_t{128} << random_(5));
      for (bool is_first = true; !splitter.finished(); is_first = false)
        if (const std::string& chunk = stored.emplace_back(splitter.next());
            is_first || random_(8) != 0)
          chunks.push_back({app::decode_chunk(chunk).value()});
    }
    salvage::Report report;
    const Lists kept = lists_in(salvage_images(chunks, salvage::Remainder::Keys, report));
    const Lists all = lists_in(images);
    std::uint64_t dropped = 0;
    for (std::uint64_t list = 0; list < kSalvagedLists; ++list) {
      if (kept[list] == all[list]) continue;
      if (!kept[list].empty() || (++dropped > report.dropped_keys && report.is_dropped_exact))
        lacks(all[list].at(0), report);
    }
    if (dropped > 0) ++run_.coverage.states[kKeysSalvaged];
  }

  std::vector<Logged> logged_batches() const {
    std::vector<Logged> batches;
    for (const auto& [group, log] : logs_) {
      if (!run_.groups.layout().groups.contains(group)) continue;
      for (const auto& [slot, command] : log) {
        // Not as a cluster::Part, which a pretended next release extends.
        base::FieldReader part(command);
        for (int field = 0; field < 3; ++field) part.word();  // the brace, the parent and the id
        if (part.number() != 0 || batches.empty()) batches.emplace_back();
        part.word();
        batches.back().parts.emplace_back(command);
        batches.back().bytes += part.string();
      }
    }
    mark_imports(batches);
    return batches;
  }

  static void mark_imports(std::vector<Logged>& batches) {
    std::map<std::string_view, std::size_t> latest;  // batch, by move
    for (std::size_t i = 0; i < batches.size(); ++i) {
      const std::string_view bytes = batches[i].bytes;
      const std::size_t at = bytes.find(kImportTag);
      if (at == std::string_view::npos) continue;
      const std::string_view move = base::first_word(bytes.substr(at + kImportTag.size())).first;
      if (move == "0") continue;  // it only repeats a drop
      std::size_t& since = latest.try_emplace(move, i).first->second;
      for (; since <= i; ++since) batches[since].is_in_import = true;
    }
  }

  /// Layouts and imports are rare, and later entries depend on them.
  void check_lost_entries(const Copies& copies) {
    const std::vector<Logged> batches = logged_batches();
    const auto lose_one = [&](const auto& is_eligible) {
      std::vector<const Logged*> eligible;
      for (const Logged& each : batches)
        if (is_eligible(each)) eligible.push_back(&each);
      if (eligible.empty()) return false;
      check_lost_entry(copies, batches, *eligible[random_(eligible.size())]);
      return true;
    };
    const bool prefers_layout = random_(2) == 0;
    lose_one([&](const Logged& each) { return !prefers_layout || has(each.bytes, "configure {"); });
    if (random_(2) != 0 || !lose_one([](const Logged& each) {
          return each.is_in_import && !has(each.bytes, kImportTag);
        }))
      lose_one([](const Logged& each) { return each.is_in_import; });
  }

  /// Only the calls and the moved keys in the lost entries may be missing, and the report must
  /// count them.
  void check_lost_entry(Copies copies, std::span<const Logged> batches, const Logged& victim) {
    const std::string_view command = victim.parts[random_(victim.parts.size())];
    sources_ = fmt::format("directories that all lack the entry \"{}\"", base::shown(victim.bytes));
    std::string destroyed;
    for (DiskCopy& each : copies)
      for (const std::string& record :
           each.destroy_records([&](auto bytes) { return has(bytes, command); }, random_))
        destroyed += record;
    std::string lost;
    for (const Logged& each : batches)
      if (std::ranges::any_of(each.parts, [&](auto part) { return has(destroyed, part); }))
        lost += each.bytes;
    const salvage::SalvagedAgent found = salvage_of(all_of(copies));
    if (found.report.lost_entries > 0) ++run_.coverage.states[kEntrySalvaged];
    if (found.report.lost_entries > 0 && victim.is_in_import)
      ++run_.coverage.states[has(lost, kImportTag) ? kImportEntryLost : kLostWithinImport];
    check_losses(found, lost);
  }

  /// `lost` has the bytes of the lost batches.
  void check_losses(const salvage::SalvagedAgent& found, std::string_view lost) const {
    const salvage::Report& report = found.report;
    const Lists lists = lists_in(with_partial_imports(found));
    const cluster::SlotSet missing = salvage::missing_slots(found.images);
    std::set<std::uint64_t> dropped;
    for (const auto& [element, at] : appends_.elements) {
      if (std::ranges::count(lists[at.list], element) > 0) continue;
      if (has(lost, resp::bulk(element)) && (report.lost_entries > 0 || !report.is_lost_exact))
        continue;
      // Without labels, any gap within an import may have been part of it.
      const bool may_be_dropped =
          has_unlabeled_ || (has(lost, kImportTag) && has(lost, list_name(at.list)));
      // A restore reports the slots that no shard holds, and does not count their keys.
      if (!cluster::covers(missing, agent::SlotRange::of_key(list_name(at.list))))
        dropped.insert(at.list);
      if (!may_be_dropped || (report.is_dropped_exact && dropped.size() > report.dropped_keys))
        lacks(element, report);
    }
  }

  void check_any_damage(Copies copies) {
    sources_ = "damaged directories";
    const Copies& older = copies_[random_(copies_.size())];
    copies.push_back(older[random_(older.size())]);
    std::erase_if(copies, [this](const DiskCopy&) { return random_(3) == 0; });
    for (DiskCopy& each : copies)
      for (std::uint64_t left = random_(12); left > 0; --left)
        each.zero(std::size_t{1} << random_(13), random_);
    lists_in(with_partial_imports(salvage_of(all_of(copies))));
  }

  /// The images that `ovid restore --salvage` uses.
  static std::vector<cluster::Image> with_partial_imports(salvage::SalvagedAgent found) {
    salvage::fill_missing_slots(found.images, std::move(found.partial_imports));
    return std::move(found.images);
  }

  static bool has(std::string_view text, std::string_view part) {
    return text.find(part) != std::string_view::npos;
  }

  ServiceRun& run_;
  const app::RandomBelow random_;
  std::string agent_;  // empty if this seed checks nothing
  Appends appends_;
  std::map<cluster::GroupId, std::map<paxos::Slot, std::string>> logs_;
  bool has_unlabeled_ = false;
  std::deque<Copies> copies_;
  std::string sources_;  // of the check that is running
};

}  // namespace

std::unique_ptr<Plugin> make_salvage_checker(ServiceRun& run) {
  return std::make_unique<SalvageChecker>(run);
}

}  // namespace ovid::service_sim
