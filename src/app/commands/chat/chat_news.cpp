#include "app/commands/chat/chat_news.hpp"

#include <cstddef>
#include <utility>

namespace ovid::app {
namespace {

std::size_t bytes_of(const News& news) {
  if (const auto* said = std::get_if<Said>(&news)) return said->text.size();
  if (const auto* settled = std::get_if<Settled>(&news)) return settled->text.size();
  return 0;
}

}  // namespace

void post(NewsQueue& queue, News news) {
  const std::size_t bytes = bytes_of(news);
  queue.push({std::chrono::system_clock::now(), std::move(news)}, bytes);
}

}  // namespace ovid::app
