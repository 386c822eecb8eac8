#include "server/service/grid_client.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "drivers/net/now.hpp"
#include "server/options/box_options.hpp"
#include "server/security/credentials.hpp"
#include "server/service/service_files.hpp"

namespace ovid::app {
namespace {

void merge_replies(Survey& survey) {
  if (survey.replies.empty()) return;
  const auto best = std::ranges::max_element(survey.replies, {}, [](const auto& each) {
    return std::pair(each.second.layout.version, each.second.reports.size());
  });
  survey.layout = best->second.layout;
  survey.reports = best->second.reports;
  for (auto& [number, report] : survey.reports)
    if (const auto own = survey.replies.find(report.box);
        own != survey.replies.end() && own->second.reports.contains(number))
      report = own->second.reports.at(number);
}

}  // namespace

std::string summarize(const BoxErrors& errors) {
  std::map<std::string, std::vector<std::string>> boxes_by_error;
  for (const auto& [box, error] : errors) boxes_by_error[error].push_back(box);
  std::set<std::string> parts;
  for (const auto& [error, boxes] : boxes_by_error)
    parts.insert(fmt::format("{}: {}", fmt::join(boxes, ", "), error));
  return fmt::format("{}", fmt::join(parts, "; "));
}

std::string Survey::obstacle() const {
  if (replies.empty()) return fmt::format("no box is reachable ({})", summarize(errors));
  return health().founding_obstacle();
}

rpc::Errors Survey::collect(rpc::Errors rpc::Status::Reply::*field) const {
  rpc::Errors lines;
  for (const auto& [box, reply] : replies)
    if (layout.spec.boxes.contains(box))
      for (const std::string& line : reply.*field)
        lines.push_back(fmt::format("box {}: {}", box, base::on_one_line(line)));
  return lines;
}

GridClient::GridClient(const std::string& file, const std::string& key)
    : service_(load_service(file)),
      key_(operator_key(service_, {file, key})),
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

std::optional<net::Response> GridClient::receive(base::Time deadline) {
  return channel_.receive(std::max(base::Duration{}, deadline - net::now()));
}

net::Response GridClient::await(std::uint64_t id) {
  for (;;) {
    auto response = channel_.receive(kRequestTimeout);
    if (!response || response->id != id) continue;
    if (response->body == rpc::rejection(rpc::kNotPermitted))
      throw base::CannotStart(fmt::format("box {}: {}", response->box, rpc::kNotPermitted));
    return *std::move(response);
  }
}

Survey GridClient::survey(base::Duration grace) {
  Survey survey;
  std::set<std::uint64_t> open;
  const auto ask_box = [&](const std::string& name) {
    open.insert(send(name, rpc::Status{}, kStatusTimeout));
    survey.errors[name] = "no reply";
  };
  for (const auto& [name, member] : boxes_) ask_box(name);
  base::Time deadline = net::now() + 2 * kStatusTimeout;
  while (!open.empty()) {
    const auto response = receive(deadline);
    if (!response) break;
    if (open.erase(response->id) == 0) continue;
    auto [reply, error] = rpc::decode<rpc::Status>(*response);
    survey.errors[response->box] = error;
    if (response->error == net::RequestError::KeyRejected)
      survey.key_rejected_by.insert(response->box);
    if (!reply) continue;
    if (reply->layout.grid != 0) deadline = std::min(deadline, net::now() + grace);
    for (const std::string& name : discover(reply->layout)) ask_box(name);
    survey.errors.erase(response->box);
    survey.replies[response->box] = *std::move(reply);
  }
  merge_replies(survey);
  return survey;
}

/// Adds the boxes that the local file lacks, and returns their names.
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
