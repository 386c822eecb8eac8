#pragma once

// Everything that the rest of Ovid may use of the support for JSON configurations. That support is
// frozen: it keeps existing files and their data working, and gains no features. This is the only
// header of legacy_json that other directories may include.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "analysis/history/operation.hpp"
#include "core/base/random.hpp"
#include "core/node/seat.hpp"
#include "core/record/reader.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "platform/disk/loaded_store.hpp"
#include "replication/config/box_reader.hpp"

namespace ovid::compat {

/// Host names stay unresolved, unless `finds_aliases` is set and two boxes would otherwise be two
/// spellings of one address.
std::variant<config::Configuration, std::vector<config::Mistake>> parse(
    std::string_view text, std::span<const config::AgentType> types,
    const config::Resolve& canonical_host, std::span<const config::Listener> masters,
    bool finds_aliases);

/// What `ovid plan` shows.
struct Plan {
  std::string table;
  std::string dot;  ///< for Graphviz
  std::string svg;  ///< if Graphviz is not installed
};
Plan plan_of(const config::Configuration& grid);

/// `kvs_client`, and the replicas of the Paxos lab with their clients and controller.
app::AgentKind store_client_kind();
app::AgentKinds paxos_kinds();
/// The store of a service file, adapted to `kvs_client` and to data restored from a JSON store.
std::unique_ptr<agent::Agent> make_service_store(std::size_t capacity);
/// The store of a JSON configuration, and its AgentKind::randomize.
std::unique_ptr<agent::Agent> make_store(const config::Attributes& attributes);
void randomize_store(config::Configuration& grid, config::PhysicalId store,
                     const app::RandomBelow& random);

/// The same in all boxes that have the same agents in the same places. Nodes of grids with
/// different names do not talk to each other. Routes and attributes do not count, so that they can
/// be changed one box at a time.
std::string grid_name(const config::Configuration& grid);
/// The agents of a box. Their places in its node follow that of the chatroom, in this order.
std::vector<config::PhysicalId> agents_of(const config::Configuration& grid, std::size_t box);
agent::Address address_of(const config::Configuration& grid, config::PhysicalId agent);

/// May wrap an agent before it is wired.
using Decorator =
    std::function<std::unique_ptr<agent::Agent>(config::PhysicalId, std::unique_ptr<agent::Agent>)>;
/// The chatroom and the agents of the box, in the order of their places.
std::vector<node::Hosted> agents_of_box(const app::AgentKinds& kinds,
                                        const config::Configuration& grid, std::size_t box,
                                        node::Hosted chatroom, const Decorator& decorate = {});

/// `--loss` and `--delay-ms`.
struct Disturbance {
  double loss = 0;  ///< probability, 0..1, for each message
  base::Duration delay_min{};
  base::Duration delay_max{};  ///< from delay_min; each message is delayed by itself
};
/// Adds to the result of agents_of_box() what only real processes have: output files and the
/// disturbance. Borrows `random`.
void add_run_options(std::vector<node::Hosted>& agents, const app::AgentKinds& kinds,
                     const config::Configuration& grid, std::size_t box,
                     const Disturbance& disturbance, base::RandomSource& random);

/// A box that starts, and the data directory in which it looks for its store.
struct BoxInDirectory {
  const config::Configuration& grid;
  std::size_t box;
  std::string data;
  std::vector<std::string> stores;  ///< the subdirectories of `data` that hold one
  std::function<std::optional<std::size_t>(const std::string& address)> find_box;
};
struct MatchedStore {
  std::string path;  ///< may be named after another spelling of the box's address
  /// Makes the store in the locked folder that of `owner`. If that would hide data, changes nothing
  /// and throws base::CannotStart with the commands that resolve the conflict.
  std::function<void(const disk::Folder&, const store::Identity& owner, std::uint64_t salt)> adapt;
};
/// Matches stores to a configuration that may have been edited since they were written.
MatchedStore match_store(BoxInDirectory box, const std::vector<node::Hosted>& agents,
                         std::function<void(const std::string&)> warn);

/// Why these cannot be the BOX/AGENT arguments of `ovid data --move` or `--create`; empty if they
/// can. `source` is empty for `--create`.
std::string reassignment_error(const std::string& source, const std::string& target);
void reassign_data(const std::string& data, const std::string& source, const std::string& target);
/// The data of the only agent of this type, or of the one that is named. Throws base::CannotStart.
store::AgentValues stored_values(const disk::LoadedStore& loaded, const std::string& type,
                                 const std::string& name);

/// What the `kvs_client` agents of a recorded run asked and were told, in order of invocation and
/// with times since `beginning`. Without a configuration there must be one store only. Throws
/// base::CannotStart if notes are missing.
history::History history_of(const record::Run& run, observe::WallTime beginning,
                            const config::Configuration* grid);

}  // namespace ovid::compat
