#include "app/commands/monitor/feed_file.hpp"

#include <set>
#include <variant>

#include "agents/legacy_json/interface.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/security/credentials.hpp"
#include "runtime/server/security/membership.hpp"
#include "runtime/server/service/grid_client.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {
namespace {

/// The members of the grid, and the boxes of the local file that may yet become members.
class ServiceBoxes {
 public:
  explicit ServiceBoxes(const config::Configuration& local) : local_(local) {}

  std::optional<std::vector<net::Member>> operator()(const net::Response& response) {
    const auto members = rpc::decode<rpc::Join>(delivery_of(response)).reply;
    if (!members || members->grid == 0 || (members->grid == grid_ && members->version <= version_))
      return std::nullopt;
    grid_ = members->grid;
    version_ = members->version;
    std::vector<net::Member> boxes;
    // The local file may lack new keys, and has the addresses that work from here.
    for (const auto& [id, box] :
         membership_of(local_, parse_applied(members->files), members->boxes, true).members) {
      admitted_.insert(box.name);
      boxes.push_back(box);
    }
    for (const config::Box& box : local_.boxes)
      if (!admitted_.contains(box.name)) boxes.push_back(member_of(box));
    return boxes;
  }

 private:
  config::Configuration local_;
  std::uint64_t grid_ = 0;
  cluster::Version version_ = 0;
  std::set<std::string> admitted_;  // at any time
};

net::BoxDirectory directory_of(const config::Configuration& service) {
  const auto request = [name = service.name](const net::Member& box) {
    return rpc::encode({name, box.name, rpc::Join{}});
  };
  return {request, ServiceBoxes(service)};
}

}  // namespace

void read_feed_file(const std::string& option, const AgentKinds& kinds, FeedChoice& choice) {
  const auto file = read_addresses(choice.file, kinds);
  if (std::holds_alternative<Unusable>(file)) refuse(option, choice.file, "cannot be used");
  const auto& grid = std::get<config::Configuration>(file);
  choice.nodes = static_cast<int>(grid.boxes.size());
  choice.grid.name = compat::grid_name(grid);
  choice.in_files = true;
  if (!grid.is_service()) return;
  choice.service = grid;
  choice.directory = directory_of(grid);
}

}  // namespace ovid::app
