#include "platform/zeromq/file_store.hpp"

#include "core/base/match.hpp"

namespace ovid::net {
namespace {

store::AgentNumber number_of(agent::AgentId agent) {
  return {agent.value};
}

}  // namespace

node::Recovery FileStore::recover(agent::AgentId agent) {
  const store::AgentValues& values = log_->recovered(number_of(agent));
  return {values.checkpoint_bytes(), values.appended_bytes()};
}

std::vector<std::string> FileStore::read_back(agent::AgentId agent, std::size_t part) {
  return log_->read_back(number_of(agent), part);
}

void FileStore::append(agent::AgentId agent, std::string_view value) {
  log_->append(number_of(agent), value);
}

void FileStore::checkpoint(agent::AgentId agent, std::string_view value) {
  log_->checkpoint(number_of(agent), value);
}

void FileStore::sync(std::uint64_t number) {
  log_->sync(number);
}

bool FileStore::give_stored(node::Node& to) {
  log_->forget_recovered();  // the agents have started
  const auto news = log_->take_news();
  if (!news) return false;
  std::visit(base::Match{
                 [&to](const disk::DurableLog::Synced& e) { to.take(node::Stored{e.number}); },
                 [&to](const disk::DurableLog::Failed& e) { to.take(node::StoreFailed{e.why}); },
             },
             *news);
  return true;
}

}  // namespace ovid::net
