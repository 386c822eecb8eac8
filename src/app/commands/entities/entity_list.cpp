#include "app/commands/entities/entity_list.hpp"

#include <cstdint>
#include <stdexcept>
#include <variant>
#include <vector>

#include <nlohmann/json.hpp>

#include "agents/entities/requests.hpp"
#include "app/commands/entities/entity_pages.hpp"
#include "runtime/server/service/call_client.hpp"

namespace ovid::app {
namespace {

/// A batch ends with the first page of a shard that takes it beyond this size.
constexpr std::size_t kEntityBatchMin = 1000;

}  // namespace

std::string list_entities(const OperatorOptions& options, const std::string& request) {
  using nlohmann::ordered_json;
  const ordered_json asked = ordered_json::parse(request, nullptr, false);
  if (!asked.is_object()) throw std::invalid_argument("expected a JSON object");
  const std::string agent = asked.value("agent", "");
  entities::Visit visit{.type = asked.value("type", "")};
  // The cursor is a partition and then the bytes of a record's key, which need not be UTF-8.
  if (const auto from = asked.value("cursor", std::vector<std::uint8_t>()); !from.empty()) {
    visit.partition = from.front();
    visit.from.assign(from.begin() + 1, from.end());
  }
  CallClient client(options.file, options.key);
  const auto kind = client.is_application(agent);
  if (const auto* error = std::get_if<std::string>(&kind)) throw std::runtime_error(*error);
  if (!std::get<bool>(kind)) throw std::invalid_argument(agent + " is not an application");
  ordered_json found = ordered_json::array();
  std::vector<std::uint8_t> cursor;
  const auto call = [&](const std::string& text, entities::Partition) {
    return client.call(agent, text);
  };
  const auto failure = walk_pages(visit, call, [&](const entities::Page& page) {
    for (const entities::Item& item : page.items)
      found.push_back({{"type", item.entity.type}, {"key", item.entity.key}});
    cursor.clear();
    if (!page.partition) return false;
    cursor.push_back(*page.partition);
    cursor.insert(cursor.end(), page.from.begin(), page.from.end());
    return found.size() < kEntityBatchMin;
  });
  if (failure) throw std::runtime_error(failure->text);
  const ordered_json batch{{"entities", found},
                           {"cursor", cursor.empty() ? ordered_json() : ordered_json(cursor)}};
  return batch.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

}  // namespace ovid::app
