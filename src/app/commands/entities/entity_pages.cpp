#include "app/commands/entities/entity_pages.hpp"

#include <utility>

#include "core/base/shown.hpp"

namespace ovid::app {

std::optional<PageError> walk_pages(entities::Visit visit, const CallShard& call,
                                    const std::function<bool(entities::Page&)>& take) {
  for (;;) {
    const auto [outcome, text] = call(entities::text_of(entities::Request(visit)), visit.partition);
    const auto reply =
        outcome == cluster::Outcome::Replied ? entities::parse_reply(text) : std::nullopt;
    if (reply && reply->status != entities::Status::Ok)
      return PageError{base::on_one_line(reply->text), reply->status};
    auto page = reply ? cluster::decode<entities::Page>(reply->text) : std::nullopt;
    if (!page) return PageError{base::on_one_line(text)};
    if (!take(*page) || !page->partition) return std::nullopt;
    visit.partition = *page->partition;
    visit.from = std::move(page->from);
  }
}

}  // namespace ovid::app
