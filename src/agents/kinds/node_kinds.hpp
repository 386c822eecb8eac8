#pragma once

#include <memory_resource>
#include <vector>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::app {

/// The kinds that `ovid node --agent` can put at place 0. Both arguments are for the chatroom.
AgentKinds node_kinds(std::pmr::memory_resource& memory = *std::pmr::new_delete_resource(),
                      const std::vector<config::Box>& boxes = {});

}  // namespace ovid::app
