#pragma once
// Somebody at a terminal who talks with others, for configurations. (The chatroom of the labs, with
// a log and a master, is chatroom.hpp.)
//
// A message is "<name> <text>". One that begins with a blank is not for people: " <id> <name>" asks
// whoever is called <id> by <name>, and " <id> <name> <answer>" tells <name> who that is. So an
// agent learns the names of its contacts, although it does not know where they are.

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/agent/agent.hpp"

namespace ovid::agents {

/// What is typed, all contacts see as "name > text"; and everybody sees who comes and goes. What is
/// typed in the first three seconds, as by a pipe, waits until all contacts are there. When the
/// terminal's input ends, the node does, once everything has arrived.
class Chat final : public agent::Agent {
 public:
  /// Blanks in the name become '_'.
  Chat(std::string name, std::vector<agent::VirtualId> contacts);

  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  struct Contact {
    bool here = false;
    std::string name;  // the last one that is known; empty: none yet
  };

  void reach(const agent::Reach& reach, agent::Effects& effects);
  void hear(std::string_view message, agent::Effects& effects);
  void introduce(std::string_view question, agent::Effects& effects);
  void gather(agent::Effects& effects);
  void say(std::string_view text, agent::Effects& effects);
  bool all_are_here() const;

  const std::string name_;
  std::map<agent::VirtualId, Contact> contacts_;
  std::vector<std::string> typed_;  // and not said yet
  bool gathered_ = false;           // nobody is waited for any more
  bool leaves_ = false;
};

}  // namespace ovid::agents
