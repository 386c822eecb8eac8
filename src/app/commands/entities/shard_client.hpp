#pragma once

// Visits the records that a command line of `ovid entities` selects, in all shards.

#include <chrono>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "app/commands/entities/delivery_pause.hpp"
#include "app/commands/entities/entity_pages.hpp"
#include "app/commands/operate/operator_commands.hpp"
#include "runtime/server/service/call_client.hpp"

namespace ovid::app {

inline constexpr std::chrono::seconds kRetryPatience{10};
inline constexpr std::chrono::milliseconds kRetryPollInterval{50};

/// Reads an id such as 17-4, TYPE/KEY, TYPE, or nothing. Returns the filter, or a usage error.
std::variant<entities::Visit, std::string> filter_of(const std::string& subject);

/// Borrows the options, which must have no usage error. One thread uses it. Except for walk(), its
/// functions throw base::CannotStart if a shard fails.
class ShardClient {
 public:
  using Item = entities::Item;
  using Visit = entities::Visit;

  explicit ShardClient(const OperatorOptions& options,
                       std::size_t items_max = std::numeric_limits<std::size_t>::max());

  const Visit& filter() const { return filter_; }
  Visit request_for(Visit::Subject subject, Visit::Action action = Visit::Action::List) const;
  Visit parked_tasks() const;
  Visit open_workflows() const;

  CallShard caller();
  std::optional<PageError> walk(const Visit& request,
                                const std::function<bool(entities::Page&)>& take);
  entities::Page first_page(const Visit& request);
  void visit(const Visit& request, const std::function<void(Item&)>& take);
  /// Visits one of the lists that operators see.
  void visit_list(Visit::Subject subject, const std::function<void(Item&)>& take);
  /// The calls of a workflow that their receivers have parked count among its own parked work.
  std::vector<Item> items(Visit::Subject subject, const std::vector<Item>& parked_calls = {});
  std::vector<Item> items(const Visit& request);
  std::size_t count_of(Visit::Subject subject);
  /// Warns if the application lacks the selected type, which explains an empty list. A shard's
  /// failure is ignored.
  void warn_of_unknown_type();

  /// Begins or ends a DeliveryPause.
  void pause(bool is_paused);
  /// Returns the sum of Page::kept over all visits so far.
  std::uint64_t kept() const { return kept_; }

 private:
  cluster::Result call(const std::string& text);

  const OperatorOptions& options_;
  CallClient client_;
  const Visit filter_;
  const std::size_t items_max_;  // of one visit
  std::uint64_t kept_ = 0;
  std::optional<DeliveryPause> pause_;
};

}  // namespace ovid::app
