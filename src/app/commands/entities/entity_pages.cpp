#include "app/commands/entities/entity_pages.hpp"

#include <utility>
#include <variant>

#include "core/base/shown.hpp"

namespace ovid::app {

std::optional<PageError> walk_pages(entities::Request request, const CallShard& call,
                                    const std::function<bool(entities::Page&)>& take) {
  for (;;) {
    const auto [outcome, text] = call(entities::text_of(request), entities::partition_of(request));
    const auto reply =
        outcome == cluster::Outcome::Replied ? entities::parse_reply(text) : std::nullopt;
    if (reply && reply->status != entities::Status::Ok)
      return PageError{base::on_one_line(reply->text), reply->status};
    auto page = reply ? cluster::decode<entities::Page>(reply->text) : std::nullopt;
    if (!page) return PageError{base::on_one_line(text)};
    if (!take(*page) || !page->partition) return std::nullopt;
    std::visit([&](auto& each) { each.partition = *page->partition; }, request);
    if (auto* visit = std::get_if<entities::Visit>(&request)) visit->from = std::move(page->from);
  }
}

}  // namespace ovid::app
