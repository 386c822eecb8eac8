#pragma once

// A store whose boxes keep real logs on one simulated disk of finite size.

#include <cstring>

#include "probe.hpp"

#include "verify/sim/disk.hpp"

namespace ovid::test {

inline constexpr std::uint64_t kMiB = 1 << 20;

/// A box whose write fails exits, which fails the scenario.
class SharedDiskGrid : public ProbeGrid {
 public:
  sim::Volume volume{.capacity = 4096 * kMiB};
  int rounds_per_plan = 1;

  /// Every box has all the data, and has purged it once. Then a secret is stored and overwritten.
  SharedDiskGrid(std::string_view boxes, std::uint16_t shards, std::uint64_t data_mib,
                 std::uint64_t seed = 1)
      : ProbeGrid(kStore, false, ""),
        boxes_(boxes),
        keys_(data_mib * kMiB / kValueBytes),
        random_(seed) {
    tuning = {};
    open_store = [this](char box) -> agent::Platform& { return open(box); };
    begin_round = [this] { run_disks(); };
    place(boxes, static_cast<std::uint16_t>(boxes.size()), shards);
    start(boxes);
    run(3000);
    for (std::uint64_t key = 0; key < keys_; ++key) put(key, value_of(key));
    same(purge(), "");
    store_secrets();
    overwrite_secrets();
    run(500);
    require(has_secret(), "the disk has the overwritten value");
  }

  void store_secrets() { put_in_all_shards(std::string(kSecret)); }
  void overwrite_secrets() { put_in_all_shards("blank"); }
  /// Writes values again, which lengthens the journals.
  void rewrite(std::uint64_t bytes) {
    for (std::uint64_t count = bytes / kValueBytes; count > 0; --count)
      put(count % keys_, value_of(count % keys_));
  }
  std::uint64_t below(std::uint64_t end) { return random_.below(end); }

  /// The reserves of the boxes are not free.
  void leave_free(std::uint64_t bytes) { volume.capacity = volume.used_bytes() + bytes; }
  /// The size of the largest replica.
  std::uint64_t replica_bytes() {
    std::uint64_t bytes = 0;
    for (const auto& [group, status] : (*this)['a'].supervisor->reports().at(0).replicas)
      bytes = std::max<std::uint64_t>(bytes, status.bytes);
    return bytes;
  }

  void begin_purge() {
    ++token_;
    has_purge_ended();
  }
  bool has_purge_ended() {
    bool has_ended = true;
    for (const char box : boxes_) has_ended &= (*this)[box].supervisor->purge(token_).has_ended;
    return has_ended;
  }
  /// Returns the obstacles of all boxes. Without any, the secret must be gone.
  std::string await_purge() {
    for (int seconds = 0; !has_purge_ended(); ++seconds, run(1000))
      require(seconds < 120 * rounds_per_plan, "the purge does not end");
    std::string obstacles;
    for (const char box : boxes_) obstacles += (*this)[box].supervisor->purge(token_).obstacle;
    require(!obstacles.empty() || !has_secret(), "a purge has succeeded, and left deleted data");
    return obstacles;
  }
  std::string purge() {
    begin_purge();
    return await_purge();
  }
  /// Runs a purge until the files have grown by this much.
  void purge_until_written(std::uint64_t bytes) {
    const std::uint64_t before = volume.used_bytes();
    begin_purge();
    until([&] { return volume.used_bytes() > before + bytes; });
  }

  void await_used_below(std::uint64_t bytes) {
    until([&] { return volume.used_bytes() < bytes; });
  }

  void check_values() {
    for (std::uint64_t key = 0; key < keys_; ++key)
      require(call('a', "get k" + std::to_string(key)) == value_of(key), "a value is lost");
  }
  void crash(std::string_view boxes, bool loses_power = false) {
    kill(boxes);
    for (const char box : boxes) {
      disks_.at(box).crash();
      if (loses_power) disks_.at(box).lose_power();
      stores_.erase(box);
    }
  }
  /// Starts the boxes at once. Like a real one, each waits up to 3 s for room for its last segment.
  void restart(std::string boxes) {
    for (int ms = 0; !boxes.empty(); ms += 10, run(10))
      std::erase_if(boxes, [&](char box) {
        if (ms < 3000 && volume.free_bytes() + reserves_[box] < 9 * kMiB) return false;
        start({&box, 1});
        return true;
      });
  }

 private:
  static constexpr std::uint64_t kValueBytes = 256 << 10;
  static constexpr std::string_view kSecret = "confidential";

  /// What a node makes of its disk.
  struct Store final : agent::Platform {
    Store(TestBox& of, sim::Disk& on) : box(of), disk(on) {}
    base::Time now() const override { return box.time; }
    agent::Recovery recover(agent::StreamId id) override { return disk.recover({id}); }
    void write(agent::StreamId id, std::string_view value) override {
      disk.append({id}, value);
      last_write = syncs + 1;
    }
    void replace(agent::StreamId id, std::string_view value) override {
      disk.checkpoint({id}, value);
      last_write = syncs + 1;
    }
    std::uint64_t written() const override { return last_write; }
    std::uint64_t durable() const override { return synced; }
    std::vector<std::string> read_back(agent::StreamId id, std::size_t part) override {
      return disk.read_back({id}, part);
    }
    bool purge(std::uint64_t mark) override { return disk.purge(mark); }

    TestBox& box;
    sim::Disk& disk;
    std::uint64_t last_write = 0;
    std::uint64_t syncs = 0;
    std::uint64_t synced = 0;
  };

  static std::string value_of(std::uint64_t key) {
    return std::string(kValueBytes, static_cast<char>('a' + key % 26));
  }
  void put(std::uint64_t key, const std::string& value) {
    same(call('a', "put k" + std::to_string(key) + " " + value), "ok");
  }

  void put_in_all_shards(const std::string& value) {
    for (std::uint64_t key = 0; key < 8U * spec.agents.at("x").shards; ++key)
      put(keys_ + key, value);
  }

  /// A reserve lowers the capacity. One that does not fit is not extended.
  void resize_reserve(char box, std::uint64_t bytes) {
    if (bytes > reserves_[box] + volume.free_bytes()) return;
    volume.capacity = volume.capacity + std::exchange(reserves_[box], bytes) - bytes;
  }

  Store& open(char box) {
    resize_reserve(box, 0);
    const auto [entry, is_new] = disks_.try_emplace(box, agenda_, random_);
    sim::Disk& disk = entry->second;
    if (is_new) disk.mount(volume);
    if (const auto failure = disk.open())
      throw std::runtime_error(std::string("box ") + box + " cannot start: " + *failure);
    (*this)[box].free_bytes = volume.free_bytes();
    return stores_.try_emplace(box, (*this)[box], disk).first->second;
  }

  /// All boxes see the same free bytes in a round.
  void run_disks() {
    if (++rounds_ % rounds_per_plan == 0) carry_out_plans();
    for (auto& [box, store] : stores_)
      if (const auto wanted = std::exchange(store.box.wanted_reserve, std::nullopt))
        resize_reserve(box, *wanted);
    for (auto& [box, store] : stores_) {
      store.box.free_bytes = volume.free_bytes();
      store.box.reserved_bytes = reserves_[box];
    }
  }

  /// Each disk carries out one plan.
  void carry_out_plans() {
    for (auto& [box, store] : stores_)
      if (store.last_write > store.syncs) store.disk.sync(++store.syncs);
    agenda_.advance(agenda_.now() + std::chrono::milliseconds(10));
    for (auto& [box, store] : stores_) {
      // A write that finds the disk full frees the reserve.
      const std::uint64_t reserved = reserves_[box];
      resize_reserve(box, 0);
      const auto done = store.disk.report();
      resize_reserve(box, reserved);
      if (!done) continue;
      require(done->failure.empty(), std::string("box ") + box + " exits: " + done->failure);
      store.synced = done->number;
    }
  }

  bool has_secret() const {
    for (const auto& [box, disk] : disks_)
      for (const store::File& file : disk.files())
        if (memmem(file.bytes.data(), file.bytes.size(), kSecret.data(), kSecret.size()))
          return true;
    return false;
  }

  const std::string boxes_;
  const std::uint64_t keys_;
  sim::Agenda agenda_;
  sim::SeededRandom random_;
  std::map<char, sim::Disk> disks_;
  std::map<char, Store> stores_;  // of the boxes that run
  std::map<char, std::uint64_t> reserves_;
  int rounds_ = 0;
  std::uint64_t token_ = 0;
};

}  // namespace ovid::test
