#pragma once

// Words the records of an application for operators, as lines and as JSON.

#include <string>

#include <nlohmann/json.hpp>

#include "agents/entities/requests.hpp"

namespace ovid::app {

using ItemJson = nlohmann::ordered_json;

ItemJson text_or_null(const std::string& text);
/// Returns "unknown" for an outcome of a later release.
std::string workflow_outcome_name(entities::WorkflowOutcome outcome);
/// Returns "waits for ..., since ...".
std::string wait_text(const entities::Wait& wait);

/// Returns an id such as 17-4, or an empty string if the item has none.
std::string item_id(const entities::Item& item);
ItemJson entity_json(const entities::EntityId& entity);
/// `subject` names the list that the item is in. That of Subject::Parked may include tasks.
ItemJson item_json(entities::Visit::Subject subject, const entities::Item& item);
/// Returns one line, without its end.
std::string item_line(entities::Visit::Subject subject, const entities::Item& item);
/// These two do the same for the list of open workflows.
ItemJson open_workflow_json(const entities::Item& item);
std::string open_workflow_line(const entities::Item& item);
/// Returns whether the item is parked work with an error of its own, or a task that has failed.
bool has_failed(entities::Visit::Subject subject, const entities::Item& item);
std::string dumped_items(const ItemJson& json);

/// Prints a list as its items arrive, because there may be millions.
class ItemPrinter {
 public:
  explicit ItemPrinter(bool is_json) : is_json_(is_json) {}

  /// Takes an item in both of its forms.
  void print(const ItemJson& json, const std::string& line);
  void end() const;
  std::size_t count() const { return count_; }

 private:
  const bool is_json_;
  std::size_t count_ = 0;
};

}  // namespace ovid::app
