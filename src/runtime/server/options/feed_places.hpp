#pragma once
// Where the feed of a node is: on a port of this machine, or in a socket file of this user.

#include <string>

#include "platform/cli/arguments.hpp"
#include "platform/cli/surroundings.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/zeromq/mesh_config.hpp"

namespace ovid::app {

using net::kFeedAbove;

/// What names a grid on one machine.
struct GridName {
  std::string name;  ///< may be empty
  int base_port = 3000;
};

/// `tcp://127.0.0.1:4000`. Listeners are not authenticated, so they must be on this machine.
std::string feed_at(int port);
/// `ipc://FOLDER/lab-0.feed`; without a name the base port stands for the grid.
std::string feed_in(const std::string& folder, const GridName& grid, int node);

/// The folder for socket files: $XDG_RUNTIME_DIR/ovid, or one for this user among the temporary
/// files.
std::string feed_folder(const Environment& variable);
/// Makes the folder of this endpoint, which only its user can enter; nothing for a port. Throws
/// CannotStart if it cannot be made, belongs to somebody else, or the socket path is too long.
/// Subscribers call it too, so that no other user can create the directory while they wait.
void make_feed_folder(const std::string& endpoint);
/// The same for a publisher. Also throws if a process listens on the socket file, which libzmq
/// would silently replace. Returns a lock against concurrent claims: hold it until the endpoint is
/// bound.
[[nodiscard]] disk::Descriptor claim_feed(const std::string& endpoint);

/// What can be typed for `--feed`, and whether it is in a file.
inline const Choices<bool> kFeeds{{"tcp", false}, {"ipc", true}};

/// As typed for a node.
struct RawFeed {
  bool in_file = false;
  int port = 0;  // 0: the default
  bool none = false;
};

struct FeedOptions {
  std::string endpoint;  ///< empty: no feed
  bool chosen = false;   ///< otherwise a node that cannot have it goes on without one
};
FeedOptions feed_of(const RawFeed& raw, const GridName& grid, int node,
                    const Environment& variable);

}  // namespace ovid::app
