#include "agents/legacy_json/box/into_file.hpp"

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "core/agent/forwarding.hpp"

namespace ovid::app {
namespace {

class Diverted final : public box::Forwarding {
 public:
  Diverted(agent::Effects& to, const std::string& path) : Forwarding(to), path_(path) {}

  void reply(base::ClientId client, base::Rope text) override {
    if (client != agent::kTerminal) return Forwarding::reply(client, std::move(text));
    std::error_code ignored;  // the file cannot be written then either
    std::filesystem::create_directories(std::filesystem::path(path_).parent_path(), ignored);
    // Nobody ever reads half a text.
    const std::string unfinished = path_ + ".new";
    std::filesystem::remove(unfinished, ignored);  // a leftover would keep its mode
    std::ofstream file(unfinished, std::ios::binary | std::ios::trunc);
    file << base::flatten(text);
    file.close();
    if (!file || std::rename(unfinished.c_str(), path_.c_str()) != 0)
      note(base::Severity::Warning, "cannot write " + path_);
  }

 private:
  const std::string& path_;
};

}  // namespace

void IntoFile::step(const agent::Event& event, agent::Effects& effects) {
  Diverted diverted(effects, path_);
  agent_->step(event, diverted);
}

}  // namespace ovid::app
