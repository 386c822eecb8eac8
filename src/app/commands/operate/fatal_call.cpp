#include "app/commands/operate/fatal_call.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <unistd.h>

#include "replication/cluster/machine/quarantine.hpp"

namespace ovid::app {
namespace {

cluster::DeathRecord replay_record;

void report_fatal_call(int signal) {
  constexpr std::string_view kText =
      "ovid: ended during a logged call; if that call crashes or never returns, add its name to "
      "--skip-call: ";
  constexpr std::size_t kDigits = 16;
  if (std::uint64_t name = replay_record.running_call; name != 0) {
    std::array<char, kText.size() + kDigits + 1> line{};
    kText.copy(line.data(), kText.size());
    for (std::size_t i = kDigits; i > 0; --i, name /= 16)
      line[kText.size() + i - 1] = "0123456789abcdef"[name % 16];
    line.back() = '\n';
    [[maybe_unused]] const auto written = write(STDERR_FILENO, line.data(), line.size());
  }
  raise(signal);  // which now has its default action
}

}  // namespace

FatalCallReporter::FatalCallReporter() {
  struct sigaction action {};
  action.sa_handler = report_fatal_call;
  action.sa_flags = static_cast<int>(SA_RESETHAND);
  for (const int signal : {SIGINT, SIGTERM, SIGABRT, SIGSEGV, SIGBUS, SIGFPE}) {
    struct sigaction before {};
    sigaction(signal, nullptr, &before);
    if (before.sa_handler == SIG_DFL) sigaction(signal, &action, &replaced_[signal]);
  }
}

FatalCallReporter::~FatalCallReporter() {
  for (const auto& [signal, action] : replaced_) sigaction(signal, &action, nullptr);
}

std::shared_ptr<cluster::DeathRecord> FatalCallReporter::record() {
  return {std::shared_ptr<void>(), &replay_record};
}

}  // namespace ovid::app
