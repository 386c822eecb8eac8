#pragma once
// Which nodes' feeds a command listens to.

#include <map>
#include <string>
#include <vector>

#include "ovid/base/ids.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/surroundings.hpp"
#include "platform/zeromq/feed_poller.hpp"
#include "runtime/server/options/feed_places.hpp"

namespace ovid::app {

/// Of a service, or of one grid on this machine whose feeds are at their default places.
struct FeedChoice {
  std::vector<int> ids;  ///< empty: all
  int nodes = 10;
  GridName grid;
  bool in_files = false;  ///< `--feed ipc`
  std::string folder{};   ///< for those files
  std::string file{};     ///< a configuration, whose boxes are the nodes; empty: none
  std::vector<std::string> arguments{};  ///< as typed: perhaps a file, then ids or box names
  // If `file` is a service file:
  std::string key{};
  std::optional<config::Configuration> service{};
  std::optional<net::BoxDirectory> directory{};  ///< This asks the boxes for the grid's members.
  std::map<base::NodeId, config::Box> boxes{};   ///< the chosen ones, by their rank in it
  bool follows_service = false;  ///< none was named, so boxes that are added later count too

  /// Creates and validates the directory of socket files; throws as make_feed_folder does.
  std::map<base::NodeId, std::string> endpoints() const;
};

/// The rank of a box in the service file. Stops the parsing if there is no such box.
base::NodeId rank_of(const config::Configuration& service, const std::string& option,
                     const std::string& box);

/// Fills in the choice from its `file`, which `option` has named. Stops the parsing if it cannot.
using FeedFileReader = void (*)(const std::string& option, const AgentKinds&, FeedChoice&);

void declare_feeds(CLI::App& command, FeedChoice& choice);
/// Sets what was not given from the environment variables of nodes, and reads the configuration if
/// there is one. Stops the parsing if that cannot be used.
void complete_feeds(const CLI::App& command, const Surroundings& surroundings,
                    FeedFileReader read_file, FeedChoice& choice);

}  // namespace ovid::app
