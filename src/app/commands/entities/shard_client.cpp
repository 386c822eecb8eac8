#include "app/commands/entities/shard_client.hpp"

#include <thread>
#include <utility>

#include <fmt/format.h>

#include "core/base/cannot_start.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "platform/cli/results.hpp"
#include "platform/zeromq/now.hpp"

namespace ovid::app {
namespace {

using entities::Item;
using entities::Visit;

/// A shard serves nothing while a handler hangs, and a drop has to outlast that.
constexpr std::chrono::minutes kDropTimeout{2};

[[noreturn]] void throw_page_error(const Visit& request, const PageError& error) {
  if (error.rejection == entities::Status::Invalid && request.action >= Visit::Action::Refuse)
    throw base::CannotStart(
        request.subject == Visit::Subject::Tasks
            ? "refusing a task needs Ovid 0.6.0 on the box that leads its shard; upgrade that box"
            : "the work is incomplete, because it needs Ovid 0.7.0 on all boxes; finish the "
              "upgrade");
  if (error.rejection) throw base::CannotStart(error.text);
  throw base::CannotStart((request.action == Visit::Action::List ? "the list is incomplete: "
                                                                 : "the work may be incomplete: ") +
                          error.text + "; run the command again once `ovid status` is healthy");
}

}  // namespace

std::variant<Visit, std::string> filter_of(const std::string& subject) {
  const auto [partition, sequence] = base::halves_of(subject, '-');
  if (const auto first = base::numbers::whole<entities::Partition>(partition))
    if (const auto second = base::numbers::whole<std::uint64_t>(sequence); second && *second > 0)
      return Visit{.partition = *first, .sequence = *second};
  if (subject.find('/') == std::string::npos) return Visit{.type = subject};
  const auto parsed = entities::parse_call(subject + "/method");
  const auto* call = std::get_if<entities::Call>(&parsed);
  if (!call || call->entity.type.empty() || call->method != "method")
    return fmt::format(
        "`{}` is not TYPE/KEY; in a key, write %2F for a slash, %20 for a space and %25 for a "
        "percent sign",
        base::shown(subject));
  return Visit{.partition = entities::partition_of(call->entity.key),
               .type = call->entity.type,
               .key = call->entity.key};
}

ShardClient::ShardClient(const OperatorOptions& options, std::size_t items_max)
    : options_(options),
      client_(options.file, options.key),
      filter_(std::get<Visit>(filter_of(options.subject))),
      items_max_(items_max) {
  const auto kind = client_.is_application(options.agent);
  if (const auto* error = std::get_if<std::string>(&kind)) throw base::CannotStart(*error);
  if (!std::get<bool>(kind)) throw base::CannotStart(options.agent + " is not an application");
}

/// The work that a drop is meant to stop may keep the shard too busy for the first attempts.
cluster::Result ShardClient::call(const std::string& text) {
  if (options_.action != EntitiesAction::Drop && options_.action != EntitiesAction::Refuse &&
      options_.action != EntitiesAction::Terminate && options_.action != EntitiesAction::Forget)
    return client_.call(options_.agent, text);
  for (const base::Time end = net::now() + kRetryPatience;;) {
    if (pause_) pause_->renew();
    cluster::Result result = client_.call(options_.agent, text, kDropTimeout);
    if (result.outcome != cluster::Outcome::NotExecuted || net::now() >= end) return result;
    std::this_thread::sleep_for(kRetryPollInterval);
  }
}

CallShard ShardClient::caller() {
  return [this](const std::string& text, entities::Partition) { return call(text); };
}

std::optional<PageError> ShardClient::walk(const Visit& request,
                                           const std::function<bool(entities::Page&)>& take) {
  return walk_pages(request, caller(), take);
}

entities::Page ShardClient::first_page(const Visit& request) {
  entities::Page first;
  const auto error = walk(request, [&](entities::Page& page) {
    first = std::move(page);
    return false;
  });
  if (error) throw_page_error(request, *error);
  return first;
}

void ShardClient::visit(const Visit& request, const std::function<void(Item&)>& take) {
  std::size_t count = 0;
  const auto error = walk(request, [&](entities::Page& page) {
    kept_ += page.kept;
    for (Item& item : page.items) {
      // A box of 0.5.0 applies none of these filters.
      if (!has_method(item, request.method) || (request.only_parked && !item.is_parked) ||
          (request.only_open && !item.wait))
        continue;
      take(item);
      if (++count == items_max_) return false;
    }
    return true;
  });
  if (error) throw_page_error(request, *error);
}

Visit ShardClient::request_for(Visit::Subject subject, Visit::Action action) const {
  Visit request = filter_;
  request.subject = subject;
  request.action = action;
  request.method = options_.method;
  return request;
}

Visit ShardClient::parked_tasks() const {
  Visit request = request_for(Visit::Subject::Tasks);
  request.only_parked = true;
  return request;
}

Visit ShardClient::open_workflows() const {
  Visit request = request_for(Visit::Subject::Entities);
  request.only_open = true;
  return request;
}

void ShardClient::visit_list(Visit::Subject subject, const std::function<void(Item&)>& take) {
  visit(request_for(subject), take);
  if (subject == Visit::Subject::Parked) visit(parked_tasks(), take);
}

std::vector<Item> ShardClient::items(Visit::Subject subject,
                                     const std::vector<Item>& parked_calls) {
  std::vector<Item> all;
  visit_list(subject, [&](Item& item) { all.push_back(std::move(item)); });
  if (subject == Visit::Subject::Parked)
    all.insert(all.end(), parked_calls.begin(), parked_calls.end());
  if (all.size() > items_max_) all.resize(items_max_);
  return all;
}

std::vector<Item> ShardClient::items(const Visit& request) {
  std::vector<Item> all;
  visit(request, [&](Item& item) { all.push_back(std::move(item)); });
  return all;
}

std::size_t ShardClient::count_of(Visit::Subject subject) {
  std::size_t count = 0;
  visit(request_for(subject), [&](const Item&) { ++count; });
  return count;
}

/// A shard checks the type only if a visit has a key. Any key will do.
void ShardClient::warn_of_unknown_type() {
  if (filter_.type.empty() || !filter_.key.empty()) return;
  const std::string key = "-";
  const Visit probe{.partition = entities::partition_of(key), .type = filter_.type, .key = key};
  const auto error = walk(probe, [](entities::Page&) { return false; });
  if (error && error->rejection == entities::Status::NotFound)
    print_error(fmt::format("warning: {}\n", error->text));
}

void ShardClient::pause(bool is_paused) {
  pause_.reset();
  if (is_paused) pause_.emplace(client_, options_.agent);
}

}  // namespace ovid::app
