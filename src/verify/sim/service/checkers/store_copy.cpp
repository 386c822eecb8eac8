#include "verify/sim/service/checkers/store_copy.hpp"

#include <string_view>

#include "agents/kvs/redis_commands.hpp"

namespace ovid::service_sim {

StoreCopy::StoreCopy(std::span<const cluster::Image> images) {
  for (const cluster::Image& image : images) {
    agents::Keyspace& keys = shards_.emplace_back(image.slots, agents::Keyspace()).second;
    for (const base::Bytes& piece : image.values)
      if (agents::Keyspace::is_piece(piece.view())) keys.restore(piece.view());
  }
}

std::string StoreCopy::reply(const resp::Arguments& command) {
  for (auto& [slots, keys] : shards_) {
    if (!cluster::covers(slots, agent::SlotRange::of_key(command.at(1)))) continue;
    agents::Transaction transaction(keys, {.level = cluster::kLevels.max});
    return agents::execute_redis(resp::command(command), transaction);
  }
  return {};
}

std::vector<std::string> StoreCopy::strings(const resp::Arguments& command) {
  const std::string array = reply(command);
  std::string_view rest = array;
  resp::Arguments elements;
  if (!resp::take_command(rest, elements)) return {};
  return {elements.begin(), elements.end()};
}

}  // namespace ovid::service_sim
