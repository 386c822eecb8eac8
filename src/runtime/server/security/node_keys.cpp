#include "runtime/server/security/node_keys.hpp"

#include <filesystem>
#include <map>

#include <fmt/format.h>

#include "platform/os/invocation.hpp"
#include "runtime/server/security/certificate.hpp"
#include "runtime/server/security/credentials.hpp"

namespace ovid::app {

config::Configuration with_public_keys(config::Configuration grid, const std::string& location) {
  std::error_code ignored;
  const std::string directory = std::filesystem::is_regular_file(location, ignored)
                                    ? std::filesystem::absolute(location).parent_path().string()
                                    : location;
  std::map<std::string, std::string> owners;
  const auto read_once = [&owners](const std::string& path, const std::string& owner) {
    const auto entry = owners.emplace(read_public_key(path), owner).first;
    if (entry->second != owner)
      throw base::CannotStart(fmt::format("the key in {} also belongs to {}", path, entry->second));
    return entry->first;
  };
  for (config::Box& box : grid.boxes) {
    const std::string stem = box_stem(directory, box.name);
    box.keys = {read_once(stem + kPublicSuffix, "box " + box.name)};
    if (const std::string path = stem + kPreviousSuffix + kPublicSuffix; may_exist(path))
      box.keys.push_back(read_once(path, "box " + box.name));
  }
  for (const auto& entry : std::filesystem::directory_iterator(directory))
    if (entry.path().filename().string().starts_with("operator") &&
        entry.path().extension() == kPublicSuffix)
      grid.operator_keys.push_back(read_once(entry.path(), "an operator"));
  return grid;
}

std::string find_key_directory(const std::string& chosen, const std::string& file) {
  if (!chosen.empty() || file.empty()) return chosen;
  std::error_code ignored;
  const std::string usual = key_directory({}, file);
  return std::filesystem::is_directory(usual, ignored) ? usual : "";
}

NodeOptions with_node_keys(NodeOptions options) {
  net::MeshConfig& mesh = options.mesh;
  const net::Address listener = net::listen_address(mesh);
  const bool exposed = !net::is_loopback_host(listener.host);
  if (const config::Configuration& grid = options.box.grid; grid.is_service()) {
    if (exposed && !uses_keys(grid) && grid.security != "none")
      throw base::CannotStart(fmt::format(
          "box {} has no key, so it cannot listen on {}; run `{} keys {}`, "
          "or set security = \"none\" on a trusted network",
          options.box.name(), listener.host, own_program(), shell_word(options.box.file)));
    mesh.key = box_key(grid, options.box.name(), {options.box.file, options.box.key});
    return options;
  }
  const std::string directory = find_key_directory(options.box.key, options.box.file);
  if (directory.empty()) {
    if (exposed)
      options.remarks.push_back(fmt::format(
          "the mesh port on {} is neither authenticated nor encrypted; see --key in --help-all",
          listener.host));
    return options;
  }
  const config::Configuration grid = with_public_keys(options.box.grid, directory);
  mesh.key =
      box_key(grid, options.box.name(), {"box-" + options.box.name() + kPublicSuffix, directory});
  mesh.membership.operator_keys = grid.operator_keys;
  for (base::NodeId id{0}; id.value < grid.boxes.size(); ++id.value)  // NOLINT(*-loop-variable)
    mesh.membership.members[id] = member_of(grid.boxes[id.value]);
  return options;
}

}  // namespace ovid::app
