#include "bench/service_grid.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "bench/boxes.hpp"
#include "bench/delay_proxy.hpp"
#include "bench/loopback.hpp"
#include "bench/slow_disk.hpp"
#include "platform/os/files.hpp"

namespace ovid::bench {

ServiceGrid::ServiceGrid(const Choice& choice, const StoreShape& shape)
    : choice_(choice),
      folder_(choice.folder),
      boxes_max_(std::max(shape.boxes, kShapeBoxesMax)),
      port_(free_ports(3 * boxes_max_)) {
  if (shape.round_trip.count() > 0) {
    std::map<int, int> ports;
    for (int box = 0; box < boxes_max_; ++box) ports[proxy_port(box)] = port_ + box;
    proxy_.emplace(start_delay_proxy(ports, shape.round_trip, choice.sessions));
  }
  if (!shape.code.empty()) link_code(shape.code);
  configure(shape);
  leader();
  for (const auto& [box, child] : boxes_) connect_to(gateway_port(box), child);
}

std::string ServiceGrid::name(int box) {
  return box <= 'z' - 'a' ? std::string{static_cast<char>('a' + box)} : fmt::format("z{}", box);
}

void ServiceGrid::link_code(const std::string& code) const {
  namespace fs = std::filesystem;
  for (const fs::path& entry : fs::directory_iterator(fs::absolute(code))) {
    // The grid writes its file and its data, which must not reach the user's through a link.
    if (entry.stem() == "store" && (!entry.has_extension() || entry.extension() == ".toml"))
      continue;
    fs::create_symlink(entry, folder_.path() / entry.filename());
  }
}

void ServiceGrid::configure(const StoreShape& shape) {
  shape_ = shape;
  app::write_file(file(), text_for(shape));
  if (shape.curve) output_of({choice_.program, "keys", file()});
  for (int box = 0; box < shape.boxes; ++box)
    if (!boxes_.contains(box)) boxes_.emplace(box, spawn(box));
}

void ServiceGrid::start(int box) {
  boxes_.emplace(box, spawn(box));
  connect_to(gateway_port(box), process(box));
}

void ServiceGrid::stop(int box) {
  process(box).terminate();
  boxes_.erase(box);
}

std::string ServiceGrid::text_for(const StoreShape& shape) const {
  std::string boxes, listeners, hosts;
  for (int box = 0; box < shape.boxes; ++box) {
    boxes += proxy_ ? fmt::format("{} = {{ address = '{}', bind = '{}' }}\n", name(box),
                                  box_at(proxy_port(box)), box_at(port_ + box))
                    : fmt::format("{} = '{}'\n", name(box), box_at(port_ + box));
    listeners += fmt::format("listen.{} = '{}'\n", name(box), box_at(gateway_port(box)));
    if (box + 1 < shape.boxes) hosts += fmt::format("'{}',", name(box));
  }
  const bool is_store = shape.application.empty();
  std::string text = fmt::format(
      "name = 'store'\n[boxes]\n{}"
      "[gateways.front]\nprotocol = '{}'\nto = 'kv'\n{}"
      "[agents.kv]\ntype = {}\nreplicas = {}\nshards = {}\n",
      boxes, is_store ? "resp" : "http", listeners,
      nlohmann::json(is_store ? "kvs" : shape.application).dump(), shape.replicas, shape.shards);
  if (shape.capacity > 0) text += fmt::format("attrs.capacity = {}\n", shape.capacity);
  if (shape.key_lifetime.count() > 0)
    text += fmt::format("attrs.idempotency_seconds = {}\n", shape.key_lifetime.count());
  if (shape.client)
    text += fmt::format(
        "boxes = [{}]\nroutes.1 = 'clients:1'\n"
        "[agents.clients]\ntype = 'clients'\nbox = '{}'\nroutes.1 = 'kv:1'\n",
        hosts, name(shape.boxes - 1));
  return text;
}

Child ServiceGrid::spawn(int box) const {
  if (!shape_.client && !shape_.slow_disks)
    return Child::run({choice_.program, "run", file(), name(box), "--data", folder_.path()},
                      choice_.sessions);
  return Child::run(
      [&](const Channel& parent) {
        app::AgentKinds kinds{app::kind_of_ovid("kvs")};
        if (shape_.client) kinds.push_back(shape_.client(parent));
        if (shape_.slow_disks) delay_syncs_on_request(parent);
        run_box(file(), name(box), folder_.path(), kinds);
      },
      choice_.sessions);
}

int ServiceGrid::leader() const {
  try {
    const auto status = nlohmann::json::parse(
        output_of({choice_.program, "status", file(), "--json", "--wait", "30"}));
    for (const auto& group : status.at("groups"))
      for (const auto& [box, child] : boxes_)
        if (group.at("agent") == "kv" && group.at("leader") == name(box)) return box;
  } catch (const BenchError&) {
    for (const auto& [box, child] : boxes_)
      if (const auto how = child.ended()) throw BenchError("a box exited: " + *how);
    throw;
  }
  throw BenchError("the store has no leader");
}

Seconds ServiceGrid::processor_time() const {
  Seconds total{};
  for (const auto& [box, child] : boxes_) total += child.processor_time();
  return total;
}

std::vector<int> ServiceGrid::ports() const {
  std::vector<int> ports;
  for (const auto& [box, child] : boxes_) ports.push_back(gateway_port(box));
  return ports;
}

Usage ServiceGrid::usage() const {
  Usage total;
  for (const auto& [box, child] : boxes_) total += child.usage();
  return total;
}

std::uint64_t ServiceGrid::disk_bytes(int box) const {
  std::uint64_t total = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory(box))) {
    std::error_code removed;
    const auto size = entry.file_size(removed);
    if (!removed) total += size;
  }
  return total;
}

std::uint64_t ServiceGrid::stored_bytes(int box) const {
  std::uint64_t total = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory(box))) {
    if (!entry.is_regular_file()) continue;
    std::ifstream file(entry.path(), std::ios::binary | std::ios::ate);
    std::streamoff end = file.tellg();  // negative if the box has removed the file
    for (std::size_t used = 0; end > 0 && used == 0;) {
      std::string block(static_cast<std::size_t>(std::min<std::streamoff>(end, 1 << 16)), '\0');
      end -= std::ssize(block);
      file.seekg(end).read(block.data(), std::ssize(block));
      used = block.find_last_not_of('\0') + 1;
      if (used > 0) total += static_cast<std::uint64_t>(end) + used;
    }
  }
  return total;
}

}  // namespace ovid::bench
