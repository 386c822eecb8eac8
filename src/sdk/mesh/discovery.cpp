#include "sdk/mesh/discovery.hpp"

#include <chrono>
#include <utility>

#include "core/base/cannot_start.hpp"
#include "platform/zeromq/now.hpp"
#include "platform/zeromq/resolver.hpp"

namespace ovid::mesh {
namespace {

/// The limit of a lookup, a TCP connect or a handshake, and that of a whole request.
constexpr std::chrono::seconds kStepTimeout{4};
constexpr std::chrono::seconds kRequestTimeout{15};

std::string_view explained(net::RequestError error) {
  if (error == net::RequestError::NotServed) return "that node has no seeds, so it admits nobody";
  if (error == net::RequestError::NoHandshake)
    return "no handshake; it is stalled, is no node, or has another secret_key";
  return net::text_of(error);
}

}  // namespace

Discovery::Discovery(zmq::context_t& context, const Settings& settings)
    : keys_(settings.mesh.key ? std::vector{settings.mesh.key->public_key}
                              : std::vector<std::string>()),
      membership_(settings.membership.value()),
      client_(context, settings.mesh.key, kStepTimeout) {}

OpenMesh Discovery::open_mesh() {
  return {membership_, [this](const Membership::Turn& turn) { carry_out(turn); }};
}

void Discovery::attach(net::Loop& loop) {
  loop_ = &loop;
  loop.add(*this);
  loop.on_request(
      [this](const net::OperatorRequest& request) {
        loop_->respond(request.reply_to, membership_.handle_request(net::now(), request.body));
      },
      net::Topic::Members);
}

net::Source::Wait Discovery::wait(bool /*accepts_input*/) {
  return {client_.descriptor(), client_.deadline()};
}

void Discovery::read(const Turn& turn) try {
  if (!turn.readable && turn.now < client_.deadline()) return;
  while (const std::optional<net::Response> response = client_.receive({})) {
    if (response->ok())
      membership_.handle_reply(turn.now, response->box, response->body);
    else
      membership_.request_failed(response->box, explained(response->error));
  }
  client_.close_idle_connections();
} catch (const base::CannotStart& error) {  // No descriptor is left, so the request times out.
  loop_->authenticator().warn(std::string("cannot ask for the members: ") + error.what());
}

std::optional<net::Member> Discovery::member_at(const std::string& address,
                                                std::string name) const {
  const std::optional<net::Address> parsed = net::read_host_and_port(address);
  if (!parsed) return std::nullopt;
  return net::Member{std::move(name), *parsed, keys_};
}

void Discovery::carry_out(const Membership::Turn& turn) {
  for (const std::string& warning : turn.warnings) loop_->authenticator().warn(warning);
  for (const std::string& address : turn.to_ask) try {
      if (const auto member = member_at(address, address))
        client_.send(*member, turn.request, kRequestTimeout, net::Topic::Members);
      else
        membership_.request_failed(address, "invalid address");
    } catch (const base::CannotStart& error) {
      membership_.request_failed(address, error.what());
    }
  if (!turn.members) return;
  net::Membership dialed;
  for (const auto& [id, address] : *turn.members)
    if (const auto member = member_at(address, std::to_string(id)))
      dialed.members[{static_cast<std::uint16_t>(id)}] = *member;
  loop_->set_membership(std::move(dialed));
}

}  // namespace ovid::mesh
