#include "platform/zeromq/lookup.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <string_view>
#include <thread>
#include <tuple>
#include <vector>

#include <link.h>
#include <netdb.h>

#include "core/base/ip_address.hpp"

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

}  // namespace

Resolution resolve_blocking(const std::string& host) {
  if (base::is_ambiguous_ipv4(host)) return {.no_such_name = true};
  const addrinfo hints = stream_hints();
  addrinfo* first = nullptr;
  const int error = getaddrinfo(host.c_str(), nullptr, &hints, &first);
  return resolution_of(error, first);
}

#ifdef OVID_HAS_GETADDRINFO_A

bool needs_cancellable_lookups() {
  if (_DYNAMIC == nullptr || getaddrinfo_a == nullptr) return false;
  for (const ElfW(Dyn)* entry = _DYNAMIC; entry->d_tag != DT_NULL; ++entry) {
    if (entry->d_tag == DT_DEBUG) return false;  // Only programs have this entry.
    if (entry->d_tag == DT_FLAGS_1 && (entry->d_un.d_val & DF_1_NODELETE) != 0) return false;
  }
  return true;
}

Resolution resolve_cancellable(const std::string& host, const std::atomic<bool>& is_cancelled) {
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
    if (is_cancelled && gai_cancel(control) != EAI_ALLDONE) {
      std::ignore = request.release();  // glibc may still write to it, so it leaks.
      return {};
    }
    std::this_thread::sleep_for(kPollInterval);
  }
  return resolution_of(gai_error(control), control->ar_result);
}

#else

bool needs_cancellable_lookups() {
  return false;
}

Resolution resolve_cancellable(const std::string& host, const std::atomic<bool>&) {
  return resolve_blocking(host);
}

#endif

}  // namespace ovid::net
