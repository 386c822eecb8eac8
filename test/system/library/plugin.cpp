// A plugin with a node, for plugin_test.py. If $PLUGIN_NODE is "static", the node lives as long as
// the plugin is loaded. Otherwise it lives from start() to stop(). $PLUGIN_PEER is its peer.

#include <cstdlib>
#include <optional>
#include <string_view>

#include <ovid/mesh.hpp>

namespace {

ovid::mesh::Node make_node() {
  return ovid::mesh::Node({.id = 0, .nodes = 2, .peers = {{1, std::getenv("PLUGIN_PEER")}}});
}

std::optional<ovid::mesh::Node> node = std::getenv("PLUGIN_NODE") == std::string_view("static")
                                           ? std::optional(make_node())
                                           : std::nullopt;

}  // namespace

extern "C" void start() {
  if (!node) node = make_node();
}

extern "C" void stop() {
  node.reset();
}
