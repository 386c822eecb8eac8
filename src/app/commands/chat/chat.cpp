#include "app/commands/chat/chat.hpp"

#include <chrono>
#include <csignal>
#include <functional>
#include <utility>

#include <unistd.h>

#include "app/commands/chat/person.hpp"

namespace ovid::app {
namespace {

/// So long the person's thread may take to end.
constexpr std::chrono::milliseconds kLeavingMax{50};

/// An agent that somebody in the same process listens to.
class Overheard final : public agent::Agent {
 public:
  using Listener = std::function<void(const agent::Event&)>;
  Overheard(std::unique_ptr<agent::Agent> agent, Listener listener)
      : agent_(std::move(agent)), listener_(std::move(listener)) {}

  void step(const agent::Event& event, agent::Effects& effects) override {
    listener_(event);
    agent_->step(event, effects);
  }
  bool needs_store() const override { return agent_->needs_store(); }

 private:
  const std::unique_ptr<agent::Agent> agent_;
  const Listener listener_;
};

}  // namespace

Chat::Chat(std::unique_ptr<agent::Agent>& room, observe::Stream& stream)
    : conversation_([this](News news) { post(news_, std::move(news)); }) {
  room = std::make_unique<Overheard>(
      std::move(room), [this](const agent::Event& event) { conversation_.hear(event); });
  stream.give(conversation_, Conversation::kinds());
}

Chat::~Chat() {
  news_.close();
  person_.end(kLeavingMax);
}

void Chat::begin(const NodeOptions& options) {
  person_.begin([this, self = options.mesh.self, nodes = options.mesh.nodes,
                 door = net::Address{options.door.host, options.door.port}] {
    Person(self, nodes, door, news_).talk();
    kill(getpid(), SIGTERM);
  });
}

}  // namespace ovid::app
