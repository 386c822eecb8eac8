#include "runtime/server/service/key_endorsements.hpp"

#include <utility>

#include "replication/cluster/layout/codec.hpp"

namespace ovid::app {

KeyEndorsements::KeyEndorsements(Parts parts, KeySet offered)
    : parts_(std::move(parts)), offered_(std::move(offered)) {
  parts_.loop.on_request(std::bind_front(&KeyEndorsements::serve, this), net::Topic::Members);
}

void KeyEndorsements::follow(const std::vector<config::Configuration>& applied) {
  for (const config::Configuration& file : applied)
    for (const std::string& key : box_keys_of(file)) offered_.erase(key);
  const std::string latest = applied.empty() ? "" : file_fingerprint(applied.back());
  if (std::exchange(fingerprint_, latest) == latest) return;
  received_.clear();
  ask_one_of({});
}

void KeyEndorsements::ask_one_of(const std::vector<net::Member>& members) try {
  if (members.empty()) {
    inquiries_.reset();
    awaits_reply_ = false;
  } else if (!awaits_reply_) {
    if (!inquiries_)
      inquiries_.emplace(parts_.loop, parts_.context, parts_.key,
                         std::bind_front(&KeyEndorsements::hear, this));
    inquiries_->close_idle_connections();
    inquiries_->ask(members[requests_++ % members.size()], fingerprint_, net::Topic::Members);
    awaits_reply_ = true;
  }
} catch (const base::CannotStart& error) {
  MemberDiscovery::warn(parts_.loop, error);
}

void KeyEndorsements::serve(const net::OperatorRequest& request) const {
  const bool agrees = !fingerprint_.empty() && request.body == fingerprint_;
  parts_.loop.respond(request.reply_to, cluster::encode(agrees ? offered_ : KeySet()));
}

void KeyEndorsements::hear(const rpc::Delivery& delivery) {
  awaits_reply_ = false;
  const std::size_t before = received_.size();
  received_.merge(cluster::decode<KeySet>(delivery.body).value_or(KeySet()));
  if (received_.size() > before) parts_.on_received(delivery.box);
}

}  // namespace ovid::app
