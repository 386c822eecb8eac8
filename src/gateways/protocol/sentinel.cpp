#include "gateways/protocol/sentinel.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "kvs/sha1.hpp"

namespace ovid::gateways {

bool Sentinel::is_event(std::string_view channel) {
  return channel == kSwitchChannel ||
         resp::is_one_of(channel,
                         "+slave-reconf-done +replica-reconf-done +sentinel +slave +sdown -sdown "
                         "+odown -odown +reboot");
}

/// During an election it keeps the master if that is up, because clients reconnect at each switch.
std::optional<std::string> Sentinel::update(View view) {
  view_ = std::move(view);
  if (view_.members.empty() || (!view_.is_connected && !master_.box.empty())) return std::nullopt;
  const Member before =
      std::exchange(master_, std::ranges::max(view_.members, {}, [this](const Member& each) {
                      return std::tuple(each.leads, each.is_up, each.box == master_.box);
                    }));
  if (before.box.empty() || (before.host == master_.host && before.port == master_.port))
    return std::nullopt;
  return fmt::format("{} {} {} {} {}", name_, before.host, before.port, master_.host, master_.port);
}

std::string Sentinel::describe(const Member& member, bool is_master, bool resp3) const {
  const std::string id = agents::sha1_hex(member.box);
  const std::string flags =
      std::string(is_master ? "master" : "sentinel") +
      ((is_master ? view_.is_connected : member.is_up) ? "" : ",s_down,disconnected");
  const std::string others = std::to_string(view_.members.size() - 1),
                    quorum = std::to_string(view_.members.size() / 2 + 1);
  resp::Arguments fields{
      "name", is_master ? name_ : id, "ip", member.host, "port", member.port, "runid", id, "flags",
      flags};
  if (is_master)
    fields.insert(fields.end(), {"role-reported", "master", "num-slaves", "0",
                                 "num-other-sentinels", others, "quorum", quorum});
  std::string reply =
      resp3 ? resp::header('%', fields.size() / 2) : resp::header('*', fields.size());
  for (const std::string_view each : fields) resp::append_bulk(reply, each);
  return reply;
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
  if (is("get-master-addr-by-name"))  // after a null, clients ask the next sentinel
    return is_known && view_.is_connected ? resp::command({master_.host, master_.port})
           : resp3                        ? "_\r\n"
                                          : "*-1\r\n";
  if (!is_known) return resp::error("ERR No such master with that name");
  if (is("master")) return describe(master_, true, resp3);
  if (is("ckquorum"))
    return view_.is_connected ? "+OK this box reaches a majority\r\n"
                              : resp::error("NOQUORUM this box does not reach a majority");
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
