#include "platform/zeromq/resolver.hpp"

#include <algorithm>
#include <atomic>
#include <cctype>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include <arpa/inet.h>
#include <poll.h>
#include <sys/eventfd.h>

#include "core/base/cannot_start.hpp"
#include "core/base/ip_address.hpp"
#include "core/base/numbers.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/zeromq/blocked_signals.hpp"
#include "platform/zeromq/now.hpp"

namespace ovid::net {

bool is_numeric_host(const std::string& host) {
  in6_addr address{};
  return inet_pton(AF_INET, host.c_str(), &address) == 1 ||
         inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), &address) == 1;
}

bool is_loopback_host(const std::string& host) {
  return host == "localhost" || host == "::1" ||
         (host.starts_with("127.") && is_numeric_host(host));
}

std::optional<std::string> read_host(std::string_view text) {
  constexpr std::size_t kHostBytesMax = 253;  // RFC 1035, section 2.3.4
  const bool bracketed = text.starts_with('[') && text.ends_with(']');
  const std::string host(bracketed ? text.substr(1, text.size() - 2) : text);
  if (is_numeric_host(host)) {
    const std::vector<std::string> canonical = resolve_blocking(host).addresses;
    return canonical.empty() ? std::nullopt : std::optional(canonical.front());
  }
  const auto in_name = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_';
  };
  if (bracketed || host.size() > kHostBytesMax || !std::ranges::all_of(host, in_name) ||
      host.starts_with('-') || host.find_first_not_of("0123456789.") == std::string::npos ||
      base::is_ambiguous_ipv4(host))
    return std::nullopt;
  return host;
}

std::optional<Address> read_host_and_port(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || (!text.starts_with('[') && text.find(':') != colon))
    return std::nullopt;
  const auto host = read_host(text.substr(0, colon));
  const auto port = base::read_integer(text.substr(colon + 1), 1, 65535);
  if (!host || !port) return std::nullopt;
  return Address{*host, *port};
}

Resolution resolve(const std::string& host, base::Duration timeout) {
  if (is_numeric_host(host)) return resolve_blocking(host);
  Resolver resolver;
  resolver.look_up(host);
  pollfd finished{resolver.descriptor(), POLLIN, 0};
  const base::Time end = now() + timeout;
  for (base::Duration left = timeout; left.count() > 0 && finished.revents == 0; left = end - now())
    poll(&finished, 1,
         static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(left).count()));
  return resolver.take()[host];
}

struct Resolver::State {
  ~State() {
    is_cancelled = true;
    for (auto& [host, thread] : pending)
      if (thread.joinable()) thread.join();
  }

  void finish(const std::string& host, Resolution result) {
    const std::lock_guard lock(mutex);
    finished[host] = std::move(result);
    eventfd_write(event.number(), 1);
  }

  const disk::Descriptor event{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  // The owner's thread only. A cancellable lookup is joinable, and borrows the state. Any other is
  // detached, and shares it.
  std::map<std::string, std::thread> pending;
  std::atomic<bool> is_cancelled = false;
  std::mutex mutex;  // guards `finished`
  std::map<std::string, Resolution> finished;
};

Resolver::Resolver() : state_(std::make_shared<State>()) {
  if (!state_->event) throw base::CannotStart(std::string("eventfd: ") + std::strerror(errno));
}

void Resolver::look_up(const std::string& host) {
  const auto [lookup, is_new] = state_->pending.try_emplace(host);
  if (!is_new) return;
  // The thread may start before the program blocks the signals that it reads from a descriptor.
  const BlockedSignals blocked;
  try {
    if (needs_cancellable_lookups())
      lookup->second = std::thread([state = state_.get(), host] {
        state->finish(host, resolve_cancellable(host, state->is_cancelled));
      });
    else
      std::thread([state = state_, host] { state->finish(host, resolve_blocking(host)); }).detach();
  } catch (const std::system_error&) {
    state_->finish(host, {});
  }
}

int Resolver::descriptor() const {
  return state_->event.number();
}

std::map<std::string, Resolution> Resolver::take() {
  if (state_->pending.empty()) return {};
  const std::lock_guard lock(state_->mutex);
  eventfd_t count = 0;
  eventfd_read(descriptor(), &count);
  for (const auto& [host, result] : state_->finished)
    if (std::thread thread = std::move(state_->pending.extract(host).mapped()); thread.joinable())
      thread.join();
  return std::exchange(state_->finished, {});
}

}  // namespace ovid::net
