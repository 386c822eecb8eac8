#include "gateways/protocol/resp_server.hpp"

#include <algorithm>
#include <utility>

namespace ovid::gateways {

RespServer::RespServer(cluster::Calls& to_store, Settings given)
    : calls(to_store),
      settings(std::move(given)),
      subscriptions(calls, settings.agent, settings.box + " " + settings.gateway, clients) {}

RespServer::~RespServer() {
  if (listener_) calls.disconnect(*listener_);
}

void RespServer::begin_turn(base::Time now) {
  now_ = now;
  if (!listener_) {
    started_ = now;
    listener_ =
        calls.listen(settings.agent, [this](const cluster::Notice& notice) { receive(notice); });
  }
  waiters.run_timers(now);
}

void RespServer::show_members(Sentinel::View view) {
  if (const auto message = sentinel.update(std::move(view)))
    subscriptions.deliver(resp::command({Sentinel::kSwitchChannel, *message}), "+");
}

base::Time RespServer::deadline() const {
  return std::min(waiters.deadline(), subscriptions.deadline());
}

void RespServer::receive(const cluster::Notice& notice) {
  if (notice.kind != cluster::Notice::Kind::Text) {
    waiters.wake_all();
    subscriptions.drop_all(notice.kind == cluster::Notice::Kind::Start);
  } else if (agents::redis::is_message_notice(notice.text)) {
    subscriptions.deliver(notice.text);
  } else if (notice.text == "*") {  // SWAPDB, FLUSHDB
    waiters.wake_all();
  } else if (notice.text.starts_with('x')) {
    waiters.wake_readers(notice.text);
  } else if (!subscriptions.take_marker(notice.text)) {
    waiters.wake(notice.text);
  }
}

}  // namespace ovid::gateways
