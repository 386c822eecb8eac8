#include "verify/sim/service/box_services.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/fields.hpp"
#include "replication/cluster/box/supervisor.hpp"
#include "runtime/operator/discovery.hpp"
#include "verify/sim/service/faults/planned_restarts.hpp"

namespace ovid::service_sim {

/// A real box connects only to the peers that its discovery has chosen, but all simulated nodes
/// connect to each other. The gate shows the supervisor a session only while both boxes admit each
/// other, which they negotiate over the session of their nodes.
class MeshGate {
 public:
  explicit MeshGate(cluster::Supervisor& supervisor) : supervisor_(supervisor) {}

  /// True if the supervisor must not get the event.
  bool intercept(const agent::Event& event, agent::Effects& effects);
  void admit(std::set<cluster::BoxNumber> peers, agent::Effects& effects);
  /// Whether the network connects the two nodes, admitted or not.
  bool reaches(cluster::BoxNumber box) const { return links_.contains(box); }

 private:
  /// Each side numbers its admissions; 0 means none. A session begins when a side has seen the
  /// other's number together with its own, so no message crosses from one session into the next.
  struct Link {
    std::uint64_t own = 0;
    std::uint64_t peer = 0;
    bool is_up = false;
  };

  void update(cluster::BoxNumber box, agent::Effects& effects);
  void announce(cluster::BoxNumber box, agent::Effects& effects);
  void set_up(cluster::BoxNumber box, bool is_up, agent::Effects& effects);

  cluster::Supervisor& supervisor_;
  agent::AgentId place_{};
  std::set<cluster::BoxNumber> admitted_;
  std::map<cluster::BoxNumber, Link> links_;
  std::uint64_t last_admission_ = 0;
};

constexpr std::string_view kAdmission = "admission";

bool MeshGate::intercept(const agent::Event& event, agent::Effects& effects) {
  if (const auto* start = std::get_if<agent::Start>(&event)) place_ = start->self.agent;
  if (const auto* up = std::get_if<agent::PeerUp>(&event)) {
    links_[up->peer.value] = {};
    update(up->peer.value, effects);
    return true;
  }
  if (const auto* down = std::get_if<agent::PeerDown>(&event)) {
    set_up(down->peer.value, false, effects);
    links_.erase(down->peer.value);
    return true;
  }
  const auto* message = std::get_if<agent::Message>(&event);
  if (!message) return false;
  const cluster::BoxNumber box = message->from.node.value;
  Link& link = links_.at(box);
  if (!message->contents.starts_with(kAdmission)) return !link.is_up;
  base::FieldReader from(message->contents);
  from.word();
  if (const std::uint64_t peer = from.number(); std::exchange(link.peer, peer) != peer) {
    set_up(box, false, effects);
    if (link.own != 0 && peer != 0) announce(box, effects);
  }
  if (link.own != 0 && link.peer != 0 && from.number() == link.own) set_up(box, true, effects);
  return true;
}

void MeshGate::admit(std::set<cluster::BoxNumber> peers, agent::Effects& effects) {
  admitted_ = std::move(peers);
  for (const auto& [box, link] : links_) update(box, effects);
}

void MeshGate::update(cluster::BoxNumber box, agent::Effects& effects) {
  Link& link = links_.at(box);
  if (admitted_.contains(box) == (link.own != 0)) return;
  link.own = admitted_.contains(box) ? ++last_admission_ : 0;
  set_up(box, false, effects);
  announce(box, effects);
}

void MeshGate::announce(cluster::BoxNumber box, agent::Effects& effects) {
  const Link& link = links_.at(box);
  base::FieldWriter to;
  to.word(kAdmission).number(link.own).number(link.peer);
  effects.send(agent::Address{{box}, place_}, to.take());
}

void MeshGate::set_up(cluster::BoxNumber box, bool is_up, agent::Effects& effects) {
  if (std::exchange(links_.at(box).is_up, is_up) == is_up) return;
  if (is_up)
    supervisor_.step(agent::PeerUp{{box}}, effects);
  else
    supervisor_.step(agent::PeerDown{{box}}, effects);
}

namespace {

constexpr agent::TimerId kCollectTimer{16};
constexpr std::chrono::milliseconds kCollectIntervalMin{5};
constexpr std::chrono::milliseconds kCollectIntervalMax{45};
constexpr std::chrono::milliseconds kJoiningTickInterval{100};
constexpr std::chrono::milliseconds kMemberTickInterval{1000};
constexpr std::chrono::milliseconds kExitDowntime{300};
/// Otherwise two removed boxes could keep passing an old layout to each other.
constexpr std::chrono::milliseconds kRepeatedExitDowntime{4000};

}  // namespace

class BoxServices::Process final : public Client, private app::Discovery::Host {
 public:
  Process(BoxServices& all, SimulatedBox& box)
      : all_(all),
        run_(all.run_),
        name_(box.name),
        number_(box.number),
        supervisor_(box.supervisor()),
        gate_(supervisor_),
        discovery_({run_.grid.name, name_, number_}, known_, supervisor_, *this),
        server_(supervisor_, {run_.grid.name, name_, [this] { return now(); },
                              [] { return app::OperatorServer::Condition(); },
                              [](const std::string&) { return std::string(); },
                              std::size_t{128} << run_.random(6)}) {
    all_.network.listen(name_);
  }
  ~Process() override {
    all_.network.close(name_);
    all_.joined_.erase(name_);
  }

  void tick() override {}

  bool intercept(const agent::Event& event, agent::Effects& effects) override {
    const auto* timer = std::get_if<agent::Timer>(&event);
    if (!timer) return gate_.intercept(event, effects);
    if (timer->id == agent::kTurnEnd) end_turn(effects);
    if (timer->id != kCollectTimer) return false;
    has_timer_ = false;
    return true;
  }

 private:
  std::uint64_t next() override { return run_.random(1U << 30); }
  base::Time now() const override { return run_.world().now(); }
  cluster::BoxNumber number() const override { return number_; }
  void reload() override {}
  void reconfigure() override { is_reconfigured_ = true; }
  void log(const std::string& /*text*/) override {}

  /// An operator keeps the addresses in the file up to date.
  std::vector<std::string> file_boxes() const override {
    std::set<std::string> names = file_boxes_;
    for (const auto& [name, number] : run_.groups.layout().spec.boxes) names.insert(name);
    return {names.begin(), names.end()};
  }

  /// A partition refuses the connection instead of timing out in half of the cases.
  void ask(const std::string& box) override {
    const bool is_reachable = gate_.reaches(run_.scenario.boxes.at(box));
    const bool waits = is_reachable || (known_.joined && run_.random(2) == 0);
    all_.network.send(inbox_, box, app::rpc::Join{},
                      waits ? app::Discovery::kTimeout : base::Duration(), is_reachable);
  }

  void stop() override {
    if (discovery_.state() != app::Discovery::State::Removed)
      return run_.fail("box " + name_ + " is given another node id");
    ++run_.coverage.states[supervisor_.layout().spec.boxes.contains(name_)
                               ? "removed box told by discovery"
                               : "removed box told by the layout"];
    note_planned_exit(run_, number_);
    all_.wipe(number_, all_.exited_.insert(name_).second ? kExitDowntime : kRepeatedExitDowntime);
  }

  void start() {
    const cluster::Layout& stored = supervisor_.layout();
    known_ = {app::rpc::Members::of(stored), stored.grid != 0};
    for (const auto& [name, number] : stored.spec.boxes) file_boxes_.insert(name);
    discovery_.start();
  }

  void end_turn(agent::Effects& effects) {
    if (file_boxes_.empty()) start();
    discovery_.follow_layout();
    if (known_.joined) all_.joined_.insert(name_);
    while (const auto delivery = inbox_->take(now())) discovery_.hear(*delivery);
    if (now() >= next_tick_) {
      next_tick_ = now() + (known_.joined ? kMemberTickInterval : kJoiningTickInterval);
      discovery_.tick();
      if (!discovery_.is_asking()) inbox_ = std::make_shared<OperatorNetwork::Inbox>();
      server_.tick();
    }
    if (std::exchange(is_reconfigured_, false)) gate_.admit(admitted(), effects);
    const bool is_busy = all_.on_turn();
    all_.network.serve(name_, server_);
    const bool is_searching = discovery_.state() == app::Discovery::State::Searching;
    if ((is_busy || is_searching) && !std::exchange(has_timer_, true))
      effects.timer(kCollectTimer, kCollectIntervalMin, kCollectIntervalMax);
  }

  std::set<cluster::BoxNumber> admitted() const {
    std::set<cluster::BoxNumber> numbers;
    for (const auto& [name, number] : discovery_.peers()) numbers.insert(number);
    for (const std::string& name : discovery_.departing())
      numbers.insert(run_.scenario.boxes.at(name));
    return numbers;
  }

  BoxServices& all_;
  ServiceRun& run_;
  const std::string name_;
  const cluster::BoxNumber number_;
  cluster::Supervisor& supervisor_;
  MeshGate gate_;
  app::KnownGrid known_;
  app::Discovery discovery_;
  app::OperatorServer server_;
  std::shared_ptr<OperatorNetwork::Inbox> inbox_ = std::make_shared<OperatorNetwork::Inbox>();
  std::set<std::string> file_boxes_;  // empty before the first turn
  base::Time next_tick_{};
  bool is_reconfigured_ = false;
  bool has_timer_ = false;
};

BoxServices::BoxServices(ServiceRun& run) : network(run), run_(run) {}

/// A box that has exited waits to be added again. With its first file, it might found a second
/// grid together with other empty boxes.
void BoxServices::configure(cluster::Settings& settings) {
  if (!exited_.contains(settings.box)) return;
  settings.spec.boxes = run_.scenario.boxes;
  settings.spec.name += " without " + settings.box;  // so that no other file has its fingerprint
}

void BoxServices::started(SimulatedBox& box) {
  restarting_.erase(box.number);
  box.add(std::make_unique<Process>(*this, box));
}

void BoxServices::wipe(cluster::BoxNumber box, base::Duration downtime) {
  wiping_.insert(box);
  restarting_.insert(box);
  sim::Action action;
  action.verb = sim::Verb::DiskWipe;
  action.left = {{box}};
  action.lasting = downtime;
  run_.world().inject(std::move(action));
}

std::optional<bool> BoxServices::permit_wipe(cluster::BoxNumber box) {
  if (wiping_.erase(box) == 0) return std::nullopt;
  run_.groups.wiped(box);
  return true;
}

std::optional<std::string> BoxServices::pending() const {
  for (const std::string& name : joined_)
    if (!run_.groups.layout().spec.boxes.contains(name))
      return "box " + name + " was removed, but is still running";
  if (!restarting_.empty()) return "a wiped box has not restarted";
  return std::nullopt;
}

}  // namespace ovid::service_sim
