#include "runtime/gateways/protocol/sentinel.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "agents/kvs/sha1.hpp"

namespace ovid::gateways {

bool Sentinel::is_event(std::string_view channel) {
  return resp::is_one_of(channel,
                         "+switch-master +slave-reconf-done +replica-reconf-done +sentinel +slave "
                         "+sdown -sdown +odown -odown +reboot");
}

std::vector<Sentinel::Event> Sentinel::update(View view) {
  const View before = std::exchange(view_, std::move(view));
  std::vector<Event> events;
  if (view_.members.empty()) return events;
  // An isolated box has no quorum, so the master is only subjectively down.
  if (!master_.box.empty() && before.is_connected && !view_.is_connected)
    events.push_back({"+sdown", master_details()});
  if (!master_.box.empty() && !before.is_connected && view_.is_connected)
    events.push_back({"-sdown", master_details()});
  if (view_.is_connected || master_.box.empty()) choose_master(events);
  report_sentinels(before, events);
  return events;
}

/// During an election it keeps the master if that is up, because clients reconnect at each switch.
void Sentinel::choose_master(std::vector<Event>& events) {
  const Member next = std::ranges::max(view_.members, {}, [this](const Member& each) {
    return std::tuple(each.is_up, each.leads, each.follows, each.box == master_.box);
  });
  if (!master_.box.empty() && (next.host != master_.host || next.port != master_.port)) {
    const auto old = std::ranges::find(view_.members, master_.box, &Member::box);
    if (old != view_.members.end() && !old->is_up) {
      events.push_back({"+sdown", master_details()});
      events.push_back(
          {"+odown", fmt::format("{} #quorum {}/{}", master_details(), quorum(), quorum())});
    }
    events.push_back({"+switch-master", fmt::format("{} {} {} {} {}", name_, master_.host,
                                                    master_.port, next.host, next.port)});
  }
  master_ = next;
}

void Sentinel::report_sentinels(const View& before, std::vector<Event>& events) {
  for (const Member& each : view_.members) {
    const auto known = std::ranges::find(before.members, each.box, &Member::box);
    const bool was_up = known != before.members.end() && known->is_up;
    if (each.is_up ? down_.erase(each.box) > 0 : was_up && down_.insert(each.box).second)
      events.push_back({each.is_up ? "-sdown" : "+sdown",
                        fmt::format("sentinel {} {} {} @ {} {} {}", agents::sha1_hex(each.box),
                                    each.host, each.port, name_, master_.host, master_.port)});
  }
}

std::string Sentinel::master_details() const {
  return fmt::format("master {} {} {}", name_, master_.host, master_.port);
}

std::string Sentinel::describe(const Member& member, bool is_master, bool resp3) const {
  const std::string id = agents::sha1_hex(member.box);
  const std::string flags =
      std::string(is_master ? "master" : "sentinel") +
      ((is_master ? view_.is_connected : member.is_up) ? "" : ",s_down,disconnected");
  const std::string others = std::to_string(view_.members.size() - 1),
                    needed = std::to_string(quorum());
  resp::Arguments fields{
      "name", is_master ? name_ : id, "ip", member.host, "port", member.port, "runid", id, "flags",
      flags};
  if (is_master)
    fields.insert(fields.end(), {"role-reported", "master", "num-slaves", "0",
                                 "num-other-sentinels", others, "quorum", needed});
  std::string reply =
      resp3 ? resp::header('%', fields.size() / 2) : resp::header('*', fields.size());
  for (const std::string_view each : fields) resp::append_bulk(reply, each);
  return reply;
}

bool Sentinel::asks_for_master(const resp::Arguments& args) const {
  return args.size() == 3 && resp::is_one_of(args[1], "get-master-addr-by-name master") &&
         args[2] == name_;
}

std::string_view Sentinel::isolation_reason() const {
  return view_.misses_leader ? "this box cannot reach the leader that other boxes follow"
                             : "this box reaches neither a leader nor a majority";
}

std::string Sentinel::answer(const resp::Arguments& args, bool resp3) const {
  const auto is = [&](std::string_view names) { return resp::is_one_of(args[1], names); };
  const std::string named = "get-master-addr-by-name master sentinels replicas slaves ckquorum";
  if (is("failover monitor remove set reset config flushconfig"))
    return resp::error("ERR Ovid elects the master itself; its settings are in the service file");
  if (is("myid") && args.size() == 2) return resp::bulk(agents::sha1_hex(box_));
  if (is("masters") && args.size() == 2)
    return master_.box.empty() ? "*0\r\n" : "*1\r\n" + describe(master_, true, resp3);
  if (!is(named) || args.size() != 3) return resp::subcommand_error(args, named + " myid masters");
  const bool is_known = args[2] == name_ && !master_.box.empty();
  if (is("get-master-addr-by-name"))
    return is_known && view_.is_connected ? resp::command({master_.host, master_.port})
           : resp3                        ? "_\r\n"
                                          : "*-1\r\n";
  if (!is_known) return resp::error("ERR No such master with that name");
  if (is("master")) return describe(master_, true, resp3);
  if (is("ckquorum"))
    return view_.is_connected ? "+OK this box reaches a majority\r\n"
                              : resp::error(fmt::format("NOQUORUM {}", isolation_reason()));
  std::string others;
  std::size_t count = 0;
  for (const Member& each : view_.members)
    if (is("sentinels") && each.box != box_) {
      others += describe(each, false, resp3);
      ++count;
    }
  return resp::header('*', count) + others;
}

}  // namespace ovid::gateways
