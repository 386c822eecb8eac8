#include "app/commands/grid/restart_review.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <sys/mman.h>

#include "platform/cli/data_mismatch.hpp"
#include "platform/cli/results.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/os/child_process.hpp"
#include "platform/os/files.hpp"
#include "platform/os/invocation.hpp"
#include "platform/os/temporary.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::milliseconds kEditNoticeTime{300};
constexpr std::chrono::seconds kUsualRestartMax{10};
constexpr std::chrono::seconds kReviewTimeMax{120};
/// The state of a larger application is not decoded after each save.
constexpr std::uint64_t kDecodedStateBytesMax = std::uint64_t{16} << 20;
/// Only proof that the data does not fit justifies this advice. A command may fail for any reason.
constexpr const char* kFreshAdvice = "start `ovid grid` with --fresh, which deletes the data";

struct ReviewAbandoned {};

struct CommandOutcome {
  bool has_succeeded = false;
  bool has_found_mismatch = false;  ///< see DataMismatch
  std::string output{};
  std::string errors{};
};

/// Runs `ovid COMMAND FILE ARGUMENTS`. Throws ReviewAbandoned.
CommandOutcome run_on_service(const RestartReview& review, const std::string& command,
                              std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), {"ovid", command, review.file});
  const disk::Descriptor output(memfd_create("output", MFD_CLOEXEC));
  const disk::Descriptor errors(memfd_create("errors", MFD_CLOEXEC));
  const ChildProcess child({ChildProcess::kDevNull, output.number(), errors.number(), true}, [&] {
    unblock_all_signals();
    setenv(kDataMismatchVariable, "1", 1);
    exec_self(arguments);
  });
  do {
    if (!review.goes_on()) throw ReviewAbandoned();
  } while (!child.wait_for({}));
  const auto status = child.wait().status;
  CommandOutcome outcome{status == 0, status == kDataMismatchStatus};
  // The cause of a failure may be an edit that the watcher has not noticed yet.
  const auto noticed_at = std::chrono::steady_clock::now() + kEditNoticeTime;
  while (!outcome.has_succeeded && std::chrono::steady_clock::now() < noticed_at)
    if (!review.goes_on()) throw ReviewAbandoned();
  read_file(fmt::format("/proc/self/fd/{}", output.number()), outcome.output);
  read_file(fmt::format("/proc/self/fd/{}", errors.number()), outcome.errors);
  return outcome;
}

void apply_edited_file(const RestartReview& review) {
  const std::string command = pasteable("ovid apply " + shell_word(review.file));
  if (!review.is_local())
    return print_error(fmt::format(
        "ovid: some boxes run elsewhere, so the edited file is not applied; run `{}`\n", command));
  const CommandOutcome applied = run_on_service(review, "apply", {"--yes"});
  print_error(applied.output + (applied.has_succeeded ? "" : applied.errors));
  if (applied.has_found_mismatch)
    print_error(
        fmt::format("ovid: the edited file is not in effect; use `{} --delete-data`, or {}\n",
                    command, kFreshAdvice));
  else if (!applied.has_succeeded)
    print_error(fmt::format("ovid: the edited file is not in effect; `{}` tries again\n", command));
}

/// Returns an empty string unless the code of a group is older than its data.
std::string lowered_version_advice(const nlohmann::json& status) {
  for (const nlohmann::json& group : status.at("groups")) {
    const auto is_older = [&](const nlohmann::json& replica) {
      return !replica.at("version").is_null() && replica.at("version") < group.at("version");
    };
    const nlohmann::json& replicas = group.at("replicas");
    if (!replicas.empty() && std::all_of(replicas.begin(), replicas.end(), is_older))
      return fmt::format(
          "ovid: version {0} of {1} has run on this data, so version {2} cannot; set the code "
          "version to {0} again, or {3}\n",
          group.at("version").dump(), group.at("agent").get<std::string>(),
          replicas.front().at("version").dump(), kFreshAdvice);
  }
  return {};
}

void check_stored_state(const RestartReview& review, const nlohmann::json& status) {
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> sizes;  // entities and bytes
  for (const nlohmann::json& group : status.at("groups")) {
    if (group.at("application").is_null() || group.at("bytes").is_null()) continue;
    auto& [entities, bytes] = sizes[group.at("agent").get<std::string>()];
    entities += group.at("application").at("entities").get<std::uint64_t>();
    bytes += group.at("bytes").get<std::uint64_t>();
  }
  for (const auto& [agent, size] : sizes) {
    std::error_code error;
    const std::filesystem::path parent = std::filesystem::temp_directory_path(error);
    if (error || size.first == 0 || size.second > kDecodedStateBytesMax) continue;
    const TemporaryDirectory directory(parent / "ovid-watch-");
    const std::string backup = directory.path() + "/backup";
    if (!run_on_service(review, "backup", {agent, "-o", backup}).has_succeeded) continue;
    const CommandOutcome trial =
        run_on_service(review, "restore", {agent, backup, "--dry-run", "--offline"});
    if (trial.has_found_mismatch)
      print_error(fmt::format("{}ovid: the data of {} does not fit the code; correct that, or {}\n",
                              trial.errors, agent, kFreshAdvice));
    else if (!trial.has_succeeded)
      print_error(fmt::format("{}ovid: the data of {} was not checked\n", trial.errors, agent));
  }
}

/// Returns the status of the healthy grid, or nullopt after saying why there is none.
std::optional<nlohmann::json> await_health(const RestartReview& review) {
  const auto began = std::chrono::steady_clock::now();
  for (bool has_applied = false, has_complained = false;;) {
    const auto status = nlohmann::json::parse(
        run_on_service(review, "status", {"--json", "--wait", "2"}).output, nullptr, false);
    if (!status.is_object()) return std::nullopt;  // A JSON configuration has no status.
    const auto waited = std::chrono::steady_clock::now() - began;
    const nlohmann::json& problems = status.at("problems");
    const nlohmann::json& groups = status.at("groups");
    const auto is_led = [](const nlohmann::json& group) { return !group.at("leader").is_null(); };
    const bool has_leaders = std::all_of(groups.begin(), groups.end(), is_led);
    const bool can_apply =
        has_leaders || (waited > kUsualRestartMax && status.at("founded") == true);
    if (can_apply && !groups.empty() && status.at("file_applied") == false &&
        !std::exchange(has_applied, true)) {
      apply_edited_file(review);
    } else if (problems.empty()) {
      return std::optional<nlohmann::json>(std::in_place, status);
    } else if (const std::string advice = lowered_version_advice(status); !advice.empty()) {
      print_error(advice);
      return std::nullopt;
    } else if (waited > kUsualRestartMax && !std::exchange(has_complained, true)) {
      print_error("ovid: the grid is not healthy:\n");
      for (const nlohmann::json& each : problems)
        print_error("  " + each.get<std::string>() + "\n");
      if (has_leaders) check_stored_state(review, status);
    } else if (waited > kReviewTimeMax) {
      return std::nullopt;
    }
  }
}

}  // namespace

bool review_restart(const RestartReview& review) try {
  if (const auto status = await_health(review)) {
    print_error("ovid: ready\n");
    check_stored_state(review, *status);
  }
  return true;
} catch (const ReviewAbandoned&) {
  return false;
} catch (const std::system_error& error) {
  print_error(fmt::format("ovid: cannot check the grid: {}\n", error.what()));
  return true;
}

}  // namespace ovid::app
