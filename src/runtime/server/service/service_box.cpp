#include "runtime/server/service/service_box.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <malloc.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "agents/kinds/service_spec.hpp"
#include "core/base/cannot_start.hpp"
#include "platform/cli/version.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/disk/reserve_file.hpp"
#include "platform/os/program_hash.hpp"
#include "platform/zeromq/descriptors.hpp"
#include "platform/zeromq/now.hpp"
#include "replication/cluster/box/free_space.hpp"
#include "replication/cluster/machine/quarantine.hpp"
#include "replication/config/registry.hpp"
#include "runtime/server/node/box_directory.hpp"
#include "runtime/server/security/credentials.hpp"
#include "runtime/server/security/membership.hpp"
#include "runtime/server/security/secrets.hpp"
#include "runtime/server/service/group_figures.hpp"
#include "runtime/server/service/readiness.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {
namespace {

/// Maps the record in a box's directory, so that it survives the process without a system call for
/// each step. Null if that fails. Releasing it counts as a planned exit.
std::shared_ptr<cluster::DeathRecord> map_death_record(const std::string& box_directory) {
  constexpr std::size_t kBytes = sizeof(cluster::DeathRecord);
  const disk::Descriptor file(
      open((box_directory + "/steps").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (!file || posix_fallocate(file.number(), 0, kBytes) != 0) return nullptr;
  fchmod(file.number(), S_IRUSR | S_IWUSR);  // it may be left over
  void* const memory = mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file.number(), 0);
  if (memory == MAP_FAILED) return nullptr;
  return {static_cast<cluster::DeathRecord*>(memory), [](cluster::DeathRecord* record) {
            cluster::Quarantine::forgive(*record);
            munmap(record, kBytes);
          }};
}

/// It causes no turn of its own; those for heartbeats are enough.
constexpr std::chrono::milliseconds kSentinelRefresh{20};
constexpr std::chrono::milliseconds kJoiningTick{100};
constexpr std::chrono::milliseconds kServiceTick{1000};
constexpr std::uint64_t kTrimBytesMin = std::uint64_t{16} << 20;

OperatorServer::Role operator_role(net::Role role) {
  if (role == net::Role::Observer) return OperatorServer::Role::Observer;
  return role == net::Role::Operator ? OperatorServer::Role::Operator : OperatorServer::Role::Box;
}

bool is_status_request(std::string_view body) {
  constexpr std::size_t kStatusRequestBytesMax = 1024;
  if (body.size() > kStatusRequestBytesMax) return false;
  const auto request = cluster::decode<rpc::Request>(body);
  return request && std::holds_alternative<rpc::Status>(request->command);
}

gateways::Secrets read_secrets(const BoxOptions& box, const config::Gateway& gateway) {
  return gateway_secrets(box.grid, gateway, {box.file, box.key});
}

std::string stamp_files(const BoxOptions& box, const config::Gateway& gateway) {
  return gateway_files_stamp(gateway, {box.file, box.key});
}

bool has_secrets(const BoxOptions& box) try {
  for (const config::Gateway& gateway : box.grid.gateways)
    if (gateway.listen.contains(box.name())) read_secrets(box, gateway);
  return true;
} catch (const std::runtime_error&) {
  return false;
}

gateways::http::Code code_of(const AgentKinds& kinds, const cluster::Supervisor& supervisor,
                             const std::string& agent) {
  const auto& agents = supervisor.layout().spec.agents;
  const auto found = agents.find(agent);
  if (found == agents.end() || found->second.logging != cluster::Logging::Keyed) return {};
  const AgentKind& kind = kind_of(kinds, found->second.type);
  const auto is_other_version = [&supervisor, &agent = found->first, own = kind.version] {
    for (const auto& [group, plan] : supervisor.layout().groups)
      if (const auto leader = cluster::leader_of(supervisor.reports(), group);
          leader && plan.agent == agent &&
          cluster::status_of(supervisor.reports(), *leader, group)->code.logged != own)
        return true;
    return false;
  };
  return {kind.application ? &kind.application->schema() : nullptr, kind.version, is_other_version};
}

cluster::DiskSpace disk_space_of(const NodeOptions& options) {
  const auto reserve = std::make_shared<disk::ReserveFile>(box_directory_of(options).string());
  return {[&options, reserve] {
            return cluster::DiskSpace::Reading{free_space_of_box(options), reserve->bytes()};
          },
          [reserve](std::uint64_t bytes) { reserve->resize(bytes); }};
}

cluster::ClockValues read_system_clocks() {
  return {net::now().time_since_epoch(), std::chrono::system_clock::now().time_since_epoch()};
}

}  // namespace

cluster::Supervisor& add_supervisor(std::vector<node::Hosted>& agents, const NodeOptions& options,
                                    workers::BoxWorkers& workers, observe::Stream& stream,
                                    cluster::TraceSink* trace) {
  const auto log = [&stream](const std::string& agent, base::Severity severity,
                             const std::string& text, const base::LogFields& fields) {
    stream.tell(observe::AgentNote{agent, severity, text, fields});
  };
  const BoxOptions& box = options.box;
  auto owned = cluster::make_supervisor(
      {.box = box.name(),
       .spec = spec_of(box.grid, box.kinds),
       .find_kind = workers.with_handler_workers(kind_finder(box.kinds)),
       .open_death_record = [directory = options.data + "/" +
                                         box.name()] { return map_death_record(directory); },
       .read_clocks = read_system_clocks,
       .trace = trace,
       .program = program_hash(),
       .release = ovid_version(),
       .make_relay = std::bind_front(&workers::BoxWorkers::make_relay, &workers),
       .notes_leaders = options.log.severity <= base::Severity::Info,
       .log_with_fields = log,
       .worker_state = std::bind_front(&workers::BoxWorkers::state_of, &workers)},
      disk_space_of(options));
  cluster::Supervisor& supervisor = *owned;
  agents.push_back({kSupervisorName, std::move(owned), nullptr,
                    [&supervisor](agent::Platform& platform) { supervisor.attach(platform); }});
  return supervisor;
}

void GridKnowledge::recover(const store::Contents& contents) try {
  const cluster::Layout layout = cluster::stored_layout([&contents](agent::StreamId stream) {
    const store::AgentValues& values = contents.values_of({stream});
    return agent::Recovery{values.checkpoint_bytes(), values.appended_bytes()};
  });
  joined = layout.grid != 0;
  if (joined) members = rpc::Members::of(layout);
} catch (const cluster::ProgramTooOld&) {
  throw;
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
      meters_(parts.options.box.kinds, parts.supervisor),
      code_(parts.options.box.kinds, parts.options.box.file),
      gateways_({.loop = parts.loop,
                 .context = parts.context,
                 .calls = parts.supervisor.calls(),
                 .box = name_,
                 .secrets = std::bind_front(read_secrets, std::cref(parts.options.box)),
                 .stamp = std::bind_front(stamp_files, std::cref(parts.options.box)),
                 .log = [this](const std::string& text) { log(text); },
                 .code = std::bind_front(code_of, std::cref(parts.options.box.kinds),
                                         std::cref(parts.supervisor)),
                 .host = local_.boxes.at(parts.options.box.box).host,
                 .meter = std::bind_front(&CallMeters::find, &meters_)}),
      operators_(parts.supervisor,
                 {.service = local_.name,
                  .box = name_,
                  .now = net::now,
                  .condition = [this] { return condition(); },
                  .objection_to =
                      [this](const std::string& file) {
                        return file_objection(parse_applied({file}),
                                              parts_.supervisor.layout().level);
                      },
                  .meter = std::bind_front(&CallMeters::find, &meters_),
                  .traffic =
                      [this] {
                        return entities::Traffic{meters_.figures(parts_.workers),
                                                 gateways_.http_replies()};
                      },
                  .retired_directory = [this] { return retired_box_directory(parts_.options); }}),
      endorsements_({parts.loop, parts.context, parts.options.mesh.key,
                     std::bind_front(&ServiceBox::accept_endorsements, this)}),
      discovery_({local_.name, name_, parts.options.mesh.self.value}, parts.known, parts.supervisor,
                 *this) {
  read_applied_files();
  discovery_.start();
  // A member starts without its gateway, because the grid may need its vote to correct the file.
  if (!gateway_errors_.empty() && parts_.known.members.grid == 0) {
    const std::string errors = fmt::format("{}", fmt::join(gateway_errors_, "\n"));
    if (!has_secrets(parts_.options.box)) throw InvalidSecret(errors);
    throw base::CannotStart(errors);
  }
  if (const std::string& path = parts_.options.box.probe_socket; !path.empty())
    probe_socket_.emplace(parts_.loop, path, [this] { return operators_.probe({}).obstacle; });
  parts_.loop.on_request(std::bind_front(&ServiceBox::serve, this));
  parts_.loop.add(*this);
  parts_.loop.add(parts_.workers);
  parts_.loop.add(code_);
  parts_.workers.report_to([this](const std::string& agent) { return meters_.find(agent); });
}

ServiceBox::~ServiceBox() {
  parts_.workers.report_to({});
  parts_.loop.remove(code_);
  parts_.loop.remove(parts_.workers);
  parts_.loop.remove(*this);
}

void ServiceBox::serve(const net::OperatorRequest& request) {
  const auto respond = [this, to = request.reply_to](const std::string& response) {
    parts_.loop.respond(to, response);
  };
  if (is_status_request(request.body)) code_.compare();
  operators_.handle(request.body,
                    {operator_role(request.role), request.reply_to.connection, respond});
}

bool ServiceBox::terminate() {
  return shutdown_.signal(net::now());
}

void ServiceBox::begin_drain() {
  notify_systemd("STOPPING=1");
}

bool ServiceBox::drain() {
  gateways_.drain();
  return parts_.supervisor.drain();
}

void ServiceBox::begin_handover() {
  gateways_.shut_down();
  parts_.workers.stop();
  parts_.supervisor.shut_down([this] { return gateways_.has_requests(); });
}

void ServiceBox::flush(base::Time now) {
  shutdown_.end_turn(now);
  parts_.readiness.announce();
  if (discovery_.follow_layout()) follow_layout();
  if (now >= members_due_) {
    members_due_ = now + kSentinelRefresh;
    gateways_.show_members([this](const config::Gateway& gateway) {
      return sentinel_view(gateway, applied_.empty() ? local_ : applied_.back(),
                           parts_.supervisor.layout(), parts_.supervisor.reports());
    });
  }
  if (now < next_tick_) return;
  next_tick_ = now + (parts_.known.joined ? kServiceTick : kJoiningTick);
  if (std::getenv("WATCHDOG_USEC")) notify_systemd("WATCHDOG=1");
  publish_group_figures(parts_.supervisor, parts_.options.mesh.self.value, parts_.stream);
  parts_.workers.follow(parts_.supervisor.layout(), name_);
  code_.follow(parts_.supervisor.layout().spec, name_);
  discovery_.tick();
  if (!discovery_.is_asking()) inquiries_.reset();
  seek_endorsements();
  update_gateways();
  for (const std::string& warning : gateways_.certificate_warnings())
    parts_.loop.authenticator().warn(warning);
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
  if (!operators_.tick() && now < trim_due_) return;
  malloc_trim(0);
  trim_due_ = base::kNever;
  state_bytes_peak_ = bytes;
}

void ServiceBox::follow_layout() {
  const cluster::Layout& layout = parts_.supervisor.layout();
  parts_.workers.follow(layout, name_);
  code_.follow(layout.spec, name_);
  if (!layout.change) trim_due_ = net::now() + kServiceTick;
  const std::set<std::string> before = std::exchange(agents_, {});
  for (const auto& [name, agent] : layout.spec.agents) agents_.insert(name);
  if (agents_ != before && state() == State::Connecting) update_gateways();
}

std::uint64_t ServiceBox::next() {
  return net::SystemRandom().next();
}

base::Time ServiceBox::now() const {
  return net::now();
}

std::vector<std::string> ServiceBox::file_boxes() const {
  std::vector<std::string> names;
  for (const config::Box& box : local_.boxes) names.push_back(box.name);
  return names;
}

cluster::BoxNumber ServiceBox::number() const {
  return parts_.known.node_id(parts_.options.box).value;
}

void ServiceBox::ask(const std::string& box) {
  try {
    if (!inquiries_)
      inquiries_.emplace(parts_.loop, parts_.context, parts_.options.mesh.key,
                         std::bind_front(&Discovery::hear, &discovery_));
    // The client would report this as a missing route.
    if (net::out_of_descriptors()) throw base::CannotStart("no file descriptor is left");
  } catch (const base::CannotStart& error) {
    MemberDiscovery::warn(parts_.loop, error);
    return discovery_.hear({.box = box, .error = error.what()});
  }
  const auto peer =
      std::ranges::find_if(peers_, [&](const auto& each) { return each.second.name == box; });
  const config::Box* listed = box_named(local_, box);
  if (peer == peers_.end() && !listed)
    return discovery_.hear({.box = box, .error = "no readable file has its address"});
  inquiries_->ask(peer != peers_.end() ? peer->second : member_of(*listed),
                  rpc::encode({local_.name, box, rpc::Join{}}));
}

void ServiceBox::reload() {
  reload_local_file();
  read_applied_files();
}

void ServiceBox::read_applied_files() {
  applied_ = parse_applied(parts_.known.members.files);
  endorsements_.follow(applied_,
                       parts_.options.box.trust_local_keys ? box_keys_of(local_) : KeySet());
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
  const rpc::Members& known = parts_.known.members;
  if (known.boxes.contains(name_))
    publish_applied_file(parts_.options, known.version, known.files.back());
  if (state() != State::Removed) update_peers();
  update_gateways();
}

void ServiceBox::log(const std::string& text) {
  parts_.log.write(observe::OptionRemark{text});
}

void ServiceBox::update_peers() {
  const std::map<std::string, cluster::BoxNumber>& numbers = discovery_.peers();
  net::Membership membership = membership_of(
      local_, applied_, numbers, parts_.options.box.trust_local_keys, endorsements_.received());
  for (const auto& [id, peer] : peers_)
    if (discovery_.departing().contains(peer.name)) membership.members.emplace(id, peer);
  peers_ = membership.members;
  observe::Names names = parts_.stream.names();  // a removed peer has events until it is gone
  for (const auto& [name, number] : numbers) names.set({number}, name);
  parts_.stream.set_names(names);
  parts_.log.set_names(names);
  parts_.loop.set_membership(std::move(membership));
}

/// Asks the connected peers as long as this box might be rejecting the new key of another one, or
/// relies on an endorsement that they may withdraw.
void ServiceBox::seek_endorsements() {
  std::vector<net::Member> connected;
  bool is_needed = !endorsements_.received().empty();
  for (const auto& [id, peer] : peers_) {
    if (peer.name == name_) continue;
    if (parts_.supervisor.reports().contains(id.value)) {
      connected.push_back(peer);
    } else if (const config::Box* listed = box_named(local_, peer.name)) {
      for (const std::string& key : listed->keys)
        is_needed |= std::ranges::count(peer.keys, key) == 0;
    }
  }
  if (!is_needed) connected.clear();
  endorsements_.ask_one_of(connected);
}

void ServiceBox::accept_endorsements(const std::string& box) {
  if (state() == State::Removed) return;
  const auto before = peers_;
  update_peers();
  if (peers_ != before)
    log(fmt::format("following box {}, which has changed the keys of boxes that it endorses", box));
}

bool ServiceBox::has_unapplied_key() const {
  const std::optional<net::KeyPair>& own = parts_.options.mesh.key;
  return own && std::ranges::any_of(applied_, uses_keys) &&
         std::ranges::none_of(applied_, [&own](const config::Configuration& file) {
           return box_keys_of(file).contains(own->public_key);
         });
}

void ServiceBox::update_gateways() {
  if (!shutdown_.accepts_requests()) return;
  if (!discovery_.may_serve()) {
    gateway_errors_ = gateways_.configure({});
    return;
  }
  if (state() == State::Removed) return;
  const bool is_member = parts_.known.members.boxes.contains(name_);
  auto wanted = is_member ? applied_gateways(applied_, agents_) : local_.gateways;
  gateway_warnings_ = is_member ? local_gateways_.overlay(wanted, local_) : rpc::Errors{};
  rpc::Errors errors = gateways_.configure(wanted);
  members_due_ = {};  // A new gateway needs its view before it reads a request.
  if (is_member && errors != gateway_errors_)
    for (const std::string& error : errors) parts_.log.write(observe::OptionRemark{error});
  gateway_errors_ = std::move(errors);
  parts_.loop.figures().set_certificate_expiry(gateways_.earliest(&gateways::Validity::not_after));
  parts_.loop.figures().set_certificate_warning(
      gateways_.earliest(&gateways::Validity::warn_after));
}

OperatorServer::Condition ServiceBox::condition() const {
  if (shutdown_.state() != Shutdown::State::Serving)
    return {{"the box is shutting down"}, {}, false, shutdown_.accepts_requests()};
  if (!discovery_.reason().empty())
    return {{discovery_.reason()}, {}, false, discovery_.may_serve()};
  rpc::Errors warnings = gateways_.certificate_warnings();
  warnings.insert(warnings.end(), gateway_warnings_.begin(), gateway_warnings_.end());
  if (const config::Configuration& own = parts_.options.box.grid;
      !applied_.empty() && applied_.back().environment != own.environment)
    warnings.emplace_back(
        "its [environment] differs from that of the applied file; restart the box with that "
        "file, or apply its own");
  rpc::Errors problems = gateway_errors_;
  const cluster::Layout& layout = parts_.supervisor.layout();
  std::set<std::string> led_types;
  for (const auto& [group, plan] : layout.groups)
    if (const auto agent = layout.spec.agents.find(plan.agent);
        agent != layout.spec.agents.end() &&
        cluster::leader_of(parts_.supervisor.reports(), group) == number())
      led_types.insert(agent->second.type);
  for (std::string& each : code_.warnings()) warnings.push_back(std::move(each));
  std::map<std::string, std::string> workers;
  parts_.workers.report(led_types, problems, warnings, workers);
  const bool serves = gateways_.all_open() && problems.size() == gateway_errors_.size();
  if (has_unapplied_key())
    (parts_.supervisor.reports().size() < peers_.size() ? problems : warnings)
        .push_back(fmt::format("its key is not applied; run `ovid apply`; {}", kNewKeyRemedy));
  if (const config::Box* own = applied_.empty() ? nullptr : box_named(applied_.back(), name_);
      own && own->keys.size() > 1)
    warnings.push_back(
        fmt::format("its old key is still valid; once it runs with the new one, run `ovid keys "
                    "FILE --retire {}` and `ovid apply`",
                    name_));
  return {problems,
          warnings,
          serves,
          true,
          workers,
          gateways_.unusable(),
          parts_.workers.is_starting()};
}

}  // namespace ovid::app
