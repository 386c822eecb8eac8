// Destroys each record of a small store in turn, and compares what a salvage returns with a store
// that has executed the surviving calls.

#include "agents/kvs/salvage.hpp"

#include "box_files.hpp"
#include "probe.hpp"
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "agents/kvs/redis_commands.hpp"
#include "agents/kvs/script.hpp"
#include "replication/cluster/box/box_store.hpp"
#include "replication/cluster/box/offline_box.hpp"
#include "runtime/operator/salvage/backup_images.hpp"
#include "runtime/operator/salvage/call_replay.hpp"

namespace ovid::test::salvaging {
namespace {

/// By database and key.
using Contents = std::map<std::string, std::string>;

agents::Keyspace keyspace_of(const cluster::Image& image) {
  agents::Keyspace keys;
  for (const base::Bytes& piece : image.values)
    if (agents::Keyspace::is_piece(piece.view())) keys.restore(piece.view());
  return keys;
}

Contents contents_of(const agents::Keyspace& keys) {
  Contents all;
  for (agents::Database database = 0; database < agents::kDatabases; ++database)
    keys.table(database).scan({}, 0, [&](auto, std::string_view key, const agents::Value& value) {
      std::string& text = all[fmt::format("{}/{}", int{database}, key)];
      text = fmt::format("{}{} {}", value.deadline ? "expiring " : "", type_name(value.type),
                         value.string);
      if (value.is_collection())
        value.elements().visit(0, value.elements().size(), false, [&](auto entry) {
          text.append(entry.key).append("=").append(entry.value) += ',';
          return true;
        });
      return true;
    });
  return all;
}

/// A command, a WATCH, or the transaction after it.
struct Call {
  std::string client;  // begins with the name of its box
  std::vector<std::string> words;
  std::string watched{};
  std::string sent{};

  std::string text(std::uint64_t token) const {
    const std::string command = resp::command({words.begin(), words.end()});
    if (watched.empty()) return command;
    return agents::encode_envelope({.watched = {{0, watched, token}}})
        .append(resp::kMulti)
        .append(command)
        .append(resp::kExec);
  }
};

std::uint64_t token_in(std::string_view reply) {
  return resp::take_header(reply, '*') ? resp::take_header(reply, ':').value_or(0) : 0;
}

/// Its only replica is on box a.
class Store : public ProbeGrid {
 public:
  Store(cluster::Level level, bool has_snapshot) : ProbeGrid(kStore, false, "") {
    for (const char box : {'a', 'b', 'c'}) levels[box] = {2, level};
    spec.agents["x"].replicas = 1;
    spec.agents["x"].boxes = {"a"};
    set_capacity(has_snapshot ? 100'000 : 1000);
    tuning = {};
    if (has_snapshot) tuning = {.chunk_bytes = 256, .snapshot_bytes = 4096};
    start("abc");
    run(1500);
    if (has_snapshot) fill_snapshot();
    log_calls();
    run(1000);
  }

  const TestBox::Stream& stream(int offset) {
    for (int first = cluster::kFirstReplicaStream;; first += cluster::ReplicaStore::kStreams) {
      const auto at = [&](int id) -> auto& {
        return (*this)['a'].disk.at(static_cast<agent::StreamId>(id));
      };
      const auto manifest = cluster::decode_stored<cluster::Manifest>(*at(first).checkpoint);
      if (manifest.group != group('a')) continue;
      return at(first + offset + ((offset == 1 ? manifest.snapshot : manifest.journal) ? 1 : 0));
    }
  }
  const std::deque<std::string>& snapshot() { return stream(1).appended; }
  const std::deque<std::string>& journal() { return stream(3).appended; }

  /// Executes the logged calls that `destroyed` does not hold. A transaction needs its WATCH.
  Contents model(agents::Keyspace keys, std::string_view destroyed) const {
    std::map<std::string, std::uint64_t> tokens;
    for (const Call& each : logged) {
      const bool is_watch = each.words[0] == "WATCH";
      if (is_watch) tokens[each.client] = 0;
      if (destroyed.find(each.sent) != std::string_view::npos) continue;
      agents::Transaction transaction(keys, {.capacity = 1 << 20, .level = 2});
      const std::string reply = agents::execute_redis(each.text(tokens[each.client]), transaction);
      if (is_watch) tokens[each.client] = token_in(reply);
    }
    return contents_of(keys);
  }

  std::vector<Call> logged;  // after the snapshot

 private:
  void set_capacity(std::int64_t bytes) { spec.agents["x"].attributes.set("capacity", bytes); }

  void send(Call call) {
    cluster::Calls& calls = (*this)[call.client[0]].supervisor->calls();
    if (!clients_.contains(call.client))
      clients_[call.client] = calls.connect(
          "x", [this](const cluster::Result& result) { reply_ = result.text; },
          std::chrono::seconds(5));
    calls.call(clients_[call.client], call.sent = call.text(tokens_[call.client]));
    until([this] { return reply_.has_value(); });
    require(!reply_->starts_with('-'), *reply_);
    if (call.words[0] == "WATCH") tokens_[call.client] = token_in(*reply_);
    reply_.reset();
    logged.push_back(std::move(call));
  }

  /// Collections of equal sizes, whose pages fit each other's headers.
  void fill_snapshot() {
    for (int i = 10; i < 22; ++i) {
      const std::string number = std::to_string(i);
      send({"a", {"SET", "string" + number, std::string(90, 's') + number}});
      send({"a", {"HSET", "hash" + number, "owner", number}});
      send({"b", {"SADD", "set" + number, number}});
      send({"b", {"ZADD", "zset" + number, "1", number}});
      send({"c", {"RPUSH", "list" + number, number}});
    }
    for (const char letter : {'x', 'y', 'z'})
      send({"a", {"RPUSH", "long", std::string(2500, letter)}});
    send({"a", {"MOVE", "hash21", "3"}});
    send({"a", {"EXPIRE", "set20", "5000"}});
    send({"a", {"DEL", std::string(30'000, 'p')}});  // makes the log longer than the state
    run(8000);
    kill("abc");
    tuning = {};
    start("abc");
    run(1500);
    clients_.clear();
    logged.clear();
  }

  void log_calls() {
    send({"a", {"RPUSH", "list10", "first"}});
    send({"b", {"INCRBY", "count", "1"}});
    send({"a1", {"WATCH", "count"}});
    send({"a1", {"INCRBY", "count", "10"}, "count"});
    send({"b1", {"WATCH", "count", "b1"}});
    send({"c", {"INCRBY", "count", "100"}});
    send({"b2", {"WATCH", "count", "b2"}});
    send({"b1", {"INCRBY", "count", "1000"}, "count"});  // aborts
    send({"b2", {"INCRBY", "count", "10000"}, "count"});
    set_capacity(200'000);
    apply();
    settle();
    send({"c", {"SET", "large", std::string(2000, 'l')}});
    send({"a", {"HSET", "hash11", "field", "value"}});
    send({"b", {"SADD", "set12", "member"}});
    send({"c", {"ZINCRBY", "zset13", "2", "member"}});
    send({"a", {"SET", "brief", "value", "EX", "5000"}});
    send({"b", {"DEL", "string14", "list15"}});
    if (!agents::script_obstacle())
      send({"c", {"EVAL", "return redis.call('rpush', KEYS[1], 'script')", "1", "list10"}});
    for (const std::string round : {"2", "3"}) {
      send({"c1", {"WATCH", "count", round}});
      send({"c1", {"INCRBY", "count", round + "00000"}, "count"});
    }
    send({"a", {"RPUSH", "list10", "last"}});
  }

  std::map<std::string, base::ClientId> clients_;
  std::map<std::string, std::uint64_t> tokens_;
  std::optional<std::string> reply_;
};

class Salvage : public testing::TestWithParam<std::tuple<cluster::Level, bool>> {
 protected:
  void SetUp() override {
    if (!is_labeled() && agents::script_obstacle()) GTEST_SKIP() << "a store of level 2 needs Lua";
    store_.emplace(std::get<0>(GetParam()), std::get<1>(GetParam()));
    files_.emplace((*store_)['a'].disk);
    TestBox::Disk disk = (*store_)['a'].disk;
    for (auto& [id, stream] : disk)
      if (stream.appended == store_->journal()) stream.appended.clear();
    without_log_.emplace(disk);
  }

  static bool is_labeled() { return std::get<0>(GetParam()) >= agent::kLabeledLevel; }

  salvage::SalvagedAgent without(const BoxFiles& files, std::string_view record, bool in_header) {
    std::string_view found;
    for (const auto& [stream, values] : files.read().salvaged.agents)
      for (const store::Salvaged& each : values)
        if (each.bytes == record) found = *each.bytes;
    BoxFiles::flip(found, in_header);
    salvage::SalvagedAgent result = salvage_x(*store_, {&files});
    BoxFiles::flip(found, in_header);
    return result;
  }

  agents::Keyspace snapshot() {
    return keyspace_of(salvage_x(*store_, {&*without_log_}).images.at(0));
  }

  /// Without labels, a transaction may be left out, but only with a word.
  static void expect_contents(const salvage::SalvagedAgent& found, Contents expected) {
    ASSERT_EQ(found.images.size(), 1U);
    EXPECT_EQ(found.images[0].level, std::get<0>(GetParam()));
    Contents actual = contents_of(keyspace_of(found.images[0]));
    if (!is_labeled() && found.report.unapplied_calls > 0)
      for (Contents* each : {&actual, &expected}) each->erase("0/count");
    EXPECT_EQ(actual, expected);
  }

  /// Returns how many keys are missing.
  static std::size_t expect_subset(const Contents& part, const Contents& all,
                                   const salvage::Report& report) {
    EXPECT_TRUE(std::ranges::includes(all, part)) << "a key has other contents";
    const std::size_t missing = all.size() - part.size();
    EXPECT_TRUE(report.is_dropped_exact || !is_labeled());
    EXPECT_LE(report.dropped_keys, missing);
    EXPECT_TRUE(!report.is_dropped_exact || report.dropped_keys == missing) << report.summary();
    return missing;
  }

  std::optional<Store> store_;
  std::optional<BoxFiles> files_;
  std::optional<BoxFiles> without_log_;
};

TEST_P(Salvage, AnIntactDirectoryHasEverything) {
  const salvage::SalvagedAgent found = salvage_x(*store_, {&*files_}, {}, true);
  expect_contents(found, store_->model(snapshot(), ""));
  EXPECT_EQ(contents_of(keyspace_of(found.images[0]))["0/count"], "string 510111");
  EXPECT_EQ(contents_of(snapshot()).size(), std::get<1>(GetParam()) ? 61U : 0U);
  EXPECT_EQ(found.report.warnings, std::vector<std::string>());
}

TEST_P(Salvage, ALostLogRecordCostsOnlyItsOwnCalls) {
  std::size_t with_losses = 0;
  for (const std::string& record : store_->journal())
    for (const bool in_header : {false, true}) {
      SCOPED_TRACE(record.substr(0, 600));
      const salvage::SalvagedAgent found = without(*files_, record, in_header);
      expect_contents(found, store_->model(snapshot(), record));
      const bool has_entry = record.find("calls {") != std::string::npos;
      EXPECT_TRUE(!has_entry || found.report.lost_entries > 0 || !found.report.is_lost_exact);
      if (is_labeled() && record.find("accept ") == std::string::npos) {
        EXPECT_EQ(found.report.lost_entries, 0U);
      }
      EXPECT_TRUE(found.report.dropped_keys == 0 && found.report.is_dropped_exact)
          << found.report.warnings.at(0);
      const bool has_watch = record.find("WATCH") != std::string::npos;
      const bool needs_watch = has_watch && record.find("\r\nb1\r\n") == std::string::npos;
      EXPECT_GE(found.report.unapplied_calls, needs_watch ? 1U : 0U);
      // The one that has aborted anyway cannot be told from one whose WATCH is lost.
      EXPECT_TRUE(!is_labeled() || found.report.unapplied_calls <= (needs_watch ? 2U : 1U));
      with_losses += has_entry ? 1 : 0;
    }
  EXPECT_GE(with_losses, 2 * store_->logged.size());
}

TEST_P(Salvage, ALostSnapshotRecordCostsOnlyWholeKeys) {
  const Contents all = contents_of(snapshot());
  for (const std::string& record : store_->snapshot())
    for (const bool in_header : {false, true}) {
      SCOPED_TRACE(record.substr(0, 100));
      const salvage::SalvagedAgent base = without(*without_log_, record, in_header);
      if (!is_labeled() && base.images.empty()) {  // only a labeled snapshot has two headers
        EXPECT_EQ(base.report.warnings,
                  std::vector<std::string>{"x: no replica has a usable snapshot"});
        EXPECT_EQ(without(*files_, record, in_header).images.size(), all.empty() ? 1U : 0U);
        continue;
      }
      ASSERT_EQ(base.images.size(), 1U);
      const std::size_t missing =
          expect_subset(contents_of(keyspace_of(base.images[0])), all, base.report);
      EXPECT_TRUE(missing <= 8 || !is_labeled()) << missing;
      expect_contents(without(*files_, record, in_header),
                      store_->model(keyspace_of(base.images[0]), ""));
    }
}

TEST_P(Salvage, ALogFromTheBeginningNeedsNoSnapshot) {
  for (const auto& [stream, values] : files_->read().salvaged.agents)
    for (const store::Salvaged& each : values)
      if (std::ranges::count(store_->snapshot(), each.bytes) > 0)
        BoxFiles::flip(*each.bytes, false);
  const salvage::SalvagedAgent found = salvage_x(*store_, {&*files_});
  if (std::get<1>(GetParam()))
    EXPECT_TRUE(found.images.empty());
  else
    expect_contents(found, store_->model({}, ""));
}

TEST_P(Salvage, ALostManifestOrLayoutCostsNothing) {
  for (const auto& [id, stream] : (*store_)['a'].disk)
    for (const bool in_header : {false, true})
      if (stream.checkpoint && !stream.checkpoint->empty())
        expect_contents(without(*files_, *stream.checkpoint, in_header),
                        store_->model(snapshot(), ""));
}

TEST_P(Salvage, ALostBackupChunkCostsOnlyWholeKeys) {
  const cluster::Image image = salvage_x(*store_, {&*files_}).images.at(0);
  for (const std::size_t chunk_bytes : {70U, 128U, 200U}) {
    std::deque<std::string> stored;
    for (app::ImageSplitter splitter(image, chunk_bytes); !splitter.finished();)
      stored.push_back(splitter.next());
    for (const std::string& lost : stored) {
      std::vector<salvage::FoundChunk> chunks;
      for (const std::string& each : stored)
        if (&each != &lost) chunks.push_back({app::decode_chunk(each).value()});
      salvage::Report report;
      const auto images = salvage_images(chunks, salvage::Remainder::Keys, report);
      EXPECT_EQ(cluster::rehearse_start(store_->spec, "x", images, store_->kinds), "");
      expect_subset(contents_of(keyspace_of(images.at(0))), contents_of(keyspace_of(image)),
                    report);
    }
  }
}

TEST_P(Salvage, AnyOneCallCanBeLeftOut) {
  std::size_t tried = 0;
  for (const std::string& record : store_->journal()) {
    salvage::SalvagedLog log;
    log.add(std::vector{store::Salvaged{.bytes = record}});
    for (const salvage::Batch& batch : batches_of(log.links_from({}), ""))
      for (const cluster::Entry& entry : batch.entries)
        for (const salvage::LoggedCall& call : salvage::calls_in(entry)) {
          const salvage::SalvagedAgent found = salvage_x(*store_, {&*files_}, {call.name});
          expect_contents(found, store_->model(snapshot(), call.request.text));
          contains(found.report.warnings.at(0), fmt::format("left out call {:016x}", call.name));
          ++tried;
        }
  }
  EXPECT_EQ(tried, store_->logged.size());
  contains(error_of([&] { salvage_x(*store_, {&*files_}, {7}); }), "no call 0000000000000007");
}

INSTANTIATE_TEST_SUITE_P(Levels, Salvage,
                         testing::Combine(testing::Values<cluster::Level>(2, 3), testing::Bool()));

/// The intact log of the group that has the last slot of "x", to be rebuilt without parts of it.
class ShardLog {
 public:
  explicit ShardLog(ProbeGrid& grid)
      : box_({}, grid.kinds),
        files_(grid['a'].disk),
        directory_(files_.read()),
        group_(grid.layout().owner("x", ShardedProbe::kKey).group) {
    salvage::Report report;
    records_ = salvage::sort_records({&directory_, 1}, report).at(0);
    records_.is_damaged = true;
    links_ = records_.groups.at(group_).log.links_from(snapshot().header.position);
    batches = batches_of(links_, "");
  }

  salvage::Snapshot& snapshot() { return records_.groups.at(group_).snapshots.at(0); }

  /// Of the first batch from `first` on that has the text; the number of batches if none has.
  std::size_t find(std::string_view text, std::size_t first = 0) const {
    while (first < batches.size() && !has(first, text)) ++first;
    return first;
  }
  bool has(std::size_t batch, std::string_view text) const {
    return batches.at(batch).bytes.view().find(text) != std::string_view::npos;
  }

  salvage::Shard intact() { return without({}); }
  salvage::Shard ending_before(std::size_t end) {
    std::set<std::size_t> lost;
    while (end < batches.size()) lost.insert(end++);
    return without(lost);
  }
  /// These batches are lost, and so is an additional one before the batch `follows_gap`.
  salvage::Shard without(const std::set<std::size_t>& lost, std::size_t follows_gap = SIZE_MAX) {
    base::FieldWriter records;
    paxos::Slot slot = links_.at(0).slot;
    for (std::size_t i = 0, batch = 0; i < links_.size(); ++i, ++slot) {
      auto part = cluster::decode_stored<cluster::Part>(links_[i].command);
      if (part.first && batch == follows_gap) part.parent = ++slot;  // the id of no part
      if (lost.contains(batch))
        records.word("chosen").number(slot);
      else
        records.word("decide").number(slot).string(cluster::encode(part));
      batch += part.last ? 1 : 0;
    }
    const std::string journal = records.take();
    salvage::GridRecords damaged = records_;
    salvage::SalvagedLog& log = damaged.groups.at(group_).log = {};
    log.add(std::vector{store::Salvaged{.bytes = journal}});
    const bool is_intact = lost.empty() && follows_gap == SIZE_MAX;
    return salvage::rebuild_shard({box_, damaged, group_, "x", {}, is_intact}).value();
  }

  std::vector<salvage::Batch> batches;

 private:
  cluster::OfflineBox box_;
  const BoxFiles files_;
  const salvage::Directory directory_;
  const cluster::GroupId group_;
  salvage::GridRecords records_;
  std::vector<salvage::Link> links_;
};

/// Agent "x" has one replica, and its log is never replaced by a snapshot.
struct SingleReplica : ProbeGrid {
  explicit SingleReplica(const std::string& type, cluster::Level level = cluster::kLevels.max)
      : ProbeGrid(type, false, "") {
    levels['a'] = {2, level};
    place("a", 1);
    tuning = {.chunk_bytes = 4096};
    start("a");
    run(1000);
  }

  void send(const resp::Arguments& command) {
    const std::string reply = call('a', resp::command(command));
    require(reply.find_first_of("+:*$") == 0, reply);
  }
};

std::string warnings_of(const salvage::Shard& shard) {
  return fmt::to_string(fmt::join(shard.report.warnings, "\n"));
}

/// A new shard has imported strings, and lists of equal sizes that span several log entries.
class SalvagedImport : public testing::TestWithParam<cluster::Level> {
 protected:
  void SetUp() override {
    if (!is_labeled() && agents::script_obstacle()) GTEST_SKIP() << "a store of level 2 needs Lua";
    SingleReplica& grid = grid_.emplace(kStore, GetParam());
    for (const std::string name : {"1", "2", "3"}) {
      const std::string element = name + std::string(2500, 'e');
      grid.send({"RPUSH", "{a}list" + name, "x" + element, "y" + element, "z" + element});
      grid.send({"SET", "{a}string" + name, element, "EX", "5000"});
    }
    grid.place("a", 1, 2);
    grid.apply();
    grid.settle();
    log_.emplace(grid);
    all_ = contents_of(keyspace_of(log_->intact().image));
    ASSERT_EQ(all_.size(), 6U);
    first_ = log_->find("{a}");
    for (end_ = first_; log_->find("import {", end_) == end_;) ++end_;
    ASSERT_GE(end_ - first_, 6U);
  }

  static bool is_labeled() { return GetParam() >= agent::kLabeledLevel; }

  /// Returns how many keys are missing.
  std::size_t expect_counted(const salvage::Shard& shard) const {
    const Contents kept = contents_of(keyspace_of(shard.image));
    EXPECT_TRUE(std::ranges::includes(all_, kept)) << "a key has other contents";
    const std::size_t missing = all_.size() - kept.size();
    EXPECT_TRUE(shard.report.is_dropped_exact || !is_labeled());
    EXPECT_LE(shard.report.dropped_keys, missing);
    EXPECT_TRUE(!shard.report.is_dropped_exact || shard.report.dropped_keys == missing)
        << missing << " keys are missing; " << shard.report.summary();
    return missing;
  }

  std::optional<SingleReplica> grid_;
  std::optional<ShardLog> log_;
  Contents all_;
  std::size_t first_ = 0;  // the batches of the import
  std::size_t end_ = 0;
};

TEST_P(SalvagedImport, ALostEntryBetweenItsEntriesCostsNoKey) {
  for (std::size_t batch = first_; batch <= end_; ++batch) {
    SCOPED_TRACE(batch);
    const salvage::Shard shard = log_->without({}, batch);
    EXPECT_EQ(shard.report.lost_entries, 1U);
    const std::size_t missing = expect_counted(shard);
    EXPECT_TRUE(missing == 0 || !is_labeled()) << warnings_of(shard);
    // Only a part of the keys may have had their deadlines converted before the gap.
    const agents::Keyspace keys = keyspace_of(shard.image);
    keys.table(0).scan({}, 0, [&](auto, auto, const agents::Value& value) {
      const std::int64_t now = shard.image.time.elapsed / std::chrono::milliseconds(1);
      const std::int64_t left = value.deadline ? value.deadline->ms - now : 5'000'000;
      EXPECT_TRUE(left > 4'980'000 && left <= 5'001'000) << left;
      return true;
    });
  }
}

TEST_P(SalvagedImport, ALostEntryOfItCostsOnlyWholeKeysAndCountsThem) {
  for (std::size_t batch = first_; batch < end_; ++batch) {
    SCOPED_TRACE(batch);
    const std::size_t missing = expect_counted(log_->without({batch}));
    EXPECT_TRUE(missing > 0 || !log_->has(batch, "eee"));
    EXPECT_LE(missing, 3U);
    std::set<std::size_t> rest;
    for (std::size_t later = batch + 1; later < end_; ++later) rest.insert(later);
    expect_counted(log_->without(rest));
  }
}

TEST_P(SalvagedImport, ALogThatEndsWithinItKeepsTheWholeKeysThatHaveArrived) {
  Contents arrived;
  for (std::size_t end = first_ + 1; end < end_; ++end) {
    SCOPED_TRACE(end);
    const salvage::Shard shard = log_->ending_before(end);
    const cluster::Image part = shard.partial_import.value_or(cluster::Image());
    const agent::SlotRange moved = agent::SlotRange::of_key("a");
    ASSERT_TRUE(cluster::covers(part.slots, moved));
    EXPECT_FALSE(cluster::covers(shard.image.slots, moved));
    EXPECT_EQ(shard.report.dropped_keys, 0U);
    const Contents earlier = std::exchange(arrived, contents_of(keyspace_of(part)));
    EXPECT_TRUE(std::ranges::includes(all_, arrived)) << "a key has other contents";
    EXPECT_TRUE(std::ranges::includes(arrived, earlier));
  }
  EXPECT_GE(arrived.size(), 5U);
  EXPECT_FALSE(log_->ending_before(end_).partial_import);
}

INSTANTIATE_TEST_SUITE_P(Levels, SalvagedImport, testing::Values(2, cluster::kLevels.max));

/// The last write of a store spans several log slots, whose decision is not recorded yet.
class SalvagedEnd : public testing::Test {
 protected:
  void SetUp() override {
    grid_.send({"SET", "early", "value"});
    grid_.send({"SET", "last", std::string(20'000, 'l')});
    disk_ = grid_['a'].disk;
    const auto has_part = [](std::string_view value) {
      return value.find("llll") != std::string_view::npos;
    };
    for (auto& [id, stream] : disk_) {
      const auto first = std::ranges::find_if(stream.appended, has_part);
      if (first == stream.appended.end()) continue;
      salvage::SalvagedLog log;
      for (const std::string& value : stream.appended)
        log.add(std::vector{store::Salvaged{.bytes = value}});
      for (const salvage::Link& link : log.links_from({})) {
        base::FieldWriter record;
        record.word(has_part(link.command) ? "accept 1.0" : "decide");
        record.number(link.slot).string(link.command);
        if (has_part(link.command))
          parts_.push_back(record.take());
        else if (parts_.empty())
          earlier_decision_ = record.take();
      }
      stream.appended.erase(first, stream.appended.end());
      stream.appended.insert(stream.appended.end(), parts_.begin(), parts_.end());
      journal_ = &stream.appended;
      const int offset = (id - cluster::kFirstReplicaStream) % cluster::ReplicaStore::kStreams;
      manifests_ = static_cast<agent::StreamId>(id - offset);
    }
    ASSERT_GE(parts_.size(), 3U);
    const BoxFiles files(disk_);
    ASSERT_FALSE(salvage_x(grid_, {&files}).report.has_losses());
  }

  salvage::SalvagedAgent salvage_without(const std::set<std::string>& lost, bool in_header) const {
    const BoxFiles files(disk_);
    for (const auto& [stream, values] : files.read().salvaged.agents)
      for (const store::Salvaged& each : values)
        if (each.bytes && lost.contains(std::string(*each.bytes)))
          BoxFiles::flip(*each.bytes, in_header);
    return salvage_x(grid_, {&files});
  }

  SingleReplica grid_{kStore};
  TestBox::Disk disk_;
  agent::StreamId manifests_ = 0;
  std::deque<std::string>* journal_ = nullptr;
  std::vector<std::string> parts_;  // one value of the journal for each slot
  std::string earlier_decision_;
};

/// Only the first part of a batch says whose it is.
TEST_F(SalvagedEnd, IsDamagedIfOnlyLaterPartsOfTheLastBatchSurvive) {
  const salvage::SalvagedAgent found = salvage_without({parts_[0]}, true);
  EXPECT_EQ(contents_of(keyspace_of(found.images.at(0))).size(), 1U);
  EXPECT_FALSE(found.report.is_lost_exact);
}

TEST_F(SalvagedEnd, IsDamagedIfOnlyTheSnapshotNamesTheGroup) {
  journal_->assign(parts_.begin(), parts_.end());
  const auto found = salvage_without({disk_.at(manifests_).checkpoint.value(), parts_[0]}, false);
  EXPECT_EQ(found.images.size(), 1U);
  EXPECT_FALSE(found.report.is_lost_exact);
}

TEST_F(SalvagedEnd, IsDamagedIfOnlyTheManifestOfAFormerOwnerSurvives) {
  journal_->assign(parts_.begin(), parts_.end());
  auto& stream = disk_.at(manifests_);
  const std::string lost = stream.checkpoint.value();
  stream.checkpoint = cluster::encode(cluster::Manifest{.group = 99});
  stream.appended = {lost};
  const salvage::SalvagedAgent found = salvage_without({lost, parts_[0]}, true);
  EXPECT_EQ(found.images.size(), 1U);
  EXPECT_FALSE(found.report.is_lost_exact);
}

/// A follower may learn a decision after it has accepted later slots.
TEST_F(SalvagedEnd, IsDamagedIfOnlyADecisionFollowsTheDamage) {
  journal_->push_back(earlier_decision_);
  const salvage::SalvagedAgent found = salvage_without({parts_.begin(), parts_.end()}, false);
  EXPECT_EQ(contents_of(keyspace_of(found.images.at(0))).size(), 1U);
  EXPECT_FALSE(found.report.is_lost_exact);
}

TEST(SalvagedMinority, HasAnUnknownEndIfAnotherDirectoryIsDamagedBeyondRecognition) {
  ProbeGrid grid(kStore);
  grid.call('a', "put k v");
  const BoxFiles intact(grid['a'].disk);
  const BoxFiles ruined(grid['b'].disk);
  for (const auto& [stream, values] : ruined.read().salvaged.agents)
    for (const store::Salvaged& each : values)
      if (each.bytes && !each.bytes->empty()) BoxFiles::flip(*each.bytes, false);
  EXPECT_TRUE(salvage_x(grid, {&intact}).report.is_lost_exact);
  EXPECT_FALSE(salvage_x(grid, {&ruined, &intact}).report.is_lost_exact);
}

TEST(SalvagedStream, ALostChangeOfAConsumerGroupIsReported) {
  SingleReplica grid(kStore);
  grid.send({"XADD", "jobs", "1-1", "job", "one"});
  grid.send({"XGROUP", "CREATE", "jobs", "workers", "0"});
  grid.send({"XREADGROUP", "GROUP", "workers", "w", "STREAMS", "jobs", ">"});
  grid.send({"XACK", "jobs", "workers", "1-1"});
  grid.send({"SET", "last", "call"});
  grid.run(500);
  ShardLog log(grid);
  EXPECT_EQ(warnings_of(log.intact()), "");
  for (const auto& [command, dependents] :
       {std::pair("XGROUP", 2U), {"XREADGROUP", 1}, {"XACK", 0}}) {
    const salvage::Shard shard = log.without({log.find(command)});
    EXPECT_EQ(shard.report.unapplied_calls, dependents) << command;
    contains(warnings_of(shard), "the consumer groups of 1 stream (jobs)");
    if (dependents > 0) contains(warnings_of(shard), "a change of a consumer group may be lost");
  }
}

/// The probe saves the sum of 1 to n at its nth call.
TEST(SalvagedAgent, ContinuesFromItsLastCheckpointAfterAGap) {
  SingleReplica grid("probe");
  for (const std::string call : {"1", "2", "3", "4", "5"}) grid.call('a', "count #" + call);
  grid.call('a', "idle");
  grid.run(500);
  ShardLog log(grid);
  const auto saved = [](const salvage::Shard& shard) {
    EXPECT_TRUE(shard.image.has_checkpoint && shard.image.slots == cluster::SlotSet(1));
    return base::flatten(shard.image.values);
  };
  const salvage::Shard early = log.without({log.find("#2")});
  EXPECT_EQ(saved(early), "15");
  EXPECT_EQ(early.report.summary(), "entries lost: 1; calls not applied: 0; keys dropped: 0");
  contains(warnings_of(early), "has the writes before it, and all later entries are applied");
  EXPECT_EQ(saved(log.without({0})), "15");

  const salvage::Shard twice = log.without({log.find("#2"), log.find("#5")});
  EXPECT_EQ(saved(twice), "10");
  EXPECT_EQ(twice.report.summary(), "entries lost: 2; calls not applied: 1; keys dropped: 0");
  contains(warnings_of(twice), "has the writes before it, but those from entry");
  const salvage::Shard late = log.without({log.find("#5")});
  EXPECT_EQ(saved(late), "10");
  contains(warnings_of(late), "no later entry is applied");

  log.snapshot().runs.emplace_back();  // its values are lost
  const salvage::Shard without_snapshot = log.intact();
  EXPECT_EQ(saved(without_snapshot), "15");
  EXPECT_FALSE(without_snapshot.report.has_losses());
}

TEST(Sources, AReplacedGroupIsNotUsedEvenIfNoOtherHasItsSlots) {
  ProbeGrid grid(kStore);
  grid.call('a', "put k old");
  grid.run(1000);
  const BoxFiles before(grid['a'].disk);
  grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.restore("x", {{cluster::SlotSet(1)}}, true, token);
  });
  grid.settle();
  grid.call('a', "put k new");
  grid.run(1000);
  const BoxFiles after(grid['b'].disk);
  const auto value_in = [](const salvage::SalvagedAgent& found) {
    return contents_of(keyspace_of(found.images.at(0))).at("0/k");
  };
  EXPECT_EQ(value_in(salvage_x(grid, {&before, &after})), "string new");
  EXPECT_EQ(value_in(salvage_x(grid, {&before})), "string old");
  const BoxFiles only_layout({*grid['b'].disk.find(cluster::kLayoutStream)});
  const salvage::SalvagedAgent found = salvage_x(grid, {&before, &only_layout});
  EXPECT_TRUE(found.images.empty());
  EXPECT_EQ(found.retired, cluster::SlotSet(1));
}

/// Slot, parent, id, and whether the vote is known to be decided.
using Vote = std::tuple<int, std::uint64_t, std::uint64_t, bool>;

/// The slots that take effect, with "?" for each lost one.
std::string effective(const std::vector<Vote>& votes) {
  base::FieldWriter records;
  for (const auto& [slot, parent, id, is_decided] : votes)
    records.word(is_decided ? "decide" : "accept 1.0")
        .word(std::to_string(slot))
        .string(cluster::encode(cluster::Part{parent, id}));
  const std::string journal = records.take();
  salvage::SalvagedLog log;
  log.add(std::vector{store::Salvaged{.bytes = journal}});
  std::string text;
  for (const salvage::Link& link : log.links_from({}))
    text += std::string(link.lost, '?') + std::to_string(link.slot) + " ";
  return text;
}

TEST(SalvagedLog, TellsVoidBatchesFromThoseWhoseParentIsLost) {
  // A new leader has built on slot 1, so the missing slot 2 was void, and so is 3.
  EXPECT_EQ(effective({{1, 0, 1, true}, {3, 2, 3, true}, {4, 1, 4, true}}), "1 4 ");
  EXPECT_EQ(effective({{1, 0, 1, true}, {3, 2, 3, true}, {4, 3, 4, true}}), "1 ?3 4 ");
  EXPECT_EQ(effective({{1, 0, 1, true}, {2, 9, 2, true}, {3, 1, 3, true}}), "1 3 ");
  // A lagging replica has a vote for slot 2 that was not chosen, and the chosen one is lost.
  std::vector<Vote> votes{{1, 0, 1, true}, {2, 1, 99, false}, {3, 2, 3, true}};
  EXPECT_EQ(effective(votes), "1 2 ?3 ");
  for (int slot = 4; slot < 30; ++slot) votes.emplace_back(slot, slot - 1, slot, true);
  EXPECT_TRUE(effective(votes).starts_with("1 ?3 4 5 ")) << effective(votes);
  // At the end of an intact log, such a vote is no loss.
  EXPECT_EQ(effective({{1, 0, 1, true}, {2, 1, 2, false}, {3, 98, 3, false}}), "1 2 ");
}

TEST(Restore, RemovesWatchesAndSubscriptions) {
  agents::Keyspace keys;
  const auto execute = [&](agents::Database database, const resp::Arguments& command) {
    agents::Transaction transaction(keys, {.capacity = 1 << 20, .level = 2});
    agents::execute_redis(agents::encode_envelope({database}) + resp::command(command),
                          transaction);
  };
  execute(0, {"SADD", "set", "member"});
  execute(0, {"WATCH", "set"});
  execute(agents::kHiddenDatabase, {"SADD", "gateways", "a"});
  ASSERT_FALSE(keys.table(agents::kWatchTable).empty() ||
               keys.table(agents::kHiddenDatabase).empty());
  cluster::Image image{.values = keys.share({}, {.has_count = true})};
  agents::remove_client_state(image.values);
  agents::Keyspace restored = keyspace_of(image);
  EXPECT_EQ(contents_of(restored), contents_of(keys));
  EXPECT_TRUE(restored.table(agents::kWatchTable).empty());
  EXPECT_TRUE(restored.table(agents::kHiddenDatabase).empty());
}

}  // namespace
}  // namespace ovid::test::salvaging
