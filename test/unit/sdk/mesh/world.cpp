#include "world.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace ovid::mesh {
namespace {

using namespace std::chrono_literals;

base::NodeId place(int number) {
  return {static_cast<std::uint16_t>(number)};
}

base::NodeId machine_at(const std::string& address) {
  return place(std::stoi(address.substr(address.rfind('.') + 1)) - 8);
}

}  // namespace

void require(bool holds, const std::string& broken) {
  if (!holds) throw std::runtime_error(broken);
}

/// The numbers cross from one digit to two, so that their order differs from that of the texts.
std::string World::address_of(int machine) {
  return "10.0.0." + std::to_string(machine + 8) + ":3000";
}

World::Process::Process(World& world, int on, const Options& options, const link::Config& links)
    : machine(on), id(options.id), queues(options), world_(world), end_(place(on), world.network_) {
  std::optional<OpenMesh> open;
  if (options.seeds.empty()) {
    for (int peer = 0; peer < options.nodes; ++peer) addresses[peer] = address_of(peer);
    queues.set_addresses(addresses);
  } else {
    membership.emplace(Membership::Config{
        {.id = id, .address = address_of(on), .message_bytes_max = options.message_bytes_max},
        options.seeds,
        [](const std::string&) { return false; }});
    open.emplace(OpenMesh{*membership, [this](const Membership::Turn& turn) {
                            if (turn.members) next_addresses_ = turn.members;
                            for (const std::string& to : turn.to_ask)
                              world_.requests_.push_back({machine, to, turn.request, world_.now()});
                          }});
  }
  node_.emplace(links,
                make_bridge(
                    options, [this](const auto& change) { change(queues); }, open),
                node::Services{*this, *this, world.random_, stream_});
}

void World::Process::turn() {
  wake_at_ = base::kNever;
  node_->turn(world_.now(), *this);
  if (failure.empty())
    world_.wake_at(machine,
                   next_addresses_ || queues.needs_turn() ? world_.now() : node_->deadline());
}

void World::Process::apply_addresses() {
  const std::map<int, std::string> next = std::exchange(next_addresses_, {}).value();
  for (const auto& [peer, address] : addresses)
    if (peer != id && (!next.contains(peer) || next.at(peer) != address)) {
      std::erase_if(dialed_, [gone = peer](const auto& each) { return each.second.value == gone; });
      node_->take(node::PeerChanged{place(peer), false});
    }
  addresses = next;
  for (const auto& [peer, address] : addresses)
    if (peer != id) node_->take(node::PeerChanged{place(peer), true});
}

void World::Process::connect(base::NodeId peer, const link::AttemptLimits& limits) {
  const base::NodeId to = machine_at(addresses.at(peer.value));
  // The network has one connection between two machines, so an earlier id there gets no report.
  const auto other = dialed_.find(to);
  if (other != dialed_.end() && other->second != peer && node_->peer(other->second).session) return;
  dialed_[to] = peer;
  end_.connect(to, limits);
}

bool World::Process::send(base::NodeId peer, const wire::Envelope& envelope,
                          const base::Bytes& body) {
  const auto to = dialed_.find(machine_at(addresses.at(peer.value)));
  ++frames_sent;
  return to != dialed_.end() && to->second == peer && end_.send(to->first, envelope, body);
}

void World::Process::give_reports(link::Receiver& to) {
  struct Translator final : link::Receiver {
    Translator(Process& process, link::Receiver& next) : self(process), node(next) {}
    void report(base::NodeId from, link::Report what) override {
      if (self.dialed_.contains(from)) node.report(self.dialed_.at(from), what);
    }
    void frames(const link::Frames&) override {}
    Process& self;
    link::Receiver& node;
  } translator(*this, to);
  if (next_addresses_) apply_addresses();
  while (end_.give_report(translator)) {
  }
}

void World::Process::give_messages(link::Receiver& to) {
  while (const auto packet = world_.network_.take(place(machine)))
    to.frames({{packet->envelope.data(), packet->envelope.size()}, packet->body.view()});
}

World::World(int machines, std::uint64_t seed)
    : random_(seed),
      network_(machines, sim::Traits(), agenda_, random_, *this),
      processes_(static_cast<std::size_t>(machines)) {
  agenda_.advance(base::Time{} + 1000s);
}

World::Process& World::start(int machine, const Options& options, int nodes_here,
                             const std::function<void(link::Config&)>& change) {
  link::Config links = links_of(options, nodes_here, address_of(machine));
  links.long_bodies = true;
  if (change) change(links);
  auto& process = processes_[static_cast<std::size_t>(machine)];
  process = std::make_unique<Process>(*this, machine, options, links);
  process->node_->start(now());
  wake_at(machine, now());
  return *process;
}

void World::kill(int machine) {
  processes_[static_cast<std::size_t>(machine)].reset();
  std::erase_if(requests_, [machine](const Request& each) { return each.from == machine; });
  network_.gone(place(machine));
}

void World::separate(int a, int b, bool separates) {
  for (const auto& [from, to] : {std::pair(a, b), std::pair(b, a)})
    separates ? network_.block(place(from), place(to)) : network_.unblock(place(from), place(to));
}

bool World::settle(const Request& request) {
  Membership& asker = at(request.from)->membership.value();
  const base::NodeId to = machine_at(request.to);
  const bool is_blocked = network_.blocked(place(request.from), to);
  if (is_blocked && now() < request.asked_at + 4s) return false;
  Process* const asked = is_blocked ? nullptr : at(to.value);
  if (asked == nullptr || !asked->failure.empty()) {
    asker.request_failed(request.to, "no reply");
  } else {
    asker.handle_reply(now(), request.to,
                       asked->membership.value().handle_request(now(), request.text));
    wake(to);
  }
  wake(place(request.from));
  return true;
}

void World::pass(base::Duration duration) {
  for (const auto& each : processes_)
    if (each && each->queues.needs_turn()) wake(place(each->machine));
  for (const base::Time end = now() + duration; now() < end;) {
    std::erase_if(requests_, [this](const Request& each) { return settle(each); });
    const base::Time tick = std::min(end, now() + 20ms);
    while (agenda_.next() <= tick) {
      const sim::Event event = agenda_.pop();
      if (event.kind != sim::Event::Kind::Wake)
        network_.happen(event);
      else if (Process* const process = at(event.a.value); process && now() >= process->wake_at_)
        process->turn();
    }
    agenda_.advance(tick);
  }
}

World::Condition World::condition(base::NodeId machine) const {
  return processes_[machine.value] ? Condition::Running : Condition::Gone;
}

void World::report(base::NodeId machine, base::NodeId peer, link::Report what) {
  at(machine.value)->end_.add(peer, what);
  wake(machine);
}

void World::wake_at(int machine, base::Time time) {
  Process* const process = at(machine);
  time = std::max(time, now() + 20us);
  if (process == nullptr || time >= process->wake_at_) return;
  process->wake_at_ = time;
  agenda_.add(time, sim::Event::Kind::Wake, place(machine));
}

}  // namespace ovid::mesh
