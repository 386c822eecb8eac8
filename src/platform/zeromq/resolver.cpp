#include "platform/zeromq/resolver.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cctype>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <mutex>
#include <system_error>
#include <thread>
#include <tuple>
#include <utility>

#include <arpa/inet.h>
#include <link.h>
#include <netdb.h>
#include <poll.h>
#include <sys/eventfd.h>

#include "core/base/cannot_start.hpp"
#include "core/base/ip_address.hpp"
#include "core/base/numbers.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/zeromq/blocked_signals.hpp"
#include "platform/zeromq/now.hpp"

#if defined(__GLIBC__) && !defined(OVID_SANITIZED)
#define OVID_HAS_GETADDRINFO_A
// A static program has no dynamic section. Before glibc 2.34, the functions are in libanl.
[[gnu::weak]] extern ElfW(Dyn) _DYNAMIC[];
extern "C" [[gnu::weak]] decltype(getaddrinfo_a) getaddrinfo_a;
extern "C" [[gnu::weak]] decltype(gai_cancel) gai_cancel;
extern "C" [[gnu::weak]] decltype(gai_error) gai_error;
#endif

namespace ovid::net {
namespace {

addrinfo stream_hints() {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  return hints;
}

/// Takes over the results of getaddrinfo().
Resolution resolution_of(int error, addrinfo* first) {
  constexpr std::string_view kMappedIpv4 = "::ffff:";  // RFC 4291, section 2.5.5.2
  if (error != 0) return {.no_such_name = error == EAI_NONAME || error == EAI_NODATA};
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(first, freeaddrinfo);
  std::vector<std::string> addresses;
  for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (getnameinfo(each->ai_addr, each->ai_addrlen, text.data(), text.size(), nullptr, 0,
                    NI_NUMERICHOST) != 0)
      continue;
    std::string address = text.data();
    if (address.starts_with(kMappedIpv4) && address.find('.') != std::string::npos)
      address.erase(0, kMappedIpv4.size());
    if (std::ranges::count(addresses, address) == 0) addresses.push_back(address);
  }
  std::stable_partition(addresses.begin(), addresses.end(), [](const std::string& each) {
    return each.find(':') == std::string::npos;
  });
  return {addresses};
}

Resolution resolve_blocking(const std::string& host) {
  if (base::is_ambiguous_ipv4(host)) return {.no_such_name = true};
  const addrinfo hints = stream_hints();
  addrinfo* first = nullptr;
  const int error = getaddrinfo(host.c_str(), nullptr, &hints, &first);
  return resolution_of(error, first);
}

// A thread must not outlive its code, which dlclose() unmaps if a plugin has linked it statically.
// Nor can the plugin wait for getaddrinfo(), which may need the loader's lock that dlclose() holds.
// So a plugin leaves the lookup to a thread of glibc. All others avoid those threads, because there
// are only 20 of them, they do not survive fork(), and sanitizers do not know them.
#ifdef OVID_HAS_GETADDRINFO_A

bool needs_stoppable_lookups() {
  if (_DYNAMIC == nullptr || getaddrinfo_a == nullptr) return false;
  for (const ElfW(Dyn)* entry = _DYNAMIC; entry->d_tag != DT_NULL; ++entry) {
    if (entry->d_tag == DT_DEBUG) return false;  // Only programs have this entry.
    if (entry->d_tag == DT_FLAGS_1 && (entry->d_un.d_val & DF_1_NODELETE) != 0) return false;
  }
  return true;
}

Resolution resolve_stoppable(const std::string& host, const std::atomic<bool>& stops) {
  constexpr std::chrono::milliseconds kPollInterval{10};
  struct Request {
    std::string host;
    addrinfo hints = stream_hints();
    gaicb control{};
  };
  if (base::is_ambiguous_ipv4(host)) return {.no_such_name = true};
  auto request = std::make_unique<Request>();
  request->host = host;
  gaicb* control = &request->control;
  control->ar_name = request->host.c_str();
  control->ar_request = &request->hints;
  if (getaddrinfo_a(GAI_NOWAIT, &control, 1, nullptr) != 0) return {};
  while (gai_error(control) == EAI_INPROGRESS) {
    if (stops && gai_cancel(control) != EAI_ALLDONE) {
      std::ignore = request.release();  // glibc may still write to it, so it leaks.
      return {};
    }
    std::this_thread::sleep_for(kPollInterval);
  }
  return resolution_of(gai_error(control), control->ar_result);
}

#else

bool needs_stoppable_lookups() {
  return false;
}

Resolution resolve_stoppable(const std::string& host, const std::atomic<bool>&) {
  return resolve_blocking(host);
}

#endif

}  // namespace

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
    stops = true;
    for (auto& [host, thread] : pending)
      if (thread.joinable()) thread.join();
  }

  void finish(const std::string& host, Resolution result) {
    const std::lock_guard lock(mutex);
    finished[host] = std::move(result);
    eventfd_write(event.number(), 1);
  }

  const disk::Descriptor event{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  // The owner's thread only. A stoppable lookup is joinable, and borrows the state. Any other is
  // detached, and shares it.
  std::map<std::string, std::thread> pending;
  std::atomic<bool> stops = false;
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
    if (needs_stoppable_lookups())
      lookup->second = std::thread([state = state_.get(), host] {
        state->finish(host, resolve_stoppable(host, state->stops));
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
