#include "app/commands/chat/chat_news.hpp"

#include <cstddef>
#include <utility>

namespace ovid::app {
namespace {

std::pair<std::size_t, bool> bytes_and_typed(const News& news) {
  if (const auto* said = std::get_if<Said>(&news)) return {said->text.size(), said->typed};
  if (const auto* settled = std::get_if<Settled>(&news))
    return {settled->text.size(), settled->typed};
  return {0, false};
}

}  // namespace

void post(NewsQueue& queue, News news) {
  const auto [bytes, typed] = bytes_and_typed(news);
  queue.push({std::chrono::system_clock::now(), std::move(news)}, bytes, typed);
}

}  // namespace ovid::app
