#pragma once
// Makes the agents of a box.

#include <cstddef>
#include <functional>
#include <memory>
#include <memory_resource>
#include <optional>
#include <string>
#include <vector>

#include "core/node/seat.hpp"
#include "ovid/agent/agent.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "ovid/config/configuration.hpp"

namespace ovid::app {

/// The kinds that `ovid node --agent` can put at place 0. Both arguments are for the chatroom.
AgentKinds node_kinds(std::pmr::memory_resource& memory = *std::pmr::new_delete_resource(),
                      const std::vector<config::Box>& boxes = {});
/// What configurations may say.
std::vector<config::AgentType> types_of(const AgentKinds& kinds);
/// The kind of an agent of a configuration that was read with these kinds.
const AgentKind& kind_of(const AgentKinds& kinds, const config::AgentPlan& plan);
const AgentKind& kind_of(const AgentKinds& kinds, const std::string& type);

/// The name of an agent in logs and in its box's store.
std::string hosted_name(config::PhysicalId id, const config::AgentPlan& plan);

/// Gets an agent of a configuration before it is wired, and may put something around it.
using Around =
    std::function<std::unique_ptr<agent::Agent>(config::PhysicalId, std::unique_ptr<agent::Agent>)>;

/// In the order of their places: the chatroom, and the agents of the configuration. `around` may be
/// empty.
std::vector<node::Hosted> agents_of_box(const AgentKinds& kinds, const config::Configuration& grid,
                                        std::size_t box, node::Hosted chatroom,
                                        const Around& around = {});

/// The agents of this box that talk to a person.
std::vector<config::PhysicalId> who_talk_to_person(const AgentKinds& kinds,
                                                   const config::Configuration& grid,
                                                   std::size_t box);
/// The first of them: there is one terminal.
std::optional<agent::AgentId> reader_of_terminal(const AgentKinds& kinds,
                                                 const config::Configuration& grid,
                                                 std::size_t box);

}  // namespace ovid::app
