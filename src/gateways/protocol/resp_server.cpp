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

base::Time RespServer::deadline() const {
  return std::min(waiters.deadline(), subscriptions.deadline());
}

void RespServer::receive(const cluster::Notice& notice) {
  if (notice.kind != cluster::Notice::Kind::Text) {
    waiters.wake_all();
    subscriptions.drop_all(notice.kind == cluster::Notice::Kind::Start);
  } else if (agents::redis::is_message_notice(notice.text)) {
    subscriptions.deliver(notice.text);
  } else if (notice.text == "*") {  // SWAPDB
    waiters.wake_all();
  } else {
    waiters.wake(notice.text);
  }
}

}  // namespace ovid::gateways
