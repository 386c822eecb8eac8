#pragma once
// What `ovid doctor` sees of a grid: who is at each mesh port, and how that process was started.
// Nodes are asked whom they see; otherwise it looks only. A running grid is not disturbed.

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "platform/cli/surroundings.hpp"
#include "platform/os/processes.hpp"
#include "platform/zeromq/greeting.hpp"
#include "platform/zeromq/mesh.hpp"

namespace ovid::app {

/// What the nodes of a grid must have in common to see each other, and where they are. Open, before
/// it has been completed: a size or a base port of 0, no host, no name.
struct GridPlan {
  net::MeshConfig mesh;  ///< self is of no meaning
  std::string grid;      ///< its name
  bool ephemeral_ok = false;
  /// If the nodes are the boxes of a configuration: its file, and their names in its order. Such a
  /// plan is complete.
  std::string file{};
  std::vector<std::string> boxes{};
};

/// A process that was started as `ovid node ...`, `ovid chat ...` or `ovid run ...`.
struct RunningNode {
  Process process;
  net::MeshConfig mesh;
  std::string grid;
  net::Address door;        ///< its master port
  int wire_version = 0;     ///< 0: not known
  bool chat = false;        ///< with a person at it
  bool knows_alive = true;  ///< its agent has an answer to `alive`
};

struct MeshPort {
  net::Address address;
  bool here = true;  ///< on this machine
  net::Heard heard = net::Heard::Refused;
  std::string user;                     ///< who listens here; empty if that is not known
  std::optional<Process> holder;        ///< unknown if it belongs to another user
  std::optional<RunningNode> node;      ///< if the holder is one
  std::set<net::Address> connected_to;  ///< by the holder
  std::set<std::string> connected_by;   ///< hosts that have a connection to this port
  std::set<int> alive;                  ///< as the node has answered; empty if that is not known
  bool silent = false;                  ///< it was asked, and has not answered
  bool unresolved = false;              ///< `address` is a name without an address
};

struct Examination {
  GridPlan plan;
  std::string ovid = "ovid";           ///< how this program was called
  std::vector<MeshPort> ports;         ///< of node 0, 1, ...
  std::vector<RunningNode> elsewhere;  ///< nodes of this machine at other ports
  Surroundings surroundings;
  int descriptors_max = 0;  ///< that a new process may have
  int processors = 1;
  double clock_rate = 1;  ///< seconds of this machine's clock per second, as the system has set it
  bool sessions_first = false;  ///< processor time is divided between sessions first (sched(7))
};

/// What the plan leaves open is as most running nodes of this machine were told, of those to which
/// the rest applies. The size is still 0 if there is none.
GridPlan completed(GridPlan plan);

/// Takes a few seconds if somebody does not answer.
Examination examine(const GridPlan& plan, const Surroundings& surroundings);

}  // namespace ovid::app
