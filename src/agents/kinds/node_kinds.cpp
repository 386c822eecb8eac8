#include "agents/kinds/node_kinds.hpp"

#include "agents/kinds/agents/echo.hpp"
#include "labs/chatroom/chatroom.hpp"
#include "labs/paxos/lab_node.hpp"
#include "labs/three_phase_commit/process.hpp"

namespace ovid::app {

AgentKinds node_kinds(std::pmr::memory_resource& memory, const std::vector<config::Box>& boxes) {
  std::vector<std::string> names;
  for (const config::Box& each : boxes) names.push_back(each.name);
  return {{{"chatroom"},
           [&memory, names](auto&) { return std::make_unique<agents::Chatroom>(memory, names); }},
          {{"echo"}, [](auto&) { return std::make_unique<agents::Echo>(); }},
          {{"three-phase-commit"},
           [](auto&) { return std::make_unique<three_phase_commit::Process>(); }},
          {{"paxos"}, [](auto&) { return std::make_unique<paxos::LabNode>(); }}};
}

}  // namespace ovid::app
