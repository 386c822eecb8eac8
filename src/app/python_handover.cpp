#include "app/python_handover.hpp"

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "core/base/cannot_start.hpp"
#include "platform/os/child_process.hpp"
#include "replication/config/kind_loader.hpp"

namespace ovid::app {
namespace {

/// The directory for PYTHONPATH, in a build directory or below an installation's prefix.
std::optional<std::string> package_directory() {
  std::error_code error;
  const auto beside = std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
  if (error) return std::nullopt;
  for (const auto& each : {beside / "src/python", beside.parent_path() / "lib/ovid/python"})
    if (std::filesystem::exists(each / "ovid/__main__.py", error)) return each;
  return std::nullopt;
}

/// An active virtual environment has the libraries that the user's agents import.
std::string interpreter_for(const std::string& python, const std::string& version) {
  const char* const environment = std::getenv("VIRTUAL_ENV");
  if (!environment) return python;
  const std::string candidate = fmt::format("{}/bin/python{}", environment, version);
  return access(candidate.c_str(), X_OK) == 0 ? candidate : python;
}

class PythonHandover final : public KindLoader {
 public:
  PythonHandover(std::string python, std::string package, std::vector<std::string> arguments)
      : python_(std::move(python)),
        package_(std::move(package)),
        arguments_(std::move(arguments)) {}

  void search_beside(const std::string& file) override {
    std::error_code ignored;
    is_stream_ = !std::filesystem::is_regular_file(file, ignored);
    is_needed_ = false;
  }

  const AgentKind& load(const std::string& /*type*/) override {
    if (access(python_.c_str(), X_OK) != 0)
      throw base::CannotStart(fmt::format("Python agents need {}, which is missing", python_));
    if (is_stream_)
      throw base::CannotStart(
          "a service file or JSON configuration with Python agents must be a regular file");
    is_needed_ = true;
    throw base::CannotStart(
        "this process was started without Python agents; restart it with the file that has them");
  }

  void hand_over_if_needed() override {
    if (is_needed_) hand_over();
  }

  [[noreturn]] void exec_interpreter(const std::vector<std::string>& arguments) const override {
    const char* const others = std::getenv("PYTHONPATH");
    setenv("PYTHONPATH", (others && *others ? package_ + ":" + others : package_).c_str(), 1);
    setenv("PYTHONHASHSEED", "0", 1);  // The package would otherwise restart once more to set it.
    std::vector<std::string> command{python_};
    command.insert(command.end(), arguments.begin(), arguments.end());
    exec_program(python_, std::move(command));
  }

  [[noreturn]] void hand_over() const {
    std::vector<std::string> arguments{"-P", "-m", "ovid"};
    arguments.insert(arguments.end(), arguments_.begin(), arguments_.end());
    exec_interpreter(arguments);
  }

 private:
  const std::string python_;
  const std::string package_;
  const std::vector<std::string> arguments_;
  bool is_stream_ = false;  // The package could not read the configuration a second time.
  bool is_needed_ = false;
};

}  // namespace

std::optional<AgentKind> python_handover(const std::string& python, const std::string& version,
                                         std::vector<std::string> arguments) {
  const auto package = package_directory();
  if (python.empty() || !package) return std::nullopt;
  const auto loader = std::make_shared<PythonHandover>(interpreter_for(python, version), *package,
                                                       std::move(arguments));
  if (std::getenv("OVID_TEST")) loader->hand_over();
  const auto load = [loader](const std::string& name) -> const config::AgentType& {
    return loader->load(name).type;
  };
  return AgentKind{.type = {.name = "python:", .built = false, .load = load}, .loader = loader};
}

}  // namespace ovid::app
