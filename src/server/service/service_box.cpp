#include "server/service/service_box.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <utility>

#include <fmt/format.h>
#include <malloc.h>

#include "core/base/cannot_start.hpp"
#include "drivers/net/descriptors.hpp"
#include "drivers/net/now.hpp"
#include "kinds/service_spec.hpp"
#include "server/node/box_directory.hpp"
#include "server/security/credentials.hpp"
#include "server/security/password_file.hpp"
#include "server/service/death_record_file.hpp"
#include "server/service/group_figures.hpp"
#include "server/service/readiness.hpp"
#include "server/service/service_files.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::milliseconds kJoiningTick{100};
constexpr std::chrono::milliseconds kServiceTick{1000};
constexpr std::chrono::milliseconds kDiscoveryPausePerBox{50};
constexpr std::uint64_t kTrimBytesMin = std::uint64_t{16} << 20;
/// Any member can answer, and asking all would double the connections of a grid that starts.
constexpr std::size_t kDiscoverySample = 4;
/// Long enough for the last layout to reach a removed box, or to leave it.
constexpr std::chrono::seconds kDepartureDelay{2};

gateways::Secrets read_secrets(const BoxOptions& box, const config::Gateway& gateway) {
  const auto directory = std::filesystem::absolute(box.file).parent_path();
  const Password password =
      gateway.password_file.empty() ? Password{} : read_password(directory / gateway.password_file);
  return {password.forms, gateway_key(box.grid, gateway, {box.file, box.key}), password.warning};
}

}  // namespace

cluster::Supervisor& add_supervisor(std::vector<node::Hosted>& agents, const NodeOptions& options) {
  const BoxOptions& box = options.box;
  auto owned =
      cluster::make_supervisor({.box = box.name(),
                                .spec = spec_of(box.grid, box.kinds),
                                .find_kind = kind_finder(box.kinds),
                                .open_death_record = [directory = options.data + "/" + box.name()] {
                                  return map_death_record(directory);
                                }});
  cluster::Supervisor& supervisor = *owned;
  agents.push_back({kSupervisorName, std::move(owned), nullptr,
                    [&supervisor](agent::Platform& platform) { supervisor.attach(platform); }});
  return supervisor;
}

void GridKnowledge::recover(node::Store& store) try {
  const cluster::Layout layout =
      cluster::stored_layout([&store](agent::StreamId stream) { return store.recover({stream}); });
  joined = layout.grid != 0;
  if (joined) members = rpc::Members::of(layout);
} catch (const std::runtime_error& error) {
  throw base::CannotStart(fmt::format("cannot read the stored layout: {}", error.what()));
}

base::NodeId GridKnowledge::node_id(const BoxOptions& box) const {
  const auto found = members.boxes.find(box.name());
  return {found == members.boxes.end() ? static_cast<std::uint16_t>(box.box) : found->second};
}

ServiceBox::ServiceBox(const Parts& parts)
    : parts_(parts),
      name_(parts.options.box.name()),
      local_(parts.options.box.grid),
      trim_due_(net::now() + kServiceTick),
      local_gateways_(name_, std::filesystem::path(parts.options.data) / name_,
                      parts.options.box.trust_local_keys),
      gateways_({.loop = parts.loop,
                 .context = parts.context,
                 .calls = parts.supervisor.calls(),
                 .box = name_,
                 .secrets = std::bind_front(read_secrets, std::cref(parts.options.box)),
                 .connections_max = net::connections_for_clients(cluster::kBoxesMax)}),
      operators_(parts.supervisor,
                 {local_.name, name_, std::bind_front(&net::Loop::respond, &parts.loop),
                  [this] { return condition(); }}) {
  reconfigure();
  // A member starts without its gateway, because the grid may need its vote to correct the file.
  if (!gateway_errors_.empty() && parts_.known.members.grid == 0)
    throw base::CannotStart(fmt::format("{}", fmt::join(gateway_errors_, "\n")));
  if (const std::string& path = parts_.options.box.probe_socket; !path.empty())
    probe_socket_.emplace(parts_.loop, path, [this] { return operators_.probe({}).obstacle; });
  parts_.loop.on_request(std::bind_front(&OperatorServer::handle, &operators_));
  parts_.loop.add(*this);
}

ServiceBox::~ServiceBox() {
  parts_.loop.remove(*this);
}

void ServiceBox::flush(base::Time now) {
  parts_.readiness.announce();
  if (parts_.supervisor.layout().version != followed_) follow_layout();
  if (now < next_tick_) return;
  next_tick_ = now + (parts_.known.joined ? kServiceTick : kJoiningTick);
  if (std::getenv("WATCHDOG_USEC")) notify_systemd("WATCHDOG=1");
  publish_group_figures(parts_.supervisor, parts_.options.mesh.self.value, parts_.stream);
  if (now >= departures_due_) {
    if (state_ == State::Removed) return parts_.loop.stop();
    departures_due_ = base::kNever;
    peers_.clear();
    update_peers();
  }
  if (!gateway_errors_.empty()) update_gateways();
  discover_members(now);
  release_memory(now);
}

/// After recovery, a change, a transfer or a mass deletion. By itself, glibc releases only the top
/// of the heap.
void ServiceBox::release_memory(base::Time now) {
  std::uint64_t bytes = 0;
  const cluster::Reports& reports = parts_.supervisor.reports();
  if (const auto own = reports.find(parts_.options.mesh.self.value); own != reports.end())
    for (const auto& [group, replica] : own->second.replicas) bytes += replica.bytes;
  state_bytes_peak_ = std::max(state_bytes_peak_, bytes);
  if (state_bytes_peak_ > 2 * bytes + kTrimBytesMin)
    trim_due_ = std::min(trim_due_, now + kServiceTick);
  if (!operators_.expire_transfers(now) && now < trim_due_) return;
  malloc_trim(0);
  trim_due_ = base::kNever;
  state_bytes_peak_ = bytes;
}

void ServiceBox::follow_layout() {
  const cluster::Layout& layout = parts_.supervisor.layout();
  if (layout.grid == 0) return;
  followed_ = layout.version;
  parts_.known.joined = true;
  if (!layout.change) trim_due_ = net::now() + kServiceTick;
  const std::set<std::string> before = std::exchange(agents_, {});
  for (const auto& [name, agent] : layout.spec.agents) agents_.insert(name);
  learn(rpc::Members::of(layout));
  if (agents_ != before && state_ == State::Connecting) update_gateways();
}

/// Asks the boxes that are not connected, until the box has joined and whenever it is isolated.
void ServiceBox::discover_members(base::Time now) {
  const cluster::Reports& reports = parts_.supervisor.reports();
  if (parts_.known.joined && reports.size() > 1) return discovery_.reset();
  if (now < next_discovery_) return;
  std::map<std::string, net::Member> candidates;
  if (!parts_.known.joined || peers_.size() > 1)
    for (const config::Box& box : local_.boxes) candidates[box.name] = member_of(box);
  for (const auto& [id, peer] : peers_) candidates[peer.name] = peer;
  candidates.erase(name_);
  for (const auto& [number, report] : reports) candidates.erase(report.box);
  if (candidates.empty()) return;
  std::vector<net::Member> boxes;
  for (const auto& [name, box] : candidates) boxes.push_back(box);
  next_discovery_ = now + std::ssize(boxes) * kDiscoveryPausePerBox;
  if (boxes.size() > kDiscoverySample && (parts_.known.joined || parts_.known.members.grid == 0)) {
    const auto first = static_cast<std::ptrdiff_t>(net::SystemRandom().next() % boxes.size());
    std::rotate(boxes.begin(), boxes.begin() + first, boxes.end());
    boxes.resize(kDiscoverySample);
  }
  if (!discovery_)
    discovery_.emplace(parts_.loop, parts_.context, parts_.options.mesh.key,
                       std::bind_front(&ServiceBox::hear, this));
  discovery_->ask(local_.name, boxes);
}

void ServiceBox::hear(const MemberDiscovery::Round& round) {
  const GridKnowledge& known = parts_.known;
  if (known.joined && round.newest.grid != known.members.grid) return;
  if (round.newest.grid != 0) return learn(round.newest);
  if (round.pending > 0) return;
  if (round.unfounded + 1 == std::max(local_.boxes.size(), peers_.size())) learn({});
  if (known.members.grid != 0 || state_ == State::Renumbered) return;
  const State next = round.rejected_by.empty() ? State::Connecting : State::Excluded;
  if (next == state_) return;
  enter(next,
        next == State::Connecting
            ? ""
            : fmt::format("waiting to be admitted: box {} rejects the key of box {}; "
                          "add it with `ovid apply`, or restart it with the current file and key",
                          round.rejected_by, name_));
  update_peers();
}

void ServiceBox::learn(rpc::Members members) {
  rpc::Members& known = parts_.known.members;
  if (members.grid == known.grid && members.version <= known.version) return;
  const bool differs = members.boxes != known.boxes || members.files != known.files;
  known = std::move(members);
  if (!differs) return;
  reload_local_file();
  reconfigure();
}

/// So that addresses which were edited in place take effect when the file is applied.
void ServiceBox::reload_local_file() try {
  const std::string& path = parts_.options.box.file;
  if (!std::filesystem::is_regular_file(path)) return;
  config::Configuration file = load_service(path);
  if (file.name == local_.name && box_named(file, name_) && uses_keys(file) == uses_keys(local_) &&
      security_objections(file, path).empty())
    local_ = std::move(file);
} catch (const std::runtime_error& error) {
  parts_.stream.tell(
      observe::OptionRemark{fmt::format("keeping the previous addresses: {}", error.what())});
}

void ServiceBox::reconfigure() {
  const GridKnowledge& known = parts_.known;
  const bool is_member = known.members.boxes.contains(name_);
  applied_ = parse_applied(known.members.files);
  if (known.joined && !is_member) {
    enter(State::Removed, fmt::format("box {} was removed from {}; exiting", name_, local_.name));
    departures_due_ = net::now() + kDepartureDelay;
    return;
  }
  if (known.node_id(parts_.options.box) != parts_.options.mesh.self) {
    enter(State::Renumbered);
    return parts_.loop.stop();
  }
  if (is_member) {
    enter(State::Connecting);
    publish_applied_file(parts_.options, known.members.version, known.members.files.back());
  } else if (known.members.grid != 0) {
    enter(State::Excluded,
          fmt::format("waiting to be admitted: {} is running without box {}; add it with "
                      "`ovid apply`",
                      local_.name, name_));
  }
  update_peers();
  update_gateways();
}

void ServiceBox::enter(State state, const std::string& reason) {
  state_ = state;
  if (std::exchange(reason_, reason) != reason && !reason.empty())
    parts_.log.write(observe::OptionRemark{reason});
}

void ServiceBox::update_peers() {
  std::map<std::string, cluster::BoxNumber> numbers{{name_, parts_.options.mesh.self.value}};
  if (state_ == State::Connecting) {
    const rpc::Members& known = parts_.known.members;
    numbers = known.grid != 0 ? known.boxes : parts_.supervisor.layout().spec.boxes;
  }
  net::Membership membership =
      membership_of(local_, applied_, numbers, parts_.options.box.trust_local_keys);
  if (parts_.known.joined)
    for (const auto& [id, peer] : peers_)
      if (!numbers.contains(peer.name) && membership.members.emplace(id, peer).second)
        departures_due_ = net::now() + kDepartureDelay;
  peers_ = membership.members;
  observe::Names names = parts_.stream.names();  // a removed peer has events until it is gone
  for (const auto& [name, number] : numbers) names.set({number}, name);
  parts_.stream.set_names(names);
  parts_.log.set_names(names);
  parts_.loop.set_membership(std::move(membership));
}

void ServiceBox::update_gateways() {
  const bool is_member = parts_.known.members.boxes.contains(name_);
  auto wanted = is_member ? applied_gateways(applied_, agents_) : local_.gateways;
  gateway_warnings_ = is_member ? local_gateways_.overlay(wanted, local_) : rpc::Errors{};
  rpc::Errors errors = gateways_.configure(wanted);
  if (is_member && errors != gateway_errors_)
    for (const std::string& error : errors) parts_.log.write(observe::OptionRemark{error});
  gateway_errors_ = std::move(errors);
}

OperatorServer::Condition ServiceBox::condition() const {
  if (!reason_.empty()) return {{reason_}, {}, false};
  return {gateway_errors_, gateway_warnings_, gateways_.all_open()};
}

}  // namespace ovid::app
