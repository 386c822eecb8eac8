#include "app/commands/chat/chat.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "app/commands/chat/person.hpp"
#include "platform/os/signals.hpp"
#include "runtime/server/terminal/terminal_thread.hpp"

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
  const auto [input, output] = terminal_socket_pair();
  node_end_.emplace(input, agent::AgentId{}, [](const std::string& /*reply*/) {});
  person_end_ = disk::Descriptor(output);
  room = std::make_unique<Overheard>(
      std::move(room), [this](const agent::Event& event) { conversation_.hear(event); });
  stream.give(conversation_, Conversation::kinds());
}

Chat::~Chat() {
  node_end_.reset();
  news_.close();
  person_.end(kLeavingMax);
}

void Chat::begin(const NodeOptions& options) {
  std::vector<std::string> addresses;
  for (base::NodeId id{0}; id.value < options.mesh.nodes; ++id.value)
    addresses.push_back(net::text_of(net::address_of(options.mesh, id)));
  person_.begin([this, view = ChatView(options.mesh.self, std::move(addresses))] {
    Person(view, person_end_.number(), news_).talk();
    Signals::request_end();
  });
}

}  // namespace ovid::app
