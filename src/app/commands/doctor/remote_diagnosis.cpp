#include "app/commands/doctor/remote_diagnosis.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "core/wire/envelope.hpp"
#include "platform/cli/version.hpp"
#include "platform/os/invocation.hpp"
#include "runtime/operator/method_health.hpp"
#include "runtime/server/security/credentials.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::seconds kIdentityTimeout{7};
constexpr const char* kUseOneVersion = "install the same version of Ovid on all hosts";

/// The kind of finding, and the remedy.
std::pair<std::string_view, const char*> advice_for(net::RequestError error, bool keyed) {
  using Error = net::RequestError;
  switch (error) {
    case Error::NoSuchName:
      return {"no_such_name", "check the spelling, DNS and /etc/hosts"};
    case Error::ResolverFailed:
      return {"resolver_failed", "check the name, and the name servers in /etc/resolv.conf"};
    case Error::NoRoute:
      return {"no_route", "check the address, the routing table, and that the host is up"};
    case Error::ConnectTimeout:
      return {"not_reached", "check the address, that the host is up, and any firewall"};
    case Error::Refused:
      return {"not_running", "start the box; if it is running, check its log and its bind address"};
    case Error::NoHandshake:
      return {"no_handshake",
              keyed
                  ? "if the box logs that a client expects a different server key, copy the "
                    "current file and secret key to its host and restart it; otherwise check that "
                    "it is not suspended, and that no other program has its port"
                  : "check that the box is not suspended, and that no other program has its port"};
    case Error::MechanismMismatch:
      return {"security_differs",
              "use the file that `ovid keys` has updated on all hosts, and restart the boxes that "
              "run without keys"};
    case Error::KeyRejected:
      return {"key_rejected",
              "pass an authorized key with --key, or have an operator add this one"};
    case Error::NotServed:
      if (keyed) return {"not_operator", "pass an operator key with --key, not the key of a box"};
      [[fallthrough]];
    case Error::OtherVersion:
      return {"other_version", kUseOneVersion};
    case Error::None:
    case Error::TooLarge:
    case Error::ConnectionLost:
    case Error::ReplyTimeout:
      break;
  }
  return {"no_answer", "check its log and its version: the box is hung, or too old to answer"};
}

std::optional<Finding> diagnose_remote(const RemoteGrid& plan, const RemoteBox& box, int id) {
  const auto finding = [&](std::string_view kind, const std::string& what, std::string to_do,
                           bool wrong = true) {
    return Finding{
        kind,
        {id},
        fmt::format("Box {} at {}: {}.", box.member.name, net::text_of(box.member.address), what),
        std::move(to_do),
        wrong};
  };
  if (box.error != net::RequestError::None) {
    const auto [kind, to_do] = advice_for(box.error, uses_keys(plan.grid));
    return finding(kind, net::text_of(box.error), to_do);
  }
  const net::NodeIdentity& found = box.identity;
  if (found.wire_version != wire::kVersion)
    return finding(
        "other_version",
        fmt::format("it uses wire version {}, not {}", found.wire_version, wire::kVersion),
        kUseOneVersion);
  if (found.grid != plan.name || found.name != box.member.name)
    return finding(
        "other_file",
        fmt::format("it runs another file, as box {} of the grid \"{}\"", found.name, found.grid),
        "correct the address, or restart that process with this file");
  if (found.fingerprint != plan.fingerprint)
    return finding(
        "other_file", "it runs another file, with different boxes, agents, gateways or keys",
        fmt::format("compare them with `{} apply {} --dry-run`; if this file is already applied "
                    "or the grid is not founded yet, copy it to the box's host and restart the box",
                    own_program(), shell_word(plan.file)));
  if (!found.release.empty() && found.release != ovid_version())
    return finding("versions_differ",
                   fmt::format("it runs version {}, not {}", found.release, ovid_version()), "",
                   false);
  return std::nullopt;
}

/// True also if it runs another revision of the file.
bool is_expected_box(const RemoteGrid& plan, const RemoteBox& box) {
  return box.error == net::RequestError::None && box.identity.wire_version == wire::kVersion &&
         box.identity.grid == plan.name && box.identity.name == box.member.name;
}

std::string without_peer_name(const std::string& cause, const std::string& peer) {
  return cause.starts_with(peer + " at ") ? cause.substr(peer.size() + 1) : cause;
}

}  // namespace

std::vector<RemoteBox> ask_identities(net::OperatorClient& client, const RemoteGrid& plan) {
  const std::vector<net::Member> members = members_of(plan.grid);
  std::vector<RemoteBox> boxes;
  for (const net::Response& response :
       client.ask(members, "", kIdentityTimeout, net::Topic::Identity)) {
    RemoteBox box{members[boxes.size()], response.error};
    if (auto identity = net::decode_node_identity(response.body))
      box.identity = *std::move(identity);
    else if (response.ok())
      box.error = net::RequestError::OtherVersion;
    boxes.push_back(std::move(box));
  }
  return boxes;
}

std::vector<Finding> diagnose(const RemoteGrid& plan, const std::vector<RemoteBox>& boxes) {
  std::vector<Finding> findings;
  for (const std::string& objection : security_objections(plan.grid, plan.file))
    findings.push_back({"no_keys", {}, "The service cannot start: " + objection + ".", ""});
  std::map<std::string, int> sound;
  for (std::size_t id = 0; id < boxes.size(); ++id) {
    auto finding = diagnose_remote(plan, boxes[id], static_cast<int>(id));
    if (is_expected_box(plan, boxes[id])) sound[boxes[id].member.name] = static_cast<int>(id);
    if (finding) findings.push_back(*std::move(finding));
  }
  for (const auto& [name, id] : sound)
    for (const auto& [peer, cause] : boxes[static_cast<std::size_t>(id)].identity.peers_down)
      if (sound.contains(peer))
        findings.push_back(
            {"not_connected",
             {id, sound.at(peer)},
             fmt::format("Box {} has no session with box {} ({}).", name, peer,
                         without_peer_name(cause, peer)),
             fmt::format("check the log of box {}{}, and run doctor on its host", name,
                         plan.grid.is_service() && uses_keys(plan.grid)
                             ? " (a new key is rejected until `ovid apply`)"
                             : "")});
  return findings;
}

std::vector<Finding> diagnose_disks(const RemoteGrid& plan, const cluster::Reports& reports) {
  std::vector<Finding> findings;
  const std::vector<config::Box>& boxes = plan.grid.boxes;
  for (const auto& [number, report] : reports) {
    const auto box = std::ranges::find(boxes, report.box, &config::Box::name);
    if (box != boxes.end() && report.disk != cluster::DiskHealth::Healthy)
      findings.push_back({"slow_disk",
                          {static_cast<int>(box - boxes.begin())},
                          fmt::format("On box {}, {}.", report.box, text_of(report.disk)),
                          "check the disk, or replace the box with `ovid apply`",
                          report.disk == cluster::DiskHealth::Blocked});
  }
  return findings;
}

std::vector<Finding> diagnose_methods(const Survey& survey) {
  std::vector<Finding> findings;
  for (const MethodHealth& each : review_methods(survey))
    if (each.state != MethodHealth::State::Working)
      findings.push_back({"failing_method",
                          {},
                          "The method " + complaint_about(each),
                          "find the error in the leader's log, and roll out corrected code",
                          each.is_problem()});
  return findings;
}

}  // namespace ovid::app
