#include "runtime/server/service/grid_client.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/base/cannot_start.hpp"
#include "platform/zeromq/loop.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/server/options/box_options.hpp"
#include "runtime/server/security/credentials.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {

rpc::Delivery delivery_of(net::Response response) {
  const bool maybe_executed = response.maybe_delivered();
  std::string error = response.ok() ? "" : net::text_of(response.error);
  return {response.id,
          std::move(response.box),
          std::move(response.body),
          std::move(error),
          response.error == net::RequestError::KeyRejected,
          maybe_executed};
}

GridClient::GridClient(const std::string& file, const std::string& key, OnProgress on_progress)
    : service_(load_service(file)),
      key_(operator_key(service_, {file, key})),
      on_progress_(std::move(on_progress)),
      context_(net::make_context()),
      channel_(context_, key_) {
  for (const config::Box& each : service_.boxes) boxes_.emplace(each.name, member_of(each));
}

const net::Member& GridClient::box(const std::string& name) const {
  if (!boxes_.contains(name))
    throw base::CannotStart(
        fmt::format("unknown box {}; expected one of {}", name, names_of_boxes(service_)));
  return boxes_.at(name);
}

std::uint64_t GridClient::send(const std::string& box, rpc::Command command,
                               base::Duration timeout) {
  return channel_.send(this->box(box), rpc::encode({service_.name, box, std::move(command)}),
                       timeout);
}

std::optional<rpc::Delivery> GridClient::receive(base::Time deadline) {
  auto response = channel_.receive(std::max(base::Duration{}, deadline - now()));
  return response ? std::optional(delivery_of(*std::move(response))) : std::nullopt;
}

void GridClient::advance(OperatorSession& session) {
  if (const auto delivery = receive(std::min(session.deadline(), now() + kRequestTimeout)))
    session.receive(*delivery);
  else
    session.tick();
}

Survey GridClient::survey(base::Duration grace) {
  return await<Survey>([&](OperatorSession& session, auto done) { session.survey(done, grace); });
}

std::uint64_t GridClient::next() {
  return net::SystemRandom().next();
}

base::Time GridClient::now() const {
  return net::now();
}

void GridClient::show(const std::string& line) {
  if (on_progress_) on_progress_(line);
}

std::vector<std::string> GridClient::box_names() const {
  std::vector<std::string> names;
  for (const auto& [name, member] : boxes_) names.push_back(name);
  return names;
}

std::vector<std::string> GridClient::discover(const cluster::Layout& layout) {
  std::vector<std::string> added;
  for (const auto& [name, number] : layout.spec.boxes) {
    if (boxes_.contains(name)) continue;
    for (const config::Configuration& file : parse_applied(rpc::Members::of(layout).files))
      if (const config::Box* found = box_named(file, name)) boxes_[name] = member_of(*found);
    if (boxes_.contains(name)) added.push_back(name);
  }
  return added;
}

}  // namespace ovid::app
