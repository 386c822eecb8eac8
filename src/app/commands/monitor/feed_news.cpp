#include "app/commands/monitor/feed_news.hpp"

#include <fmt/format.h>

#include "platform/os/journal.hpp"
#include "runtime/server/security/credentials.hpp"

namespace ovid::app {

FeedNews::FeedNews(const FeedChoice& choice)
    : all_exist_(!choice.ids.empty() || !choice.boxes.empty()),
      missing_(static_cast<std::size_t>(choice.nodes)) {}

std::optional<feed::Told> FeedNews::read(const std::string& object) {
  auto told = feed::told_of(object);
  if (!told || told->box.empty()) return told;
  told->add_names_to(names_);
  ids_[told->box] = told->node;
  return told;
}

std::optional<base::NodeId> FeedNews::lost(const net::FeedListener::Change& change) const {
  if (change.there) return std::nullopt;
  if (change.box.empty()) return change.node;
  const auto found = ids_.find(change.box);
  return found == ids_.end() ? std::nullopt : std::optional(found->second);
}

std::string FeedNews::describe(const net::FeedListener::Change& change) const {
  return fmt::format(
      "{}: {}{}{}", change.box.empty() ? observe::Names().title(change.node) : "box " + change.box,
      change.there ? "listening" : "no feed", change.why.empty() ? "" : ": ", change.why);
}

void FeedNews::tell(const net::FeedListener::Change& change) {
  if (change.there) seen_.insert(change.node);
  if (!change.there && !all_exist_ && !seen_.contains(change.node)) {
    if (--missing_ == 0 && seen_.empty())
      print_diagnostic(base::Severity::Warning, "ovid: no event feed found; waiting for a node\n");
    return;
  }
  const bool is_expected = change.there || change.removed;
  print_diagnostic(
      is_expected ? base::Severity::Info : base::Severity::Warning,
      fmt::format("ovid: {}{}\n", describe(change), is_expected ? "" : "; waiting for it"));
}

net::FeedListener listen_to(zmq::context_t& context, const FeedChoice& choice,
                            const std::vector<std::string>& subscriptions) {
  if (!choice.service) return {context, choice.endpoints(), subscriptions};
  std::map<base::NodeId, net::Member> boxes;
  for (const auto& [rank, box] : choice.boxes) boxes.emplace(rank, member_of(box));
  return {context, boxes, operator_key(*choice.service, {choice.file, choice.key}), subscriptions,
          choice.follows_service ? choice.directory : std::nullopt};
}

}  // namespace ovid::app
